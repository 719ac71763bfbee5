//! `tandem replication switchover`, `failback` and `rejoin`. Each is one operation of the server:
//! the command shows its plan, starts it and watches it.

mod all;

use super::operations;
use super::side::Side;
use super::{
    API, FOLLOWER_ROLE, Follower, Group, LEADER_ROLE, Roles, Selection, follower, one_selection,
};
use crate::api::Api;
use crate::interruption::Interruption;
use crate::output::{Output, Page, to_json};
use crate::plan::{Consent, Plan};
use crate::target::{LeaderTarget, Target};
use crate::words::{self, listed, quoted};
use serde_json::{Value, json};
use std::process::ExitCode;
use std::time::Duration;
use tandem_api::Named;
use tandem_api::protection::PAIR_GROUP;
use tandem_api::replication::{
    ContactJson, DetailsJson, LagJson, OperationJson, OperationKind, OperationState, OwnStatusJson,
    PairJson, PromotedShardJson, Reachability, ReplicationState, ResyncState, ShardStatusJson,
    StartMethod, StatusJson, SyncingJson,
};
use tandem_common::{Error, ErrorKind, Result};

#[derive(Debug, clap::Args)]
#[command(group = one_selection(&["group"]))]
pub(super) struct Switch {
    #[command(flatten)]
    selection: Selection,
    /// A replication group, instead of indices
    #[arg(long, value_name = "NAME", value_parser = words::parse_name, conflicts_with_all = ["indices", "all"])]
    group: Option<String>,
    /// What this cluster calls the present leader; default: the one that it follows or has led for,
    /// or the one at --leader-url
    #[arg(long, value_name = "ALIAS")]
    from: Option<String>,
    /// What the present leader calls this cluster; default: found by the leader
    #[arg(long = "as", value_name = "ALIAS")]
    known_as: Option<String>,
    /// How long each copy may take
    #[arg(long, default_value = "24h", value_name = "TIME", value_parser = words::parse_time)]
    timeout: Duration,
    /// How long writes may be stopped before the switch is given up
    #[arg(long, default_value = "60s", value_name = "TIME", value_parser = words::parse_time)]
    drain_timeout: Duration,
    /// Return once the operation has begun
    #[arg(long)]
    no_wait: bool,
    #[command(flatten)]
    roles: Roles,
    #[command(flatten)]
    consent: Consent,
    #[command(flatten)]
    leader: LeaderTarget,
}

/// `tandem dr rejoin`.
#[derive(Debug, clap::Args)]
pub(crate) struct PairRejoin {
    /// How long the copy may take
    #[arg(long, default_value = "24h", value_name = "TIME", value_parser = words::parse_time)]
    timeout: Duration,
    /// Return once the rejoin has begun
    #[arg(long)]
    no_wait: bool,
    #[command(flatten)]
    consent: Consent,
}

impl PairRejoin {
    pub(crate) async fn run(&self, api: &Api, target: &Target, output: Output) -> Result<ExitCode> {
        let switch = Switch {
            selection: Selection {
                indices: Vec::new(),
                all: false,
            },
            group: Some(PAIR_GROUP.to_owned()),
            from: None,
            known_as: None,
            timeout: self.timeout,
            // A rejoin stops no writes at the leader.
            drain_timeout: Duration::from_secs(60),
            no_wait: self.no_wait,
            roles: Roles {
                leader_role: LEADER_ROLE.to_owned(),
                follower_role: FOLLOWER_ROLE.to_owned(),
            },
            consent: self.consent.clone(),
            leader: LeaderTarget::default(),
        };
        switch.run("_rejoin", api, target, output).await
    }
}

/// The cluster that runs the operations, and the one that leads now if its URL is given.
struct Clusters {
    here: Side,
    there: Option<Side>,
}

/// The request for one operation, with the response to its dry run.
struct Part {
    path: String,
    body: Value,
    planned: OperationJson,
}

impl Switch {
    /// `verb` is `_switchover`, `_failback` or `_rejoin`.
    pub(super) async fn run(
        &self,
        verb: &str,
        api: &Api,
        target: &Target,
        output: Output,
    ) -> Result<ExitCode> {
        let here = Side::of(api.clone()).await?;
        let there = match self.leader.api(target)? {
            Some(api) => Some(Side::of(api).await?),
            None => None,
        };
        let body = self.body(&here, there.as_ref()).await?;
        let clusters = Clusters { here, there };
        if self.selection.all {
            let groups = Box::pin(self.groups(verb, &clusters)).await?;
            if !groups.is_empty() {
                return Box::pin(self.run_all(verb, &clusters, &groups, body, output)).await;
            }
        }
        let path = self
            .group
            .as_ref()
            .map_or_else(|| format!("{API}/{verb}"), |name| Group::path(name, verb));
        let part = Part::plan(path, body, &clusters).await?;
        let (json, page) = if part.is_done() {
            part.done_already(verb, &clusters.here)
        } else if self.consent.is_given(
            &self.plan(&part.planned, &clusters.here.name, clusters.there.is_some()),
            output,
        )? {
            let mut interruption = Interruption::listen()?;
            Box::pin(part.carry_out(
                verb,
                &clusters,
                (!self.no_wait).then_some(&mut interruption),
                output,
            ))
            .await?
        } else {
            return Ok(ExitCode::SUCCESS);
        };
        output.print(&json, &page);
        Ok(ExitCode::SUCCESS)
    }

    async fn body(&self, here: &Side, there: Option<&Side>) -> Result<Value> {
        let millis = |time: Duration| format!("{}ms", time.as_millis());
        let mut body = json!({"catch_up_timeout": millis(self.timeout), "drain_timeout": millis(self.drain_timeout)});
        if there.is_some_and(|there| there.uuid == here.uuid) {
            return Err(Error::illegal_argument(format!(
                "--url and --leader-url both name the cluster {}",
                here.name
            )));
        }
        match (&self.from, there) {
            (Some(alias), _) => body["leader_alias"] = alias.as_str().into(),
            (None, Some(there)) => {
                body["leader_alias"] = here.alias_of(there, "--from").await?.into()
            }
            (None, None) => {}
        }
        if let Some(alias) = &self.known_as {
            body["follower_alias"] = alias.as_str().into();
        }
        // A group has roles of its own.
        if self.group.is_none() || !self.roles.are_built_in() {
            body["use_roles"] = self.roles.body("")["use_roles"].take();
        }
        if self.group.is_none() {
            (body["indices"], body["rules"]) =
                (self.selection.patterns().into(), self.selection.all.into());
        }
        Ok(body)
    }

    /// `consents` says whether the command gives the leader's consent itself.
    fn plan(&self, planned: &OperationJson, here: &str, consents: bool) -> Plan {
        let there = &planned.peer.cluster_name;
        let all = names(planned, None);
        let existing = names(planned, Some(StartMethod::DeltaResync));
        let copied = names(planned, Some(StartMethod::Bootstrap));
        let fields = json!({"indices": all, "delta_resync": existing, "bootstrap": copied, "operation": planned});
        let mut plan = Plan {
            fields,
            ..Plan::default()
        };
        let what = match planned.group.as_deref() {
            None => format!(": {}", listed(&all)),
            Some(PAIR_GROUP) => ".".to_owned(),
            Some(name) => format!(": the group {name}"),
        };
        let does = if planned.r#type == OperationKind::Rejoin {
            "is to follow"
        } else {
            "takes over from"
        };
        plan.subject.line(&format!("{here} {does} {there}{what}"));
        for (how, indices) in [("By delta resync", existing), ("Copied", copied)]
            .into_iter()
            .filter(|(_, indices)| !indices.is_empty())
        {
            plan.subject.line(&format!("{how}: {}", listed(&indices)));
        }
        if let Some(id) = &planned.id {
            plan.subject
                .line(&format!("This is running already, as the operation {id}."));
        }
        plan.steps = planned
            .steps
            .iter()
            .map(|step| format!("{}.", step.description))
            .collect();
        if self.selection.all && planned.group.is_none() {
            plan.steps.push(format!(
                "Turn the auto-follow rules between {here} and {there} round."
            ));
        }
        let warning_types = planned.warning_types.as_deref().unwrap_or_default();
        let is_settled = |position: usize| {
            consents
                && warning_types
                    .get(position)
                    .is_some_and(|kind| kind == "no_consent")
        };
        let warnings = planned
            .warnings
            .iter()
            .enumerate()
            .filter(|(position, _)| !is_settled(*position));
        plan.warnings = warnings.map(|(_, warning)| warning.to_owned()).collect();
        plan
    }
}

impl Part {
    async fn plan(path: String, body: Value, clusters: &Clusters) -> Result<Part> {
        let Clusters { here, there } = clusters;
        let planned = here
            .api
            .request("POST", &format!("{path}?dry_run=true"), Some(&body))
            .await;
        Ok(Part {
            planned: planned.map_err(|error| with_way_out(error, here, there.as_ref()))?,
            path,
            body,
        })
    }

    fn group(&self) -> Option<&str> {
        self.planned.group.as_deref()
    }

    fn alias(&self) -> &str {
        &self.planned.leader_alias
    }

    fn is_done(&self) -> bool {
        self.planned.state == OperationState::Done
    }

    /// Returns the result of an operation that has nothing left to do.
    fn done_already(&self, verb: &str, here: &Side) -> (Value, Page) {
        let name = &here.name;
        let leader = &self.planned.peer.cluster_name;
        let mut page = Page::default();
        page.line(&if verb == "_rejoin" {
            format!("{name} follows {leader} already")
        } else {
            format!("{name} leads already")
        });
        (json!({"indices": [], "operation": self.planned}), page)
    }

    /// Starts the operation, and returns its result. Without an `interruption` that could end the
    /// wait, it does not wait.
    async fn carry_out(
        &self,
        verb: &str,
        clusters: &Clusters,
        interruption: Option<&mut Interruption>,
        output: Output,
    ) -> Result<(Value, Page)> {
        let Clusters { here, there } = clusters;
        let planned = &self.planned;
        let mut page = Page::default();
        let api = &here.api;
        let leader = &planned.peer.cluster_name;
        if let Some(there) = there
            && verb != "_rejoin"
            && planned.id.is_none()
        {
            let indices: Vec<&String> = planned
                .indices
                .iter()
                .flatten()
                .map(|pair| &pair.leader_index)
                .chain(&planned.pattern)
                .collect();
            let consent = json!({"cluster_uuid": here.uuid, "indices": indices});
            there
                .api
                .call("POST", &format!("{API}/_allow_switchover"), Some(&consent))
                .await?;
        }
        let mut operation: OperationJson =
            api.request("POST", &self.path, Some(&self.body)).await?;
        let Some(id) = operation.id.clone() else {
            // Somebody else has done it since the plan.
            operations::require_done(&operation)?;
            return Ok(self.done_already(verb, here));
        };
        let Some(interruption) = interruption else {
            let watch = api.command(&format!("replication operations {} --wait", quoted(&id)));
            page.line(&format!("The operation has begun: {watch}"));
            return Ok((json!({"operation": operation}), page));
        };

        operation = tokio::select! {
            ended = Box::pin(operations::watch(api, &here.name, operation, output)) => ended?,
            error = interruption.arrives() => return Err(operations::interrupt(api, &id, &error).await),
        };
        operations::require_done(&operation)?;
        let names = names(&operation, None);
        let mut followers = match there {
            Some(there) if verb != "_rejoin" => Follower::all(&there.api).await?,
            _ => Vec::new(),
        };
        let reversed: Vec<&str> = operation
            .indices
            .iter()
            .flatten()
            .map(|pair| pair.leader_index.as_str())
            .collect();
        followers.retain(|one| {
            reversed.contains(&one.index.as_str())
                || (self.group().is_some() && one.group() == self.group())
        });
        page.line(&if verb == "_rejoin" {
            format!("{} has caught up with {leader}", here.name)
        } else {
            format!("{leader} follows {}", here.name)
        });
        followers
            .iter()
            .for_each(|follower| follower::add_dropped(&mut page, follower));
        Box::pin(super::lost::add_reminder(api, &mut page)).await;
        let resync = resync_json(&operation);
        let followers = follower::statuses(&followers);
        let json = json!({"indices": names, "resync": resync, "promotion": operation.promotion, "followers": followers, "operation": operation});
        Ok((json, page))
    }
}

/// Adds the command that makes a missing connection.
fn with_way_out(error: Error, here: &Side, there: Option<&Side>) -> Error {
    if !error.is(ErrorKind::MissingConnection) {
        return error;
    }
    let words = format!("remote add {} HOST:9300", quoted(&here.name));
    let add = there.map_or_else(
        || format!("tandem {words} --url LEADER"),
        |there| there.api.command(&words),
    );
    Error::named(error.type_name(), error.status(), format!("{error}: {add}"))
}

/// Returns the indices of an operation: all, or those with this `start`.
fn names(operation: &OperationJson, start: Option<StartMethod>) -> Vec<&str> {
    let pairs = operation
        .indices
        .iter()
        .flatten()
        .filter(|pair| start.is_none_or(|start| pair.start == start));
    pairs.map(|pair| pair.index.as_str()).collect()
}

/// Returns how the indices followed before the promotion, in the form of `_status`.
fn resync_json(operation: &OperationJson) -> Named<Value> {
    let status = |pair: &PairJson| {
        let shards = operation
            .promotion
            .as_ref()
            .and_then(|promotion| promotion.indices.get(&pair.index))
            .map(|index| index.shards.as_slice());
        let (syncing_details, contact) = shards.map(position).unzip();
        let details = DetailsJson {
            reason: "User initiated".to_owned(),
            leader_alias: operation.leader_alias.clone(),
            leader_index: pair.leader_index.clone(),
            follower_index: pair.index.clone(),
            syncing_details,
            bootstrap_details: None,
            shard_replication_details: shards
                .map(|shards| shards.iter().map(shard_status).collect()),
        };
        let tandem = contact.map(|contact| OwnStatusJson {
            contact: Some(contact),
            ..OwnStatusJson::default()
        });
        let mut status = to_json(&StatusJson {
            status: ReplicationState::Syncing,
            details: Some(details),
            tandem,
        });
        // These shards have more fields than those of a status.
        if let Some(shards) = operation
            .resynced
            .as_ref()
            .and_then(|resynced| resynced.get(&pair.index))
        {
            status["tandem"]["delta"] = json!({"state": ResyncState::Done, "shards": shards});
        }
        (pair.index.clone(), status)
    };
    operation.indices.iter().flatten().map(status).collect()
}

fn shard_status(shard: &PromotedShardJson) -> ShardStatusJson {
    let (details, contact) = position(std::slice::from_ref(shard));
    ShardStatusJson {
        shard_id: shard.shard_id.clone(),
        syncing_task_details: Some(details),
        bootstrap_task_details: None,
        tandem: Some(contact),
    }
}

/// Returns the position of shards as a planned promotion found them: drained of a leader that
/// answered.
fn position(shards: &[PromotedShardJson]) -> (SyncingJson, ContactJson) {
    let leader_checkpoint = shards.iter().map(|shard| shard.leader_checkpoint).sum();
    let follower_checkpoint = shards.iter().map(|shard| shard.follower_checkpoint).sum();
    let seq_no = shards
        .iter()
        .map(|shard| shard.follower_checkpoint + 1)
        .sum();
    let details = SyncingJson {
        leader_checkpoint,
        follower_checkpoint,
        seq_no,
    };
    let lag = LagJson {
        operations: leader_checkpoint - follower_checkpoint,
        bytes: 0,
        seconds: 0.0,
    };
    (
        details,
        ContactJson {
            lag,
            leader: Reachability::Reachable,
            last_answer_millis: None,
            last_failure: None,
        },
    )
}
