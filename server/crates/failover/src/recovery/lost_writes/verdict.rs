//! Decides whether a lost write is in conflict with the leader's document. What cannot be shown to
//! be unchanged is a conflict. Pure.

use crate::peers::replay::{Conflict, Current, ForkPoint, LostWrite, Outcome, Overwrite, Verdict};
use tandem_shard::Lineage;

/// `current` has its source, and `lineage` is that of its shard.
pub(super) fn judge(write: &LostWrite, current: Option<&Current>, lineage: &Lineage) -> Verdict {
    let range = fork_range(&write.fork, lineage);
    let Some(current) = current else {
        // The index was made anew, so the history that would show a deletion is gone.
        let lacks_history = matches!(write.fork, ForkPoint::At(_)) && range.is_none();
        return match write {
            LostWrite {
                is_deletion: true, ..
            } => Verdict::Present,
            LostWrite { is_new: true, .. } if !lacks_history => Verdict::Ready,
            _ => Verdict::Conflict(Conflict::Deleted),
        };
    };

    // A later op term below the fork shows that the leader has itself lost operations there.
    let is_unchanged = range.is_some_and(|(earliest, _)| {
        current.seq_no <= earliest && current.primary_term <= write.primary_term
    });
    let has_same_source = write
        .source
        .as_ref()
        .zip(current.source.as_ref())
        .is_some_and(|(saved, source)| is_saved_form(saved, source));
    // A write may have raised only the external version.
    let lacks_version = is_unchanged && current.version < write.version;
    if has_same_source && !lacks_version {
        return Verdict::Present;
    }
    match range {
        _ if is_unchanged => Verdict::Ready,
        Some((_, latest)) if current.seq_no > latest => Verdict::Conflict(Conflict::Changed),
        _ => Verdict::Conflict(Conflict::Unknown),
    }
}

/// Returns the lowest sequence number that an operation since the fork of a write may have.
pub(super) fn first_after_fork(write: &LostWrite, lineage: &Lineage) -> i64 {
    fork_range(&write.fork, lineage).map_or(0, |(earliest, _)| earliest.saturating_add(1))
}

/// Whether a replay writes after this outcome.
pub(super) fn is_to_be_written(outcome: &Outcome, overwrite: Overwrite) -> bool {
    match (&outcome.verdict, overwrite) {
        (Verdict::Ready, _) | (Verdict::Conflict(_), Overwrite::Always) => true,
        (Verdict::Conflict(_), Overwrite::Seen(seq_no)) => {
            outcome
                .current
                .as_ref()
                .map_or(-1, |current| current.seq_no)
                == seq_no
        }
        _ => false,
    }
}

/// A file has the source on one line, with spaces for line breaks.
fn is_saved_form(saved: &str, source: &str) -> bool {
    saved.bytes().eq(source.trim_ascii().bytes().map(|byte| {
        if matches!(byte, b'\n' | b'\r') {
            b' '
        } else {
            byte
        }
    }))
}

/// Returns the lowest and the highest sequence number that the fork may have.
fn fork_range(fork: &ForkPoint, lineage: &Lineage) -> Option<(i64, i64)> {
    match fork {
        ForkPoint::At(fork) => (*lineage.history_at(fork.seq_no) == fork.history)
            .then_some((fork.seq_no.0, fork.seq_no.0)),
        ForkPoint::Before(first_lost) => {
            let forks = || {
                lineage
                    .forks
                    .iter()
                    .map(|fork| fork.fork.0)
                    .filter(|fork| fork < first_lost)
            };
            let earliest = forks().min()?;
            let latest = forks().max()?;
            Some((
                if latest + 1 == *first_lost {
                    latest
                } else {
                    earliest
                },
                latest,
            ))
        }
        ForkPoint::Unrelated => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::{Checkpoint, HistoryId, SeqNo};

    #[test]
    fn only_a_document_that_is_known_to_be_unchanged_is_overwritten() {
        let mut lineage = Lineage::new(HistoryId("a".into()));
        lineage.fork(HistoryId("b".into()), SeqNo(5));
        lineage.fork(HistoryId("c".into()), SeqNo(20));
        let at = |history: &str| {
            ForkPoint::At(Checkpoint {
                history: HistoryId(history.into()),
                seq_no: SeqNo(20),
            })
        };
        let [changed, deleted, unknown] =
            [Conflict::Changed, Conflict::Deleted, Conflict::Unknown].map(Verdict::Conflict);
        let table = [
            (
                Some("{ }"),
                at("b"),
                Some((20, 2, "{\"a\":1}")),
                Verdict::Ready,
            ),
            (
                Some("{ }"),
                at("b"),
                Some((21, 2, "{\"a\":1}")),
                changed.clone(),
            ),
            (
                Some("{ }"),
                at("b"),
                Some((21, 3, "{\n}\n")),
                Verdict::Present,
            ),
            (Some("{ }"), at("b"), Some((9, 3, "{}")), unknown.clone()),
            (Some("{ }"), at("b"), None, deleted),
            (
                Some("{ }"),
                at("another"),
                Some((1, 1, "{}")),
                unknown.clone(),
            ),
            (
                Some("{ }"),
                ForkPoint::Unrelated,
                Some((1, 1, "{}")),
                unknown.clone(),
            ),
            (
                Some("{ }"),
                ForkPoint::Before(21),
                Some((20, 2, "{}")),
                Verdict::Ready,
            ),
            (
                Some("{ }"),
                ForkPoint::Before(25),
                Some((5, 1, "{}")),
                Verdict::Ready,
            ),
            (
                Some("{ }"),
                ForkPoint::Before(25),
                Some((9, 2, "{}")),
                unknown.clone(),
            ),
            (
                Some("{ }"),
                ForkPoint::Before(3),
                Some((1, 1, "{}")),
                unknown,
            ),
            (None, at("b"), None, Verdict::Present),
            (None, at("b"), Some((3, 1, "{}")), Verdict::Ready),
            (
                None,
                ForkPoint::Before(i64::MAX),
                Some((22, 3, "{}")),
                changed,
            ),
        ];
        for (source, fork, current, expected) in table {
            let id = "1".to_owned();
            let is_deletion = source.is_none();
            let source = source.map(str::to_owned);
            let write = LostWrite {
                id,
                routing: None,
                seq_no: 30,
                primary_term: 2,
                version: 2,
                is_deletion,
                source,
                is_new: false,
                fork,
            };
            let current = current.map(|(seq_no, primary_term, text)| Current {
                seq_no,
                primary_term,
                version: 1,
                source: Some(text.into()),
            });
            assert_eq!(
                judge(&write, current.as_ref(), &lineage),
                expected,
                "{write:?} {current:?}"
            );
        }
    }
}
