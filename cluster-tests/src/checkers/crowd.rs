//! Judges every answer that a crowd of clients gets about a few hot documents.
//!
//! Each update leaves a mark of its own in its document, and no hot document is deleted. So the
//! final documents tell which updates were applied, and what each of them should have been
//! answered.

#[cfg(test)]
mod tests;

use super::{Kind, Violation};
use crate::history::{Micros, Span, Written};
use std::collections::BTreeMap;

/// A search sees every write that was acknowledged this long before it began.
pub const SEARCH_LAG_MAX: Micros = 2_000_000;

/// A document, by its index and id.
pub type Key = (String, String);

/// What an update does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// A script adds one to the counter, and stores the sum as its mark.
    Increment,
    /// A partial document adds a mark.
    Partial,
    /// The same, if the document is still the one with this version.
    Conditional(i64),
    /// A script adds a mark, and throws if that is there already.
    Guarded,
}

/// The answer to a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// It is applied. `counter` is from the source in the answer.
    Applied {
        written: Written,
        counter: Option<i64>,
    },
    /// Nothing had to change.
    Noop,
    /// A status from 400 to 499, which says that nothing has changed.
    Refused(u64),
    /// It may or may not be applied.
    Unknown,
}

/// One update of a hot document.
#[derive(Clone, Debug)]
pub struct Update {
    pub key: Key,
    /// The name of its mark, which no other update has.
    pub mark: String,
    pub change: Change,
    pub span: Span,
    pub answer: Answer,
}

/// A document that one bulk creates, and then deletes with a script. Nobody else writes it.
#[derive(Clone, Debug)]
pub struct Transient {
    pub key: Key,
    pub created: Answer,
    pub deleted: Answer,
}

/// How a read was made, which decides how old its answer may be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadKind {
    Get,
    LinearizableGet,
    Search,
}

/// A read that has succeeded on all shards.
#[derive(Clone, Debug)]
pub struct Read {
    pub kind: ReadKind,
    pub index: String,
    /// The id that a get names. A search asks for all hot documents.
    pub id: Option<String>,
    pub span: Span,
    /// The documents in the answer, by id.
    pub found: BTreeMap<String, Written>,
}

/// A document when all requests have ended.
#[derive(Clone, Debug, Default)]
pub struct FinalDocument {
    pub version: i64,
    pub marks: BTreeMap<String, i64>,
}

/// What the crowd has asked, and was answered.
#[derive(Clone, Debug, Default)]
pub struct History {
    pub updates: Vec<Update>,
    pub transients: Vec<Transient>,
    pub reads: Vec<Read>,
    /// The requests that failed, other than by running out of time. They are wrong only while no
    /// node and no link is lost.
    pub failures: Vec<(Span, String)>,
}

/// Returns the wrong answers. A plain get may be `get_staleness` old, because a replaced primary
/// serves until it knows.
pub fn check(
    history: &History,
    documents: &BTreeMap<Key, FinalDocument>,
    get_staleness: Micros,
) -> Vec<Violation> {
    let mut violations = Vec::new();
    let absent = FinalDocument::default();

    let mut acknowledged: BTreeMap<&Key, Vec<(Micros, Written)>> = BTreeMap::new();
    for update in &history.updates {
        violations.extend(check_update(
            update,
            documents.get(&update.key).unwrap_or(&absent),
        ));
        if let Answer::Applied { written, .. } = update.answer {
            acknowledged
                .entry(&update.key)
                .or_default()
                .push((update.span.answered, written));
        }
    }

    for key in acknowledged.keys() {
        if let Some(document) = documents.get(*key)
            && document.version != document.marks.len() as i64
        {
            let detail = format!(
                "{key:?} has version {} after {} updates",
                document.version,
                document.marks.len()
            );
            violations.push(Violation::new(Kind::AppliedTwice, detail));
        }
    }

    for transient in &history.transients {
        violations.extend(check_transient(
            transient,
            documents.contains_key(&transient.key),
        ));
    }
    for read in &history.reads {
        violations.extend(check_read(read, &acknowledged, get_staleness));
    }
    violations
}

fn check_update(update: &Update, document: &FinalDocument) -> Option<Violation> {
    let stored = document.marks.get(&update.mark).copied();
    let wrong = |kind: Kind, what: &str| Some(Violation::new(kind, format!("{what}: {update:?}")));

    match (&update.answer, stored) {
        (Answer::Unknown, _) => None,
        (Answer::Noop, _) => wrong(Kind::WrongAnswer, "an update with a new mark is no noop"),
        (Answer::Refused(_), Some(_)) => wrong(Kind::WrongAnswer, "it is applied"),
        (Answer::Refused(409), None) if update.change == Change::Conditional(document.version) => {
            wrong(Kind::FalseConflict, "the document has not changed")
        }
        (Answer::Refused(409 | 429), None) => None,
        (Answer::Refused(_), None) => wrong(Kind::WrongAnswer, "the request is valid"),
        (Answer::Applied { .. }, None) => wrong(Kind::Lost, "its mark is missing"),
        (Answer::Applied { written, counter }, Some(stored)) => match update.change {
            Change::Increment if *counter != Some(stored) => {
                wrong(Kind::WrongAnswer, &format!("it has stored {stored}"))
            }
            Change::Conditional(read) if written.version != read + 1 => {
                wrong(Kind::ConditionBroken, "the document had changed")
            }
            _ => None,
        },
    }
}

fn check_transient(transient: &Transient, exists: bool) -> Option<Violation> {
    let wrong =
        |kind: Kind, what: &str| Some(Violation::new(kind, format!("{what}: {transient:?}")));

    match (&transient.created, &transient.deleted) {
        (Answer::Refused(409), _) => wrong(Kind::FalseConflict, "the id is new"),
        (Answer::Applied { .. }, Answer::Refused(404 | 409) | Answer::Noop) => {
            wrong(Kind::WrongAnswer, "the document was there")
        }
        (Answer::Applied { .. }, Answer::Refused(_)) if !exists => {
            wrong(Kind::WrongAnswer, "the document is deleted")
        }
        (Answer::Refused(_), _) if exists => wrong(Kind::Phantom, "the document exists"),
        (_, Answer::Applied { .. }) if exists => wrong(Kind::Resurrected, "the document exists"),
        _ => None,
    }
}

/// Returns the first acknowledged write that a read lacks or contradicts.
fn check_read(
    read: &Read,
    acknowledged: &BTreeMap<&Key, Vec<(Micros, Written)>>,
    get_staleness: Micros,
) -> Option<Violation> {
    let lag = match read.kind {
        ReadKind::Get => get_staleness,
        ReadKind::LinearizableGet => 0,
        ReadKind::Search => SEARCH_LAG_MAX,
    };

    for ((index, id), writes) in acknowledged {
        if *index != read.index || read.id.as_ref().is_some_and(|named| named != id) {
            continue;
        }
        let found = read.found.get(id);
        for (answered, written) in writes {
            let kind = match found {
                Some(found) if found.version == written.version && found != written => {
                    Kind::DirtyRead
                }
                Some(found) if found.version >= written.version => continue,
                _ if answered.saturating_add(lag) < read.span.sent => Kind::StaleRead,
                _ => continue,
            };
            let detail = format!(
                "{:?} at {:?} shows {found:?} of [{index}/{id}]; {written:?} was acknowledged at {answered}",
                read.kind, read.span
            );
            return Some(Violation::new(kind, detail));
        }
    }
    None
}
