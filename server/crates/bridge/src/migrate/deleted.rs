//! What the ledger keeps of the indices that were deleted here.
//!
//! Nothing watches the old cluster after a rollback, so another index may have the name of one by the next start. Their UUIDs differ.

use super::set_aside::is_clone;
use super::survey::Survey;
use tandem_state::migration::Ledger;

/// Whether this old index was closed or blocked in place of a deletion. The name of a clone is never used twice. Pure.
pub(super) fn is_noted(ledger: &Ledger, name: &str, uuid: &str) -> bool {
    ledger.closed.get(name).is_some_and(|noted| noted == uuid || is_clone(name))
}

/// Forgets those that the old cluster no longer has. Pure.
pub(super) fn forget_gone(ledger: &mut Ledger, old: &Survey) {
    ledger.closed.retain(|name, uuid| is_clone(name) || old.get(name).is_some_and(|there| there.target.uuid == *uuid));
}

/// Forgets the settings of an index and what was refused of it, which would count for the next one of its name. Pure.
pub(super) fn forget_changes(ledger: &mut Ledger, name: &str) {
    let end = format!(" of [{name}]");
    ledger.settings.remove(name);
    ledger.refused.retain(|subject, _| !subject.ends_with(&end));
}

#[cfg(test)]
mod tests {
    use super::super::survey::OldIndex;
    use super::*;
    use serde_json::json;

    #[test]
    fn nothing_that_is_kept_of_a_deleted_index_counts_for_another_of_its_name() {
        let pairs = |pairs: [(&str, &str); 2]| pairs.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
        let mut ledger = Ledger {
            closed: pairs([("a", "first"), ("b", "first")]),
            refused: pairs([("the mapping of [a]", "no"), ("the mapping of [b]", "no")]),
            ..Ledger::default()
        };
        assert_eq!(["first", "second"].map(|uuid| is_noted(&ledger, "a", uuid)), [true, false]);
        let there = |name: &str, uuid: &str| (name.to_owned(), OldIndex::parse(name, &json!({"settings": {"index.uuid": uuid}}), false));
        forget_gone(&mut ledger, &Survey::from([there("a", "second"), there("b", "first")]));
        forget_changes(&mut ledger, "a");
        assert_eq!(Vec::from_iter(ledger.closed.into_keys().chain(ledger.refused.into_keys())), ["b", "the mapping of [b]"]);
    }
}
