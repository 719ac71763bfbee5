//! What a small change of the cluster state costs, in a cluster without clients.
//!
//! Heartbeats grow with the shards whether or not anything changes, so the cost of an idle time of
//! the same length is subtracted. Each figure is a median, which leaves out the snapshot that Raft
//! takes once in a thousand entries.

use super::{Stage, usage};
use crate::chaos::survey::{self, Nodes};
use serde_json::json;
use std::io;
use std::time::Duration;

/// The index that is changed. Each measurement has a new one.
const PROBE: &str = "probe";
/// How often each change is made.
const TURNS: usize = 9;
/// The time after the response that belongs to a change, because the other nodes may apply it
/// later.
const AFTERMATH: Duration = Duration::from_millis(150);
/// In the large cluster a change may take this many times the bytes, and for each node some more,
/// which is the noise of a heartbeat.
const FACTOR_MAX: u64 = 2;
const NOISE_BYTES: u64 = 256;

/// The figures of a cost. Only those of bytes are judged: CPU time depends on the build and on the
/// machine.
const FIGURES: [&str; 3] = ["bytes sent", "bytes written", "ms of CPU"];
const JUDGED: usize = 2;

type Cost = [u64; FIGURES.len()];

/// The cost of each of [`Change::ALL`].
pub(super) type Costs = Vec<Cost>;

#[derive(Clone, Copy, Debug)]
enum Change {
    Alias,
    Field,
    Setting,
    /// An index is created and deleted.
    Index,
}

impl Change {
    const ALL: [Change; 4] = [Change::Alias, Change::Field, Change::Setting, Change::Index];

    fn make(self, nodes: &Nodes, turn: usize) -> io::Result<()> {
        let name = format!("{PROBE}-{turn}");
        let (part, body) = match self {
            Change::Alias => (format!("_alias/alias-{turn}"), None),
            Change::Field => (
                "_mapping".to_owned(),
                Some(json!({"properties": {name: {"type": "long"}}})),
            ),
            Change::Setting => (
                "_settings".to_owned(),
                Some(json!({"index.max_result_window": 100 + turn})),
            ),
            Change::Index => return create(nodes, &name).and_then(|()| delete(nodes, &name)),
        };
        survey::ask(nodes, "PUT", &format!("/{PROBE}/{part}"), body.as_ref()).map(drop)
    }
}

fn create(nodes: &Nodes, index: &str) -> io::Result<()> {
    let body = json!({"settings": {"number_of_shards": 1, "number_of_replicas": 1}});
    survey::ask(
        nodes,
        "PUT",
        &format!("/{index}?wait_for_active_shards=all"),
        Some(&body),
    )
    .map(drop)
}

fn delete(nodes: &Nodes, index: &str) -> io::Result<()> {
    survey::ask(nodes, "DELETE", &format!("/{index}"), None).map(drop)
}

/// Makes each change several times, and returns the costs.
pub(super) fn measure(stage: &mut impl Stage, members: &[usize]) -> io::Result<Costs> {
    stage.ask(members, |nodes| create(nodes, PROBE))?;
    let idle = samples(stage, members, None)?;
    let per_second = median(&idle, |figure, millis, used| used[figure] * 1_000 / millis);
    let shown: Vec<String> = per_second
        .iter()
        .zip(FIGURES)
        .map(|(value, name)| format!("{value} {name}"))
        .collect();
    eprintln!("          An idle second: {}", shown.join(", "));
    let mut costs = Costs::new();
    for change in Change::ALL {
        let busy = samples(stage, members, Some(change))?;
        costs.push(median(&busy, |figure, millis, used| {
            used[figure].saturating_sub(per_second[figure] * millis / 1_000)
        }));
    }
    stage.ask(members, |nodes| delete(nodes, PROBE))?;
    Ok(costs)
}

/// Returns for each turn its length in milliseconds, and what the nodes have used meanwhile.
fn samples(
    stage: &mut impl Stage,
    members: &[usize],
    change: Option<Change>,
) -> io::Result<Vec<(u64, Cost)>> {
    let mut samples = Vec::new();
    for turn in 0..TURNS {
        let before = counters(stage);
        let began = stage.elapsed();
        stage.ask(members, move |nodes| {
            change.map_or(Ok(()), |change| change.make(nodes, turn))?;
            nodes[0].1.pause(AFTERMATH);
            Ok(())
        })?;
        let after = counters(stage);
        let used: Cost = std::array::from_fn(|figure| after[figure].saturating_sub(before[figure]));
        samples.push((whole_millis(stage.elapsed().saturating_sub(began)), used));
    }
    Ok(samples)
}

fn counters(stage: &impl Stage) -> Cost {
    let processes = stage.processes();
    [
        stage.bytes_sent(),
        usage::bytes_written(&processes),
        whole_millis(usage::cpu_time(&processes)),
    ]
}

fn whole_millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// Returns for each figure the median of a value of the samples.
fn median(samples: &[(u64, Cost)], value: impl Fn(usize, u64, Cost) -> u64) -> Cost {
    std::array::from_fn(|figure| {
        let mut values: Vec<u64> = samples
            .iter()
            .map(|(millis, used)| value(figure, *millis, *used))
            .collect();
        values.sort_unstable();
        values[values.len() / 2]
    })
}

/// Prints the costs at two sizes of a cluster of `nodes`, and returns those that grow with the
/// size.
pub(super) fn compare(small: &[Cost], large: &[Cost], nodes: usize) -> Vec<String> {
    let mut problems = Vec::new();
    for ((change, small), large) in Change::ALL.into_iter().zip(small).zip(large) {
        for (figure, name) in FIGURES.into_iter().enumerate() {
            let small = small[figure];
            let large = large[figure];
            let line = format!("{change:?}: {small} {name} with few shards, {large} with all");
            eprintln!("          {line}");
            if figure < JUDGED && small.max(large) == 0 {
                problems.push(format!("nothing was measured. {line}"));
            } else if figure < JUDGED && large > FACTOR_MAX * small + NOISE_BYTES * nodes as u64 {
                problems.push(format!("a change costs what exists. {line}"));
            }
        }
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_that_grow_with_the_cluster_or_are_not_measured_are_problems() {
        let table = [
            ([9_000, 5_000, 10], [9_000, 5_000, 10], 0),
            ([9_000, 5_000, 10], [18_500, 10_000, 900], 0),
            ([9_000, 5_000, 10], [30_000, 5_000, 10], 1),
            ([9_000, 5_000, 10], [30_000, 50_000, 10], 2),
            ([9_000, 0, 0], [9_000, 0, 0], 1),
        ];
        for (small, large, problems) in table {
            assert_eq!(
                compare(&[small], &[large], 9).len(),
                problems,
                "{small:?}, {large:?}"
            );
        }
    }
}
