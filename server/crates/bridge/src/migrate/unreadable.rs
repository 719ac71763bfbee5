//! Lets a migration go on without an index that has been closed or has turned red since it was
//! copied.
//!
//! Nobody can tell whether its copy has the last writes, so that is never promoted. It may be all
//! that is left of a lost shard, so it is retired, and does not expire. The old index is neither
//! blocked nor changed, so a cut-over is refused while it takes the writes of a name that moves.

use super::inventory::is_followed;
use super::plan::{Item, Plan};
use super::step::{self, Step};
use super::survey::{OldIndex, Survey};
use crate::translate::{Note, Verdict};
use std::collections::BTreeMap;
use tandem_common::{Context, Result};
use tandem_following::CcrServices;
use tandem_state::migration::Phase;
use tandem_state::retired::RetiredReason;
use tandem_state::streams::split_backing_name;

const SUBJECT: &str = "state";

/// Returns what the plan says of an index that is `closed` or `red`. Pure.
pub(super) fn note(state: &str) -> Note {
    let reason = format!(
        "it is {state}, so not all its documents can be read; mend that, or go on without it by a start that skips what is refused: it \
         then stays in the old cluster, a copy here is kept as a retired index, and it is followed if it can be read before the cut-over"
    );
    Note::new(Verdict::Refused, SUBJECT, reason)
}

/// Retires the copies of the indices that the plan finds closed or red.
#[tandem_common::boxed]
pub(super) async fn retire_copies(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    plan: &mut Plan,
) -> Result<()> {
    let state = services.cluster.state();
    let mut dropped = BTreeMap::new();
    for Item {
        kind, name, notes, ..
    } in &plan.items
    {
        let is_unreadable =
            *kind == Item::INDEX && notes.iter().any(|note| note.subject == SUBJECT);
        let is_copy = is_followed(&state, alias, name) && state.group_of_follower(name).is_none();
        if is_unreadable
            && is_copy
            && let Some(index) = state.indices.get(name)
        {
            plan.warnings.push(format!(
                "[{name}] stays in the old cluster, and its copy is kept as a retired index."
            ));
            dropped.insert(index.uuid.clone(), Some(RetiredReason::LeftBehind));
        }
    }
    step::submit(
        services,
        context,
        alias,
        Phase::Following,
        Step {
            dropped,
            ..Step::default()
        },
    )
    .await
}

/// Returns a problem for each index that stays behind, for whatever reason, and takes the writes of
/// an alias or a data stream that moves. The old cluster would go on acknowledging them. Pure.
pub(super) fn open_writers(old: &Survey, moves: impl Fn(&str) -> bool) -> Vec<String> {
    let moving: Vec<&OldIndex> = old
        .iter()
        .filter(|(name, _)| moves(name.as_str()))
        .map(|(_, there)| there)
        .collect();
    let mut problems = Vec::new();
    for (name, there) in old.iter().filter(|(name, there)| {
        !moves(name.as_str()) && !there.target.is_blocked() && !there.is_closed()
    }) {
        let flagged = there
            .aliases
            .iter()
            .filter(|(_, alias)| alias.is_write_index == Some(true))
            .map(|(alias, _)| alias);
        let aliases = flagged.filter(|alias| {
            moving
                .iter()
                .any(|other| other.aliases.contains_key(*alias))
        });
        let is_newest = split_backing_name(name).is_some_and(|(stream, generation)| {
            old.keys()
                .filter_map(|other| split_backing_name(other))
                .all(|other| other.0 != stream || other.1 <= generation)
        });
        let is_stream_moving = moving
            .iter()
            .any(|one| one.target.stream == there.target.stream);
        let stream = if is_newest && is_stream_moving {
            there.target.stream.as_ref()
        } else {
            None
        };
        problems.extend(aliases.chain(stream).map(|written| {
            format!(
                "[{}] stays in the old cluster, and would go on taking the writes to [{written}]; roll that over there, or block the \
                 writes of the index",
                there.name
            )
        }));
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::push::target::Target;
    use serde_json::{Value, json};
    use tandem_state::AliasMetadata;

    fn old_index(name: &str, described: &Value) -> (String, OldIndex) {
        let aliases = described["aliases"].as_object().into_iter().flatten();
        let aliases = aliases
            .map(|(alias, body)| (alias.clone(), AliasMetadata::from_json(body)))
            .collect();
        (
            name.to_owned(),
            OldIndex {
                name: name.to_owned(),
                target: Target::parse(described, false),
                aliases,
            },
        )
    }

    #[test]
    fn an_index_stays_behind_only_if_it_takes_no_writes_of_a_name_that_moves() {
        let moved = [
            old_index("a-1", &json!({"aliases": {"a": {}}})),
            old_index(".ds-s-000002", &json!({"data_stream": "s"})),
        ];
        let old = &mut Survey::from(moved);
        for (name, described, expected) in [
            (
                "a-2",
                json!({"aliases": {"a": {"is_write_index": true}}}),
                1,
            ),
            (
                "a-2",
                json!({"aliases": {"a": {"is_write_index": true}}, "settings": {"index.blocks.write": "true"}}),
                0,
            ),
            (
                "a-2",
                json!({"aliases": {"a": {}, "own": {"is_write_index": true}}}),
                0,
            ),
            (".ds-s-000003", json!({"data_stream": "s"}), 1),
            (".ds-s-000001", json!({"data_stream": "s"}), 0),
            (".ds-other-000001", json!({"data_stream": "other"}), 0),
        ] {
            old.extend([old_index(name, &described)]);
            assert_eq!(
                open_writers(old, |other| other != name).len(),
                expected,
                "{name} {described}"
            );
            old.remove(name);
        }
    }
}
