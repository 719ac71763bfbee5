use super::*;
use crate::checkers::kinds;

fn key() -> Key {
    ("i".to_owned(), "a".to_owned())
}

fn written(version: i64) -> Written {
    Written {
        seq_no: version + 10,
        primary_term: 1,
        version,
    }
}

fn applied(version: i64, counter: i64) -> Answer {
    Answer::Applied {
        written: written(version),
        counter: Some(counter),
    }
}

fn update(change: Change, answer: Answer) -> Update {
    Update {
        key: key(),
        mark: "m".to_owned(),
        change,
        span: Span::new(0, 100),
        answer,
    }
}

fn documents(marks: &[(&str, i64)]) -> BTreeMap<Key, FinalDocument> {
    let marks: BTreeMap<String, i64> = marks
        .iter()
        .map(|(mark, value)| ((*mark).to_owned(), *value))
        .collect();
    BTreeMap::from([(
        key(),
        FinalDocument {
            version: marks.len() as i64,
            marks,
        },
    )])
}

#[test]
fn an_answer_must_agree_with_the_marks() {
    let own: &[(&str, i64)] = &[("other", 1), ("m", 2)];
    let foreign: &[(&str, i64)] = &[("other", 1)];
    let table = [
        (Change::Increment, applied(2, 2), own, None),
        (
            Change::Increment,
            applied(2, 3),
            own,
            Some(Kind::WrongAnswer),
        ),
        (Change::Increment, applied(2, 2), foreign, Some(Kind::Lost)),
        (Change::Increment, Answer::Unknown, own, None),
        (Change::Partial, Answer::Noop, own, Some(Kind::WrongAnswer)),
        (
            Change::Guarded,
            Answer::Refused(400),
            own,
            Some(Kind::WrongAnswer),
        ),
        (Change::Guarded, Answer::Refused(429), foreign, None),
        (Change::Conditional(1), applied(2, 1), own, None),
        (
            Change::Conditional(0),
            applied(2, 1),
            own,
            Some(Kind::ConditionBroken),
        ),
        (
            Change::Conditional(1),
            Answer::Refused(409),
            own,
            Some(Kind::WrongAnswer),
        ),
        (
            Change::Conditional(1),
            Answer::Refused(409),
            foreign,
            Some(Kind::FalseConflict),
        ),
        (Change::Conditional(0), Answer::Refused(409), foreign, None),
    ];
    for (change, answer, marks, expected) in table {
        let history = History {
            updates: vec![update(change, answer)],
            ..History::default()
        };
        assert_eq!(
            kinds(&check(&history, &documents(marks), 0)),
            Vec::from_iter(expected),
            "{history:?}"
        );
    }
}

#[test]
fn a_delete_of_a_document_that_was_just_created_finds_it() {
    for (deleted, expected) in [
        (applied(2, 0), None),
        (Answer::Unknown, None),
        (Answer::Refused(404), Some(Kind::WrongAnswer)),
    ] {
        let history = History {
            transients: vec![Transient {
                key: key(),
                created: applied(1, 0),
                deleted,
            }],
            ..History::default()
        };
        assert_eq!(
            kinds(&check(&history, &BTreeMap::new(), 0)),
            Vec::from_iter(expected),
            "{history:?}"
        );
    }
}

#[test]
fn a_read_may_lack_only_recent_writes() {
    let table = [
        (ReadKind::Search, SEARCH_LAG_MAX, None, None),
        (
            ReadKind::Search,
            SEARCH_LAG_MAX + 200,
            None,
            Some(Kind::StaleRead),
        ),
        (
            ReadKind::Search,
            SEARCH_LAG_MAX + 200,
            Some(written(1)),
            None,
        ),
        (
            ReadKind::Search,
            200,
            Some(Written {
                seq_no: 3,
                ..written(1)
            }),
            Some(Kind::DirtyRead),
        ),
        (ReadKind::Get, 200, None, None),
        (ReadKind::Get, 700, None, Some(Kind::StaleRead)),
        (ReadKind::LinearizableGet, 200, None, Some(Kind::StaleRead)),
    ];
    for (kind, sent, found, expected) in table {
        let found = found
            .map(|found| ("a".to_owned(), found))
            .into_iter()
            .collect();
        let read = Read {
            kind,
            index: "i".to_owned(),
            id: None,
            span: Span::new(sent, sent + 1),
            found,
        };
        let history = History {
            updates: vec![update(Change::Partial, applied(1, 0))],
            reads: vec![read],
            ..History::default()
        };
        assert_eq!(
            kinds(&check(&history, &documents(&[("m", 0)]), 500)),
            Vec::from_iter(expected),
            "{history:?}"
        );
    }
}
