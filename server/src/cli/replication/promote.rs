//! `tandem replication promote`: failover.

use super::follower::{self, Follower};
use super::{API, Rule, Selection, names, one_selection};
use crate::cli::answer::{entries, items, number, reason, text, texts};
use crate::cli::api::Api;
use crate::cli::output::{Output, Page, Tone, failure_if};
use crate::cli::plan::{Consent, Plan};
use crate::cli::progress;
use crate::cli::words::{self, counted, grouped, listed, quoted, seconds};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::process::ExitCode;
use std::time::Duration;
use tandem_common::{Result, units};

/// The longest wait for the answer. The server promotes eight indices at a time, and each may use up its drain timeout.
const ANSWER_WAIT_MAX: Duration = Duration::from_secs(24 * 3600);

#[derive(Debug, clap::Args)]
#[command(group = one_selection(&[]))]
pub(super) struct Promote {
    #[command(flatten)]
    selection: Selection,
    /// How long a follower may catch up with a leader that still answers
    #[arg(long, default_value = "30s", value_name = "TIME", value_parser = words::parse_time)]
    drain_timeout: Duration,
    #[command(flatten)]
    consent: Consent,
}

impl Promote {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let followers = self.selection.followers(api).await?;
        let mut rules = if self.selection.all { Rule::all(api).await? } else { Vec::new() };
        rules.retain(|rule| !rule.is_paused && followers.iter().any(|follower| follower.alias() == rule.alias));
        if !self.consent.is_given(&plan(&followers, &rules, self.drain_timeout), output)? {
            return Ok(ExitCode::SUCCESS);
        }
        for rule in &rules {
            rule.change(api, "_pause").await;
        }
        let answer = call(api, &names(&followers), self.drain_timeout).await?;
        let mut page = Page::default();
        add_report(&mut page, &answer);
        if number(&answer["promoted"]) > 0 {
            let chosen = if self.selection.all {
                vec!["--all".to_owned()]
            } else {
                self.selection.indices.iter().map(|name| quoted(name)).collect()
            };
            page.gap();
            page.toned(Tone::Heading, "Next");
            page.line("  Point the writers at this cluster. Aliases came along, but not their is_write_index: set it where it is needed.");
            page.line("  Keep writers away from the old leader. When it is back, make it the leader again with:");
            page.line(&format!("    tandem replication failback {} --url OLD_LEADER --leader-url {}", chosen.join(" "), quoted(api.url())));
        }
        output.print(&answer, &page);
        Ok(failure_if(number(&answer["failed"]) > 0))
    }
}

/// Calls `_promote`. The indices are named, so that none is promoted that the plan has not shown.
pub(super) async fn call(api: &Api, indices: &[&str], drain_timeout: Duration) -> Result<Value> {
    let (path, body) = (format!("{API}/_promote?drain_timeout={}ms", drain_timeout.as_millis()), json!({"indices": indices}));
    progress::during("promoting", api.within(ANSWER_WAIT_MAX).call("POST", &path, Some(&body))).await
}

fn plan(followers: &[Follower], rules: &[Rule], drain_timeout: Duration) -> Plan {
    let mut plan = Plan { fields: json!({"indices": follower::to_json(followers)}), ..Plan::default() };
    follower::add_table(&mut plan.subject, followers, &[]);
    plan.steps.extend(rules.iter().map(|rule| format!("Pause the auto-follow rule {}.", rule.name)));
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
        plan.warnings.push(format!("{leader} answers, and goes on taking writes. Stop its writers first, or both sides take writes."));
    }
    plan.steps.push(format!("End the replication of {}, and open for writes here.", counted(followers.len() as u64, "index")));
    let cut_off = those(Follower::is_cut_off);
    if !cut_off.is_empty() {
        let lags = || cut_off.iter().filter_map(|follower| follower.lag());
        let (known, silence) = (lags().map(|lag| lag.0).fold(0, u64::saturating_add), lags().map(|lag| lag.1).fold(0.0, f64::max));
        let (leader, known) = (aliases(&cut_off), counted(known, "operation"));
        plan.warnings.push(format!(
            "{leader} does not answer. Known to be missing: {known}. What it took in the last {} may be missing too.",
            seconds(silence)
        ));
        plan.warnings.push(format!("Nothing here can fence {leader}: make sure that no writer reaches it when it returns."));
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

/// Adds what the answer of `_promote` says.
pub(super) fn add_report(page: &mut Page, answer: &Value) {
    let (mut rows, mut notes) = (Vec::new(), Vec::new());
    for (index, one) in entries(&answer["indices"]) {
        let missing = items(&one["shards"]).iter().map(|shard| number(&shard["missing_operations"])).fold(0, u64::saturating_add);
        let is_exact = one["leader"] == "reachable";
        let (tone, result) = match one["promoted"] == true {
            true if is_exact && missing == 0 => (Tone::Good, "promoted"),
            true => (Tone::Warning, "promoted"),
            false => (Tone::Bad, "failed"),
        };
        let missing = if is_exact { grouped(missing) } else { format!("{} or more", grouped(missing)) };
        rows.push((tone, vec![index.to_owned(), result.to_owned(), text(&one["leader"]).to_owned(), missing]));
        if !one["error"].is_null() {
            notes.push((Tone::Bad, format!("{index}: {}", reason(&one["error"]))));
        }
        for shard in items(&one["shards"]).iter().filter(|shard| !shard["missing_from_seq_no"].is_null()) {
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
    fn the_plan_says_what_a_silent_leader_may_take_along() {
        let tandem = json!({"leader": "unreachable", "lag": {"operations": 3, "bytes": 9, "seconds": 12.0}});
        let status = json!({"indices": {"a": {"status": "SYNCING", "leader_alias": "east", "tandem": tandem}, "b": {"status": "PAUSED"}}});
        let plan = plan(&Follower::list(&status), &[], Duration::ZERO);
        assert_eq!(plan.steps, ["End the replication of 2 indices, and open for writes here."]);
        assert!(plan.warnings[0].contains("3 operations") && plan.warnings[0].contains("the last 12s"), "{:?}", plan.warnings);
        assert!(plan.warnings[2].ends_with("missing: b."), "{:?}", plan.warnings);
    }
}
