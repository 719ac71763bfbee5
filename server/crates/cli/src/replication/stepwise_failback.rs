//! `tandem replication failback` while one of the clusters has no operations yet, during an upgrade: the command takes the steps itself.
//!
//! A write block fences the current leader before the promotion, so every write that it acknowledged is replicated first. The block is not
//! replicated, and is removed when its index becomes a follower. A failure before the promotion lifts the block. After the promotion the
//! block must stay.

use super::change::Outcomes;
use super::side::Side;
use super::switch::Switch;
use super::wait::{self, Goal};
use super::{API, Follower, Group, Rule, follower, matches, open_indices, promote};
use crate::answer::{entries, items, number};
use crate::api::{Api, segment};
use crate::interruption::Interruption;
use crate::output::{Output, Page, Tone};
use crate::plan::Plan;
use crate::words::{listed, quoted};
use crate::{complain, remote};
use serde_json::{Value, json};
use std::process::ExitCode;
use tandem_common::{Error, Result};

/// Writes are blocked once every follower is at most this many operations behind.
const BEHIND_MAX: u64 = 10_000;
const WRITE_BLOCK: &str = "index.blocks.write";

/// One of the two clusters, as it was before any change.
struct Cluster {
    api: Api,
    name: String,
    uuid: String,
    /// Its alias for the other cluster.
    alias: String,
    followers: Vec<Follower>,
    indices: Vec<String>,
    /// Its auto-follow rules for the other cluster.
    rules: Vec<Rule>,
}

/// An index whose leader and follower swap roles.
#[derive(Debug)]
struct Pair {
    /// Its name in the cluster that is to lead.
    here: String,
    /// Its name in the cluster that leads now.
    there: String,
    is_following: bool,
}

struct Failback<'a> {
    options: &'a Switch,
    here: Cluster,
    there: Cluster,
    pairs: Vec<Pair>,
    output: Output,
}

/// Makes `here` the leader of the indices that `there` leads.
pub(super) async fn run(options: &Switch, here: Side, there: Side, output: Output) -> Result<ExitCode> {
    let mut leader = Cluster::of(&there, &here, options.known_as.as_deref(), "--as").await?;
    let mut follower = Cluster::of(&here, &there, options.from.as_deref(), "--from").await?;
    let pairs = pairs(&options.selection.patterns(), &follower, &leader)?;
    if pairs.is_empty() {
        output.print_line(&json!({"indices": []}), &format!("{} leads already", here.name));
        return Ok(ExitCode::SUCCESS);
    }
    follower.rules.retain(|rule| options.selection.all && !rule.is_paused);
    leader.rules.retain(|rule| options.selection.all && rule.is_paused);
    let failback = Failback { options, here: follower, there: leader, pairs, output };
    failback.refuse_groups().await?;
    failback.refuse_blocked().await?;
    if options.consent.is_given(&failback.plan(), output)? {
        Box::pin(failback.carry_out()).await?;
    }
    Ok(ExitCode::SUCCESS)
}

impl Cluster {
    /// Reads a cluster, and checks that its connection to the other works. `alias` names that connection, if `option` was given.
    async fn of(side: &Side, other: &Side, alias: Option<&str>, option: &str) -> Result<Cluster> {
        let alias = match alias {
            Some(alias) => alias.to_owned(),
            None => side.alias_of(other, option).await?,
        };
        let (api, name, uuid) = (side.api.clone(), side.name.clone(), side.uuid.clone());
        let remotes = api.get("/_remote/info").await?;
        match &remotes[&alias] {
            Value::Null => return Err(remote::unknown(&alias, &remotes)),
            remote if remote["connected"] != true => {
                return Err(Error::unreachable(format!("{name} cannot reach {alias}: {}", remote::failure(remote))));
            }
            _ => {}
        }
        let (followers, indices, mut rules) = (Follower::all(&api).await?, open_indices(&api).await?, Rule::all(&api).await?);
        rules.retain(|rule| rule.alias == alias);
        Ok(Cluster { api, name, uuid, alias, followers, indices, rules })
    }

    /// Fails unless `follower` holds a retention lease on each of `indices`. That proves that its connection points to this cluster.
    async fn require_leases(&self, follower: &Cluster, indices: &[&str]) -> Result<()> {
        let leases = self.api.get(&format!("{API}/_followers")).await?;
        let is_held = |index: &str| items(&leases["indices"][index]).iter().any(|lease| lease["follower_cluster_uuid"] == follower.uuid);
        match indices.iter().find(|index| !is_held(index)) {
            Some(index) => Err(Error::illegal_argument(format!(
                "{} does not follow [{index}] of {}; does its connection {} lead to another cluster?",
                follower.name, self.name, follower.alias
            ))),
            None => Ok(()),
        }
    }
}

/// Returns the matching indices that the current leader leads. Empty if this cluster already leads all matching indices.
fn pairs(patterns: &[String], here: &Cluster, there: &Cluster) -> Result<Vec<Pair>> {
    let (is_meant, mut pairs) = (|index: &str| patterns.iter().any(|pattern| matches(pattern, index)), Vec::new());
    for index in there.indices.iter().filter(|index| !there.followers.iter().any(|follower| follower.index == **index)) {
        // If an index has several followers, prefer the one with the same name.
        let follower = here
            .followers
            .iter()
            .filter(|follower| follower.alias() == here.alias && follower.leader_index() == index.as_str() && is_meant(&follower.index))
            .min_by_key(|follower| follower.index != *index);
        let name = follower.map_or(index, |follower| &follower.index);
        if !is_meant(name) {
            continue;
        }
        if let Some(halted) = follower.filter(|follower| follower.is_halted()) {
            let state = halted.state().to_lowercase();
            return Err(Error::illegal_argument(format!("[{name}] is {state} in {}: {}; get it going first", here.name, halted.reason())));
        }
        if follower.is_none() && here.followers.iter().any(|follower| follower.index == *name) {
            return Err(Error::illegal_argument(format!("[{name}] in {} follows another index than that of {}", here.name, there.name)));
        }
        pairs.push(Pair { here: name.clone(), there: index.clone(), is_following: follower.is_some() });
    }
    let led_here = there.followers.iter().filter(|follower| follower.alias() == there.alias).map(Follower::leader_index);
    let known: Vec<&str> = pairs.iter().map(|pair| pair.here.as_str()).chain(led_here).collect();
    match patterns.iter().find(|pattern| !known.iter().any(|index| matches(pattern, index))) {
        Some(pattern) => Err(Error::ResourceNotFound { reason: format!("[{pattern}] matches no index that {} leads", there.name) }),
        None => Ok(pairs),
    }
}

impl Failback<'_> {
    fn names_here(&self) -> Vec<&str> {
        self.pairs.iter().map(|pair| pair.here.as_str()).collect()
    }

    fn names_there(&self) -> Vec<&str> {
        self.pairs.iter().map(|pair| pair.there.as_str()).collect()
    }

    /// Returns the command that makes the old leader a follower, for a failback that was interrupted after the promotion.
    fn finish_command(&self) -> String {
        self.there.api.command(&format!("replication start INDEX --from {}", quoted(&self.there.alias)))
    }

    /// Rejects members of a group. They must fail back together, through the group's own API.
    async fn refuse_groups(&self) -> Result<()> {
        for (side, indices) in [(&self.here, self.names_here()), (&self.there, self.names_there())] {
            for group in Group::all(&side.api).await? {
                if let Some(index) = indices.iter().find(|index| group.has(index)) {
                    let (name, here) = (quoted(&group.name), &self.here.name);
                    let promote = self.here.api.command(&format!("replication promote --group {name}"));
                    return Err(Error::illegal_argument(format!(
                        "[{index}] belongs to the group {name}. Name only indices outside of groups; once {here} follows the group: {promote}"
                    )));
                }
            }
        }
        Ok(())
    }

    /// Rejects a write-blocked index. The block may be left from a failback that was interrupted after the promotion, and following that
    /// index would then drop the newer writes here.
    async fn refuse_blocked(&self) -> Result<()> {
        let settings = self.there.api.get(&format!("/*/_settings/{WRITE_BLOCK}?flat_settings=true&expand_wildcards=open,hidden")).await?;
        let Some(pair) = self.pairs.iter().find(|pair| settings[&pair.there]["settings"][WRITE_BLOCK] == "true" && !pair.is_following)
        else {
            return Ok(());
        };
        Err(Error::illegal_argument(format!(
            "[{}] has a write block in {}. If an earlier failback was interrupted, {} leads already; finish with: {}. Otherwise remove {WRITE_BLOCK}",
            pair.there,
            self.there.name,
            self.here.name,
            self.finish_command()
        )))
    }

    fn plan(&self) -> Plan {
        let (here, there) = (&self.here.name, &self.there.name);
        let new = self.pairs.iter().filter(|pair| !pair.is_following).map(|pair| pair.here.as_str());
        let (existing, copied): (Vec<&str>, Vec<&str>) = new.partition(|name| self.here.indices.iter().any(|index| index == name));
        let mut plan =
            Plan { fields: json!({"indices": self.names_here(), "delta_resync": existing, "bootstrap": copied}), ..Plan::default() };
        plan.subject.line(&format!("{here} takes over from {there}: {}", listed(&self.names_here())));
        if !existing.is_empty() {
            plan.steps.push(format!("{here} follows {there} by delta resync: {}.", listed(&existing)));
            plan.warnings
                .push(format!("Writes of {here} that never reached {there} are dropped, and saved in dropped/ of the data folder."));
        }
        plan.steps.extend((!copied.is_empty()).then(|| format!("{here} copies what only {there} has: {}.", listed(&copied))));
        plan.steps.push(format!("Block writes in {there}, and wait until {here} has all of them."));
        plan.steps.extend(self.here.rules.iter().map(|rule| format!("Pause the auto-follow rule {} in {here}.", rule.name)));
        plan.steps.push(format!("Promote {here}, and give its aliases the write indices that they have in {there}."));
        plan.steps.push(format!("{there} follows {here}."));
        plan.steps.extend(self.there.rules.iter().map(|rule| format!("Resume the auto-follow rule {} in {there}.", rule.name)));
        plan.warnings.push(format!("From the block on, writers get 403 from {there}. Point them at {here} then."));
        plan
    }

    async fn carry_out(&self) -> Result<()> {
        let (here, there, timeout) = (&self.here, &self.there, self.options.timeout);
        let calls = self.pairs.iter().filter(|pair| !pair.is_following).map(|pair| (pair.here.as_str(), pair.there.as_str()));
        self.follow(here, &calls.collect::<Vec<_>>()).await?;
        running(wait::until(&here.api, &self.names_here(), Goal::Syncing, timeout).await?)?;
        let resynced = running(wait::until(&here.api, &self.names_here(), Goal::Behind(BEHIND_MAX), timeout).await?)?;
        self.output.tell(&following(here, there, &resynced));
        there.require_leases(here, &self.names_there()).await?;
        let aliases = self.write_aliases().await?;

        // From here on a signal must not end the process between two steps.
        let mut interruption = Interruption::listen()?;
        let mut blocked = Vec::new();
        let drained = match self.block(&mut blocked).await {
            Ok(()) => tokio::select! {
                drained = Box::pin(self.drain()) => drained,
                error = interruption.arrives() => Err(error),
            },
            Err(error) => Err(error),
        };
        if let Err(error) = drained {
            self.unblock(&blocked).await;
            return Err(Error::illegal_argument(format!("{error}; {} still leads", there.name)));
        }
        let mut page = Page::default();
        page.line(&format!("{} takes no more writes, and {} has all of them", there.name, here.name));
        self.output.tell(&page);
        let promotion = Box::pin(self.hand_over(&blocked, &aliases)).await?;
        let names = self.names_there();
        let followers = tokio::select! {
            followers = Box::pin(wait::until(&there.api, &names, Goal::Syncing, timeout)) => running(followers?)?,
            error = interruption.arrives() => return Err(Error::illegal_argument(format!("{error}; {} leads, and the rest goes on", here.name))),
        };
        let (resynced, reversed) = (follower::to_json(&resynced), follower::to_json(&followers));
        let json = json!({"indices": self.names_here(), "resync": resynced, "promotion": promotion, "followers": reversed});
        self.output.print(&json, &following(there, here, &followers));
        Ok(())
    }

    /// Promotes the followers, and makes the old leader follow them. Returns the response of `_promote`.
    async fn hand_over(&self, blocked: &[&str], aliases: &[(&str, Value)]) -> Result<Value> {
        let (here, there) = (&self.here, &self.there);
        for rule in &here.rules {
            rule.change(&here.api, "_pause").await;
        }
        let promotion = match promote::call(&here.api, &self.names_here(), self.options.drain_timeout).await {
            Ok(promotion) => promotion,
            Err(error) if error.status() < 500 => {
                self.unblock(blocked).await;
                return Err(Error::illegal_argument(format!("{error}; {} still leads", there.name)));
            }
            Err(error) => return Err(self.unfinished(&error.to_string())),
        };
        let promoted: Vec<&Pair> = self.pairs.iter().filter(|pair| promotion["indices"][&pair.here]["promoted"] == true).collect();
        let actions: Vec<&Value> =
            aliases.iter().filter(|(index, _)| promoted.iter().any(|pair| pair.here == *index)).map(|(_, action)| action).collect();
        if !actions.is_empty()
            && let Err(error) = here.api.call("POST", "/_aliases", Some(&json!({"actions": actions}))).await
        {
            complain(&format!("set is_write_index of the aliases in {} by hand: {error}", here.name));
        }
        let is_complete = number(&promotion["failed"]) == 0;
        let mut page = Page::default();
        if is_complete {
            page.toned(Tone::Good, &format!("{} leads: point the writers at it", here.name));
        } else {
            promote::add_report(&mut page, &promotion);
        }
        self.output.tell(&page);
        let calls: Vec<(&str, &str)> = promoted.iter().map(|pair| (pair.there.as_str(), pair.here.as_str())).collect();
        self.follow(there, &calls).await.map_err(|error| self.unfinished(&error.to_string()))?;
        if !is_complete {
            return Err(self.unfinished("not every index was promoted"));
        }
        for rule in &there.rules {
            rule.change(&there.api, "_resume").await;
        }
        Ok(promotion)
    }

    fn unfinished(&self, why: &str) -> Error {
        let (here, there, way_on) = (&self.here.name, &self.there.name, self.finish_command());
        Error::illegal_argument(format!(
            "{why}. Writes stay blocked in {there}. For indices that still follow in {here}, run this command again; for the others: {way_on}"
        ))
    }

    /// Makes each index of `side` follow the index that is paired with it.
    async fn follow(&self, side: &Cluster, pairs: &[(&str, &str)]) -> Result<()> {
        let body = |leader_index: &str| {
            let mut body = self.options.roles.body(&side.alias);
            body["leader_index"] = leader_index.into();
            body
        };
        let calls: Vec<(&str, Value)> = pairs.iter().map(|(index, leader_index)| (*index, body(leader_index))).collect();
        let mut outcomes = Outcomes::default();
        outcomes.call(&side.api, "PUT", "_start", &calls, "follows").await;
        match outcomes.failures().as_slice() {
            [] => Ok(()),
            failures => Err(Error::illegal_argument(format!("{} cannot follow {}", side.name, failures.join("; ")))),
        }
    }

    /// Returns the alias actions that give the aliases here the same write indices as on the current leader, each with its index.
    async fn write_aliases(&self) -> Result<Vec<(&str, Value)>> {
        let (all, mut actions) = (self.there.api.get("/_alias?expand_wildcards=open,hidden").await?, Vec::new());
        for pair in &self.pairs {
            // A follower has `false` for every alias, also where its leader has no flag.
            for (alias, definition) in entries(&all[&pair.there]["aliases"]).filter(|(_, definition)| definition["is_write_index"] != false)
            {
                let mut add = json!({"index": pair.here, "alias": alias});
                entries(definition).for_each(|(key, value)| add[key] = value.clone());
                actions.push((pair.here.as_str(), json!({"add": add})));
            }
        }
        Ok(actions)
    }

    /// Blocks writes on the current leader. Records in `blocked` the indices that had no block before.
    async fn block<'s>(&'s self, blocked: &mut Vec<&'s str>) -> Result<()> {
        for pair in &self.pairs {
            let index = segment(&pair.there);
            let settings = self.there.api.get(&format!("/{index}/_settings/{WRITE_BLOCK}?flat_settings=true")).await?;
            if settings[&pair.there]["settings"][WRITE_BLOCK] != "true" {
                blocked.push(&pair.there);
            }
            let response = self.there.api.call("PUT", &format!("/{index}/_block/write"), None).await?;
            if response["acknowledged"] != true {
                return Err(Error::Timeout { reason: format!("not every node has confirmed the write block of [{}]", pair.there) });
            }
        }
        Ok(())
    }

    async fn drain(&self) -> Result<()> {
        running(wait::until(&self.here.api, &self.names_here(), Goal::Behind(0), self.options.drain_timeout).await?).map(drop)
    }

    async fn unblock(&self, blocked: &[&str]) {
        for index in blocked {
            let path = format!("/{}/_settings", segment(index));
            if let Err(error) = self.there.api.call("PUT", &path, Some(&json!({WRITE_BLOCK: null}))).await {
                complain(&format!("[{index}] in {} still has {WRITE_BLOCK}: {error}", self.there.name));
            }
        }
    }
}

/// Reports that `side` now follows, and what it had to drop to do so.
fn following(side: &Cluster, leader: &Cluster, followers: &[Follower]) -> Page {
    let mut page = Page::default();
    page.line(&format!("{} follows {}", side.name, leader.name));
    followers.iter().for_each(|follower| follower.add_dropped(&mut page));
    page
}

/// Fails if one of the followers is paused or has failed.
fn running(followers: Vec<Follower>) -> Result<Vec<Follower>> {
    match followers.iter().find(|follower| follower.is_halted()) {
        Some(halted) => {
            Err(Error::illegal_argument(format!("[{}] is {}: {}", halted.index, halted.state().to_lowercase(), halted.reason())))
        }
        None => Ok(followers),
    }
}
