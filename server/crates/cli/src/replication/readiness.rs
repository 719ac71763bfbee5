//! `tandem replication readiness`: what would be missing if the leader were lost now.

use super::{API, Group};
use crate::answer::{items, number, text, texts};
use crate::api::Api;
use crate::output::{Output, Page, Tone, trouble_if};
use crate::words::{self, grouped, listed, seconds};
use serde_json::Value;
use std::collections::BTreeSet;
use std::process::ExitCode;
use std::time::Duration;
use tandem_common::Result;

/// How long the plan of a promotion waits for the readiness. An outage is no time for more.
const PLAN_WAIT_MAX: Duration = Duration::from_secs(10);

#[derive(Debug, clap::Args)]
pub(super) struct Readiness {
    /// Only this replication group
    #[arg(long, value_name = "NAME", value_parser = words::parse_name)]
    group: Option<String>,
    /// The lag that is no problem
    #[arg(long, default_value = "30s", value_name = "TIME", value_parser = words::parse_time)]
    max_lag: Duration,
}

impl Readiness {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let path = self.group.as_ref().map_or_else(|| format!("{API}/_readiness"), |name| Group::path(name, "_readiness"));
        let response = api.get(&format!("{path}?max_lag={}ms", self.max_lag.as_millis())).await?;
        let (all, mut page) = (if self.group.is_some() { vec![&response] } else { subjects(&response) }, Page::default());
        page.table(&["LEADER", "GROUP", "READY", ">LAG", ">OPERATIONS", "TAKEOVER"], &all.iter().map(|one| row(one)).collect::<Vec<_>>());
        page.gap();
        for one in &all {
            let subject = one["group"].as_str().unwrap_or_else(|| text(&one["leader_alias"]));
            items(&one["problems"])
                .iter()
                .for_each(|problem| page.toned(Tone::Warning, &format!("{subject}: {}", text(&problem["reason"]))));
            if one["reachable"] == true && one["trials"]["compared"] == false {
                page.line(&format!("{subject}: the leader has not run the trials, so not everything was compared"));
            }
            if let Some(known) = last_known(one) {
                page.toned(Tone::Heading, &format!("{subject}: {known}."));
            }
        }
        let retired: Vec<&str> = items(&response["retired"]).iter().map(|one| text(&one["index"])).collect();
        if !retired.is_empty() {
            page.line(&format!("Retired: {}", listed(&retired)));
        }
        if all.is_empty() {
            page.toned(Tone::Warning, "This cluster follows no other; is --url that of the follower cluster?");
        } else if response["ready"] == true {
            page.toned(Tone::Good, "Nothing would be missing beyond the lag.");
        }
        output.print(&response, &page);
        Ok(trouble_if(response["ready"] != true))
    }
}

/// Returns each leader of a response of `_readiness`, followed by its groups.
pub(crate) fn subjects(response: &Value) -> Vec<&Value> {
    items(&response["leaders"]).iter().flat_map(|leader| std::iter::once(leader).chain(items(&leader["groups"]))).collect()
}

/// Tells what was found about a leader or a group when the leader last answered, if it does not answer now.
pub(crate) fn last_known(one: &Value) -> Option<String> {
    let (leader, at, missing) = (text(&one["leader_alias"]), one["last_known"]["at"].as_str()?, texts(&one["will_be_missing"]));
    Some(match missing.is_empty() {
        true => format!("When {leader} last answered, at {at}, nothing was missing beyond the lag"),
        false => format!("If {leader} is lost, something will be missing: {}", missing.join("; ")),
    })
}

/// Returns the warnings of the plan that promotes these groups, and indices of the leaders with these aliases.
pub(super) async fn plan_warnings(api: &Api, aliases: &[&str], groups: &[Group]) -> Vec<String> {
    let response = match api.within(PLAN_WAIT_MAX).get(&format!("{API}/_readiness")).await {
        Ok(response) => response,
        Err(error) => return vec![format!("What else will be missing is not known: {error}")],
    };
    let is_meant = |one: &Value| match one["group"].as_str() {
        Some(name) => groups.iter().any(|group| group.name == name),
        None => aliases.contains(&text(&one["leader_alias"])),
    };
    let missing: BTreeSet<&str> =
        subjects(&response).into_iter().filter(|one| is_meant(one)).flat_map(|one| texts(&one["will_be_missing"])).collect();
    missing.into_iter().map(|reason| format!("Something will be missing: {reason}.")).collect()
}

fn row(one: &Value) -> (Tone, Vec<String>) {
    let (tone, ready) = if one["ready"] == true { (Tone::Plain, "yes") } else { (Tone::Warning, "no") };
    let takeover = if one["takeover"]["would_happen"] == true { "automatic" } else { "by hand" };
    let (behind, operations) = (seconds(one["lag"]["seconds"].as_f64().unwrap_or_default()), grouped(number(&one["lag"]["operations"])));
    (tone, vec![text(&one["leader_alias"]).into(), text(&one["group"]).into(), ready.into(), behind, operations, takeover.into()])
}
