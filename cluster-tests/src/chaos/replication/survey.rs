//! Inspects two idle clusters.

use super::clients;
use super::history_recorder::Shard;
use super::pair::{Pair, Side};
use crate::checkers::leases::{self, RetainedHistory};
use crate::checkers::prefix::{self, Histories, Snapshot};
use crate::checkers::{Kind, Violation};
use serde_json::Value;
use std::collections::BTreeMap;
use std::io;
use std::time::{Duration, Instant};

/// The polling interval.
const PAUSE: Duration = Duration::from_millis(100);
/// How long a started copy may take to report its statistics.
const TOLD_LIMIT: Duration = Duration::from_secs(5);
/// The prefix of the lease ids of followers.
const OF_FOLLOWERS: &str = "replication:";
/// The action name of a shard task.
const TASK: &str = "cluster:indices/shards/replication*";

/// The statistics of a shard copy.
#[derive(Clone, Debug)]
pub struct CopyStats {
    /// Whether it is the primary.
    pub primary: bool,
    /// The last operation of its translog.
    pub max_seq_no: i64,
    /// Its global checkpoint.
    pub global_checkpoint: i64,
    /// The history that it retains, and its retention leases.
    pub keeper: RetainedHistory,
}

/// Polls until there are no violations or the time is up. Returns the last violations.
pub fn settled(
    limit: Duration,
    mut look: impl FnMut() -> io::Result<Vec<Violation>>,
) -> Vec<Violation> {
    let objections =
        || look().unwrap_or_else(|error| vec![Violation::new(Kind::Stuck, error.to_string())]);
    look_until(limit, objections, Vec::is_empty)
}

/// Polls until the result is accepted or the time is up. Returns the last result.
fn look_until<T>(limit: Duration, mut look: impl FnMut() -> T, is_good: impl Fn(&T) -> bool) -> T {
    let end = Instant::now() + limit;
    loop {
        let seen = look();
        if is_good(&seen) || Instant::now() >= end {
            return seen;
        }
        std::thread::sleep(PAUSE);
    }
}

fn ask(pair: &Pair, side: Side, target: &str) -> io::Result<Value> {
    match pair
        .cluster(side)
        .any()
        .client()
        .json("GET", target, None)?
    {
        (200, answer) => Ok(answer),
        (status, answer) => Err(io::Error::other(format!("GET {target}: {status} {answer}"))),
    }
}

/// Returns every copy of every shard of an index. A copy is listed as started shortly before its
/// node reports it.
///
/// # Errors
/// The statistics are unavailable.
pub fn figures(pair: &Pair, side: Side, index: &str) -> io::Result<BTreeMap<u32, Vec<CopyStats>>> {
    look_until(
        TOLD_LIMIT,
        || figures_now(pair, side, index),
        io::Result::is_ok,
    )
}

fn figures_now(pair: &Pair, side: Side, index: &str) -> io::Result<BTreeMap<u32, Vec<CopyStats>>> {
    let stats = ask(pair, side, &format!("/{index}/_stats/docs?level=shards"))?;
    let mut shards = BTreeMap::new();
    for (number, copies) in stats["indices"][index]["shards"]
        .as_object()
        .into_iter()
        .flatten()
    {
        let copies = copies
            .as_array()
            .into_iter()
            .flatten()
            .map(copy_stats)
            .collect::<Option<Vec<_>>>();
        let copies =
            copies.ok_or_else(|| io::Error::other(format!("copies without figures: {stats}")))?;
        shards.insert(number.parse().map_err(io::Error::other)?, copies);
    }
    Ok(shards)
}

fn copy_stats(copy: &Value) -> Option<CopyStats> {
    let node = copy["routing"]["node"].as_str()?.to_owned();
    let max_seq_no = copy["seq_no"]["max_seq_no"].as_i64()?;
    let leases = copy["retention_leases"]["leases"].as_array()?.iter();
    let leases = leases.filter_map(|lease| {
        Some((
            lease["id"].as_str()?.to_owned(),
            lease["retaining_seq_no"].as_i64()?,
        ))
    });
    let keeper = RetainedHistory {
        node,
        lowest: max_seq_no + 1 - copy["tandem"]["history"]["operations"].as_i64()?,
        leases: leases
            .filter(|(id, _)| id.starts_with(OF_FOLLOWERS))
            .collect(),
    };
    let global_checkpoint = copy["seq_no"]["global_checkpoint"].as_i64()?;
    Some(CopyStats {
        primary: copy["routing"]["primary"] == true,
        max_seq_no,
        global_checkpoint,
        keeper,
    })
}

/// Returns the shards of an index with their history ids and global checkpoints.
///
/// # Errors
/// The statistics are unavailable, or the shards are not idle.
pub fn shards(pair: &Pair, side: Side, index: &str) -> io::Result<Vec<Shard>> {
    let figures = figures(pair, side, index)?;
    let uuid = ask(pair, side, &format!("/{index}/_settings"))?[index]["settings"]["index"]["uuid"]
        .as_str()
        .unwrap_or_default()
        .to_owned();
    let answer = ask(
        pair,
        side,
        &format!("/{index}/_search?size=0&tandem=checkpoints&allow_partial_search_results=false"),
    )?;
    let states = answer["tandem"]["checkpoints"]
        .as_array()
        .cloned()
        .unwrap_or_default();
    let shards = states.iter().filter_map(|state| {
        let number = u32::try_from(state["shard"].as_u64()?).ok()?;
        let end = figures
            .get(&number)?
            .iter()
            .find(|copy| copy.primary)?
            .max_seq_no;
        Some(Shard {
            index: index.to_owned(),
            uuid: uuid.clone(),
            number,
            history: state["history_id"].as_str()?.to_owned(),
            end,
        })
    });
    let shards: Vec<Shard> = shards.collect();
    match shards.len() == figures.len() && !shards.is_empty() {
        true => Ok(shards),
        false => Err(io::Error::other(format!(
            "[{index}] has {} shards and {} answered",
            figures.len(),
            shards.len()
        ))),
    }
}

/// Refreshes every copy in one cluster, and checks that it holds exactly the documents of the
/// recorded history.
///
/// # Errors
/// A copy cannot be searched.
pub fn copies(
    pair: &Pair,
    side: Side,
    shards: &[Shard],
    histories: &Histories,
) -> io::Result<Vec<Violation>> {
    let Some(index) = shards.first().map(|shard| &shard.index) else {
        return Ok(Vec::new());
    };
    pair.retry_until_ok(
        side,
        "POST",
        &format!("/{index}/_refresh"),
        None,
        Duration::ZERO,
    )?;
    let (mut violations, mut snapshots): (Vec<Violation>, Vec<Snapshot>) = Default::default();
    let nodes = pair.nodes(side);
    let held = nodes
        .iter()
        .map(|(name, client)| clients::shards_of(client, name, index))
        .collect::<io::Result<Vec<_>>>()?;
    for shard in shards {
        let mut count = 0;
        for ((name, client), _) in nodes
            .iter()
            .zip(&held)
            .filter(|(_, held)| held.contains(&shard.number))
        {
            let Some(snapshot) = clients::look(client, name, index, shard.number)? else {
                continue;
            };
            count += 1;
            if (snapshot.checkpoint, &snapshot.history) != (shard.end, &shard.history) {
                let detail = format!(
                    "[{name}] is at [{}] in [{}], not as {shard:?}",
                    snapshot.checkpoint, snapshot.history
                );
                violations.push(Violation::new(Kind::Diverged, detail));
            }
            snapshots.push(snapshot);
        }
        if count < 2 {
            violations.push(Violation::new(
                Kind::Diverged,
                format!("{shard:?} has [{count}] copies on the side of the {side:?}"),
            ));
        }
    }
    violations.extend(prefix::check(histories, &snapshots));
    Ok(violations)
}

/// Checks that the follower has caught up, and that its status says so.
///
/// # Errors
/// A request fails.
pub fn level(pair: &Pair, index: &str, shards: &[Shard]) -> io::Result<Vec<Violation>> {
    let status = ask(
        pair,
        Side::Follower,
        &format!("/_plugins/_replication/{index}/_status"),
    )?;
    let figures = figures(pair, Side::Follower, index)?;
    let behind = shards.iter().any(|shard| {
        let copies = figures
            .get(&shard.number)
            .map(Vec::as_slice)
            .unwrap_or_default();
        copies.is_empty()
            || copies
                .iter()
                .any(|copy| copy.global_checkpoint != shard.end || copy.max_seq_no != shard.end)
    });
    let ends: Vec<i64> = shards.iter().map(|shard| shard.end).collect();
    let detail = || format!("the follower of [{index}] does not come to {ends:?}: {status}");
    Ok(if behind || status["status"] != "SYNCING" {
        vec![Violation::new(Kind::Stuck, detail())]
    } else {
        Vec::new()
    })
}

/// Checks that exactly the expected retention leases and shard tasks exist.
///
/// # Errors
/// A request fails.
pub fn upkeep(pair: &Pair, index: &str, follows: bool) -> io::Result<Vec<Violation>> {
    let leader = figures(pair, Side::Leader, index)?;
    let follower = figures(pair, Side::Follower, index)?;
    let mut violations = Vec::new();
    for (number, copies) in &leader {
        let keepers: Vec<RetainedHistory> = copies.iter().map(|copy| copy.keeper.clone()).collect();
        let primary = follower
            .get(number)
            .and_then(|copies| copies.iter().find(|copy| copy.primary));
        let followers: Vec<i64> = primary
            .iter()
            .filter(|_| follows)
            .map(|copy| copy.global_checkpoint)
            .collect();
        violations.extend(leases::check(*number, &keepers, &followers));
    }
    for (side, expected) in [
        (Side::Leader, 0),
        (Side::Follower, if follows { leader.len() } else { 0 }),
    ] {
        let listed = ask(
            pair,
            side,
            &format!("/_tasks?actions={TASK}&detailed=true&group_by=none"),
        )?;
        let tasks: Vec<String> = listed["tasks"]
            .as_array()
            .into_iter()
            .flatten()
            .map(|task| task["description"].to_string())
            .collect();
        let count = tasks.len();
        if count != expected {
            let detail = format!(
                "the {side:?} runs [{count}] tasks that follow shards, not [{expected}]: {tasks:?}"
            );
            violations.push(Violation::new(
                if count > expected {
                    Kind::LeftBehind
                } else {
                    Kind::Stuck
                },
                detail,
            ));
        }
    }
    Ok(violations)
}

/// Whether both sides have the same fields.
///
/// # Errors
/// A request fails.
pub fn mappings(pair: &Pair, index: &str) -> io::Result<Vec<Violation>> {
    let [one, other] =
        [Side::Leader, Side::Follower].map(|side| ask(pair, side, &format!("/{index}/_mapping")));
    let one = one?;
    let other = other?;
    let detail = || format!("the leader has {one}, the follower {other}");
    Ok(if one == other {
        Vec::new()
    } else {
        vec![Violation::new(Kind::Diverged, detail())]
    })
}

/// Whether a write to a follower index is refused as it should be.
pub fn read_only(pair: &Pair, index: &str) -> Vec<Violation> {
    let mut violations = Vec::new();
    for (name, client) in pair.nodes(Side::Follower) {
        let answer = client.json(
            "PUT",
            &format!("/{index}/_doc/k000?timeout=2s"),
            Some(&serde_json::json!({"v": 0})),
        );
        if !answer.as_ref().is_ok_and(|(status, _)| *status == 403) {
            violations.push(Violation::new(
                Kind::NotReadOnly,
                format!("[{name}] answers a write to the follower [{index}] with {answer:?}"),
            ));
        }
    }
    violations
}
