//! `tandem replication promote`: failover.

use super::follower::{self, Follower};
use super::{API, Group, Rule, Selection, matches, names, one_selection, readiness, require_each};
use crate::answer::{entries, items, number, reason, text, texts};
use crate::api::Api;
use crate::output::{Output, Page, Tone, failure_if};
use crate::plan::{Consent, Plan};
use crate::words::{self, counted, grouped, listed, quoted, seconds};
use crate::{error_json, progress};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::process::ExitCode;
use std::time::Duration;
use tandem_common::{Result, units};

/// The response timeout. The server promotes eight indices at a time, and each may use up its drain timeout.
const ANSWER_WAIT_MAX: Duration = Duration::from_secs(24 * 3600);

#[derive(Debug, clap::Args)]
#[command(group = one_selection(&["group"]))]
pub(super) struct Promote {
    #[command(flatten)]
    selection: Selection,
    /// A replication group; with INDEX, only those of its indices
    #[arg(long, value_name = "NAME", value_parser = words::parse_name, conflicts_with = "all")]
    group: Option<String>,
    /// Open a delayed group as it was at this time, such as 2026-05-04T14:04:59Z
    #[arg(long, value_name = "TIME", requires = "group", conflicts_with_all = ["all", "before_deletion_of", "moment"])]
    at: Option<String>,
    /// Open a delayed group as it was before this index was deleted
    #[arg(long, value_name = "INDEX", requires = "group", conflicts_with_all = ["all", "moment"])]
    before_deletion_of: Option<String>,
    /// Open a delayed group at this moment
    #[arg(long, value_name = "NUMBER", requires = "group", conflicts_with = "all")]
    moment: Option<u64>,
    /// Promote a group with automatic failover without its votes
    #[arg(long, requires = "group", conflicts_with = "all")]
    accept_two_leaders: bool,
    /// How long a follower may catch up with a leader that still answers
    #[arg(long, default_value = "30s", value_name = "TIME", value_parser = words::parse_time)]
    drain_timeout: Duration,
    #[command(flatten)]
    consent: Consent,
}

impl Promote {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let (followers, groups) = self.selection.choose(api, self.group.as_deref()).await?;
        let mut rules = if self.selection.all { Rule::all(api).await? } else { Vec::new() };
        rules.retain(|rule| !rule.is_paused && followers.iter().any(|follower| follower.alias() == rule.alias));
        let mut members: Vec<Follower> = groups.iter().flat_map(Group::followers).collect();
        let mut body = json!({"accept_two_leaders": self.accept_two_leaders});
        if self.group.is_some() && !self.selection.indices.is_empty() {
            require_each(&self.selection.indices, &members)?;
            members.retain(|member| self.selection.indices.iter().any(|pattern| matches(pattern, &member.index)));
            body["indices"] = json!(names(&members));
        }
        let targets = [("at", json!(self.at)), ("before_deletion_of", json!(self.before_deletion_of)), ("moment", json!(self.moment))];
        let target = targets.into_iter().find(|(_, value)| !value.is_null());
        let plan = match target {
            Some((key, value)) => {
                body[key] = value;
                let name = self.group.as_deref().unwrap_or_default();
                way_back(&api.call("POST", &Group::path(name, "_promote?dry_run=true"), Some(&body)).await?, !body["indices"].is_null())
            }
            None => {
                let mut plan = self.plan(&[followers.as_slice(), members.as_slice()].concat(), &groups, &rules);
                let of_groups = groups.iter().map(|group| text(&group.status["leader_alias"]));
                let aliases: Vec<&str> = followers.iter().map(Follower::alias).chain(of_groups).collect();
                plan.warnings.extend(Box::pin(readiness::plan_warnings(api, &aliases, &groups)).await);
                plan
            }
        };
        if !self.consent.is_given(&plan, output)? {
            return Ok(ExitCode::SUCCESS);
        }
        for rule in &rules {
            rule.change(api, "_pause").await;
        }
        let mut response = json!({"acknowledged": true, "promoted": 0, "failed": 0, "indices": {}});
        if !followers.is_empty() {
            response = call(api, &names(&followers), self.drain_timeout).await?;
        }
        for group in &groups {
            let path = Group::path(&group.name, &format!("_promote?drain_timeout={}ms", self.drain_timeout.as_millis()));
            match progress::during("promoting", api.within(ANSWER_WAIT_MAX).call("POST", &path, Some(&body))).await {
                Err(error) if self.group.is_some() => return Err(error),
                outcome => merge(&mut response, &group.name, outcome.unwrap_or_else(|error| error_json(&error))),
            }
        }
        let mut page = Page::default();
        add_report(&mut page, &response);
        if number(&response["promoted"]) > 0 && groups.is_empty() {
            self.add_next_steps(&mut page, api);
        }
        output.print(&response, &page);
        Ok(failure_if(number(&response["failed"]) > 0))
    }

    fn add_next_steps(&self, page: &mut Page, api: &Api) {
        let chosen =
            if self.selection.all { vec!["--all".to_owned()] } else { self.selection.indices.iter().map(|name| quoted(name)).collect() };
        page.gap();
        page.toned(Tone::Heading, "Next");
        page.line("  Point the writers at this cluster. Set is_write_index on the aliases that they write to.");
        page.line("  Keep writers away from the old leader. When it is back, make it the leader again with:");
        page.line(&format!("    tandem replication failback {} --url OLD_LEADER --leader-url {}", chosen.join(" "), quoted(api.url())));
    }

    /// Returns the plan of a promotion that keeps all received operations. `followers` includes the members of `groups`.
    fn plan(&self, followers: &[Follower], groups: &[Group], rules: &[Rule]) -> Plan {
        let has_votes = |group: &&Group| group.lead()["mode"] == "automatic" && !self.accept_two_leaders;
        let voting: Vec<&str> = groups.iter().filter(has_votes).map(|group| group.name.as_str()).collect();
        let doubted: Vec<&str> =
            groups.iter().filter(|group| group.lead()["warning"].is_string()).map(|group| group.name.as_str()).collect();
        let mut plan = plan(followers, &voting, &doubted, self.drain_timeout);
        plan.steps.splice(..0, rules.iter().map(|rule| format!("Pause the auto-follow rule {}.", rule.name)));
        for group in groups {
            let (name, held) = (&group.name, number(&group.status["tandem"]["delay"]["held_operations"]));
            if self.selection.indices.is_empty() {
                plan.steps.push(format!("Lead the group {name}."));
            }
            plan.warnings.extend(group.lead()["warning"].as_str().map(|warning| format!("{name}: {warning}.")));
            for (index, why) in group.not_followed() {
                plan.warnings.push(format!("{name} does not follow {index}, which will be missing: {why}"));
            }
            if held > 0 {
                let held = counted(held, "operation");
                plan.warnings
                    .push(format!("{name} first applies the {held} that it holds back, mistakes included. --at opens an earlier state."));
            }
        }
        if self.accept_two_leaders {
            plan.warnings.push("The voters are not asked, so the leader may go on taking writes.".to_owned());
        }
        plan
    }
}

/// Returns the plan of a promotion to an earlier moment, built from the response of its dry run.
fn way_back(dry_run: &Value, is_partial: bool) -> Plan {
    let (name, way_back) = (text(&dry_run["group"]), &dry_run["way_back"]);
    let mut plan = Plan { fields: json!({"group": name, "way_back": way_back}), ..Plan::default() };
    let row = |(index, one): (&str, &Value)| (Tone::Plain, vec![index.to_owned(), grouped(number(&one["dropped_operations"]))]);
    plan.subject.table(&["INDEX", ">OPERATIONS GIVEN UP"], &entries(&way_back["indices"]).map(row).collect::<Vec<_>>());
    let state = way_back["at"].as_str().map_or_else(|| "with all that has arrived".to_owned(), |at| format!("as of {at}"));
    plan.steps
        .push(format!("Open {} of the group {name} for writes, {state}.", counted(entries(&way_back["indices"]).count() as u64, "index")));
    plan.steps.push(if is_partial { "The rest of the group goes on following.".to_owned() } else { format!("Lead the group {name}.") });
    let dropped = number(&way_back["dropped_operations"]);
    if dropped > 0 {
        plan.warnings
            .push(format!("What came later is given up, and kept for `tandem replication lost`: {}.", counted(dropped, "operation")));
    }
    let lacking = way_back["warnings"].as_array().into_iter().flatten();
    plan.warnings.extend(lacking.map(|warning| format!("Not all writes are there: {}.", text(warning))));
    plan.warnings.extend(warnings(dry_run).into_iter().map(|warning| format!("{name}: {warning}.")));
    if !is_partial {
        plan.warnings.extend(entries(&dry_run["not_promoted"]).map(|(index, why)| format!("{index} is not opened: {}.", text(why))));
    }
    plan
}

/// Returns the distinct warnings of the indices in a response.
fn warnings(response: &Value) -> BTreeSet<&str> {
    entries(&response["indices"]).filter_map(|(_, one)| one["warning"].as_str()).collect()
}

/// Merges the response or the error of a group into the response for all indices.
fn merge(response: &mut Value, group: &str, mut of_group: Value) {
    let failed = number(&response["failed"]).saturating_add(number(&of_group["failed"]).max(u64::from(!of_group["error"].is_null())));
    response["promoted"] = number(&response["promoted"]).saturating_add(number(&of_group["promoted"])).into();
    (response["failed"], response["acknowledged"]) = (failed.into(), (failed == 0).into());
    let indices = of_group.as_object_mut().and_then(|fields| fields.remove("indices")).unwrap_or_default();
    entries(&indices).for_each(|(index, one)| response["indices"][index] = one.clone());
    response["groups"][group] = of_group;
}

/// Calls `_promote` with explicit index names, so that only the indices in the plan are promoted.
async fn call(api: &Api, indices: &[&str], drain_timeout: Duration) -> Result<Value> {
    let (path, body) = (format!("{API}/_promote?drain_timeout={}ms", drain_timeout.as_millis()), json!({"indices": indices}));
    progress::during("promoting", api.within(ANSWER_WAIT_MAX).call("POST", &path, Some(&body))).await
}

/// `voting` names the groups whose leader is fenced by their votes, and `doubted` those whose last contact proves nothing.
fn plan(followers: &[Follower], voting: &[&str], doubted: &[&str], drain_timeout: Duration) -> Plan {
    let mut plan = Plan { fields: json!({"indices": follower::to_json(followers)}), ..Plan::default() };
    follower::add_table(&mut plan.subject, followers, &[]);
    plan.steps.extend(voting.iter().map(|name| format!("Get the votes for the group {name}, which ends the lead of its leader.")));
    let is_fenced = |follower: &&Follower| follower.group().is_some_and(|group| voting.contains(&group));
    let is_waited_for = |follower: &&Follower| {
        follower.status["tandem"]["synchronous"]["state"] == "complete" && follower.group().is_none_or(|group| !doubted.contains(&group))
    };
    let those = |is_meant: fn(&Follower) -> bool| followers.iter().filter(|follower| is_meant(follower)).collect::<Vec<_>>();
    let named = |followers: &[&Follower]| listed(&followers.iter().map(|follower| follower.index.as_str()).collect::<Vec<_>>());
    let aliases = |followers: &[&Follower]| {
        let aliases: BTreeSet<&str> = followers.iter().map(|follower| follower.alias()).collect();
        listed(&Vec::from_iter(aliases))
    };
    let connected = those(|follower| follower.state() == "SYNCING" && !follower.is_cut_off());
    if !connected.is_empty() {
        let (leader, limit) = (aliases(&connected), units::format_time(drain_timeout));
        plan.steps.push(format!("Take what {leader} still has, for up to {limit}."));
        if !connected.iter().all(is_fenced) {
            plan.warnings.push(format!("{leader} answers. Stop its writers first: what it takes from now on will not arrive here."));
        }
    }
    plan.steps.push(format!("End the replication of {}, and open for writes here.", counted(followers.len() as u64, "index")));
    let cut_off = those(Follower::is_cut_off);
    if !cut_off.is_empty() {
        let lags = || cut_off.iter().filter_map(|follower| follower.lag());
        let (known, silence) = (lags().map(|lag| lag.0).fold(0, u64::saturating_add), lags().map(|lag| lag.1).fold(0.0, f64::max));
        let (leader, known, silence) = (aliases(&cut_off), counted(known, "operation"), seconds(silence));
        plan.warnings.push(if cut_off.iter().all(is_waited_for) {
            format!("{leader} does not answer. At the last contact, {silence} ago, this cluster had every write up to then.")
        } else {
            format!("{leader} does not answer. Known to be missing: {known}. What it took in the last {silence} may be missing too.")
        });
        if !cut_off.iter().all(is_fenced) {
            plan.warnings.push(format!("Make sure that no writer reaches {leader} when it returns."));
        }
    }
    let halted = those(Follower::is_halted);
    if !halted.is_empty() {
        plan.warnings.push(format!("Not replicating, so everything since is missing: {}.", named(&halted)));
    }
    let incomplete = those(|follower| matches!(follower.state(), "BOOTSTRAPPING" | "RUNNING"));
    if !incomplete.is_empty() {
        plan.warnings.push(format!("Not completely copied, or without an active primary: {}.", named(&incomplete)));
    }
    plan
}

/// Adds a report of the `_promote` response.
fn add_report(page: &mut Page, response: &Value) {
    let (mut rows, mut notes) = (Vec::new(), Vec::new());
    for (index, one) in entries(&response["indices"]) {
        let missing = items(&one["shards"]).iter().map(|shard| number(&shard["missing_operations"])).fold(0, u64::saturating_add);
        let is_exact = one["leader"] == "reachable" && one["warning"].is_null();
        let (tone, result) = match one["promoted"] == true {
            true if is_exact && missing == 0 => (Tone::Good, "promoted"),
            true => (Tone::Warning, "promoted"),
            false => (Tone::Bad, "failed"),
        };
        let missing = match is_exact {
            true => grouped(missing),
            false if missing == 0 && one["warning"].is_string() => "unknown".to_owned(),
            false => format!("{} or more", grouped(missing)),
        };
        // An earlier state lacks the leader's later operations on purpose.
        let is_earlier = entries(&response["groups"]).any(|(_, group)| !group["way_back"]["indices"][index].is_null());
        let (leader, missing) = if is_earlier { Default::default() } else { (text(&one["leader"]).to_owned(), missing) };
        rows.push((tone, vec![index.to_owned(), result.to_owned(), leader, missing]));
        if !one["error"].is_null() {
            notes.push((Tone::Bad, format!("{index}: {}", reason(&one["error"]))));
        }
        for shard in items(&one["shards"]).iter().filter(|shard| !is_earlier && !shard["missing_from_seq_no"].is_null()) {
            notes.push((
                Tone::Warning,
                format!("{} lacks the operations from seq_no {} on", text(&shard["shard_id"]), shard["missing_from_seq_no"]),
            ));
        }
        for (kind, lacking) in entries(&one["lacks"]) {
            let lacking = lacking.as_str().map_or_else(|| texts(lacking).join(", "), str::to_owned);
            notes
                .extend((!lacking.is_empty()).then(|| (Tone::Warning, format!("{index} needs what this cluster lacks: {kind} {lacking}"))));
        }
    }
    notes.extend(warnings(response).into_iter().map(|warning| (Tone::Warning, warning.to_owned())));
    for (name, group) in entries(&response["groups"]) {
        if !group["error"].is_null() {
            notes.push((Tone::Bad, format!("the group {name} is not promoted: {}", reason(&group["error"]))));
        }
        notes.extend(entries(&group["not_promoted"]).map(|(index, why)| (Tone::Plain, format!("{index} is not opened: {}", text(why)))));
        for (index, one) in entries(&group["way_back"]["indices"]).filter(|(_, one)| one["saved_in"].is_string()) {
            let nodes: BTreeSet<&str> = items(&one["shards"]).iter().filter_map(|shard| shard["node"].as_str()).collect();
            let (dropped, nodes) = (counted(number(&one["dropped_operations"]), "operation"), listed(&Vec::from_iter(nodes)));
            notes.push((Tone::Warning, format!("{index}: {dropped} given up; saved in {} on {nodes}", text(&one["saved_in"]))));
        }
    }
    page.table(&["INDEX", "RESULT", "LEADER", ">MISSING OPERATIONS"], &rows);
    if !notes.is_empty() {
        page.gap();
    }
    for (tone, note) in notes {
        page.toned(tone, &note);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_plan_warns_of_data_loss_if_the_leader_is_unreachable() {
        let tandem = json!({"leader": "unreachable", "lag": {"operations": 3, "bytes": 9, "seconds": 12.0}});
        let status = json!({"indices": {"a": {"status": "SYNCING", "leader_alias": "east", "tandem": tandem}, "b": {"status": "PAUSED"}}});
        let plan = plan(&Follower::list(&status), &[], &[], Duration::ZERO);
        assert_eq!(plan.steps, ["End the replication of 2 indices, and open for writes here."]);
        assert!(plan.warnings[0].contains("3 operations") && plan.warnings[0].contains("the last 12s"), "{:?}", plan.warnings);
        assert!(plan.warnings[2].ends_with("missing: b."), "{:?}", plan.warnings);
    }
}
