//! Carries the introductions between the clusters, and lets each plan and do its share. The clusters decide what that is.

use super::Cluster;
use crate::answer::{items, text, texts};
use crate::api::Api;
use crate::progress::Progress;
use serde_json::{Map, Value};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, ErrorKind, Result};

const PATH: &str = "/_plugins/_replication/_protection";
const READINESS: &str = "/_plugins/_replication/_readiness";
const GROUP: &str = "standby";
/// The fields of a request, in the order of the clusters.
const NAMED_AS: [&str; 3] = ["leader", "standby", "witness"];
/// The order of the shares. The standby's needs the others.
const ORDER: [&str; 3] = ["witness", "leader", "standby"];
/// How often readiness is asked. Each time the standby calls its leader.
const READINESS_INTERVAL: Duration = Duration::from_millis(500);

/// Returns what each cluster says of itself.
///
/// # Errors
/// One that names every cluster which does not.
pub(crate) async fn introductions(clusters: &[Cluster]) -> Result<Vec<Value>> {
    let (mut found, mut failures) = (Vec::new(), Vec::new());
    for (cluster, role) in clusters.iter().zip(NAMED_AS) {
        match cluster.api.get(PATH).await {
            Ok(mut introduction) if introduction.is_object() => {
                if !cluster.seeds.is_empty() {
                    introduction["seeds"] = cluster.seeds.clone().into();
                }
                found.push(introduction);
            }
            Err(error) if error.status() == 401 => {
                failures.push(format!("the {role}: {error}, or --{role}-password-file and --{role}-data"));
            }
            Err(error) if !error.is(ErrorKind::UnknownRoute) && error.status() != 405 => failures.push(format!("the {role}: {error}")),
            Ok(_) | Err(_) => failures.push(format!("the {role}: {} is not Tandem 0.11 or newer; upgrade it", cluster.api.url())),
        }
    }
    if failures.is_empty() {
        Ok(found)
    } else {
        Err(Error::illegal_argument(format!("not every cluster can be asked\n  {}", failures.join("\n  "))))
    }
}

/// What one cluster has left to do.
pub(crate) struct Share {
    pub(super) api: Api,
    pub(super) introduction: Value,
    plan: Value,
}

impl Share {
    pub(super) fn name(&self) -> &str {
        text(&self.introduction["cluster_name"])
    }
}

/// What all clusters have left to do.
pub(crate) struct Shares {
    request: Value,
    /// In the order in which they are done.
    all: Vec<Share>,
}

impl Shares {
    /// Asks each cluster for its plan. Changes nothing.
    pub(crate) async fn plan(clusters: &[Cluster], introductions: Vec<Value>, without_standby: Option<&str>) -> Result<Self> {
        let mut request: Map<String, Value> = NAMED_AS.into_iter().map(str::to_owned).zip(introductions.iter().cloned()).collect();
        request.insert("without_standby".to_owned(), without_standby.into());
        let (request, mut all) = (Value::Object(request), Vec::new());
        for (cluster, introduction) in clusters.iter().zip(introductions) {
            let plan = cluster.api.call("POST", &format!("{PATH}?dry_run=true"), Some(&request)).await?;
            all.push(Share { api: cluster.api.clone(), introduction, plan });
        }
        all.sort_by_key(|share| ORDER.iter().position(|role| share.plan["role"] == *role));
        Ok(Self { request, all })
    }

    /// The `steps`, `obstacles` or `warnings` of all clusters. What several of them say is listed once.
    pub(crate) fn lines(&self, kind: &str) -> Vec<String> {
        let mut lines = Vec::new();
        for line in self.all.iter().flat_map(|share| texts(&share.plan[kind])).map(str::to_owned) {
            if !lines.contains(&line) {
                lines.push(line);
            }
        }
        lines
    }

    /// The cluster that has a role now.
    pub(super) fn of(&self, role: &str) -> Result<&Share> {
        self.all.iter().find(|share| share.plan["role"] == role).ok_or_else(|| Error::illegal_argument(format!("no cluster is the {role}")))
    }

    /// Lets each cluster do its share, and tells `done` its steps.
    pub(crate) async fn apply(&self, done: impl Fn(&[&str])) -> Result<()> {
        for share in self.all.iter().filter(|share| !items(&share.plan["steps"]).is_empty()) {
            let stopped = |error: Error| {
                let reason = format!("{}: {error}\nWhat is done stays done, and the same command goes on from there.", share.name());
                Error::illegal_argument(reason)
            };
            done(&texts(&share.api.call("POST", PATH, Some(&self.request)).await.map_err(stopped)?["steps"]));
        }
        Ok(())
    }

    /// Waits until the standby is ready for the loss of the leader. Returns why it is not when the time is up.
    pub(crate) async fn wait(&self, limit: Duration) -> Result<Vec<String>> {
        let (standby, deadline) = (self.of("standby")?, clock::now() + limit);
        let mut progress = Progress::new("");
        loop {
            let problems = problems(&standby.api.poll(READINESS).await?);
            let Some(first) = problems.first().filter(|_| clock::now() < deadline) else { return Ok(problems) };
            progress.rename(&format!("{} is not ready yet: {first}", standby.name()));
            progress.tick();
            clock::sleep(READINESS_INTERVAL).await;
        }
    }
}

/// Returns what a response of `_readiness` has against the leader of the group. Nothing only if it says `ready`.
fn problems(readiness: &Value) -> Vec<String> {
    let has_group = |leader: &&Value| items(&leader["groups"]).iter().any(|group| group["group"] == GROUP);
    let Some(leader) = items(&readiness["leaders"]).iter().find(has_group) else {
        return vec![format!("it does not follow the group {GROUP}")];
    };
    let all = items(&leader["groups"]).iter().chain([leader]).flat_map(|one| items(&one["problems"]));
    let mut reasons: Vec<String> = all.map(|problem| text(&problem["reason"]).to_owned()).collect();
    reasons.dedup();
    if reasons.is_empty() && leader["ready"] != true {
        reasons.push("it gives no reason".to_owned());
    }
    reasons
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_a_ready_leader_with_the_group_has_no_problems() {
        let of = |ready: bool, group: &str| problems(&json!({"leaders": [{"ready": ready, "groups": [{"group": group}]}]})).len();
        assert_eq!([of(true, GROUP), of(false, GROUP), of(true, "other"), problems(&json!({"ready": true})).len()], [0, 1, 1, 1]);
    }
}
