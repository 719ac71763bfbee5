//! Simulates the trial of `chaos::wide`. `TANDEM_LOG=info` shows the logs of the nodes, which then
//! count as bytes written.

use crate::children;
use crate::faults;
use crate::run::{self, Run};
use std::io;
use std::time::Duration;
use tandem_cluster_tests::chaos::Size;
use tandem_cluster_tests::chaos::survey::Nodes;
use tandem_cluster_tests::chaos::wide::{self, Act, Stage};
use tandem_cluster_tests::workloads::{Load, Workloads};
use tandem_common::env::{machine, net};

/// The size unless another is given.
const SMALL: Size = Size {
    nodes: 9,
    zones: 3,
    shards: 150,
};
/// The time slice of a node. Every node takes a turn in every slice, so it is longer than for three
/// nodes.
const TICK: Duration = Duration::from_millis(3);
/// The simulation ends after this many times the limit of a step.
const STEPS_MAX: u32 = 20;
/// All nodes share the open files of one process. Each shard copy holds one, its translog.
const FILES_BESIDES: usize = 1_000;

#[test]
#[ignore = "subprocess"]
fn a_wide_cluster_keeps_every_write_and_pays_only_for_what_changes() {
    let seed = children::given_seed();
    let size = SMALL.or_given();
    if std::env::var_os("TANDEM_LOG").is_some() {
        tandem_search::logging::start();
    }
    machine::raise_open_files_max();
    let limit = machine::open_files_limit();
    let most = limit.saturating_sub(FILES_BESIDES);
    assert!(
        size.shards <= most,
        "the hard limit of {limit} open files allows for {most} shards; raise it, or ask for fewer"
    );
    let longest = wide::step_limit(size) * STEPS_MAX;
    let problems = run::seeded(seed, move |folder| {
        wide::play(
            size,
            seed,
            &mut Run::start(seed, folder, size, TICK, longest),
        )
    });
    assert!(problems.is_empty(), "seed {seed}: {problems:#?}");
}

impl Stage for Run {
    fn carry_out(&mut self, act: Act<'_>) {
        match act {
            Act::Kill(nodes) => nodes
                .iter()
                .for_each(|node| self.act(faults::Act::Cut(*node))),
            Act::CutOff(nodes) => {
                for other in (0..self.nodes.len()).filter(|other| !nodes.contains(other)) {
                    nodes
                        .iter()
                        .for_each(|node| self.act(faults::Act::Part(*node, other)));
                }
            }
            Act::Heal => faults::heal(&mut self.sim, &mut self.nodes),
            Act::Add => self.add_node(),
        }
    }

    fn ask<T: Send + 'static>(
        &mut self,
        nodes: &[usize],
        work: impl FnOnce(&Nodes) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        self.examine_through("director", nodes, move |nodes| Ok(work(nodes)))
            .map_err(io::Error::other)?
    }

    fn start_workloads(&mut self, load: Load, seed: u64) -> Workloads {
        self.start_clients(load, seed)
    }

    fn stop_workloads(&mut self, workloads: Workloads) -> io::Result<()> {
        self.stop_clients(&workloads).map_err(io::Error::other)
    }

    fn elapsed(&self) -> Duration {
        self.sim.elapsed()
    }

    fn processes(&self) -> Vec<u32> {
        vec![std::process::id()]
    }

    fn bytes_sent(&self) -> u64 {
        net::transport_stats().tx_bytes
    }
}
