//! Fixed histories, each with the violation that it must cause.

use super::*;
use crate::checkers::kinds;

fn at(seq_no: i64, primary_term: i64, version: i64) -> Written {
    Written {
        seq_no,
        primary_term,
        version,
    }
}

fn write(value: impl Into<Option<u64>>, sent: Micros, answered: Micros, outcome: Outcome) -> Write {
    let value = value.into();
    let span = Span::new(sent, answered);
    Write {
        key: "a".into(),
        value,
        condition: Condition::None,
        span,
        outcome,
        told: String::new(),
    }
}

fn good(value: impl Into<Option<u64>>, sent: Micros, seq_no: i64) -> Write {
    write(
        value,
        sent,
        sent + 10,
        Outcome::Acknowledged(at(seq_no, 1, seq_no + 1)),
    )
}

fn read(found: Option<(u64, i64)>, sent: Micros) -> Read {
    let found = found.map(|(value, seq_no)| Found {
        value,
        written: at(seq_no, 1, seq_no + 1),
    });
    Read {
        key: "a".into(),
        found,
        span: Span::new(sent, sent + 10),
        fresh: true,
    }
}

fn ends(value: u64, seq_no: i64) -> BTreeMap<String, Found> {
    BTreeMap::from([(
        "a".to_owned(),
        Found {
            value,
            written: at(seq_no, 1, seq_no + 1),
        },
    )])
}

fn found(writes: Vec<Write>, reads: Vec<Read>, end: BTreeMap<String, Found>) -> Vec<Kind> {
    let violations = check(&History { writes, reads, end }, 0);
    let mut kinds = kinds(&violations);
    kinds.sort_unstable();
    kinds.dedup();
    kinds
}

#[test]
fn a_history_in_order_is_fine() {
    let writes = vec![
        good(1, 0, 0),
        good(2, 20, 1),
        good(None, 40, 2),
        good(3, 60, 3),
    ];
    let reads = vec![
        read(None, 0),
        read(Some((1, 0)), 12),
        read(Some((2, 1)), 22),
        read(None, 52),
        read(Some((3, 3)), 72),
    ];
    assert_eq!(found(writes, reads, ends(3, 3)), []);
}

#[test]
fn a_write_with_an_unknown_outcome_may_be_ordered_anywhere() {
    let unknown = |value, sent| write(value, sent, sent + 10, Outcome::Unknown);
    assert_eq!(
        found(
            vec![good(1, 0, 0), unknown(Some(2), 20)],
            vec![read(Some((1, 0)), 40)],
            ends(2, 1)
        ),
        []
    );
    assert_eq!(
        found(
            vec![good(1, 0, 0), unknown(Some(2), 20)],
            vec![read(Some((2, 1)), 40)],
            ends(2, 1)
        ),
        []
    );
    assert_eq!(
        found(
            vec![good(1, 0, 0), unknown(None, 20)],
            vec![read(None, 40)],
            BTreeMap::new()
        ),
        []
    );
    // A read gives it a sequence number.
    assert_eq!(
        found(
            vec![good(1, 0, 0), unknown(Some(2), 20)],
            vec![read(Some((2, 1)), 40)],
            ends(1, 0)
        ),
        [Kind::Lost]
    );
    assert_eq!(
        found(
            vec![good(1, 0, 0), unknown(Some(2), 20)],
            vec![read(Some((2, 1)), 40), read(Some((1, 0)), 60)],
            ends(2, 1)
        ),
        [Kind::StaleRead]
    );
}

#[test]
fn two_operations_with_one_sequence_number_are_found() {
    let writes = vec![
        good(1, 0, 0),
        write(2, 5, 15, Outcome::Acknowledged(at(0, 2, 1))),
    ];
    assert!(found(writes, vec![], ends(1, 0)).contains(&Kind::OrderForked));
    let writes = vec![
        write(1, 0, 10, Outcome::Acknowledged(at(0, 2, 1))),
        write(2, 5, 15, Outcome::Acknowledged(at(1, 1, 2))),
    ];
    assert_eq!(
        found(writes, vec![], ends(2, 1)),
        [Kind::OrderForked],
        "the term falls"
    );
    let writes = vec![write(1, 0, 10, Outcome::Unknown)];
    assert!(
        found(writes, vec![read(Some((1, 3)), 20)], ends(1, 4)).contains(&Kind::OrderForked),
        "one value in two places"
    );
}

#[test]
fn an_order_that_contradicts_real_time_is_found() {
    let writes = vec![
        good(1, 0, 5),
        Write {
            key: "b".into(),
            ..good(2, 20, 4)
        },
    ];
    let mut end = ends(1, 5);
    end.insert(
        "b".into(),
        Found {
            value: 2,
            written: at(4, 1, 5),
        },
    );
    assert_eq!(
        found(writes, vec![], end),
        [Kind::OrderAgainstTime],
        "also between two documents"
    );
}

#[test]
fn phantom_values_are_found() {
    assert_eq!(
        found(
            vec![good(1, 0, 0)],
            vec![read(Some((7, 1)), 20)],
            ends(1, 0)
        ),
        [Kind::Phantom]
    );
    let refused = write(2, 20, 30, Outcome::Refused);
    assert_eq!(
        found(
            vec![good(1, 0, 0), refused],
            vec![read(Some((2, 1)), 40)],
            ends(1, 0)
        ),
        [Kind::Phantom]
    );
    assert_eq!(
        found(
            vec![good(1, 50, 0)],
            vec![read(Some((1, 0)), 10)],
            ends(1, 0)
        ),
        [Kind::Phantom],
        "before it was sent"
    );
}

#[test]
fn a_dirty_read_is_found() {
    let undone = write(2, 20, 30, Outcome::Unknown);
    let winner = write(3, 60, 70, Outcome::Acknowledged(at(1, 2, 2)));
    let end = BTreeMap::from([(
        "a".to_owned(),
        Found {
            value: 3,
            written: at(1, 2, 2),
        },
    )]);
    assert!(
        found(
            vec![good(1, 0, 0), undone, winner],
            vec![read(Some((2, 1)), 40)],
            end
        )
        .contains(&Kind::OrderForked)
    );
}

#[test]
fn a_read_that_is_older_than_a_write_or_a_read_before_it_is_found() {
    let writes = || vec![good(1, 0, 0), good(2, 20, 1)];
    assert_eq!(
        found(writes(), vec![read(Some((1, 0)), 40)], ends(2, 1)),
        [Kind::StaleRead]
    );
    let search = Read {
        fresh: false,
        ..read(Some((1, 0)), 40)
    };
    assert_eq!(
        found(writes(), vec![search], ends(2, 1)),
        [],
        "a search may be behind"
    );
    assert_eq!(
        found(writes(), vec![read(None, 40)], ends(2, 1)),
        [Kind::StaleRead]
    );
    assert_eq!(
        found(
            vec![good(1, 0, 0), good(None, 20, 1)],
            vec![read(Some((1, 0)), 40)],
            BTreeMap::new()
        ),
        [Kind::StaleRead]
    );
    let history = History {
        writes: writes(),
        reads: vec![read(Some((1, 0)), 40)],
        end: ends(2, 1),
    };
    assert_eq!(check(&history, 100), [], "within the time that is allowed");
}

#[test]
fn a_condition_matches_only_the_operation_that_it_names() {
    let cas = |value: u64, sent, seq_no, on| Write {
        condition: Condition::Operation(on, 1),
        ..good(value, sent, seq_no)
    };
    assert_eq!(
        found(vec![good(1, 0, 0), cas(2, 20, 1, 0)], vec![], ends(2, 1)),
        []
    );
    assert_eq!(
        found(
            vec![good(1, 0, 0), good(2, 5, 1), cas(3, 20, 2, 0)],
            vec![],
            ends(3, 2)
        ),
        [Kind::ConditionBroken]
    );
    let external = |value: u64, sent, seq_no, version| Write {
        condition: Condition::External(version),
        outcome: Outcome::Acknowledged(at(seq_no, 1, version)),
        ..good(value, sent, seq_no)
    };
    let end = |version| {
        BTreeMap::from([(
            "a".to_owned(),
            Found {
                value: 2,
                written: at(1, 1, version),
            },
        )])
    };
    assert_eq!(
        found(
            vec![external(1, 0, 0, 5), external(2, 20, 1, 7)],
            vec![],
            end(7)
        ),
        []
    );
    assert_eq!(
        found(
            vec![external(1, 0, 0, 5), external(2, 20, 1, 4)],
            vec![],
            end(4)
        ),
        [Kind::ConditionBroken]
    );
}

#[test]
fn a_conflict_needs_another_operation() {
    let cas = |on| Write {
        condition: Condition::Operation(on, 1),
        ..write(2, 20, 30, Outcome::Conflict)
    };
    assert_eq!(
        found(vec![good(1, 0, 0), cas(0)], vec![], ends(1, 0)),
        [Kind::FalseConflict]
    );
    assert_eq!(
        found(
            vec![good(1, 0, 0), cas(0), good(3, 25, 1)],
            vec![],
            ends(3, 1)
        ),
        []
    );
    let history = History {
        writes: vec![good(1, 0, 0), cas(0)],
        reads: vec![],
        end: ends(1, 0),
    };
    assert_eq!(
        check(&history, 100),
        [],
        "by a primary that was cut off and does not know of the operation yet"
    );
    let unknown = write(4, 15, 40, Outcome::Unknown);
    assert_eq!(
        found(vec![good(1, 0, 0), cas(0), unknown], vec![], ends(1, 0)),
        []
    );
}

#[test]
fn a_final_state_other_than_the_last_operation_is_found() {
    let writes = || vec![good(1, 0, 0), good(2, 20, 1)];
    assert_eq!(found(writes(), vec![], ends(1, 0)), [Kind::Lost]);
    assert_eq!(found(writes(), vec![], BTreeMap::new()), [Kind::Lost]);
    let deleted = vec![good(1, 0, 0), good(None, 20, 1)];
    assert_eq!(found(deleted.clone(), vec![], BTreeMap::new()), []);
    assert_eq!(found(deleted, vec![], ends(1, 0)), [Kind::Lost]);
}
