//! `tandem replication readiness`: what would be missing if the leader were lost now.

use super::{API, Group, Overview};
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
        let query = format!("max_lag={}ms", self.max_lag.as_millis());
        let response = match &self.group {
            Some(name) => api.get(&Group::path(name, &format!("_readiness?{query}"))).await?,
            None => with_standbys(api, &query).await?,
        };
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
            if let Some(stranded) = only_in_standby(one) {
                page.toned(Tone::Warning, &stranded);
            }
        }
        let standbys = items(&response["standbys"]);
        for standby in standbys {
            let (name, group) = (text(&standby["cluster_name"]), text(&standby["group"]));
            match of_standby(standby) {
                Some(trouble) => page.toned(Tone::Warning, &trouble),
                None => page.line(&format!("This cluster leads the group {group}, and {name} is ready to take its place.")),
            }
            if let Some(stranded) = only_in_standby(standby) {
                page.toned(Tone::Warning, &stranded);
            }
        }
        let retired: Vec<&str> = items(&response["retired"]).iter().map(|one| text(&one["index"])).collect();
        if !retired.is_empty() {
            page.line(&format!("Retired: {}", listed(&retired)));
        }
        if all.is_empty() && standbys.is_empty() {
            page.toned(Tone::Warning, "This cluster follows no other, and has no standby. If it has a follower, ask that one.");
        } else if response["ready"] == true {
            page.toned(Tone::Good, "Nothing would be missing beyond the lag.");
        }
        output.print(&response, &page);
        Ok(trouble_if(response["ready"] != true))
    }
}

/// Returns `_readiness`, with what the standbys of this cluster say unless its release cannot ask them.
async fn with_standbys(api: &Api, query: &str) -> Result<Value> {
    match api.get(&format!("{API}/_readiness?include_standbys=true&{query}")).await {
        Err(error) if error.status() == 400 => api.get(&format!("{API}/_readiness?{query}")).await,
        response => response,
    }
}

/// As [`with_standbys`]; `null` for a cluster that follows nothing and has no group.
pub(crate) async fn ask_readiness(api: &Api, replication: &Overview) -> Result<Value> {
    if replication.followers.is_empty() && replication.groups.is_empty() {
        return Ok(Value::Null);
    }
    Box::pin(with_standbys(api, "max_lag=30s")).await
}

/// Says why an entry of `standbys` does not protect this cluster, if it does not.
pub(crate) fn of_standby(standby: &Value) -> Option<String> {
    let (name, group) = (text(&standby["cluster_name"]), text(&standby["group"]));
    if let Some(why) = standby["not_asked"].as_str() {
        return Some(format!("the group {group} is unprotected as far as this cluster can tell: {name} could not be asked: {why}"));
    }
    (standby["ready"] != true).then(|| format!("{name} is not ready to take over the group {group}, and says: {}", reasons(standby)))
}

/// Names the indices that exist only in the standby of a group, or of an entry of `standbys`.
pub(crate) fn only_in_standby(one: &Value) -> Option<String> {
    let (indices, group) = (texts(&one["only_in_standby"]), text(&one["group"]));
    (!indices.is_empty()).then(|| format!("indices exist only in the standby of the group {group}: {}", listed(&indices)))
}

/// Returns the lines of `tandem status` about a response of `_readiness`.
pub(crate) fn readiness_lines(response: &Value) -> Vec<String> {
    let mut lines = Vec::new();
    for one in subjects(response) {
        let subject = one["group"].as_str().map_or_else(|| text(&one["leader_alias"]).to_owned(), |name| format!("the group {name}"));
        if one["reachable"] == false {
            lines.extend(missing(one));
        } else if !items(&one["problems"]).is_empty() {
            lines.push(format!("this cluster is not ready to take over {subject}: {}", reasons(one)));
        }
    }
    lines.extend(items(&response["standbys"]).iter().filter_map(of_standby));
    lines
}

fn reasons(one: &Value) -> String {
    items(&one["problems"]).iter().map(|problem| text(&problem["reason"])).collect::<Vec<_>>().join("; ")
}

/// Returns a sentence for each thing that a promotion of a leader or a group will or may be without.
fn missing(one: &Value) -> Vec<String> {
    let say = |reason: &str| {
        if one["late_writes"] == reason { format!("The {reason}.") } else { format!("Something will be missing: {reason}.") }
    };
    texts(&one["will_be_missing"]).into_iter().map(say).collect()
}

/// Returns each leader of a response of `_readiness`, followed by its groups.
pub(crate) fn subjects(response: &Value) -> Vec<&Value> {
    items(&response["leaders"]).iter().flat_map(|leader| std::iter::once(leader).chain(items(&leader["groups"]))).collect()
}

/// Tells what was found about a leader or a group when the leader last answered, if it does not answer now.
pub(crate) fn last_known(one: &Value) -> Option<String> {
    let (leader, at, mut missing) = (text(&one["leader_alias"]), one["last_known"]["at"].as_str()?, texts(&one["will_be_missing"]));
    missing.retain(|reason| one["late_writes"] != *reason);
    let known = match missing.is_empty() {
        true => format!("When {leader} last answered, at {at}, nothing was missing beyond the lag"),
        false => format!("Without {leader}, something will be missing: {}", missing.join("; ")),
    };
    Some(match one["late_writes"].as_str() {
        Some(late_writes) => format!("{known}. The {late_writes}"),
        None => known,
    })
}

/// Returns the warnings of the plan that promotes these groups, and indices of the leaders with these aliases.
pub(super) async fn plan_warnings(api: &Api, aliases: &[&str], groups: &[Group]) -> Vec<String> {
    let response = match api.within(PLAN_WAIT_MAX).get(&format!("{API}/_readiness")).await {
        Ok(response) => response,
        Err(error) => return vec![format!("Whether writes since the last contact or anything else will be missing is not known: {error}")],
    };
    let is_meant = |one: &Value| match one["group"].as_str() {
        Some(name) => groups.iter().any(|group| group.name == name),
        None => aliases.contains(&text(&one["leader_alias"])),
    };
    let warnings: BTreeSet<String> = subjects(&response).into_iter().filter(|one| is_meant(one)).flat_map(missing).collect();
    warnings.into_iter().collect()
}

fn row(one: &Value) -> (Tone, Vec<String>) {
    let (tone, ready) = if one["ready"] == true { (Tone::Plain, "yes") } else { (Tone::Warning, "no") };
    let takeover = if one["takeover"]["would_happen"] == true { "automatic" } else { "by hand" };
    let (behind, operations) = (seconds(one["lag"]["seconds"].as_f64().unwrap_or_default()), grouped(number(&one["lag"]["operations"])));
    (tone, vec![text(&one["leader_alias"]).into(), text(&one["group"]).into(), ready.into(), behind, operations, takeover.into()])
}
