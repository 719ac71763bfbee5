//! Prefix: every state that a follower shows is a past state of its leader, and a follower's
//! checkpoint never decreases.

use super::{Kind, Violation};
use crate::history::Written;
use std::collections::BTreeMap;

/// One operation of a leader's translog. Its position in the list is its sequence number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation {
    /// The document.
    pub id: String,
    /// The version that it got.
    pub version: i64,
    /// The term under which it was sequenced.
    pub op_term: i64,
    /// What was written; `None` for a deletion.
    pub value: Option<u64>,
}

/// Every operation of each history and shard, from the first on.
pub type Histories = BTreeMap<(String, u32), Vec<Operation>>;

/// Documents by id: the last operation and the value.
pub type Documents = BTreeMap<String, (Written, u64)>;

/// The contents of one shard copy, as seen by one search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snapshot {
    /// The copy. Its snapshots are in order.
    pub copy: String,
    /// The shard.
    pub shard: u32,
    /// The history that it reported.
    pub history: String,
    /// The checkpoint that it reported.
    pub checkpoint: i64,
    /// All documents that it returned.
    pub documents: Documents,
}

/// Checks each snapshot against the leader's operations up to its checkpoint.
pub fn check(histories: &Histories, snapshots: &[Snapshot]) -> Vec<Violation> {
    let mut violations = Vec::new();
    let mut sorted: Vec<&Snapshot> = snapshots.iter().collect();
    sorted.sort_by_key(|snapshot| (&snapshot.history, snapshot.shard, snapshot.checkpoint));
    for of_shard in
        sorted.chunk_by(|one, other| (&one.history, one.shard) == (&other.history, other.shard))
    {
        let Some(first) = of_shard.first() else {
            continue;
        };
        let place = (first.history.clone(), first.shard);
        let Some(operations) = histories.get(&place) else {
            violations.push(Violation::new(
                Kind::NotAPrefix,
                format!("[{}] shows history {place:?}, which nobody had", first.copy),
            ));
            continue;
        };
        let mut state = Documents::new();
        let mut at = 0;
        for snapshot in of_shard {
            let end = usize::try_from(snapshot.checkpoint + 1).unwrap_or(0);
            if end > operations.len() {
                let detail = format!(
                    "{} is at [{}], and its leader's log ends at [{}]",
                    told(snapshot),
                    snapshot.checkpoint,
                    operations.len() as i64 - 1
                );
                violations.push(Violation::new(Kind::Phantom, detail));
                break;
            }
            for (seq_no, operation) in (0..end).zip(operations).skip(at) {
                apply(&mut state, seq_no as i64, operation);
            }
            at = end;
            if let Some(difference) = difference(&state, &snapshot.documents) {
                violations.push(Violation::new(
                    Kind::NotAPrefix,
                    format!(
                        "{} at [{}]: {difference}",
                        told(snapshot),
                        snapshot.checkpoint
                    ),
                ));
            }
        }
    }
    violations
}

/// Returns the documents after all of these operations.
pub fn replay(operations: &[Operation]) -> Documents {
    let mut state = Documents::new();
    (0..)
        .zip(operations)
        .for_each(|(seq_no, operation)| apply(&mut state, seq_no, operation));
    state
}

/// Whether one of these histories has an acknowledged write at its reported sequence number.
pub fn has(histories: &[&[Operation]], id: &str, written: Written, value: Option<u64>) -> bool {
    let Ok(place) = usize::try_from(written.seq_no) else {
        return false;
    };
    histories
        .iter()
        .filter_map(|history| history.get(place))
        .any(|operation| {
            let same =
                (operation.version, operation.op_term) == (written.version, written.primary_term);
            same && operation.id == id && operation.value == value
        })
}

/// Checks that the checkpoints of each copy never decrease. No copy may have been replaced or
/// resynced between the snapshots.
pub fn goes_on(snapshots: &[Snapshot]) -> Vec<Violation> {
    let mut last: BTreeMap<(&str, u32, &str), i64> = BTreeMap::new();
    let mut violations = Vec::new();
    for snapshot in snapshots {
        let before = last
            .entry((&snapshot.copy, snapshot.shard, &snapshot.history))
            .or_insert(snapshot.checkpoint);
        if snapshot.checkpoint < *before {
            let detail = format!(
                "{} was at [{before}] and then at [{}]",
                told(snapshot),
                snapshot.checkpoint
            );
            violations.push(Violation::new(Kind::WentBack, detail));
        }
        *before = snapshot.checkpoint;
    }
    violations
}

fn told(snapshot: &Snapshot) -> String {
    format!(
        "[{}] of shard [{}] in history [{}]",
        snapshot.copy, snapshot.shard, snapshot.history
    )
}

fn apply(state: &mut Documents, seq_no: i64, operation: &Operation) {
    match operation.value {
        Some(value) => {
            let written = Written {
                seq_no,
                primary_term: operation.op_term,
                version: operation.version,
            };
            state.insert(operation.id.clone(), (written, value));
        }
        None => {
            state.remove(&operation.id);
        }
    }
}

/// The first document that differs.
pub fn difference(expected: &Documents, shown: &Documents) -> Option<String> {
    if expected == shown {
        return None;
    }
    let id = expected
        .keys()
        .chain(shown.keys())
        .find(|id| expected.get(*id) != shown.get(*id))?;
    Some(format!(
        "[{id}] should be {:?} and is {:?}",
        expected.get(id),
        shown.get(id)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::kinds;

    fn operation(id: &str, version: i64, value: Option<u64>) -> Operation {
        Operation {
            id: id.into(),
            version,
            op_term: 1,
            value,
        }
    }

    /// a=1, b=2, a=3, b gone, c=4.
    fn histories() -> Histories {
        let operations = vec![
            operation("a", 1, Some(1)),
            operation("b", 1, Some(2)),
            operation("a", 2, Some(3)),
            operation("b", 2, None),
            operation("c", 1, Some(4)),
        ];
        BTreeMap::from([(("h".to_owned(), 0), operations)])
    }

    fn snapshot(checkpoint: i64, documents: &[(&str, i64, i64, u64)]) -> Snapshot {
        let document = |(id, seq_no, version, value): &(&str, i64, i64, u64)| {
            (
                (*id).to_owned(),
                (
                    Written {
                        seq_no: *seq_no,
                        primary_term: 1,
                        version: *version,
                    },
                    *value,
                ),
            )
        };
        Snapshot {
            copy: "n1".into(),
            shard: 0,
            history: "h".into(),
            checkpoint,
            documents: documents.iter().map(document).collect(),
        }
    }

    #[test]
    fn past_states_of_the_leader_pass_in_any_order() {
        let snapshots = [
            snapshot(4, &[("a", 2, 2, 3), ("c", 4, 1, 4)]),
            snapshot(-1, &[]),
            snapshot(1, &[("a", 0, 1, 1), ("b", 1, 1, 2)]),
            snapshot(3, &[("a", 2, 2, 3)]),
        ];
        assert_eq!(check(&histories(), &snapshots), []);
        assert_eq!(
            replay(&histories()[&("h".to_owned(), 0)]),
            snapshots[0].documents
        );
    }

    #[test]
    fn a_state_that_the_leader_was_never_in_is_found() {
        let one = |snapshot| kinds(&check(&histories(), &[snapshot]));
        assert_eq!(
            one(snapshot(2, &[("a", 2, 2, 3)])),
            [Kind::NotAPrefix],
            "an operation was passed over"
        );
        assert_eq!(
            one(snapshot(3, &[("a", 2, 2, 3), ("b", 1, 1, 2)])),
            [Kind::NotAPrefix],
            "a deletion was"
        );
        assert_eq!(
            one(snapshot(1, &[("a", 2, 2, 3), ("b", 1, 1, 2)])),
            [Kind::NotAPrefix],
            "a later operation came first"
        );
        assert_eq!(
            one(snapshot(4, &[("a", 2, 2, 3)])),
            [Kind::NotAPrefix],
            "the checkpoint is ahead"
        );
        assert_eq!(
            one(snapshot(1, &[("a", 0, 1, 9), ("b", 1, 1, 2)])),
            [Kind::NotAPrefix],
            "another value"
        );
        assert_eq!(
            one(snapshot(5, &[])),
            [Kind::Phantom],
            "what the leader never had"
        );
        assert_eq!(
            one(Snapshot {
                history: "x".into(),
                ..snapshot(-1, &[])
            }),
            [Kind::NotAPrefix],
            "another history"
        );
    }

    #[test]
    fn an_acknowledged_write_is_at_its_reported_sequence_number() {
        let histories = histories();
        let histories: Vec<&[Operation]> = histories.values().map(Vec::as_slice).collect();
        let written = |seq_no, version| Written {
            seq_no,
            primary_term: 1,
            version,
        };
        assert!(
            has(&histories, "a", written(2, 2), Some(3))
                && has(&histories, "b", written(3, 2), None)
        );
        assert!(
            !has(&histories, "a", written(2, 2), Some(4))
                && !has(&histories, "a", written(5, 2), Some(3))
        );
        assert!(!has(&histories, "b", written(2, 2), Some(3)));
    }

    #[test]
    fn a_copy_that_goes_back_is_found() {
        let at = |copy: &str, checkpoint| Snapshot {
            copy: copy.into(),
            ..snapshot(checkpoint, &[])
        };
        assert_eq!(
            goes_on(&[
                at("n1", 1),
                at("n2", 0),
                at("n1", 1),
                at("n1", 3),
                at("n2", 1)
            ]),
            []
        );
        assert_eq!(
            kinds(&goes_on(&[at("n1", 1), at("n1", 0)])),
            [Kind::WentBack]
        );
        let elsewhere = Snapshot {
            history: "x".into(),
            ..at("n1", 0)
        };
        assert_eq!(
            goes_on(&[at("n1", 1), elsewhere]),
            [],
            "another history begins where it likes"
        );
    }
}
