//! Decides whether the condition of a write holds, and which version and outcome the write gets.

use crate::engine::Version;
use crate::operation::{Condition, WriteKind, WriteOutcome};
use tandem_common::{Result, planted};
use tandem_index::searcher::Found;

/// The state of a document before a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Present {
    /// The document never existed, or its tombstone has expired.
    Missing,
    /// The last operation on the document.
    Known(Version),
}

impl From<Option<Found>> for Present {
    fn from(found: Option<Found>) -> Self {
        match found {
            Some(found) => Present::Known(Version {
                seq_no: found.seq_no,
                op_term: found.op_term,
                version: found.version,
                deleted: false,
            }),
            None => Present::Missing,
        }
    }
}

/// The version and outcome of an accepted write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Verdict {
    pub(super) version: i64,
    pub(super) outcome: WriteOutcome,
}

/// Checks the condition of one write. Returns its version and outcome, or the version conflict
/// message. Pure.
pub(super) fn decide(
    kind: &WriteKind,
    condition: Condition,
    present: Present,
) -> Result<Verdict, String> {
    let live = match present {
        Present::Known(version) if !version.deleted => Some(version),
        _ => None,
    };
    let current = match present {
        Present::Known(version) => Some(version.version),
        Present::Missing => None,
    };

    if let (WriteKind::Create { .. }, Some(live)) = (kind, live) {
        return Err(format!(
            "document already exists (current version [{}])",
            live.version
        ));
    }
    if let (
        Condition::Restored {
            untouched_since: seq_no,
            ..
        },
        Present::Known(last),
    ) = (condition, present)
        && last.seq_no > seq_no
    {
        return Err(format!(
            "required no operation after seqNo [{seq_no}]. but the last one has seqNo [{}]",
            last.seq_no
        ));
    }

    // A tombstone counts here, so that the versions of a document go on rising after a delete.
    let version = match (condition, current) {
        (
            Condition::IfSeqNo {
                seq_no,
                primary_term,
            },
            _,
        ) => match live {
            None => {
                return Err(format!(
                    "required seqNo [{seq_no}], primary term [{primary_term}]. but no document was found"
                ));
            }
            Some(live) => {
                let mut is_current = live.seq_no == seq_no && live.op_term == primary_term;
                planted!(ConditionIgnored, is_current = true);
                if !is_current {
                    return Err(format!(
                        "required seqNo [{seq_no}], primary term [{primary_term}]. current document has seqNo [{}] and primary term [{}]",
                        live.seq_no, live.op_term
                    ));
                }
                live.version.saturating_add(1)
            }
        },
        (Condition::External(given), Some(current)) => {
            let mut is_higher = given > current;
            planted!(ExternalVersionIgnored, is_higher = true);
            if !is_higher {
                return Err(format!(
                    "current version [{current}] is higher or equal to the one provided [{given}]"
                ));
            }
            given
        }
        (Condition::ExternalOrEqual(given), Some(current)) if current > given => {
            return Err(format!(
                "current version [{current}] is higher than the one provided [{given}]"
            ));
        }
        (
            Condition::External(given)
            | Condition::ExternalOrEqual(given)
            | Condition::Copied(given),
            _,
        ) => given,
        (Condition::Restored { version, .. }, _) => version,
        (Condition::Replayed { replaces, version }, _) => {
            let plain = match replaces {
                Some((seq_no, primary_term)) => Condition::IfSeqNo {
                    seq_no,
                    primary_term,
                },
                None => Condition::None,
            };
            let next = decide(kind, plain, present)?.version;
            // `external_gte` repeats a version, and a higher one would refuse the client's next.
            if next == version.saturating_add(1) {
                version
            } else {
                next.max(version)
            }
        }
        (Condition::None, current) => current.map_or(1, |current| current.saturating_add(1)),
    };

    let outcome = match (kind, live) {
        (WriteKind::Delete, Some(_)) => WriteOutcome::Deleted,
        (WriteKind::Delete, None) => WriteOutcome::NotFound,
        (_, Some(_)) => WriteOutcome::Updated,
        (_, None) => WriteOutcome::Created,
    };
    Ok(Verdict { version, outcome })
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;
    use tandem_common::{PrimaryTerm, SeqNo};

    fn known(version: i64, deleted: bool) -> Present {
        Present::Known(Version {
            seq_no: SeqNo(7),
            op_term: PrimaryTerm(2),
            version,
            deleted,
        })
    }

    fn index() -> WriteKind {
        WriteKind::Index {
            source: Bytes::from_static(b"{}"),
        }
    }

    #[test]
    fn versions_follow_the_rules() {
        use WriteOutcome::{Created, Deleted, NotFound, Updated};
        let create = WriteKind::Create {
            source: Bytes::new(),
        };
        let if_seq_no = Condition::IfSeqNo {
            seq_no: SeqNo(7),
            primary_term: PrimaryTerm(2),
        };
        let ok = |version, outcome| Ok(Verdict { version, outcome });
        let conflict = |detail: &str| Err(detail.to_owned());
        let table = [
            (index(), Condition::None, Present::Missing, ok(1, Created)),
            (index(), Condition::None, known(4, false), ok(5, Updated)),
            (index(), Condition::None, known(4, true), ok(5, Created)),
            (
                create.clone(),
                Condition::None,
                Present::Missing,
                ok(1, Created),
            ),
            (
                create.clone(),
                Condition::None,
                known(4, true),
                ok(5, Created),
            ),
            (
                create.clone(),
                Condition::Restored {
                    untouched_since: SeqNo(7),
                    version: 3,
                },
                known(4, true),
                ok(3, Created),
            ),
            (
                create.clone(),
                Condition::Restored {
                    untouched_since: SeqNo(6),
                    version: 3,
                },
                known(4, true),
                conflict("required no operation after seqNo [6]. but the last one has seqNo [7]"),
            ),
            (
                create,
                Condition::None,
                known(4, false),
                conflict("document already exists (current version [4])"),
            ),
            (
                WriteKind::Delete,
                Condition::None,
                Present::Missing,
                ok(1, NotFound),
            ),
            (
                WriteKind::Delete,
                Condition::None,
                known(4, false),
                ok(5, Deleted),
            ),
            (
                WriteKind::Delete,
                Condition::None,
                known(4, true),
                ok(5, NotFound),
            ),
            (index(), if_seq_no, known(4, false), ok(5, Updated)),
            (
                index(),
                if_seq_no,
                known(4, true),
                conflict("required seqNo [7], primary term [2]. but no document was found"),
            ),
            (
                WriteKind::Delete,
                Condition::IfSeqNo {
                    seq_no: SeqNo(10),
                    primary_term: PrimaryTerm(1),
                },
                known(4, false),
                conflict(
                    "required seqNo [10], primary term [1]. current document has seqNo [7] and primary term [2]",
                ),
            ),
            (
                index(),
                Condition::External(9),
                Present::Missing,
                ok(9, Created),
            ),
            (
                index(),
                Condition::External(5),
                known(4, false),
                ok(5, Updated),
            ),
            (
                index(),
                Condition::External(4),
                known(4, true),
                conflict("current version [4] is higher or equal to the one provided [4]"),
            ),
            (
                index(),
                Condition::ExternalOrEqual(4),
                known(4, false),
                ok(4, Updated),
            ),
            (
                index(),
                Condition::ExternalOrEqual(3),
                known(4, false),
                conflict("current version [4] is higher than the one provided [3]"),
            ),
        ];
        for (kind, condition, present, expected) in table {
            assert_eq!(
                decide(&kind, condition, present),
                expected,
                "{kind:?} {condition:?} {present:?}"
            );
        }
    }
}
