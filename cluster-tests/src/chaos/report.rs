//! The report of a chaos run.

use super::nemesis::Fault;
use super::{Options, Until};
use crate::checkers::Violation;
use crate::workloads::{Records, Shared};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The run is abandoned after this many consecutive rounds that do not end green.
const NOT_GREEN_MAX: usize = 2;
/// A primary must change at least once in this many rounds.
const ROUNDS_OF_A_FAILOVER_MAX: usize = 5;
/// How many violations are shown.
const SHOWN: usize = 12;
/// How many lines of each log are shown.
const LOG_LINES: usize = 60;

/// The counts and violations of a run.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// Its seed.
    pub seed: u64,
    /// The number of rounds.
    pub rounds: usize,
    /// The duration of the run.
    pub elapsed: Duration,
    /// How often each fault happened.
    pub faults: BTreeMap<Fault, usize>,
    /// Documents written and acknowledged.
    pub acknowledged: u64,
    /// The numbers of successful requests and of all requests.
    pub requests: (u64, u64),
    /// How many answers to the crowd were judged.
    pub crowd_answers: u64,
    /// The number of primary changes seen in responses.
    pub failovers: usize,
    /// The longest time without an acknowledged write in a round, by fault.
    pub gaps: BTreeMap<Fault, Duration>,
    /// The longest such time without a fault.
    pub calm_gap: Duration,
    /// The longest time until the cluster was green again.
    pub green: Duration,
    /// The longest wait for in-flight requests before a check.
    pub drained: Duration,
    /// The violations, each with its round and fault.
    pub violations: Vec<(usize, Fault, Violation)>,
    /// Rounds after which the cluster did not turn green in time.
    pub not_green: Vec<(usize, Fault)>,
    /// The logs of the nodes, if there is a violation.
    pub logs: Vec<(String, String)>,
    planned: Vec<Fault>,
    terms: BTreeSet<(usize, i64)>,
    in_a_row: usize,
}

impl Report {
    pub(super) fn new(options: &Options) -> Self {
        let planned = match options.until {
            Until::Rounds(rounds) if rounds < options.faults.len() => Vec::new(),
            _ => options.faults.clone(),
        };
        Self {
            seed: options.seed,
            planned,
            ..Self::default()
        }
    }

    #[expect(
        clippy::too_many_arguments,
        reason = "these are the figures of a round"
    )]
    pub(super) fn note_round(
        &mut self,
        fault: Fault,
        told: &str,
        calm_gap: Duration,
        gap: Duration,
        green: Option<Duration>,
        checked: Duration,
        violations: Vec<Violation>,
        shared: &Shared,
    ) {
        let round = self.rounds;
        eprintln!(
            "round {round}: {fault:?} {told}; gap {gap:.0?} (calm {calm_gap:.0?}), green after {green:.0?}, checked in {checked:.0?}, {} written, {} violations",
            shared.acknowledged.load(Ordering::Relaxed),
            violations.len(),
        );
        self.rounds += 1;
        *self.faults.entry(fault).or_default() += 1;
        let longest = self.gaps.entry(fault).or_default();
        *longest = (*longest).max(gap);
        self.calm_gap = self.calm_gap.max(calm_gap);
        self.in_a_row = if green.is_some() {
            0
        } else {
            self.in_a_row + 1
        };
        match green {
            Some(green) => self.green = self.green.max(green),
            None => self.not_green.push((round, fault)),
        }
        for violation in violations.iter().take(SHOWN) {
            eprintln!("  {violation}");
        }
        self.violations.extend(
            violations
                .into_iter()
                .map(|violation| (round, fault, violation)),
        );
    }

    /// Records the primary terms under which the registers of a generation were written.
    pub(super) fn note_terms(&mut self, records: &Records) {
        let terms =
            records.registers.writes.iter().filter_map(|write| {
                Some((records.generation, write.outcome.written()?.primary_term))
            });
        self.terms.extend(terms);
    }

    pub(super) fn count(&mut self, shared: &Shared) {
        self.acknowledged = shared.acknowledged.load(Ordering::Relaxed);
        self.crowd_answers = shared.crowd_answers.load(Ordering::Relaxed);
        self.requests = (
            shared.requests.0.load(Ordering::Relaxed),
            shared.requests.1.load(Ordering::Relaxed),
        );
        // The first term of an index is not a change of primary.
        let generations: BTreeSet<usize> = self
            .terms
            .iter()
            .map(|(generation, _)| *generation)
            .collect();
        self.failovers = self.terms.len() - generations.len();
    }

    /// Whether the cluster no longer recovers.
    pub(super) fn is_stuck(&self) -> bool {
        self.in_a_row >= NOT_GREEN_MAX
    }

    /// Returns the minimum counts that the run has missed. Empty for a meaningful run.
    pub fn shortcomings(&self, acknowledged_min: u64, success_percent_min: u64) -> Vec<String> {
        let mut shortcomings = Vec::new();
        if self.acknowledged < acknowledged_min {
            shortcomings.push(format!(
                "only {} writes were acknowledged, of {acknowledged_min}",
                self.acknowledged
            ));
        }
        let (succeeded, all) = self.requests;
        if succeeded * 100 < all * success_percent_min {
            shortcomings.push(format!("only {succeeded} of {all} requests succeeded"));
        }
        for fault in self
            .planned
            .iter()
            .filter(|fault| !self.faults.contains_key(fault))
        {
            shortcomings.push(format!("{fault:?} never happened"));
        }
        if self.failovers < self.rounds / ROUNDS_OF_A_FAILOVER_MAX {
            shortcomings.push(format!("a primary changed only {} times", self.failovers));
        }
        shortcomings
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (succeeded, all) = self.requests;
        writeln!(
            f,
            "seed {}: {} rounds in {:.0?}, {} writes acknowledged, {succeeded} of {all} requests succeeded, {} failovers seen",
            self.seed, self.rounds, self.elapsed, self.acknowledged, self.failovers
        )?;
        writeln!(
            f,
            "longest gap while calm {:.0?}, longest way to green {:.0?}, to the end of what was under way {:.0?}",
            self.calm_gap, self.green, self.drained
        )?;
        for (fault, count) in &self.faults {
            writeln!(
                f,
                "  {fault:?}: {count}, longest gap {:.0?}",
                self.gaps.get(fault).copied().unwrap_or_default()
            )?;
        }
        for (round, fault) in &self.not_green {
            writeln!(f, "round {round} ({fault:?}): not green in time")?;
        }
        for (round, fault, violation) in self.violations.iter().take(SHOWN) {
            writeln!(f, "round {round} ({fault:?}): {violation}")?;
        }
        if self.violations.len() > SHOWN {
            writeln!(f, "and {} violations more", self.violations.len() - SHOWN)?;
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
