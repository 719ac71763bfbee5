//! `tandem replication`: manages followers, and automates the runbook of
//! docs/reference/replication/failover.md.

mod change;
mod define;
mod deleted;
mod drill;
mod follower;
mod group;
pub(crate) mod health;
mod keep;
mod lost;
mod operations;
pub(crate) mod overview;
mod promote;
mod promotions;
mod readiness;
mod retired;
mod side;
mod start;
mod switch;
mod undelete;
mod wait;
mod watch;

pub(crate) use drill::Drill;
pub(crate) use lost::Lost;
pub(crate) use readiness::readiness_lines;
pub(crate) use switch::PairRejoin;
pub(crate) use tandem_api::overview::{Follower, Group, Overview};
pub(crate) use undelete::Undelete;

use super::answer::{items, text};
use super::api::{Api, segment};
use super::output::Output;
use super::target::Target;
use super::words;
use serde_json::{Value, json};
use std::process::ExitCode;
use tandem_api::client::if_permitted;
use tandem_api::overview::API;
use tandem_api::replication::{RuleJson, RulesJson};
use tandem_common::wording::{PAIR_GROUP, named_group_as};
use tandem_common::{Error, Result, pattern};
use tandem_state::streams::split_backing_name;

/// The built-in roles that replication runs under.
const LEADER_ROLE: &str = "cross_cluster_replication_leader_full_access";
const FOLLOWER_ROLE: &str = "cross_cluster_replication_follower_full_access";
/// The auto-follow rules.
pub(crate) const RULES: &str = "/_plugins/_replication/_autofollow";

#[derive(Debug, clap::Args)]
pub struct Arguments {
    #[command(subcommand)]
    verb: Verb,
    #[command(flatten)]
    target: Target,
}

#[derive(Debug, clap::Subcommand)]
enum Verb {
    /// Shows followers with their lag, and who follows this cluster; exit code 3 if one is not
    /// healthy, or two clusters lead
    Status(watch::Status),
    /// Makes this cluster follow indices of another, and waits until they are copied
    Start(start::Start),
    /// Pauses followers; their leader retains the history that they need
    Pause(change::Pause),
    /// Resumes paused followers
    Resume(change::Resume),
    /// Ends replication; the followers catch up, and become regular indices
    Stop(change::Stop),
    /// Fails over: followers catch up if their leader is reachable, and open for writes
    Promote(promote::Promote),
    /// Makes this cluster the leader again: it catches up, is promoted, and the other cluster
    /// follows
    Failback(Box<switch::Switch>),
    /// Makes this follower the leader, and its leader the follower, without losing a write
    Switchover(Box<switch::Switch>),
    /// Makes a former leader, or a cluster that was rebuilt, follow
    Rejoin(Box<switch::Switch>),
    /// Lists the promotions of this cluster
    Promotions,
    /// Declares that a promoted cluster and its former leader are both meant to take writes
    Separate(promotions::Separate),
    /// Chooses this cluster over a copy that has run with the same identity
    Keep(keep::Keep),
    /// Lists, watches and cancels switchovers, failbacks and rejoins
    Operations(operations::Operations),
    /// Shows what would be missing if the leader were lost now; exit code 3 if anything would
    Readiness(readiness::Readiness),
    /// Creates, edits, shows and deletes replication groups
    #[command(subcommand)]
    Group(define::Define),
}

/// Runs the command.
pub(crate) async fn run(arguments: &Arguments, output: Output) -> Result<ExitCode> {
    let api = arguments.target.api()?;
    match &arguments.verb {
        Verb::Status(status) => Box::pin(status.run(&api, output)).await,
        Verb::Start(start) => Box::pin(start.run(&api, output)).await,
        Verb::Pause(pause) => Box::pin(pause.run(&api, output)).await,
        Verb::Resume(resume) => Box::pin(resume.run(&api, output)).await,
        Verb::Stop(stop) => Box::pin(stop.run(&api, output)).await,
        Verb::Promote(promote) => Box::pin(promote.run(&api, output)).await,
        Verb::Failback(switch) => {
            Box::pin(switch.run("_failback", &api, &arguments.target, output)).await
        }
        Verb::Switchover(switch) => {
            Box::pin(switch.run("_switchover", &api, &arguments.target, output)).await
        }
        Verb::Rejoin(switch) => {
            Box::pin(switch.run("_rejoin", &api, &arguments.target, output)).await
        }
        Verb::Promotions => Box::pin(promotions::list(&api, output)).await,
        Verb::Separate(separate) => Box::pin(separate.run(&api, output)).await,
        Verb::Keep(keep) => Box::pin(keep.run(&api, output)).await,
        Verb::Operations(operations) => Box::pin(operations.run(&api, output)).await,
        Verb::Readiness(readiness) => Box::pin(readiness.run(&api, output)).await,
        Verb::Group(group) => Box::pin(group.run(&api, output)).await,
    }
}

/// The indices that a command acts on.
#[derive(Debug, clap::Args)]
struct Selection {
    /// Indices, data streams or patterns such as 'logs-*'
    #[arg(value_name = "INDEX", value_parser = words::parse_name)]
    indices: Vec<String>,
    /// All indices
    #[arg(long, conflicts_with = "indices")]
    all: bool,
}

impl Selection {
    fn patterns(&self) -> Vec<String> {
        if self.all {
            vec!["*".to_owned()]
        } else {
            self.indices.clone()
        }
    }

    /// Returns the selected followers that belong to no group, and the selected groups: the one in
    /// `--group`, or all with `--all`.
    ///
    /// # Errors
    /// A name or pattern matches no follower, or a member of a group; the group is not followed
    /// here.
    async fn choose(&self, api: &Api, group: Option<&str>) -> Result<(Vec<Follower>, Vec<Group>)> {
        if let Some(name) = group {
            let group = Group::named(api, name).await?;
            if !group.is_followed() {
                return Err(Error::illegal_argument(format!(
                    "this cluster leads {}; is --url that of the follower cluster?",
                    named_group_as("the group", name)
                )));
            }
            return Ok((Vec::new(), vec![group]));
        }
        let mut followers = Follower::all(api).await?;
        let patterns = self.patterns();
        let mut groups = if self.all {
            Group::fetch_each(api, &Group::definitions(api).await?).await?
        } else {
            Vec::new()
        };
        groups.retain(Group::is_followed);
        if groups.is_empty() {
            require_each(&patterns, &followers)?;
        }
        followers.retain(|follower| {
            patterns
                .iter()
                .any(|pattern| matches(pattern, &follower.index))
        });
        followers.retain(|follower| {
            !groups
                .iter()
                .any(|group| follower.group() == Some(group.name.as_str()))
        });
        match followers
            .iter()
            .find_map(|follower| Some((&follower.index, follower.group()?)))
        {
            Some((index, PAIR_GROUP)) => Err(Error::illegal_argument(format!(
                "[{index}] belongs to the pair, whose indices are paused and resumed together, with --all, and promoted by `tandem dr failover`"
            ))),
            Some((index, group)) => Err(Error::illegal_argument(format!(
                "[{index}] belongs to a group, which is paused, resumed and promoted as one: --group {}",
                words::quoted(group)
            ))),
            None => Ok((followers, groups)),
        }
    }
}

/// Requires indices or `--all`, or else one of the `other` options.
fn one_selection(other: &[&'static str]) -> clap::ArgGroup {
    clap::ArgGroup::new("selection")
        .args(["indices", "all"])
        .args(other.iter().copied())
        .required(true)
        .multiple(true)
}

fn require_each(patterns: &[String], followers: &[Follower]) -> Result<()> {
    let Some(pattern) = patterns.iter().find(|pattern| {
        !followers
            .iter()
            .any(|follower| matches(pattern, &follower.index))
    }) else {
        return Ok(());
    };
    let reason = if followers.is_empty() {
        "this cluster has no follower indices; is --url that of the follower cluster?".to_owned()
    } else {
        format!(
            "[{pattern}] matches no follower index; there are {}",
            words::listed(&names(followers))
        )
    };
    Err(Error::ResourceNotFound { reason })
}

fn names(followers: &[Follower]) -> Vec<&str> {
    followers
        .iter()
        .map(|follower| follower.index.as_str())
        .collect()
}

/// As in the API, a backing index also matches by the name of its data stream.
fn matches(pattern: &str, index: &str) -> bool {
    pattern::matches(pattern, index)
        || split_backing_name(index).is_some_and(|(stream, _)| pattern::matches(pattern, stream))
}

/// The path of a verb of one index, such as `_pause`.
fn path_of(index: &str, verb: &str) -> String {
    format!("{API}/{}/{verb}", segment(index))
}

/// Returns the open indices and backing indices that `*` matches.
async fn open_indices(api: &Api) -> Result<Vec<String>> {
    let found = api.get("/_resolve/index/*").await?;
    let backing = items(&found["data_streams"])
        .iter()
        .flat_map(|stream| items(&stream["backing_indices"]))
        .map(text);
    let plain = items(&found["indices"])
        .iter()
        .map(|index| text(&index["name"]))
        .filter(|name| !name.starts_with('.'));
    Ok(plain.chain(backing).map(str::to_owned).collect())
}

/// The roles that a new replication runs under. A cluster without security ignores them.
#[derive(Debug, clap::Args)]
struct Roles {
    /// The role in the leader cluster, if that is secured
    #[arg(long, value_name = "ROLE", default_value = LEADER_ROLE)]
    leader_role: String,
    /// The role in the follower cluster, if that is secured
    #[arg(long, value_name = "ROLE", default_value = FOLLOWER_ROLE)]
    follower_role: String,
}

impl Roles {
    fn are_built_in(&self) -> bool {
        self.leader_role == LEADER_ROLE && self.follower_role == FOLLOWER_ROLE
    }

    /// Returns the fields that the bodies of `_start` and `_bulk_start` share.
    fn body(&self, alias: &str) -> Value {
        json!({"leader_alias": alias, "use_roles": {"leader_cluster_role": self.leader_role, "follower_cluster_role": self.follower_role}})
    }
}

/// The identity of an auto-follow rule.
#[derive(Clone, Debug)]
struct Rule {
    name: String,
    alias: String,
    is_paused: bool,
}

impl Rule {
    /// Returns the rules of a cluster; none if the user may not list them.
    async fn all(api: &Api) -> Result<Vec<Rule>> {
        let listed: Option<RulesJson> = if_permitted(api.read(RULES).await)?;
        let rule = |rule: RuleJson| Rule {
            name: rule.name,
            alias: rule.leader_alias,
            is_paused: rule.paused == Some(true),
        };
        Ok(listed
            .into_iter()
            .flat_map(|listed| listed.rules)
            .map(rule)
            .collect())
    }

    /// Calls `_pause` or `_resume`. A failure is reported but does not abort the command, because
    /// the indices matter more.
    async fn change(&self, api: &Api, verb: &str) {
        let body = json!({"leader_alias": self.alias, "name": self.name});
        if let Err(error) = api
            .call("POST", &format!("{RULES}/{verb}"), Some(&body))
            .await
        {
            super::complain(&format!(
                "{verb} of the auto-follow rule {} has failed: {error}",
                self.name
            ));
        }
    }
}
