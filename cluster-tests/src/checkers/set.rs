//! A set: each element is added once under a unique id, and may be removed by the client that added
//! it.

use super::{Kind, Violation};
use crate::history::{Outcome, Written};
use std::collections::BTreeMap;

/// The operations on one element.
#[derive(Clone, Debug)]
pub struct Element {
    /// The outcome of adding it.
    pub added: Outcome,
    /// The outcome of removing it, if that was tried. A removal starts only after the addition was
    /// answered.
    pub removed: Option<Outcome>,
}

/// Checks the operations against the final elements. An unknown outcome allows either result.
pub fn check(
    elements: &BTreeMap<String, Element>,
    found: &BTreeMap<String, Written>,
) -> Vec<Violation> {
    let mut violations = Vec::new();
    for (name, element) in elements {
        let there = found.get(name);
        let removed = element.removed.as_ref().map(Outcome::written);
        match (&element.added, element.removed, there) {
            (
                Outcome::Acknowledged(written),
                None | Some(Outcome::Refused | Outcome::Conflict),
                None,
            ) => {
                violations.push(Violation::new(
                    Kind::Lost,
                    format!("[{name}] was acknowledged as {written:?} and is not there"),
                ));
            }
            (_, Some(Outcome::Acknowledged(removal)), Some(written)) => {
                let detail =
                    format!("[{name}] was deleted as {removal:?} and is there as {written:?}");
                violations.push(Violation::new(Kind::Resurrected, detail));
            }
            (Outcome::Refused, _, Some(written)) => {
                violations.push(Violation::new(
                    Kind::Phantom,
                    format!("[{name}] was refused and is there as {written:?}"),
                ));
            }
            (Outcome::Acknowledged(acknowledged), _, Some(written)) if acknowledged != written => {
                let kind = if written.version > acknowledged.version {
                    Kind::AppliedTwice
                } else {
                    Kind::OrderForked
                };
                violations.push(Violation::new(
                    kind,
                    format!(
                        "[{name}] was acknowledged as {acknowledged:?} and is there as {written:?}"
                    ),
                ));
            }
            (Outcome::Unknown, _, Some(written)) if written.version > 1 => {
                violations.push(Violation::new(
                    Kind::AppliedTwice,
                    format!("[{name}] was sent once and is there as {written:?}"),
                ));
            }
            _ => {}
        }
        // No other client uses this id.
        if element.added == Outcome::Conflict || matches!(element.removed, Some(Outcome::Conflict))
        {
            violations.push(Violation::new(
                Kind::FalseConflict,
                format!("[{name}] met a conflict with nobody: {element:?}"),
            ));
        }
        if let (Some(added), Some(Some(removal))) = (element.added.written(), removed)
            && removal.seq_no <= added.seq_no
        {
            violations.push(Violation::new(
                Kind::OrderAgainstTime,
                format!("[{name}] was deleted before it was written: {element:?}"),
            ));
        }
    }
    for (name, written) in found
        .iter()
        .filter(|(name, _)| !elements.contains_key(*name))
    {
        violations.push(Violation::new(
            Kind::Phantom,
            format!("[{name}] was never written and is there as {written:?}"),
        ));
    }
    violations
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::kinds;

    const fn at(seq_no: i64, version: i64) -> Written {
        Written {
            seq_no,
            primary_term: 1,
            version,
        }
    }

    const fn acknowledged(seq_no: i64, version: i64) -> Outcome {
        Outcome::Acknowledged(at(seq_no, version))
    }

    fn one(added: Outcome, removed: Option<Outcome>, found: Option<Written>) -> Vec<Kind> {
        let elements = BTreeMap::from([("a".to_owned(), Element { added, removed })]);
        kinds(&check(
            &elements,
            &found
                .map(|written| ("a".to_owned(), written))
                .into_iter()
                .collect(),
        ))
    }

    #[test]
    fn allowed_outcomes_are_not_violations() {
        assert_eq!(one(acknowledged(3, 1), None, Some(at(3, 1))), []);
        assert_eq!(one(acknowledged(3, 1), Some(acknowledged(4, 2)), None), []);
        assert_eq!(one(Outcome::Refused, None, None), []);
        for found in [None, Some(at(9, 1))] {
            assert_eq!(one(Outcome::Unknown, None, found), []);
        }
        for found in [None, Some(at(3, 1))] {
            assert_eq!(one(acknowledged(3, 1), Some(Outcome::Unknown), found), []);
        }
    }

    #[test]
    fn each_violation_is_reported_with_its_kind() {
        assert_eq!(one(acknowledged(3, 1), None, None), [Kind::Lost]);
        assert_eq!(
            one(acknowledged(3, 1), Some(Outcome::Refused), None),
            [Kind::Lost]
        );
        assert_eq!(
            one(acknowledged(3, 1), Some(acknowledged(4, 2)), Some(at(3, 1))),
            [Kind::Resurrected]
        );
        assert_eq!(one(Outcome::Refused, None, Some(at(3, 1))), [Kind::Phantom]);
        assert_eq!(
            one(acknowledged(3, 1), None, Some(at(4, 2))),
            [Kind::AppliedTwice]
        );
        assert_eq!(
            one(Outcome::Unknown, None, Some(at(4, 2))),
            [Kind::AppliedTwice]
        );
        assert_eq!(
            one(acknowledged(3, 1), None, Some(at(4, 1))),
            [Kind::OrderForked]
        );
        assert_eq!(
            one(Outcome::Conflict, None, Some(at(4, 1))),
            [Kind::FalseConflict]
        );
        assert_eq!(
            one(acknowledged(3, 1), Some(acknowledged(2, 2)), None),
            [Kind::OrderAgainstTime]
        );
        assert_eq!(
            kinds(&check(
                &BTreeMap::new(),
                &BTreeMap::from([("a".to_owned(), at(0, 1))])
            )),
            [Kind::Phantom]
        );
    }
}
