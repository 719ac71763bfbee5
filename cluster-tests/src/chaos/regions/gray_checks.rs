//! What must hold during a gray failure: writes resume, the standby gets them, reads are not stale,
//! and a stated loss is true.

use super::director::Director;
use super::gray_plan::GrayFault;
use super::operator::INDEX;
use super::{Address, Region};
use crate::checkers::liveness::longest_pause;
use crate::checkers::{Kind, Violation};
use crate::client::json_request;
use crate::history::Micros;
use serde_json::Value;
use std::time::Duration;

/// The longest that the application's writes may pause.
const PAUSE_MAX: Duration = Duration::from_secs(15);
/// How far a standby may be behind at the end of a fault that has not ended protection.
const LAG_MAX: Duration = Duration::from_secs(5);
/// How long a node may take to hear that others serve, if it can hear that.
const NOTICE_TIME: Duration = Duration::from_secs(15);
/// A read that takes longer counts as refused.
const READ_TIMEOUT: Duration = Duration::from_millis(1_500);
const READ_INTERVAL: Duration = Duration::from_millis(500);
/// A status that is this much later than the acknowledgement of a write must know of it.
const STATUS_DELAY_MAX: Duration = Duration::from_secs(1);

impl Director<'_> {
    /// Reads at every node for as long as the fault lasts. An answer that is stale or partial needs
    /// a warning, and is wrong even with one if the node can know that others serve.
    pub(super) fn read_throughout(&mut self, fault: GrayFault, began: Micros) {
        let addresses = self.operator.addresses;
        let elapsed = || Duration::from_micros(self.shared.clock.now() - began);
        let mut violation = None;

        while elapsed() < fault.duration() {
            self.pass(READ_INTERVAL);
            for node in Region::CANDIDATES
                .iter()
                .flat_map(|region| &addresses[*region as usize])
            {
                let asked = elapsed();
                let may_be_stale = !fault.is_noticed() || asked < NOTICE_TIME;
                if let Some((flaw, has_warning)) = self.flawed_read(node)
                    && !(has_warning && may_be_stale)
                {
                    violation.get_or_insert(format!(
                        "{asked:.1?} into {fault:?}, {} {flaw}; warning: {has_warning}",
                        node.name
                    ));
                }
            }
        }
        self.report
            .violations
            .extend(violation.map(|detail| Violation::new(Kind::StaleRead, detail)));
    }

    /// Gets the newest document, and searches. Returns what is wrong with an answer, and whether it
    /// has a warning.
    fn flawed_read(&self, node: &Address) -> Option<(String, bool)> {
        let client = node.client.clone().with_silence_limit(READ_TIMEOUT);
        let read = |target: String| {
            let response = client.send(&json_request("GET", &target, None)).ok()?;
            Some((
                serde_json::from_slice::<Value>(&response.body).ok()?,
                response.header("warning").is_some(),
            ))
        };

        let (newest, _) = self.acknowledged_since(0).pop()?;
        let (document, has_warning) = read(format!("/{INDEX}/_doc/{newest}"))?;
        if document["found"] == false {
            return Some((format!("lacks [{newest}]"), has_warning));
        }
        let (search, has_warning) = read(format!(
            "/{INDEX}/_search?size=0&filter_path=_shards.total,_shards.successful"
        ))?;
        let shards = &search["_shards"];
        (shards["successful"] != shards["total"])
            .then(|| (format!("searches only {shards}"), has_warning))
    }

    /// Returns the documents that were acknowledged since then, each with that time, oldest first.
    fn acknowledged_since(&self, since: Micros) -> Vec<(String, Micros)> {
        let history = self.shared.history();
        let acknowledged = history.documents.iter().filter_map(|(id, attempts)| {
            let attempt = attempts
                .iter()
                .find(|attempt| attempt.outcome.written().is_some())?;
            (attempt.span.answered >= since).then(|| (id.clone(), attempt.span.answered))
        });
        let mut acknowledged: Vec<(String, Micros)> = acknowledged.collect();
        acknowledged.sort_by_key(|(_, at)| *at);
        acknowledged
    }

    /// Checks that no cluster states a smaller loss than the true one, in count or in time.
    pub(super) fn check_stated_loss(&mut self, began: Micros) {
        let claimed = self
            .shared
            .history()
            .claims
            .iter()
            .max_by_key(|claim| claim.epoch)
            .map(|claim| claim.cluster);
        let Some(standby) = Region::CANDIDATES
            .into_iter()
            .find(|region| claimed.is_some_and(|leader| leader != region.name()))
        else {
            return;
        };

        for region in Region::CANDIDATES {
            let due = self.shared.clock.now() - STATUS_DELAY_MAX.as_micros() as Micros;
            let status = self.operator.send(
                region,
                "GET",
                "/_plugins/_replication/_protection/_status?filter_path=data_loss",
                None,
            );
            let Ok(Value::Object(mut status)) = status else {
                continue;
            };
            let loss = status.remove("data_loss").unwrap_or_default();
            if loss["extent"] != "none" && loss["extent"] != "bounded" {
                continue;
            }

            // What the standby lacks now, it lacked when the status was made.
            let mut lacking = self.acknowledged_since(began);
            lacking.retain(|(_, at)| *at < due);
            let held = self
                .operator
                .held_locally(standby, &Vec::from_iter(lacking.iter().map(|(id, _)| id)));
            lacking.retain(|(id, _)| !held.contains(id));
            let Some((_, oldest)) = lacking.first() else {
                continue;
            };

            let age = Duration::from_micros(due - oldest);
            let is_covered = loss["operations"].as_u64() >= Some(lacking.len() as u64)
                && loss["seconds"].as_f64() >= Some(age.as_secs_f64());
            if !is_covered {
                let detail = format!(
                    "{} lacks {} writes of {age:.1?}, but {} says {loss}",
                    standby.name(),
                    lacking.len(),
                    region.name()
                );
                self.report
                    .violations
                    .push(Violation::new(Kind::LossMisreported, detail));
            }
        }
    }

    /// Checks that the standby still gets the writes during a fault that its region or the leader's
    /// covers with its own replicas.
    pub(super) fn check_protection(&mut self, fault: GrayFault, began: Micros) {
        let due = self.shared.clock.now() - LAG_MAX.as_micros() as Micros;
        let history = self.shared.history();
        let acknowledged = history.documents.iter().filter_map(|(id, attempts)| {
            let attempt = attempts
                .iter()
                .find(|attempt| attempt.outcome.written().is_some())?;
            (began..due)
                .contains(&attempt.span.answered)
                .then(|| (id.clone(), attempt.is_alone, attempt.span.answered))
        });
        let acknowledged: Vec<(String, bool, Micros)> = acknowledged.collect();
        drop(history);

        // Some node of the standby is sound, and what any of them has, the standby has.
        let ids: Vec<&String> = acknowledged.iter().map(|(id, ..)| id).collect();
        let copied = self.operator.held_locally(self.leader.other(), &ids);
        let lacking = ids.iter().filter(|id| !copied.contains(**id)).count();
        let alone: Vec<Duration> = acknowledged
            .iter()
            .filter(|(_, is_alone, _)| *is_alone)
            .map(|(.., at)| Duration::from_micros(at - began))
            .collect();
        let first = alone.iter().min();
        let last = alone.iter().max();
        let summary = format!(
            "{fault:?}: the standby lacks {lacking} of {} writes; {} were acknowledged alone, from {first:.1?} to {last:.1?}",
            ids.len(),
            alone.len()
        );
        self.note(&summary);
        // A standby takes about as long to replace one of its own primaries as this leader is told
        // to wait for it.
        if lacking > 0 || (fault.at_leader && !alone.is_empty()) {
            self.report.violations.push(Violation::new(
                Kind::Unprotected,
                format!("{summary}; {}", self.operator.describe_pair()),
            ));
        }
    }

    /// Checks the time since the fault began, when `leader` led.
    pub(super) fn check_liveness(&mut self, fault: GrayFault, leader: Region, began: Micros) {
        let shared = self.shared;
        let history = shared.history();
        let gap = longest_pause(&history.application_acknowledged, began..shared.clock.now());
        let mut claims: Vec<_> = history
            .claims
            .iter()
            .filter(|claim| claim.span.sent >= began)
            .copied()
            .collect();
        let errors = history.last_errors.clone();
        drop(history);

        claims.sort_by_key(|claim| claim.epoch);
        let mut leaders: Vec<&str> = std::iter::once(leader.name())
            .chain(claims.iter().map(|claim| claim.cluster))
            .collect();
        leaders.dedup();
        let failovers = leaders.len() - 1;
        let expected = usize::from(fault.needs_failover());
        let pause = Duration::from_micros(gap.end - gap.start);
        let offset = Duration::from_micros(gap.start - began);
        let summary = format!(
            "{fault:?}: writes paused for {pause:.1?}, from {offset:.1?} into the fault; {failovers} failovers, {expected} expected"
        );
        self.note(&summary);
        if pause > PAUSE_MAX || failovers != expected {
            let kind = if pause > PAUSE_MAX {
                Kind::Unavailable
            } else {
                Kind::WrongFailoverCount
            };
            let detail = format!(
                "{summary}; last errors of east and west: {errors:?}; {}",
                self.operator.describe_pair()
            );
            self.report.violations.push(Violation::new(kind, detail));
        }
    }
}
