//! Convergence: once writes stop, all copies of a shard are equal.

use super::{Kind, Violation};
use crate::history::Written;
use std::collections::{BTreeMap, BTreeSet};

/// A copy of a shard, as its node shows it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Copy {
    /// Every document, with its last operation and its source.
    pub documents: BTreeMap<String, (Written, String)>,
    /// Its checkpoints.
    pub checkpoints: Checkpoints,
}

/// The checkpoints of a copy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Checkpoints {
    /// The last operation.
    pub max_seq_no: i64,
    /// The local checkpoint.
    pub local: i64,
    /// The global checkpoint.
    pub global: i64,
}

/// Checks that the copies of one shard, given by node, are equal, and that the checkpoints of each
/// are consistent.
pub fn check(shard: &str, copies: &BTreeMap<String, Copy>) -> Vec<Violation> {
    let mut violations = Vec::new();
    for (node, copy) in copies {
        let Checkpoints {
            max_seq_no,
            local,
            global,
        } = copy.checkpoints;
        if local != max_seq_no || global != max_seq_no {
            violations.push(Violation::new(
                Kind::Diverged,
                format!("{shard} on {node} is not at rest: {:?}", copy.checkpoints),
            ));
        }
        let places: BTreeSet<i64> = copy
            .documents
            .values()
            .map(|(written, _)| written.seq_no)
            .collect();
        if places.len() < copy.documents.len() {
            violations.push(Violation::new(
                Kind::OrderForked,
                format!("{shard} on {node} has two documents in one place of the log"),
            ));
        }
        if places.last().is_some_and(|last| *last > max_seq_no) {
            violations.push(Violation::new(
                Kind::DirtyRead,
                format!("{shard} on {node} shows what is not in its log"),
            ));
        }
    }
    for ((one, copy), (other, there)) in copies.iter().zip(copies.iter().skip(1)) {
        if copy.checkpoints != there.checkpoints {
            let detail = format!(
                "{shard}: {one} is at {:?}, {other} at {:?}",
                copy.checkpoints, there.checkpoints
            );
            violations.push(Violation::new(Kind::Diverged, detail));
        }
        let names: BTreeSet<&String> = copy
            .documents
            .keys()
            .chain(there.documents.keys())
            .collect();
        let differs = |name: &&&String| copy.documents.get(**name) != there.documents.get(**name);
        if let Some(name) = names.iter().find(differs) {
            let here = copy.documents.get(*name);
            let there = there.documents.get(*name);
            let detail = format!("{shard}: [{name}] is {here:?} on {one} and {there:?} on {other}");
            violations.push(Violation::new(Kind::Diverged, detail));
        }
    }
    violations
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::kinds;

    fn copy(documents: &[(&str, i64)], max_seq_no: i64) -> Copy {
        let written = |seq_no| Written {
            seq_no,
            primary_term: 1,
            version: 1,
        };
        Copy {
            documents: documents
                .iter()
                .map(|(id, seq_no)| ((*id).to_owned(), (written(*seq_no), "{}".to_owned())))
                .collect(),
            checkpoints: Checkpoints {
                max_seq_no,
                local: max_seq_no,
                global: max_seq_no,
            },
        }
    }

    fn two(one: Copy, other: Copy) -> Vec<Kind> {
        kinds(&check(
            "[i][0]",
            &BTreeMap::from([("n1".to_owned(), one), ("n2".to_owned(), other)]),
        ))
    }

    #[test]
    fn equal_copies_at_rest_are_fine() {
        assert_eq!(
            two(
                copy(&[("a", 0), ("b", 3)], 4),
                copy(&[("a", 0), ("b", 3)], 4)
            ),
            []
        );
    }

    #[test]
    fn every_difference_between_copies_is_found() {
        let good = || copy(&[("a", 0), ("b", 3)], 4);
        assert_eq!(two(good(), copy(&[("a", 0)], 4)), [Kind::Diverged]);
        assert_eq!(
            two(good(), copy(&[("a", 0), ("b", 2)], 4)),
            [Kind::Diverged]
        );
        assert_eq!(
            two(good(), copy(&[("a", 0), ("b", 3)], 5)),
            [Kind::Diverged]
        );
        let mut other = good();
        other.documents.get_mut("b").unwrap().1 = "{\"x\":1}".into();
        assert_eq!(two(good(), other), [Kind::Diverged]);
        let mut behind = good();
        behind.checkpoints.global = 3;
        assert_eq!(two(behind.clone(), behind), [Kind::Diverged], "not at rest");
        assert_eq!(
            two(
                copy(&[("a", 3), ("b", 3)], 4),
                copy(&[("a", 3), ("b", 3)], 4)
            ),
            [Kind::OrderForked]
        );
        assert_eq!(
            two(copy(&[("a", 5)], 4), copy(&[("a", 5)], 4)),
            [Kind::DirtyRead]
        );
    }
}
