//! Follower indices as text.

use super::{Follower, health};
use crate::output::{Page, Tone};
use crate::progress::{Unit, summary};
use crate::words::{counted, grouped, seconds};
use tandem_api::Named;
use tandem_api::replication::{DeltaOutcomeJson, ReplicationState, ShardDeltaJson, StatusJson};
use tandem_api::text::non_negative;

use tandem_common::units::format_bytes;

/// Returns the details that do not fit in a table row.
fn note(follower: &Follower) -> Option<String> {
    let index = &follower.index;
    let why = follower
        .failure()
        .map(|failure| format!(": {failure}"))
        .unwrap_or_default();
    let bootstrap = follower
        .details
        .bootstrap_details
        .as_ref()
        .filter(|details| details.bytes_total > 0);
    match (follower.state, bootstrap) {
        (ReplicationState::Paused, _) => {
            Some(format!("{index} is paused: {}", follower.details.reason))
        }
        (ReplicationState::Failed, _) => {
            Some(format!("{index} has failed: {}", follower.details.reason))
        }
        (ReplicationState::Running, _) if follower.unplaced().is_some() => {
            follower.unplaced().map(|why| format!("{index}: {why}"))
        }
        _ if follower.is_disconnected() => {
            Some(format!("{index} cannot reach {}{why}", follower.alias()))
        }
        _ if !why.is_empty() => Some(format!("{index} is interrupted{why}")),
        (ReplicationState::Bootstrapping, Some(details)) => {
            let rate = follower
                .own
                .bootstrap
                .as_ref()
                .map(|rate| rate.bytes_per_second as f64);
            Some(format!(
                "{index} has copied {}",
                summary(
                    Unit::Bytes,
                    details.bytes_recovered,
                    details.bytes_total,
                    rate
                )
            ))
        }
        _ => Some(format!(
            "{index} {}",
            follower.own.protection.as_ref()?.reason.as_ref()?
        )),
    }
}

/// Adds a note on what the delta resync of a follower dropped, and where that is saved.
pub(super) fn add_dropped(page: &mut Page, follower: &Follower) {
    for shard in follower.own.delta.iter().flat_map(|delta| &delta.shards) {
        add_dropped_by_shard(page, &follower.index, shard);
    }
}

pub(super) fn add_dropped_by_shard(page: &mut Page, index: &str, delta: &ShardDeltaJson) {
    if let Some(DeltaOutcomeJson {
        node,
        documents,
        saved: Some(file),
        ..
    }) = &delta.outcome
    {
        let counts = format!(
            "{} dropped, {} brought back",
            counted(documents.dropped, "document"),
            documents.brought_back
        );
        page.toned(
            Tone::Warning,
            &format!(
                "{index}[{}]: {counts}; saved on {node} in {file}",
                delta.shard
            ),
        );
    }
}

/// Adds the table of followers. `rates` has the operations per second of each follower, or is
/// empty.
pub(super) fn add_table(page: &mut Page, followers: &[Follower], rates: &[Option<f64>]) {
    let mut headings = vec![
        "FOLLOWER",
        "LEADER",
        "STATE",
        ">LAG",
        ">OPERATIONS",
        ">BYTES",
    ];
    if !rates.is_empty() {
        headings.push(">OPS/S");
    }
    headings.push("HEALTH");
    let tone = |follower: &Follower| health::tone(health::follower_health(follower));
    let row = |(at, follower): (usize, &Follower)| {
        let leader = format!("{}:{}", follower.alias(), follower.details.leader_index);
        let mut cells = vec![
            follower.index.clone(),
            leader,
            health::follower_word(follower),
        ];
        let lag = follower.lag().map(|lag| {
            [
                seconds(lag.seconds),
                grouped(non_negative(lag.operations)),
                format_bytes(lag.bytes),
            ]
        });
        cells.extend(lag.unwrap_or_default());
        cells.extend(rates.get(at).map(|rate| {
            rate.map(|rate| grouped(rate.round() as u64))
                .unwrap_or_default()
        }));
        cells.push(
            follower
                .own
                .protection
                .as_ref()
                .map_or("", |protection| protection.health.as_str())
                .to_owned(),
        );
        (tone(follower), cells)
    };
    page.table(
        &headings,
        &followers.iter().enumerate().map(row).collect::<Vec<_>>(),
    );
    let notes: Vec<(Tone, String)> = followers
        .iter()
        .filter_map(|follower| Some((tone(follower), note(follower)?)))
        .collect();
    if !notes.is_empty() {
        page.gap();
    }
    for (tone, note) in notes {
        page.toned(tone, &note);
    }
}

/// The followers as `_status` has them under `indices`.
pub(super) fn statuses(followers: &[Follower]) -> Named<&StatusJson> {
    followers
        .iter()
        .map(|follower| (follower.index.clone(), &follower.status))
        .collect()
}

#[cfg(test)]
pub(super) use tests::sample;

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    /// Returns a follower of the cluster east with this status and `tandem` object.
    pub(crate) fn sample(index: &str, status: &str, own: &Value) -> Follower {
        let status = json!({"status": status, "reason": "", "leader_alias": "east", "leader_index": index, "follower_index": index, "tandem": own});
        Follower::list(&serde_json::from_value(json!({index: status})).unwrap())
            .unwrap()
            .remove(0)
    }

    #[test]
    fn the_failure_of_a_syncing_shard_is_shown() {
        let lag = json!({"operations": 0, "bytes": 0, "seconds": 0.0});
        let own = json!({"lag": lag, "leader": "reachable", "last_failure": {"type": "exception", "reason": "full", "at_millis": 1}});
        assert_eq!(
            note(&sample("a", "SYNCING", &own)).unwrap(),
            "a is interrupted: full"
        );
    }
}
