//! Sessions: reads of one copy are monotonic.

use super::{Kind, Violation};
use std::collections::BTreeMap;

/// One read of a session.
#[derive(Clone, Debug)]
pub struct SessionRead {
    /// The client and the copy. The reads of one session are in order.
    pub session: String,
    /// The last operation seen of each document. Documents that were not found are omitted.
    pub seen: BTreeMap<String, i64>,
}

/// Checks each read against the previous one. Documents in these histories are never deleted.
pub fn check(looks: &[SessionRead]) -> Vec<Violation> {
    let mut violations = Vec::new();
    let mut before: BTreeMap<&str, BTreeMap<&str, i64>> = BTreeMap::new();
    for look in looks {
        let known = before.entry(&look.session).or_default();
        for (document, last) in known.iter() {
            let now = look.seen.get(*document).copied();
            if now.is_none_or(|now| now < *last) {
                let detail = format!(
                    "session [{}] saw [{document}] at [{last}] and then at {now:?}",
                    look.session
                );
                violations.push(Violation::new(Kind::WentBack, detail));
            }
        }
        for (document, seq_no) in &look.seen {
            let last = known.entry(document).or_insert(*seq_no);
            *last = (*last).max(*seq_no);
        }
    }
    violations
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::kinds;

    fn look(session: &str, seen: &[(&str, i64)]) -> SessionRead {
        SessionRead {
            session: session.into(),
            seen: seen
                .iter()
                .map(|(id, seq_no)| ((*id).to_owned(), *seq_no))
                .collect(),
        }
    }

    #[test]
    fn a_session_may_repeat_a_state_and_other_sessions_may_lag() {
        let looks = [
            look("s", &[("a", 3)]),
            look("s", &[("a", 3), ("b", 4)]),
            look("t", &[("a", 1)]),
            look("s", &[("a", 7), ("b", 4)]),
        ];
        assert_eq!(check(&looks), []);
    }

    #[test]
    fn a_session_that_goes_back_or_loses_a_document_is_found() {
        assert_eq!(
            kinds(&check(&[look("s", &[("a", 3)]), look("s", &[("a", 2)])])),
            [Kind::WentBack]
        );
        assert_eq!(
            kinds(&check(&[
                look("s", &[("a", 3)]),
                look("s", &[]),
                look("s", &[("a", 3)])
            ])),
            [Kind::WentBack]
        );
    }
}
