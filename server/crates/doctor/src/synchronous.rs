//! Prints the sync state of followers outside groups. Their leader has no assessment of them.

use super::Severity::{Problem, Warning};
use super::{Facts, Report};
use serde_json::json;
use std::collections::BTreeMap;
use tandem_api::client::segment;
use tandem_api::replication::SyncState;
use tandem_api::text::listed;
use tandem_common::settings::catalogue::ALONE_AFTER;

pub(super) fn check(facts: &Facts, report: &mut Report) {
    let replication = &facts.replication;
    let mut alike: BTreeMap<(Option<&str>, &str), Vec<&str>> = BTreeMap::new();
    for (index, follower) in replication
        .leases()
        .filter(|(index, follower)| replication.group_leading(index, follower).is_none())
    {
        alike
            .entry((follower.sync_word(), &follower.follower_cluster))
            .or_default()
            .push(index);
    }
    for follower in replication
        .followers
        .iter()
        .filter(|follower| !replication.is_assessed_with_group(follower))
    {
        alike
            .entry((
                follower.sync_state().map(SyncState::as_str),
                facts.cluster_name(),
            ))
            .or_default()
            .push(&follower.index);
    }
    for ((state, cluster), names) in alike {
        let indices = listed(&names);
        match state {
            Some("alone") => {
                let message = format!(
                    "writes are acknowledged without the synchronous follower {cluster}: {indices}"
                );
                report.add(Problem, "synchronous_alone", message);
                report.advise("They are lost if the leader is lost now. Bring that follower back: it catches up, and then counts again.");
            }
            Some("away") => {
                report.add(
                    Problem,
                    "synchronous_missing",
                    format!(
                        "writes are refused, because the follower {cluster} is away: {indices}"
                    ),
                );
                report.advise("Bring it back, or resume it. To go on without it, first make sure that it was not promoted.");
                let path = format!(
                    "/{}/_settings?accept_data_loss=true",
                    segment(&names.join(","))
                );
                let cost = format!(
                    "From now on, writes continue whenever {cluster} is away, and are lost if the leader is lost meanwhile."
                );
                report.destructive_request("PUT", &path, &json!({ALONE_AFTER.key: "1s"}), &cost);
            }
            Some("joining") => {
                report.add(
                    Warning,
                    "synchronous_joining",
                    format!("the synchronous follower {cluster} does not count yet: {indices}"),
                );
                report.advise("It counts once it has caught up. If this stays, check that it follows these indices.");
            }
            _ => {}
        }
    }
}
