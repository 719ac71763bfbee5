//! Checks the responses of two clusters for one replication group, across promotions.
//!
//! Every document is written once, under a unique id. So a missing document was lost, and one with
//! a version above 1 was written twice.

use super::{Kind, Violation};
use crate::history::{Micros, Outcome, Span, Written};
use std::collections::BTreeMap;

/// One request to write a document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Attempt {
    /// The cluster that was called.
    pub cluster: &'static str,
    pub span: Span,
    pub outcome: Outcome,
    /// The answer warned that the follower lacks the write.
    pub is_alone: bool,
    /// False if the connection failed, or the client gave up.
    pub has_response: bool,
}

/// The requests for one document. All but the last had an unknown outcome, and only a `create` is
/// repeated.
pub type Documents = BTreeMap<String, Vec<Attempt>>;

/// A node said that its cluster leads the group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claim {
    pub cluster: &'static str,
    pub epoch: u64,
    pub span: Span,
}

/// Which acknowledged writes must survive a promotion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Promise {
    /// All: the group is synchronous, and only a cluster that has everything is promoted.
    NothingLost,
    /// None: the group is asynchronous.
    MayLose,
}

/// Compares the responses with the leader's final documents.
pub fn check_documents(
    documents: &Documents,
    found: &BTreeMap<String, Written>,
    promise: Promise,
) -> Vec<Violation> {
    let mut violations = Vec::new();
    for (id, attempts) in documents {
        let (Some(first), Some(last), there) = (attempts.first(), attempts.last(), found.get(id))
        else {
            continue;
        };
        let mut object = |kind, what: &str| {
            violations.push(Violation::new(
                kind,
                format!("[{id}] {what}: {attempts:?}, found {there:?}"),
            ))
        };
        let answered = last.outcome.written();
        if there
            .into_iter()
            .chain(&answered)
            .any(|written| written.version > 1)
        {
            object(Kind::AppliedTwice, "has a second version");
        }
        if first.outcome == Outcome::Conflict {
            object(Kind::FalseConflict, "was in conflict with itself");
        }
        if there.is_some()
            && attempts
                .iter()
                .all(|attempt| attempt.outcome == Outcome::Refused)
        {
            object(Kind::Phantom, "was refused");
        }
        if promise == Promise::MayLose {
            continue;
        }
        match (last.outcome, there) {
            (Outcome::Acknowledged(_), None) => object(Kind::Lost, "was acknowledged"),
            (Outcome::Conflict, None) => object(Kind::Lost, "was the cause of a conflict"),
            (Outcome::Acknowledged(written), Some(there))
                if written != *there && there.version == 1 =>
            {
                object(Kind::OrderForked, "was acknowledged as another operation");
            }
            _ => {}
        }
    }
    violations
}

/// Checks that every write which was sent in one of `periods`, and is among the final documents,
/// was acknowledged.
pub fn check_answers(
    documents: &Documents,
    found: &BTreeMap<String, Written>,
    periods: &[Span],
) -> Vec<Violation> {
    let is_unanswered = |attempt: &Attempt| {
        attempt.outcome == Outcome::Unknown
            && periods
                .iter()
                .any(|period| (period.sent..period.answered).contains(&attempt.span.sent))
    };
    let unanswered = documents
        .iter()
        .filter(|(id, attempts)| found.contains_key(*id) && attempts.iter().any(is_unanswered));
    unanswered
        .map(|(id, attempts)| {
            Violation::new(
                Kind::WrongAnswer,
                format!("[{id}] was applied, but got an error: {attempts:?}"),
            )
        })
        .collect()
}

/// Checks that a leader that shuts down lets go of its clients, once its successor has
/// `taken_over`.
pub fn check_no_write_is_held(
    documents: &Documents,
    cluster: &str,
    taken_over: Micros,
) -> Vec<Violation> {
    const HOLD_MAX: Micros = 1_000_000;
    let is_held = |attempt: &&Attempt| {
        attempt.cluster == cluster
            && attempt.span.sent < taken_over
            && attempt.span.answered > taken_over + HOLD_MAX
    };
    // A request to a node that has just exited may wait for its timeout.
    let held = documents
        .values()
        .flatten()
        .filter(|attempt| attempt.has_response)
        .filter(is_held);
    held.map(|attempt| {
        Violation::new(
            Kind::Unavailable,
            format!("{attempt:?} was held beyond the handover at {taken_over}"),
        )
    })
    .collect()
}

/// Checks that an epoch belongs to one cluster, and that none was claimed after a later one.
pub fn check_claims(claims: &[Claim]) -> Vec<Violation> {
    let reigns = reigns(claims);
    let overlapping = |claim: &Claim| {
        let overlaps = |reign: &&Claim| {
            reign.epoch == claim.epoch
                || (reign.epoch > claim.epoch && reign.span.sent < claim.span.sent)
        };
        let other = reigns
            .iter()
            .filter(|reign| reign.cluster != claim.cluster)
            .find(overlaps)?;
        Some(Violation::new(
            Kind::TwoLeaders,
            format!("{claim:?} during or after {other:?}"),
        ))
    };
    claims.iter().filter_map(overlapping).collect()
}

/// Checks that no cluster acknowledged a write while the other was leading. It holds only where
/// writes are not forwarded. An answer was decided after its request was sent, and at most
/// `travel_max` before it arrived.
pub fn check_acknowledgements(
    documents: &Documents,
    claims: &[Claim],
    travel_max: Micros,
) -> Vec<Violation> {
    let reigns = reigns(claims);
    let mut violations = Vec::new();
    for (id, attempts) in documents {
        for attempt in attempts
            .iter()
            .filter(|attempt| attempt.outcome.written().is_some())
        {
            let earliest = attempt
                .span
                .sent
                .max(attempt.span.answered.saturating_sub(travel_max));
            let covers = |reign: &&Claim| {
                reign.span.sent < earliest && attempt.span.answered < reign.span.answered
            };
            if let Some(reign) = reigns
                .iter()
                .filter(|reign| reign.cluster != attempt.cluster)
                .find(covers)
            {
                violations.push(Violation::new(
                    Kind::TwoLeaders,
                    format!("[{id}] {attempt:?} during {reign:?}"),
                ));
            }
        }
    }
    violations
}

/// Merges the claims of each cluster and epoch. Each resulting span is the time during which the
/// epoch was certainly current: from the first response to the last request.
fn reigns(claims: &[Claim]) -> Vec<Claim> {
    let mut spans: BTreeMap<(&'static str, u64), Span> = BTreeMap::new();
    for claim in claims {
        let span = spans
            .entry((claim.cluster, claim.epoch))
            .or_insert(Span::new(Micros::MAX, 0));
        *span = Span::new(
            span.sent.min(claim.span.answered),
            span.answered.max(claim.span.sent),
        );
    }
    spans
        .into_iter()
        .map(|((cluster, epoch), span)| Claim {
            cluster,
            epoch,
            span,
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::kinds;

    const FIRST: Written = Written {
        seq_no: 4,
        primary_term: 1,
        version: 1,
    };
    const ACKNOWLEDGED: Outcome = Outcome::Acknowledged(FIRST);

    fn document(outcomes: &[Outcome], span: Span) -> Documents {
        let attempts = outcomes.iter().map(|outcome| Attempt {
            cluster: "east",
            span,
            outcome: *outcome,
            is_alone: false,
            has_response: true,
        });
        Documents::from([("a".to_owned(), attempts.collect())])
    }

    fn claim(cluster: &'static str, epoch: u64, sent: Micros) -> Claim {
        Claim {
            cluster,
            epoch,
            span: Span::new(sent, sent + 10),
        }
    }

    #[test]
    fn acknowledged_writes_exist_once_and_rejected_writes_do_not() {
        let judged = |outcomes: &[Outcome], there: Option<Written>, promise| {
            let found = there
                .map(|written| ("a".to_owned(), written))
                .into_iter()
                .collect();
            kinds(&check_documents(
                &document(outcomes, Span::default()),
                &found,
                promise,
            ))
        };
        let strictly = |outcomes: &[Outcome], there| judged(outcomes, there, Promise::NothingLost);
        assert_eq!(strictly(&[ACKNOWLEDGED], Some(FIRST)), []);
        assert_eq!(strictly(&[Outcome::Unknown], None), []);
        assert_eq!(
            strictly(&[Outcome::Unknown, Outcome::Refused], Some(FIRST)),
            []
        );
        assert_eq!(strictly(&[ACKNOWLEDGED], None), [Kind::Lost]);
        assert_eq!(
            strictly(&[Outcome::Unknown, Outcome::Conflict], None),
            [Kind::Lost]
        );
        assert_eq!(
            strictly(&[Outcome::Conflict], Some(FIRST)),
            [Kind::FalseConflict]
        );
        assert_eq!(strictly(&[Outcome::Refused], Some(FIRST)), [Kind::Phantom]);
        assert_eq!(
            strictly(&[ACKNOWLEDGED], Some(Written { seq_no: 5, ..FIRST })),
            [Kind::OrderForked]
        );
        assert_eq!(judged(&[ACKNOWLEDGED], None, Promise::MayLose), []);
        assert_eq!(
            judged(
                &[Outcome::Unknown],
                Some(Written {
                    version: 2,
                    ..FIRST
                }),
                Promise::MayLose
            ),
            [Kind::AppliedTwice]
        );
    }

    #[test]
    fn an_epoch_has_one_cluster_and_ends_before_the_next() {
        assert_eq!(
            kinds(&check_claims(&[
                claim("east", 1, 0),
                claim("west", 2, 20),
                claim("east", 1, 25),
                claim("east", 3, 50)
            ])),
            []
        );
        assert_eq!(
            kinds(&check_claims(&[claim("west", 2, 20), claim("east", 1, 31)])),
            [Kind::TwoLeaders]
        );
        assert_eq!(
            kinds(&check_claims(&[claim("east", 1, 0), claim("west", 1, 90)])),
            [Kind::TwoLeaders]
        );
    }

    #[test]
    fn nothing_is_acknowledged_while_the_other_cluster_leads() {
        let claims = [claim("west", 2, 100), claim("west", 2, 500)];
        let judged = |sent, answered, travel_max| {
            kinds(&check_acknowledgements(
                &document(&[ACKNOWLEDGED], Span::new(sent, answered)),
                &claims,
                travel_max,
            ))
        };
        assert_eq!(judged(200, 210, Micros::MAX), [Kind::TwoLeaders]);
        assert_eq!(judged(50, 300, 20), [Kind::TwoLeaders]);
        assert_eq!(judged(50, 300, Micros::MAX), []);
        assert_eq!(judged(490, 510, 20), []);
    }
}
