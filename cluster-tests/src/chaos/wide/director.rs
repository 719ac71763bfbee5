//! The steps of the trial.

use super::costs::{self, Costs};
use super::documents::{self, Acknowledged};
use super::{Act, Stage, step_limit, topology, usage};
use crate::chaos::size::{FILLER_PREFIX, create_fillers};
use crate::chaos::survey::{self, Nodes};
use crate::chaos::{self, STALENESS_MAX, Size};
use crate::workloads::{Load, Shared};
use serde_json::json;
use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The costs of changes are first measured with one in this many of the shards.
const GROWTH: usize = 10;
/// The concurrent recoveries of a node, and relocations of the cluster. The default of two would
/// stretch each step to many minutes.
const RECOVERIES: usize = 16;
/// How long a zone stays away after the others have taken their writes, so that the workloads meet
/// its nodes.
const OUTAGE: Duration = Duration::from_secs(3);
/// The workloads are light, because their history is checked only once, at the end.
const LOAD: Load = Load {
    set: 2,
    bulk: 8,
    registers: 3,
    sessions: 1,
    metadata: 1,
    pause: Duration::from_millis(200),
    crowd: 0,
    crowd_pause: Duration::ZERO,
};
/// The minimum number of their acknowledged writes for a meaningful run.
const ACKNOWLEDGED_MIN: u64 = 50;

/// How a zone is lost.
#[derive(Clone, Copy, Debug)]
enum Loss {
    PowerCut,
    Partition,
}

pub(super) struct Director<'a, S> {
    stage: &'a mut S,
    size: Size,
    /// The nodes that should be in the cluster now.
    members: Vec<usize>,
    /// The writes to the filler indices, and how many rounds of them there were.
    acknowledged: Acknowledged,
    rounds: usize,
    problems: Vec<String>,
}

impl<'a, S: Stage> Director<'a, S> {
    pub(super) fn new(size: Size, stage: &'a mut S) -> Self {
        Self {
            stage,
            size,
            members: (0..size.nodes).collect(),
            acknowledged: Acknowledged::new(),
            rounds: 0,
            problems: Vec::new(),
        }
    }

    pub(super) fn play(mut self, seed: u64) -> Vec<String> {
        if let Err(error) = self.steps(seed) {
            self.problem(format!("the trial cannot go on: {error}"));
        }
        self.problems
    }

    fn steps(&mut self, seed: u64) -> io::Result<()> {
        self.form()?;
        let all = self.size.fillers();
        let few = (all / GROWTH).max(1);
        let small = self.grow(0..few)?;
        let large = self.grow(few..all)?;
        for problem in costs::compare(&small, &large, self.size.nodes) {
            self.problem(problem);
        }
        self.prepare_for_faults()?;
        let workloads = self.stage.start_workloads(LOAD, seed);
        let shared = Arc::clone(&workloads.shared);
        let played = self.faults();
        let stopped = self.stage.stop_workloads(workloads);
        played.and(stopped)?;
        self.check(shared)
    }

    fn form(&mut self) -> io::Result<()> {
        self.settle()?;
        let size = self.size;
        let settings = json!({"persistent": {
            "cluster.routing.allocation.node_concurrent_recoveries": RECOVERIES,
            "cluster.routing.allocation.cluster_concurrent_rebalance": RECOVERIES,
        }});
        self.ask(move |nodes| {
            size.configure(nodes)
                .and_then(|()| survey::ask(nodes, "PUT", "/_cluster/settings", Some(&settings)))
        })?;
        self.note("the cluster has formed");
        Ok(())
    }

    /// Creates filler indices, and measures the costs of changes with them.
    fn grow(&mut self, fillers: Range<usize>) -> io::Result<Costs> {
        let count = fillers.end;
        self.ask(move |nodes| create_fillers(nodes, fillers))?;
        self.settle()?;
        self.note(&format!("{count} indices are green"));
        costs::measure(self.stage, &self.members)
    }

    fn prepare_for_faults(&mut self) -> io::Result<()> {
        // The fillers wait for a lost zone, so that it returns to its own data. The indices of the
        // workloads are rebuilt in the others.
        let settings = json!({"index.unassigned.node_left.delayed_timeout": "1h", "index.refresh_interval": null});
        self.ask(move |nodes| {
            survey::ask(
                nodes,
                "PUT",
                &format!("/{FILLER_PREFIX}*/_settings"),
                Some(&settings),
            )?;
            chaos::create_indices(&nodes[0].1, 1)
        })?;
        self.settle()?;
        self.write()?;
        self.note("every index has documents");
        Ok(())
    }

    fn faults(&mut self) -> io::Result<()> {
        self.lose_a_zone(Loss::PowerCut)?;
        self.lose_a_zone(Loss::Partition)?;
        self.add_nodes()?;
        self.drain_nodes()
    }

    /// Takes away the zone of the cluster manager, writes to every index, and brings the zone back.
    fn lose_a_zone(&mut self, loss: Loss) -> io::Result<()> {
        let zones = self.size.zones;
        let limit = step_limit(self.size);
        let mut zone = self.ask(topology::manager)? % zones;
        if let Some(crowded) =
            self.ask(move |nodes| topology::zone_that_holds_the_quorum(nodes, zones))?
        {
            self.problem(format!("the cluster would not survive the loss of zone {crowded}, which has most of the voters"));
            // Lose another, so that the rest of the trial is still run.
            zone = (crowded + 1) % zones;
        }
        let (lost, left): (Vec<usize>, Vec<usize>) =
            self.members.iter().partition(|node| **node % zones == zone);
        self.stage.carry_out(match loss {
            Loss::PowerCut => Act::Kill(&lost),
            Loss::Partition => Act::CutOff(&lost),
        });
        let all = std::mem::replace(&mut self.members, left);
        self.ask(move |nodes| topology::wait_for_health(nodes, "wait_for_status=yellow", limit))?;
        self.note(&format!(
            "{loss:?} of zone {zone}: every shard has a primary"
        ));
        self.write()?;
        self.ask(|nodes| {
            nodes[0].1.pause(OUTAGE);
            Ok(())
        })?;
        self.note("every index has taken writes");
        self.stage.carry_out(Act::Heal);
        self.members = all;
        self.settle()?;
        self.note("the zone is back");
        Ok(())
    }

    fn add_nodes(&mut self) -> io::Result<()> {
        for node in self.size.nodes..self.size.nodes + self.size.zones {
            self.stage.carry_out(Act::Add);
            self.members.push(node);
        }
        self.settle()?;
        self.expect_shards_on(&self.members.clone())?;
        self.note("each zone has a new node with shards");
        Ok(())
    }

    /// Removes the cluster manager and a node of each other zone, as the manual says, and writes
    /// while their shards move.
    fn drain_nodes(&mut self) -> io::Result<()> {
        let zones = self.size.zones;
        let manager = self.ask(topology::manager)?;
        let (leaving, staying): (Vec<usize>, Vec<usize>) = self
            .members
            .iter()
            .partition(|node| **node / zones == manager / zones);
        let names = self.stage.ask(&leaving, |nodes| {
            Ok(nodes
                .iter()
                .map(|(name, _)| name.as_str())
                .collect::<Vec<_>>()
                .join(","))
        })?;
        let settings = json!({"persistent": {"cluster.routing.allocation.exclude._name": names}});
        self.ask(move |nodes| survey::ask(nodes, "PUT", "/_cluster/settings", Some(&settings)))?;
        self.write()?;
        self.settle()?;
        self.expect_shards_on(&staying)?;
        self.members = staying;
        let exclusion = format!("/_cluster/voting_config_exclusions?node_names={names}");
        self.ask(move |nodes| survey::ask(nodes, "POST", &exclusion, None))?;
        self.stage.carry_out(Act::Kill(&leaving));
        self.settle()?;
        self.ask(|nodes| survey::ask(nodes, "DELETE", "/_cluster/voting_config_exclusions", None))?;
        self.note(&format!("{names} are drained and gone"));
        Ok(())
    }

    fn check(&mut self, shared: Arc<Shared>) -> io::Result<()> {
        let of_workloads = shared.acknowledged.load(Ordering::Relaxed);
        if of_workloads < ACKNOWLEDGED_MIN {
            self.problem(format!("the run proves nothing: only {of_workloads} writes of the workloads were acknowledged"));
        }
        let acknowledged = std::mem::take(&mut self.acknowledged);
        let of_fillers: usize = acknowledged.values().map(|documents| documents.len()).sum();
        let violations = self.ask(move |nodes| {
            Ok([
                chaos::check(nodes, &shared, STALENESS_MAX),
                documents::check(nodes, &acknowledged),
            ]
            .concat())
        })?;
        self.problems
            .extend(violations.iter().map(ToString::to_string));
        self.note(&format!(
            "{of_fillers} documents and {of_workloads} writes of the workloads have {} violations",
            violations.len()
        ));
        Ok(())
    }

    /// Writes to every filler index.
    fn write(&mut self) -> io::Result<()> {
        self.rounds += 1;
        let fillers = self.size.fillers();
        let round = self.rounds;
        for (index, documents) in self.ask(move |nodes| documents::write(nodes, fillers, round))? {
            self.acknowledged
                .entry(index)
                .or_default()
                .extend(documents);
        }
        Ok(())
    }

    /// Waits until the cluster consists of the members, is green, and moves no shard.
    fn settle(&mut self) -> io::Result<()> {
        let limit = step_limit(self.size);
        self.ask(move |nodes| topology::settle(nodes, limit))
    }

    /// Requires that exactly these nodes hold shards. No node may have been removed yet.
    fn expect_shards_on(&mut self, expected: &[usize]) -> io::Result<()> {
        let holders = self.ask(topology::holders)?;
        if holders == expected {
            Ok(())
        } else {
            Err(io::Error::other(format!(
                "the nodes {holders:?} hold shards, not {expected:?}"
            )))
        }
    }

    fn ask<T: Send + 'static>(
        &mut self,
        work: impl FnOnce(&Nodes) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        self.stage.ask(&self.members, work)
    }

    fn note(&self, what: &str) {
        eprintln!(
            "{:>6.1} s  {what} ({})",
            self.stage.elapsed().as_secs_f64(),
            usage::summary(&self.stage.processes())
        );
    }

    /// Records a problem, and prints it at once, because a large run goes on for long.
    fn problem(&mut self, problem: String) {
        self.note(&problem);
        self.problems.push(problem);
    }
}
