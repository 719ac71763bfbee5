//! Compares what a cluster said about data loss with the documents that remained.

use super::regions::Documents;
use super::{Kind, Violation};
use crate::history::{Span, Written};
use std::collections::BTreeMap;

/// A status said that no acknowledged write would be lost, or was.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NoLoss {
    /// The cluster and the route that said so.
    pub source: String,
    /// It speaks for the writes that were sent and acknowledged within this time.
    pub writes: Span,
}

/// Checks that the final documents have every write that a status has vouched for.
pub fn check(
    claims: &[NoLoss],
    documents: &Documents,
    found: &BTreeMap<String, Written>,
) -> Vec<Violation> {
    let mut violations = Vec::new();
    for (id, attempts) in documents.iter().filter(|(id, _)| !found.contains_key(*id)) {
        for attempt in attempts
            .iter()
            .filter(|attempt| attempt.outcome.written().is_some())
        {
            let covers = |claim: &&NoLoss| {
                claim.writes.sent < attempt.span.sent
                    && attempt.span.answered < claim.writes.answered
            };
            if let Some(claim) = claims.iter().find(covers) {
                violations.push(Violation::new(
                    Kind::LossMisreported,
                    format!("[{id}] {attempt:?} is lost, in spite of {claim:?}"),
                ));
            }
        }
    }
    violations
}
