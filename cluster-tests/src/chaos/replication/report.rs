//! The report of a replication chaos run.

use super::{Fault, Options, Phase};
use crate::checkers::Violation;
use crate::checkers::prefix::Snapshot;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

/// How many violations are shown, and how many lines of each log.
const SHOWN: usize = 8;
const LOG_LINES: usize = 40;
/// At least one in this many snapshots must show a new state.
const LOOKS_OF_A_STATE_MAX: usize = 20;

/// The phase and the fault of a round, if there was one.
pub type During = Option<(Phase, Fault)>;

/// The counts and violations of a run.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// Its seed.
    pub seed: u64,
    /// The number of rounds.
    pub rounds: usize,
    /// The duration of the run.
    pub elapsed: Duration,
    /// The number of injections of each fault in each phase.
    pub happened: BTreeMap<(Phase, Fault), usize>,
    /// Writes that were acknowledged and found in the leader's history.
    pub acknowledged: usize,
    /// Snapshots of follower copies that were checked against the leader's history.
    pub snapshots: usize,
    /// The number of distinct shard states in those snapshots.
    pub states: usize,
    /// Searches that failed.
    pub unanswered: u64,
    /// Promotions whose report was checked, and the leader's operations that they lost.
    pub losses: (usize, i64),
    /// The longest time to catch up after a fault.
    pub level: Duration,
    /// The violations, each with its round, phase and fault.
    pub violations: Vec<(usize, During, Violation)>,
    /// The logs of the nodes, if there is a violation.
    pub logs: Vec<(String, String)>,
    planned: Vec<(Phase, Fault)>,
}

impl Report {
    pub(super) fn new(options: &Options) -> Self {
        let planned = options
            .phases
            .iter()
            .flat_map(|phase| options.faults.iter().map(|fault| (*phase, *fault)))
            .collect();
        Self {
            seed: options.seed,
            planned,
            ..Self::default()
        }
    }

    pub(super) fn note_round(
        &mut self,
        phase: Phase,
        fault: Fault,
        told: &str,
        took: Duration,
        violations: Vec<Violation>,
    ) {
        eprintln!(
            "round {}: {phase:?}, {fault:?} {told}; took {took:.1?}; {} acknowledged, {} snapshots of {} states, {} violations",
            self.rounds,
            self.acknowledged,
            self.snapshots,
            self.states,
            violations.len(),
        );
        *self.happened.entry((phase, fault)).or_default() += 1;
        self.object(Some((phase, fault)), violations);
        self.rounds += 1;
    }

    pub(super) fn object(&mut self, during: During, violations: Vec<Violation>) {
        for violation in violations.iter().take(SHOWN) {
            eprintln!("  {violation}");
        }
        self.violations.extend(
            violations
                .into_iter()
                .map(|violation| (self.rounds, during, violation)),
        );
    }

    pub(super) fn note_loss(&mut self, operations: i64) {
        self.losses.0 += 1;
        self.losses.1 += operations;
    }

    pub(super) fn note_settled(
        &mut self,
        level: Duration,
        acknowledged: usize,
        snapshots: &[Snapshot],
        operations: usize,
    ) {
        let states: BTreeSet<(&str, u32, i64)> = snapshots
            .iter()
            .map(|snapshot| (&*snapshot.history, snapshot.shard, snapshot.checkpoint))
            .collect();
        eprintln!(
            "  level after {level:.1?}; {} snapshots of {} states, {operations} operations known",
            snapshots.len(),
            states.len()
        );
        self.level = self.level.max(level);
        self.acknowledged += acknowledged;
        self.snapshots += snapshots.len();
        self.states += states.len();
    }

    /// Returns the minimum counts that the run has missed. Empty for a meaningful run.
    pub fn shortcomings(&self, snapshots_min: usize, acknowledged_min: usize) -> Vec<String> {
        let mut shortcomings = Vec::new();
        if self.snapshots < snapshots_min {
            shortcomings.push(format!(
                "only {} snapshots were looked at, of {snapshots_min}",
                self.snapshots
            ));
        }
        if self.states * LOOKS_OF_A_STATE_MAX < snapshots_min {
            shortcomings.push(format!("the snapshots showed only {} states", self.states));
        }
        if self.acknowledged < acknowledged_min {
            shortcomings.push(format!(
                "only {} writes were acknowledged, of {acknowledged_min}",
                self.acknowledged
            ));
        }
        if self.planned.iter().any(|(phase, _)| *phase == Phase::Stop) && self.losses.1 == 0 {
            shortcomings.push("no promotion lost anything".to_owned());
        }
        for (phase, fault) in self
            .planned
            .iter()
            .filter(|planned| !self.happened.contains_key(planned))
        {
            shortcomings.push(format!("{fault:?} never happened during {phase:?}"));
        }
        shortcomings
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "seed {}: {} rounds in {:.0?}, {} writes acknowledged, {} snapshots of {} states, {} looks unanswered",
            self.seed,
            self.rounds,
            self.elapsed,
            self.acknowledged,
            self.snapshots,
            self.states,
            self.unanswered
        )?;
        writeln!(
            f,
            "{} reports of losses, {} operations lost, longest way to level {:.1?}",
            self.losses.0, self.losses.1, self.level
        )?;
        for phase in Phase::ALL {
            let of_phase = self
                .happened
                .iter()
                .filter(|((of, _), _)| *of == phase)
                .map(|((_, fault), count)| format!("{fault:?} {count}"));
            let of_phase: Vec<String> = of_phase.collect();
            if !of_phase.is_empty() {
                writeln!(f, "  {phase:?}: {}", of_phase.join(", "))?;
            }
        }
        for (round, during, violation) in self.violations.iter().take(SHOWN) {
            writeln!(f, "round {round} ({during:?}): {violation}")?;
        }
        for (node, log) in &self.logs {
            let lines: Vec<&str> = log.lines().collect();
            writeln!(
                f,
                "--- the end of the log of {node} ---\n{}",
                lines[lines.len().saturating_sub(LOG_LINES)..].join("\n")
            )?;
        }
        Ok(())
    }
}
