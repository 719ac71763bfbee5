//! Registers: few documents that many clients change and read at the same time.
//!
//! Every acknowledgement has a sequence number. These give the linearization order, so the check
//! needs no search and takes the time of a sort.
//!
//! * each sequence number has one operation, and terms never decrease;
//! * a write that was acknowledged before another was sent has the lower sequence number, even for
//!   different documents;
//! * a read returns a written value with the sequence number of its write, and that write is still
//!   in the history;
//! * a read is not older than any write or read that completed before it began;
//! * a conditional write directly follows the operation that it names, and every conflict has a
//!   conflicting write;
//! * the final state of each document is that of its last operation.

use super::{Kind, Violation};
use crate::history::{Micros, Outcome, Span, Written};
use std::collections::{BTreeMap, HashMap};

/// A change of a document.
#[derive(Clone, Debug)]
pub struct Write {
    /// The document.
    pub key: String,
    /// The new value, which is unique; `None` for a deletion.
    pub value: Option<u64>,
    /// The condition of the change.
    pub condition: Condition,
    /// When it was sent and answered.
    pub span: Span,
    /// Its outcome.
    pub outcome: Outcome,
    /// The error, if it was not applied.
    pub told: String,
}

/// The condition of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    /// No condition.
    None,
    /// The document's last operation is this one (`if_seq_no`, `if_primary_term`).
    Operation(i64, i64),
    /// The document's version is lower than this one (`version_type=external`).
    External(i64),
}

/// A document as returned by a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Found {
    /// Its value.
    pub value: u64,
    /// Its last operation.
    pub written: Written,
}

/// A read of a document that got a response.
#[derive(Clone, Debug)]
pub struct Read {
    /// The document.
    pub key: String,
    /// The document, if it was found.
    pub found: Option<Found>,
    /// When it was sent and answered.
    pub span: Span,
    /// Whether it is a realtime read, which must see every earlier acknowledged write. A search
    /// need not.
    pub fresh: bool,
}

/// All operations on the documents of one shard.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// Changes.
    pub writes: Vec<Write>,
    /// Reads.
    pub reads: Vec<Read>,
    /// The final documents.
    pub end: BTreeMap<String, Found>,
}

/// An operation whose sequence number is known.
#[derive(Clone, Copy)]
struct Placed<'a> {
    written: Written,
    write: &'a Write,
}

/// Checks the history of one shard. A read or a refusal may be stale by up to `staleness_max`,
/// because a partitioned primary answers them until its node lease expires.
pub fn check(history: &History, staleness_max: Micros) -> Vec<Violation> {
    let mut violations = Vec::new();
    let by_value: HashMap<u64, &Write> = history
        .writes
        .iter()
        .filter_map(|write| Some((write.value?, write)))
        .collect();
    let mut placed: Vec<Placed<'_>> = history
        .writes
        .iter()
        .filter_map(|write| {
            Some(Placed {
                written: write.outcome.written()?,
                write,
            })
        })
        .collect();
    // A value that was read is in the translog, even if its write was never acknowledged.
    let ends = history.end.iter().map(|(key, found)| (key, *found, None));
    let reads = history
        .reads
        .iter()
        .filter_map(|read| Some((&read.key, read.found?, Some(read.span))));
    for (key, found, span) in ends.chain(reads) {
        let seen = format!("[{key}] was read as {found:?}");
        match by_value.get(&found.value) {
            None => violations.push(Violation::new(
                Kind::Phantom,
                format!("{seen}, which nobody wrote"),
            )),
            Some(write) if write.key != *key => violations.push(Violation::new(
                Kind::Phantom,
                format!("{seen}, written to {write:?}"),
            )),
            Some(write) if span.is_some_and(|span| span.answered < write.span.sent) => {
                violations.push(Violation::new(
                    Kind::Phantom,
                    format!("{seen} before it was sent: {write:?}"),
                ));
            }
            Some(write) => match write.outcome {
                Outcome::Acknowledged(written) if written == found.written => {}
                Outcome::Acknowledged(_) => violations.push(Violation::new(
                    Kind::OrderForked,
                    format!("{seen}, but is {write:?}"),
                )),
                Outcome::Unknown => placed.push(Placed {
                    written: found.written,
                    write,
                }),
                Outcome::Refused | Outcome::Conflict => {
                    violations.push(Violation::new(
                        Kind::Phantom,
                        format!("{seen}, which was refused: {write:?}"),
                    ));
                }
            },
        }
    }
    placed.sort_by_key(|placed| (placed.written, placed.write.span.sent));
    placed.dedup_by(|one, other| {
        one.written == other.written && std::ptr::eq(one.write, other.write)
    });
    check_places(&placed, &mut violations);
    check_time(&placed, &mut violations);
    let mut by_key: BTreeMap<&str, Vec<Placed<'_>>> = BTreeMap::new();
    for one in &placed {
        by_key.entry(&one.write.key).or_default().push(*one);
    }
    check_conditions(history, &by_key, staleness_max, &mut violations);
    check_end(history, &by_key, &mut violations);
    check_freshness(history, &by_key, staleness_max, &mut violations);
    violations
}

/// Sequence numbers and operations map one to one, and terms never decrease.
fn check_places(placed: &[Placed<'_>], violations: &mut Vec<Violation>) {
    let mut places: HashMap<*const Write, Written> = HashMap::new();
    for one in placed {
        if let Some(other) = places.insert(one.write, one.written) {
            violations.push(Violation::new(
                Kind::OrderForked,
                format!(
                    "{:?} is in two places: {other:?}, {:?}",
                    one.write, one.written
                ),
            ));
        }
    }
    for pair in placed.windows(2) {
        let [before, after] = pair else { continue };
        if before.written.seq_no == after.written.seq_no {
            let detail = format!(
                "one place has two operations: {:?} {:?}, {:?} {:?}",
                before.written, before.write, after.written, after.write
            );
            violations.push(Violation::new(Kind::OrderForked, detail));
        } else if before.written.primary_term > after.written.primary_term {
            let detail = format!(
                "the term falls: {:?} {:?}, {:?} {:?}",
                before.written, before.write, after.written, after.write
            );
            violations.push(Violation::new(Kind::OrderForked, detail));
        }
    }
}

/// A write that was acknowledged before another was sent has the lower sequence number.
fn check_time(placed: &[Placed<'_>], violations: &mut Vec<Violation>) {
    let mut earliest: Option<Placed<'_>> = None;
    for one in placed.iter().rev() {
        if let Some(later) = earliest
            && later.write.span.answered < one.write.span.sent
        {
            let detail = format!(
                "{:?} {:?} was acknowledged before {:?} {:?} was sent",
                later.written, later.write, one.written, one.write
            );
            violations.push(Violation::new(Kind::OrderAgainstTime, detail));
        }
        let acknowledged = one.write.outcome.written().is_some();
        if acknowledged
            && earliest
                .is_none_or(|earliest| one.write.span.answered < earliest.write.span.answered)
        {
            earliest = Some(*one);
        }
    }
}

fn check_conditions(
    history: &History,
    by_key: &BTreeMap<&str, Vec<Placed<'_>>>,
    staleness_max: Micros,
    violations: &mut Vec<Violation>,
) {
    let none = Vec::new();
    for (key, operations) in by_key {
        for (position, one) in operations.iter().enumerate() {
            let before = position
                .checked_sub(1)
                .and_then(|before| operations.get(before));
            let broken = match one.write.condition {
                Condition::None => false,
                // The previous operation may be known only from this condition.
                Condition::Operation(seq_no, term) => before.is_some_and(|before| {
                    before.written.seq_no > seq_no
                        || (before.written.seq_no == seq_no && before.written.primary_term != term)
                }),
                Condition::External(version) => {
                    one.written.version != version
                        || before.is_some_and(|before| before.written.version >= version)
                }
            };
            if broken {
                let before = before.map(|before| (before.written, before.write));
                let detail = format!(
                    "[{key}] {:?} as {:?} came behind {before:?}",
                    one.write, one.written
                );
                violations.push(Violation::new(Kind::ConditionBroken, detail));
            }
        }
    }
    for write in history
        .writes
        .iter()
        .filter(|write| write.outcome == Outcome::Conflict)
    {
        let operations = by_key.get(&*write.key).unwrap_or(&none);
        let mut others = history
            .writes
            .iter()
            .filter(|other| other.key == write.key && other.span.sent < write.span.answered);
        let false_conflict = match write.condition {
            Condition::None => true,
            // Look for an operation after the named one, acknowledged or with an unknown outcome.
            Condition::Operation(seq_no, _) => {
                let known = operations.iter().any(|one| {
                    one.written.seq_no > seq_no && one.write.span.sent < write.span.answered
                });
                let named = operations.iter().find(|one| {
                    one.written.seq_no == seq_no && one.write.outcome.written().is_some()
                });
                let old = named.is_some_and(|named| {
                    named.write.span.answered.saturating_add(staleness_max) <= write.span.sent
                });
                !known
                    && (old || (staleness_max == 0 && named.is_none()))
                    && !others.any(|other| other.outcome == Outcome::Unknown)
            }
            Condition::External(version) => !others.any(|other| {
                let higher =
                    matches!(other.condition, Condition::External(other) if other >= version);
                !std::ptr::eq(other, write)
                    && higher
                    && !matches!(other.outcome, Outcome::Refused | Outcome::Conflict)
            }),
        };
        if false_conflict {
            let near = around(history, write);
            violations.push(Violation::new(
                Kind::FalseConflict,
                format!("{write:?} met a conflict with nobody; around it: {near:#?}"),
            ));
        }
    }
}

/// The last changes of the same document that were sent before a write was answered.
fn around<'a>(history: &'a History, write: &Write) -> Vec<&'a Write> {
    const SHOWN: usize = 8;
    let same = history
        .writes
        .iter()
        .filter(|other| other.key == write.key && other.span.sent < write.span.answered);
    let mut same: Vec<&Write> = same.collect();
    same.sort_by_key(|other| other.span.answered);
    same.split_off(same.len().saturating_sub(SHOWN))
}

/// The final state of a document is that of its last acknowledged operation, or of a later one with
/// an unknown outcome.
fn check_end(
    history: &History,
    by_key: &BTreeMap<&str, Vec<Placed<'_>>>,
    violations: &mut Vec<Violation>,
) {
    for (key, operations) in by_key {
        let Some(last) = operations.last() else {
            continue;
        };
        let behind = history
            .writes
            .iter()
            .filter(|write| write.key == **key && write.outcome == Outcome::Unknown);
        let mut behind =
            behind.filter(|write| !operations.iter().any(|one| std::ptr::eq(one.write, *write)));
        match history.end.get(*key) {
            Some(end) if end.written < last.written => {
                let detail = format!(
                    "[{key}] ends as {end:?}, but {:?} was {:?}",
                    last.written, last.write
                );
                violations.push(Violation::new(
                    if end.written.seq_no == last.written.seq_no {
                        Kind::DirtyRead
                    } else {
                        Kind::Lost
                    },
                    detail,
                ));
            }
            Some(_) => {}
            None if last.write.value.is_some() && !behind.any(|write| write.value.is_none()) => {
                violations.push(Violation::new(
                    Kind::Lost,
                    format!(
                        "[{key}] is gone, but {:?} was {:?}",
                        last.written, last.write
                    ),
                ));
            }
            None => {}
        }
        if let Some(end) = history.end.get(*key)
            && last.write.value.is_none()
            && end.written.seq_no == last.written.seq_no
        {
            violations.push(Violation::new(
                Kind::Resurrected,
                format!(
                    "[{key}] ends as {end:?}, but was deleted by {:?}",
                    last.write
                ),
            ));
        }
    }
}

/// No read is older than what was known before it began.
fn check_freshness(
    history: &History,
    by_key: &BTreeMap<&str, Vec<Placed<'_>>>,
    staleness_max: Micros,
    violations: &mut Vec<Violation>,
) {
    let none = Vec::new();
    let mut reads_of: BTreeMap<&str, Vec<&Read>> = BTreeMap::new();
    for read in history.reads.iter().filter(|read| read.fresh) {
        reads_of.entry(&read.key).or_default().push(read);
    }
    for (key, mut reads) in reads_of {
        let operations = by_key.get(key).unwrap_or(&none);
        // (when it became known, sequence number, whether it deleted)
        let mut known: Vec<(Micros, i64, bool)> = operations
            .iter()
            .filter(|one| one.write.outcome.written().is_some())
            .map(|one| {
                (
                    one.write.span.answered,
                    one.written.seq_no,
                    one.write.value.is_none(),
                )
            })
            .collect();
        known.extend(
            reads
                .iter()
                .filter_map(|read| Some((read.span.answered, read.found?.written.seq_no, false))),
        );
        known.sort_unstable();
        reads.sort_by_key(|read| read.span.sent);
        let mut known = known.into_iter().peekable();
        let mut newest: Option<(i64, bool)> = None;
        for read in reads {
            while let Some((_, seq_no, deleted)) =
                known.next_if(|(at, ..)| at.saturating_add(staleness_max) < read.span.sent)
            {
                if newest.is_none_or(|(before, _)| before < seq_no) {
                    newest = Some((seq_no, deleted));
                }
            }
            let Some((seq_no, deleted)) = newest else {
                continue;
            };
            let stale = match read.found {
                Some(found) => {
                    found.written.seq_no < seq_no || (deleted && found.written.seq_no == seq_no)
                }
                None => !deleted && !may_be_deleted(history, key, seq_no, read.span),
            };
            if stale {
                let detail =
                    format!("{read:?}, but operation [{seq_no}] was known before it began");
                violations.push(Violation::new(Kind::StaleRead, detail));
            }
        }
    }
}

/// Whether the document may have been deleted after this operation and before the read ended.
fn may_be_deleted(history: &History, key: &str, seq_no: i64, read: Span) -> bool {
    let deletions = history.writes.iter().filter(|write| {
        write.key == key && write.value.is_none() && write.span.sent < read.answered
    });
    deletions.into_iter().any(|write| match write.outcome {
        Outcome::Acknowledged(written) => written.seq_no > seq_no,
        Outcome::Unknown => true,
        Outcome::Refused | Outcome::Conflict => false,
    })
}

#[cfg(test)]
mod tests;
