//! The word for each state in text for people. docs/reference/glossary.md lists them, and the console uses the same.

use super::{Follower, Group};
use crate::answer::text;

/// A follower with more lag than this is `behind`.
const BEHIND_SECONDS: f64 = 10.0;
const FOLLOWING: &str = "following";
const DISCONNECTED: &str = "disconnected";

pub(super) fn of_follower(follower: &Follower) -> &'static str {
    let own = &follower.status["tandem"];
    match follower.state() {
        "FAILED" => "failed",
        "PAUSED" => "paused",
        _ if own["delta"]["state"] == "running" => "resyncing",
        "BOOTSTRAPPING" => "copying",
        _ if follower.is_cut_off() => DISCONNECTED,
        _ if own["synchronous"]["state"] == "alone" => "alone",
        "SYNCING" if follower.lag().is_some_and(|(_, seconds)| seconds > BEHIND_SECONDS) => "behind",
        "SYNCING" => FOLLOWING,
        _ => "starting",
    }
}

/// A group is `following` only if all its members are.
pub(super) fn of_group(group: &Group) -> &'static str {
    let members = group.followers();
    match group.state() {
        "PAUSED" => "paused",
        _ if members.iter().any(Follower::is_cut_off) => DISCONNECTED,
        "SYNCING" => members.iter().map(of_follower).find(|word| *word != FOLLOWING).unwrap_or(FOLLOWING),
        "BOOTSTRAPPING" => "copying",
        "DEGRADED" => "degraded",
        "LEADING" => "leading",
        _ => "unknown",
    }
}

pub(super) fn of_lead(group: &Group) -> String {
    text(&group.lead()["state"]).replace('_', "-")
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_follower_and_its_group_have_the_words_of_the_glossary() {
        let glossary = include_str!("../../../../../docs/reference/glossary.md");
        for (status, own, group_status, words) in [
            ("SYNCING", json!({}), "SYNCING", ["following", "following"]),
            ("SYNCING", json!({"lag": {"operations": 1, "seconds": 11.0}}), "SYNCING", ["behind", "behind"]),
            ("SYNCING", json!({"leader": "unreachable"}), "DEGRADED", ["disconnected", "disconnected"]),
            ("SYNCING", json!({"synchronous": {"state": "alone"}}), "SYNCING", ["alone", "alone"]),
            ("SYNCING", json!({"delta": {"state": "running"}}), "BOOTSTRAPPING", ["resyncing", "copying"]),
            ("BOOTSTRAPPING", json!({}), "BOOTSTRAPPING", ["copying", "copying"]),
            ("RUNNING", json!({}), "DEGRADED", ["starting", "degraded"]),
            ("FAILED", json!({}), "DEGRADED", ["failed", "degraded"]),
            ("PAUSED", json!({"leader": "unreachable"}), "PAUSED", ["paused", "paused"]),
        ] {
            let status = json!({"role": "follower", "status": group_status, "indices": {"a": {"status": status, "tandem": own}}});
            let group = Group { name: "shop".to_owned(), status };
            assert_eq!([of_follower(&group.followers()[0]), of_group(&group)], words);
            assert!(words.iter().all(|word| glossary.contains(&format!("| {word} |"))), "{words:?}");
        }
    }
}
