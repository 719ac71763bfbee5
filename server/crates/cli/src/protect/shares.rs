//! Carries the introductions between the clusters, and lets each plan and do its share. The
//! clusters decide what that is.

use super::Cluster;
use crate::api::Api;
use crate::output::to_json;
use crate::progress::Progress;
use serde::Serialize;
use serde_json::Value;
use std::time::Duration;
use tandem_api::pair_setup::{IntroductionJson, PairRole, ProtectionShareJson};
use tandem_api::problem::ProblemKind;
use tandem_api::protection::ProtectionStatus;
use tandem_api::replication::ReadinessJson;
use tandem_common::env::clock;
use tandem_common::{Error, ErrorKind, Result};

const PATH: &str = "/_plugins/_replication/_protection";
const READINESS: &str = "/_plugins/_replication/_readiness";
const GROUP: &str = tandem_api::protection::PAIR_GROUP;
/// What the request calls the clusters, in their order.
const NAMED_AS: [&str; 3] = ["leader", "standby", "witness"];
/// How often readiness is asked. Each time the standby calls its leader.
const READINESS_INTERVAL: Duration = Duration::from_millis(500);

/// Returns what each cluster says of itself.
///
/// # Errors
/// One that names every cluster which does not.
pub(crate) async fn introductions(clusters: &[Cluster]) -> Result<Vec<IntroductionJson>> {
    let mut found = Vec::new();
    let mut failures = Vec::new();
    for (cluster, role) in clusters.iter().zip(NAMED_AS) {
        match cluster.api.read::<IntroductionJson>(PATH).await {
            Ok(mut introduction) => {
                if !cluster.seeds.is_empty() {
                    introduction.seeds.clone_from(&cluster.seeds);
                    if let Some(facts) = introduction.facts.as_object_mut() {
                        facts.insert("has_given_seeds".to_owned(), true.into());
                    }
                }
                found.push(introduction);
            }
            Err(error) if error.status() == 401 => {
                failures.push(format!(
                    "the {role}: {error}, or --{role}-password-file and --{role}-data"
                ));
            }
            Err(error) if !error.is(ErrorKind::UnknownRoute) && error.status() != 405 => {
                failures.push(format!("the {role}: {error}"))
            }
            Err(_) => failures.push(format!("the {role}: {} is not Tandem", cluster.api.url())),
        }
    }
    if failures.is_empty() {
        Ok(found)
    } else {
        Err(Error::illegal_argument(format!(
            "not every cluster can be asked\n  {}",
            failures.join("\n  ")
        )))
    }
}

/// What one cluster has left to do.
pub(crate) struct Share {
    pub(super) api: Api,
    pub(super) introduction: IntroductionJson,
    pub(super) plan: ProtectionShareJson,
}

impl Share {
    pub(super) fn name(&self) -> &str {
        &self.introduction.cluster_name
    }

    /// The end of the pair's maintenance window.
    pub(super) async fn maintenance_until(&self) -> Option<String> {
        self.api
            .read::<ProtectionStatus>(&format!("{PATH}/_status"))
            .await
            .ok()?
            .failover
            .maintenance_until
    }
}

/// What the operator has chosen.
#[derive(Clone, Default, Serialize)]
pub(crate) struct Choices {
    pub(crate) without_standby: Option<String>,
    pub(crate) asynchronous: bool,
}

/// What all clusters have left to do.
pub(crate) struct Shares {
    request: Value,
    /// In the order in which they are done.
    all: Vec<Share>,
    /// Whether the standby may retire more data than the leader has.
    pub(super) accepts_data_loss: bool,
}

impl Shares {
    /// Asks each cluster for its plan. Changes nothing.
    pub(crate) async fn plan(
        clusters: &[Cluster],
        introductions: Vec<IntroductionJson>,
        choices: &Choices,
    ) -> Result<Self> {
        let mut request = to_json(choices);
        for (field, introduction) in NAMED_AS.into_iter().zip(&introductions) {
            request[field] = to_json(introduction);
        }
        let mut all = Vec::new();
        for (cluster, introduction) in clusters.iter().zip(introductions) {
            let plan = cluster
                .api
                .request("POST", &format!("{PATH}?dry_run=true"), Some(&request))
                .await?;
            all.push(Share {
                api: cluster.api.clone(),
                introduction,
                plan,
            });
        }
        all.sort_by_key(|share| share.plan.role);
        Ok(Self {
            request,
            all,
            accepts_data_loss: false,
        })
    }

    /// One list of the plans of all clusters. What several of them say is listed once.
    pub(crate) fn lines(&self, list: fn(&ProtectionShareJson) -> &Vec<String>) -> Vec<String> {
        let mut lines = Vec::new();
        for line in self.all.iter().flat_map(|share| list(&share.plan)) {
            if !lines.contains(line) {
                lines.push(line.clone());
            }
        }
        lines
    }

    /// The cluster that has a role now.
    pub(super) fn with_role(&self, role: PairRole) -> Result<&Share> {
        self.all
            .iter()
            .find(|share| share.plan.role == role)
            .ok_or_else(|| Error::illegal_argument(format!("no cluster is the {}", role.as_str())))
    }

    /// Lets each cluster do its share, and tells `done` its steps.
    pub(crate) async fn apply(&self, done: impl Fn(&[String])) -> Result<()> {
        for share in self.all.iter().filter(|share| !share.plan.steps.is_empty()) {
            let stopped = |error: Error| {
                let reason = format!(
                    "{}: {error}\nWhat is done stays done, and the same command goes on from there.",
                    share.name()
                );
                Error::illegal_argument(reason)
            };
            let mut request = self.request.clone();
            if self.accepts_data_loss && share.plan.needs_acceptance.is_some() {
                request["accept_data_loss"] = true.into();
            }
            let applied: ProtectionShareJson = share
                .api
                .request("POST", PATH, Some(&request))
                .await
                .map_err(stopped)?;
            done(&applied.steps);
        }
        Ok(())
    }

    /// Returns the two clusters in their present roles. When a pair without a leader is mended,
    /// either may win the election.
    pub(super) async fn leader_and_standby(&self) -> Result<(&Share, &Share)> {
        let leader = self.with_role(PairRole::Leader)?;
        let standby = self.with_role(PairRole::Standby)?;
        let has_taken_over = standby
            .api
            .get(&format!("/_plugins/_replication/_group/{GROUP}/_leader"))
            .await
            .is_ok();
        Ok(if has_taken_over {
            (standby, leader)
        } else {
            (leader, standby)
        })
    }

    /// Waits until the standby is ready for the loss of the leader. Returns why it is not when the
    /// time is up.
    pub(crate) async fn wait(&self, limit: Duration) -> Result<Vec<String>> {
        let deadline = clock::now() + limit;
        let mut progress = Progress::new("");
        loop {
            let (_, standby) = self.leader_and_standby().await?;
            let readiness = standby.api.poll_as(READINESS).await?;
            // The operator has suspended failover, so waiting for it would be in vain.
            if lacks_only_failover(&readiness) && standby.maintenance_until().await.is_some() {
                return Ok(Vec::new());
            }
            let problems = problems(&readiness);
            let Some(first) = problems.first() else {
                return Ok(problems);
            };
            if clock::now() >= deadline {
                return Ok(problems);
            }
            progress.rename(&format!("{} is not ready yet: {first}", standby.name()));
            progress.tick();
            clock::sleep(READINESS_INTERVAL).await;
        }
    }
}

/// Returns what a response of `_readiness` has against the leader of the group. Nothing only if it
/// says `ready`.
fn problems(readiness: &ReadinessJson) -> Vec<String> {
    let Some(leader) = readiness
        .leaders
        .iter()
        .find(|leader| leader.groups.iter().any(|group| group.group == GROUP))
    else {
        return vec![format!("it does not follow the group {GROUP}")];
    };
    let all = leader
        .groups
        .iter()
        .map(|group| &group.findings)
        .chain([&leader.findings])
        .flat_map(|findings| &findings.problems);
    let mut reasons: Vec<String> = all.map(|problem| problem.reason.clone()).collect();
    reasons.dedup();
    if reasons.is_empty() && !leader.findings.ready {
        reasons.push("it gives no reason".to_owned());
    }
    reasons
}

/// Whether the only problem is that the standby would not take over by itself.
fn lacks_only_failover(readiness: &ReadinessJson) -> bool {
    let mut groups = readiness
        .leaders
        .iter()
        .flat_map(|leader| &leader.groups)
        .filter(|group| group.group == GROUP);
    problems(readiness).len() == 1
        && groups.any(|group| {
            group
                .findings
                .problems
                .iter()
                .any(|problem| ProblemKind::parse(&problem.kind) == ProblemKind::NoTakeover)
        })
}
