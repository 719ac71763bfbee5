//! `tandem replication switchover`, `failback` and `rejoin`. Each is one operation of the server: the command shows its plan, starts it
//! and watches it.

mod all;

use super::operations;
use super::side::Side;
use super::{API, Follower, Group, Roles, Selection, follower, one_selection};
use crate::answer::{entries, items, text, texts};
use crate::api::Api;
use crate::interruption::Interruption;
use crate::output::{Output, Page};
use crate::plan::{Consent, Plan};
use crate::target::{LeaderTarget, Target};
use crate::words::{self, listed, quoted};
use serde_json::{Map, Value, json};
use std::process::ExitCode;
use std::time::Duration;
use tandem_common::{Error, ErrorKind, Result};

#[derive(Debug, clap::Args)]
#[command(group = one_selection(&["group"]))]
pub(super) struct Switch {
    #[command(flatten)]
    selection: Selection,
    /// A replication group, instead of indices
    #[arg(long, value_name = "NAME", value_parser = words::parse_name, conflicts_with_all = ["indices", "all"])]
    group: Option<String>,
    /// What this cluster calls the present leader; default: the one that it follows or has led for, or the one at --leader-url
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

/// The cluster that runs the operations, and the one that leads now if its URL is given.
struct Clusters {
    here: Side,
    there: Option<Side>,
}

/// The request for one operation, with the response to its dry run.
struct Part {
    path: String,
    body: Value,
    planned: Value,
}

impl Switch {
    /// `verb` is `_switchover`, `_failback` or `_rejoin`.
    pub(super) async fn run(&self, verb: &str, api: &Api, target: &Target, output: Output) -> Result<ExitCode> {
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
        let path = self.group.as_ref().map_or_else(|| format!("{API}/{verb}"), |name| Group::path(name, verb));
        let part = Part::plan(path, body, &clusters).await?;
        let (json, page) = if part.is_done() {
            part.done_already(verb, &clusters.here)
        } else if self.consent.is_given(&self.plan(&part.planned, &clusters.here.name, clusters.there.is_some()), output)? {
            let mut interruption = Interruption::listen()?;
            Box::pin(part.carry_out(verb, &clusters, (!self.no_wait).then_some(&mut interruption), output)).await?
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
            return Err(Error::illegal_argument(format!("--url and --leader-url both name the cluster {}", here.name)));
        }
        match (&self.from, there) {
            (Some(alias), _) => body["leader_alias"] = alias.as_str().into(),
            (None, Some(there)) => body["leader_alias"] = here.alias_of(there, "--from").await?.into(),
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
            (body["indices"], body["rules"]) = (self.selection.patterns().into(), self.selection.all.into());
        }
        Ok(body)
    }

    /// `consents` says whether the command gives the leader's consent itself.
    fn plan(&self, planned: &Value, here: &str, consents: bool) -> Plan {
        let (there, all) = (text(&planned["peer"]["cluster_name"]), names(planned, "index", None));
        let (existing, copied) = (names(planned, "index", Some("delta_resync")), names(planned, "index", Some("bootstrap")));
        let fields = json!({"indices": all, "delta_resync": existing, "bootstrap": copied, "operation": planned});
        let mut plan = Plan { fields, ..Plan::default() };
        let what = planned["group"].as_str().map_or_else(|| listed(&all), |name| format!("the group {name}"));
        let does = if planned["type"] == "rejoin" { "is to follow" } else { "takes over from" };
        plan.subject.line(&format!("{here} {does} {there}: {what}"));
        for (how, indices) in [("By delta resync", existing), ("Copied", copied)].into_iter().filter(|(_, indices)| !indices.is_empty()) {
            plan.subject.line(&format!("{how}: {}", listed(&indices)));
        }
        if !planned["id"].is_null() {
            plan.subject.line(&format!("This is running already, as the operation {}.", text(&planned["id"])));
        }
        plan.steps = items(&planned["steps"]).iter().map(|step| format!("{}.", text(&step["description"]))).collect();
        if self.selection.all && planned["group"].is_null() {
            plan.steps.push(format!("Turn the auto-follow rules between {here} and {there} round."));
        }
        let is_settled = |position: usize| consents && planned["warning_types"][position] == "no_consent";
        let warnings = texts(&planned["warnings"]).into_iter().enumerate().filter(|(position, _)| !is_settled(*position));
        plan.warnings = warnings.map(|(_, warning)| warning.to_owned()).collect();
        plan
    }
}

impl Part {
    async fn plan(path: String, body: Value, clusters: &Clusters) -> Result<Part> {
        let Clusters { here, there } = clusters;
        let planned = here.api.call("POST", &format!("{path}?dry_run=true"), Some(&body)).await;
        Ok(Part { planned: planned.map_err(|error| with_way_out(error, here, there.as_ref()))?, path, body })
    }

    fn group(&self) -> Option<&str> {
        self.planned["group"].as_str()
    }

    fn alias(&self) -> &str {
        text(&self.planned["leader_alias"])
    }

    fn is_done(&self) -> bool {
        self.planned["state"] == "done"
    }

    /// Returns the result of an operation that has nothing left to do.
    fn done_already(&self, verb: &str, here: &Side) -> (Value, Page) {
        let (name, leader, mut page) = (&here.name, text(&self.planned["peer"]["cluster_name"]), Page::default());
        page.line(&if verb == "_rejoin" { format!("{name} follows {leader} already") } else { format!("{name} leads already") });
        (json!({"indices": [], "operation": self.planned}), page)
    }

    /// Starts the operation, and returns its result. Without an `interruption` that could end the wait, it does not wait.
    async fn carry_out(
        &self,
        verb: &str,
        clusters: &Clusters,
        interruption: Option<&mut Interruption>,
        output: Output,
    ) -> Result<(Value, Page)> {
        let (Clusters { here, there }, planned, mut page) = (clusters, &self.planned, Page::default());
        let (api, leader) = (&here.api, text(&planned["peer"]["cluster_name"]));
        if let Some(there) = there.as_ref().filter(|_| verb != "_rejoin" && planned["id"].is_null()) {
            let indices: Vec<&Value> =
                items(&planned["indices"]).iter().map(|pair| &pair["leader_index"]).chain(planned.get("pattern")).collect();
            let consent = json!({"cluster_uuid": here.uuid, "indices": indices});
            there.api.call("POST", &format!("{API}/_allow_switchover"), Some(&consent)).await?;
        }
        let mut operation = api.call("POST", &self.path, Some(&self.body)).await?;
        let Some(interruption) = interruption else {
            let watch = api.command(&format!("replication operations {} --wait", quoted(text(&operation["id"]))));
            page.line(&format!("The operation has begun: {watch}"));
            return Ok((json!({"operation": operation}), page));
        };
        let id = text(&operation["id"]).to_owned();
        operation = tokio::select! {
            ended = Box::pin(operations::watch(api, &here.name, operation, output)) => ended?,
            error = interruption.arrives() => return Err(operations::interrupt(api, &id, &error).await),
        };
        operations::require_done(&operation)?;
        let names = names(&operation, "index", None);
        let mut followers = match there.as_ref().filter(|_| verb != "_rejoin") {
            Some(there) => Follower::all(&there.api).await?,
            None => Vec::new(),
        };
        let reversed = self::names(&operation, "leader_index", None);
        followers.retain(|one| reversed.contains(&one.index.as_str()) || (self.group().is_some() && one.group() == self.group()));
        page.line(&if verb == "_rejoin" {
            format!("{} is level with {leader}", here.name)
        } else {
            format!("{leader} follows {}", here.name)
        });
        followers.iter().for_each(|follower| follower.add_dropped(&mut page));
        Box::pin(super::lost::add_reminder(api, &mut page)).await;
        let (resync, followers) = (resync_json(&operation), follower::to_json(&followers));
        let json = json!({"indices": names, "resync": resync, "promotion": operation["promotion"], "followers": followers, "operation": operation});
        Ok((json, page))
    }
}

/// Adds the command that makes a missing connection.
fn with_way_out(error: Error, here: &Side, there: Option<&Side>) -> Error {
    if !error.is(ErrorKind::MissingConnection) {
        return error;
    }
    let words = format!("remote add {} HOST:9300", quoted(&here.name));
    let add = there.map_or_else(|| format!("tandem {words} --url LEADER"), |there| there.api.command(&words));
    Error::named(error.type_name(), error.status(), format!("{error}: {add}"))
}

/// Returns the field `key` of the indices of an operation, of all or of those with this `start`.
fn names<'a>(operation: &'a Value, key: &str, start: Option<&str>) -> Vec<&'a str> {
    let pairs = items(&operation["indices"]).iter().filter(|pair| start.is_none_or(|start| pair["start"] == start));
    pairs.map(|pair| text(&pair[key])).collect()
}

/// Returns how the indices followed before the promotion, in the form of `_status`.
fn resync_json(operation: &Value) -> Value {
    let status = |pair: &Value| {
        let index = text(&pair["index"]);
        let mut status = operations::resynced(operation, index).status;
        (status["status"], status["reason"], status["follower_index"]) = ("SYNCING".into(), "User initiated".into(), index.into());
        (status["leader_alias"], status["leader_index"]) = (operation["leader_alias"].clone(), pair["leader_index"].clone());
        if let Some(shards) = operation["promotion"]["indices"][index]["shards"].as_array() {
            let shard = |one: &Value| {
                let (details, tandem) = position_json(std::slice::from_ref(one));
                json!({"shard_id": one["shard_id"], "syncing_task_details": details, "tandem": tandem})
            };
            let (details, tandem) = position_json(shards);
            (status["syncing_details"], status["shard_replication_details"]) = (details, shards.iter().map(shard).collect());
            entries(&tandem).for_each(|(key, value)| status["tandem"][key] = value.clone());
        }
        (index.to_owned(), status)
    };
    items(&operation["indices"]).iter().map(status).collect::<Map<_, _>>().into()
}

/// Returns `syncing_details` and `tandem` of a `_status` for shards as a planned promotion found them: drained of a leader that answered.
fn position_json(shards: &[Value]) -> (Value, Value) {
    let sum = |key: &str| shards.iter().filter_map(|shard| shard[key].as_i64()).sum::<i64>();
    let (leader, follower) = (sum("leader_checkpoint"), sum("follower_checkpoint"));
    let next = shards.iter().fold(follower, |next, _| next + 1);
    let details = json!({"leader_checkpoint": leader, "follower_checkpoint": follower, "seq_no": next});
    (details, json!({"lag": {"operations": leader - follower, "bytes": 0, "seconds": 0.0}, "leader": "reachable"}))
}
