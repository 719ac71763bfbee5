//! Metadata: every acknowledged alias exists on every node, and all nodes agree.

use super::{Kind, Violation, set};
use crate::history::{Outcome, Written};
use std::collections::{BTreeMap, BTreeSet};

/// Aliases have no sequence numbers, so each is modelled as a document with one version.
pub const NAMED: Written = Written {
    seq_no: 0,
    primary_term: 0,
    version: 1,
};

/// Checks the additions against the aliases of each node, and compares the nodes.
pub fn check(
    added: &BTreeMap<String, Outcome>,
    known: &BTreeMap<String, BTreeSet<String>>,
) -> Vec<Violation> {
    let elements: BTreeMap<String, set::Element> = added
        .iter()
        .map(|(name, added)| {
            (
                name.clone(),
                set::Element {
                    added: *added,
                    removed: None,
                },
            )
        })
        .collect();
    let mut violations = Vec::new();
    for (node, names) in known {
        let found = names.iter().map(|name| (name.clone(), NAMED)).collect();
        let on_node = |violation: Violation| Violation {
            detail: format!("on {node}: {}", violation.detail),
            ..violation
        };
        violations.extend(set::check(&elements, &found).into_iter().map(on_node));
    }
    for ((one, names), (other, others)) in known.iter().zip(known.iter().skip(1)) {
        if names != others {
            let differ: Vec<&String> = names.symmetric_difference(others).take(5).collect();
            violations.push(Violation::new(
                Kind::Diverged,
                format!("{one} and {other} differ in {differ:?}"),
            ));
        }
    }
    violations
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::kinds;

    fn names(names: &[&str]) -> BTreeSet<String> {
        names.iter().map(|name| (*name).to_owned()).collect()
    }

    #[test]
    fn an_acknowledged_alias_is_on_every_node() {
        let added = BTreeMap::from([
            ("a".to_owned(), Outcome::Acknowledged(NAMED)),
            ("b".to_owned(), Outcome::Unknown),
        ]);
        let known = |one: &[&str], two: &[&str]| {
            BTreeMap::from([("n1".to_owned(), names(one)), ("n2".to_owned(), names(two))])
        };
        assert_eq!(check(&added, &known(&["a"], &["a"])), []);
        assert_eq!(check(&added, &known(&["a", "b"], &["a", "b"])), []);
        assert_eq!(kinds(&check(&added, &known(&[], &[]))), [Kind::Lost]);
        assert_eq!(
            kinds(&check(&added, &known(&["a", "b"], &["a"]))),
            [Kind::Diverged]
        );
        assert_eq!(
            kinds(&check(&added, &known(&["a", "x"], &["a", "x"]))),
            [Kind::Phantom]
        );
    }
}
