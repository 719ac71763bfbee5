//! Old indices with settings that change how they move: what the plan says of them, and what a
//! cut-over does for them.

use super::cutover::was_blocked;
use super::phases::{Work, is_refusal};
use super::survey::{Survey, counterpart};
use crate::follower::lists;
use crate::push::has_not_begun;
use crate::push::target::send_settings;
use crate::translate::{Note, Verdict};
use serde_json::Value;
use std::collections::BTreeSet;
use tandem_common::Result;
use tandem_common::settings::catalogue::{
    APPEND_ONLY, BLOCKS_READ_ONLY, BLOCKS_READ_ONLY_ALLOW_DELETE, BLOCKS_WRITE, TRANSLOG_DURABILITY,
};
use tandem_state::migration::{MigratedIndex, Migration};
use tandem_state::push::Push;

/// The subject of a note that says why the old index would not take the writes that are made here.
pub(super) const NO_WAY_BACK: &str = "no way back";

/// The settings under which an index refuses a push, each with its value, `*` for any, and the
/// reason.
const REFUSE_PUSH: [(&str, &str, &str); 6] = [
    (
        APPEND_ONLY.definition().key,
        "true",
        "it is append-only, and refuses documents that have an id",
    ),
    (
        "index.store.type",
        "remote_snapshot",
        "it is a searchable snapshot",
    ),
    (
        "index.store.type",
        "snapshot",
        "it is a searchable snapshot",
    ),
    (
        "index.plugins.replication.follower.leader_index",
        "*",
        "it follows another cluster",
    ),
    (
        "index.xpack.ccr.following_index",
        "true",
        "it follows another cluster",
    ),
    (
        "index.ingestion_source.type",
        "*",
        "it takes its documents from a stream",
    ),
];

/// Returns what the plan says of an index with these flat settings. Pure.
pub(super) fn notes(settings: &Value) -> Vec<Note> {
    let has = |key: &str, wanted: &str| {
        settings[key]
            .as_str()
            .is_some_and(|value| wanted == "*" || value.eq_ignore_ascii_case(wanted))
    };
    let refusing = REFUSE_PUSH.iter().filter(|(key, value, _)| has(key, value));
    let mut notes: Vec<Note> = refusing
        .map(|(.., reason)| Note::new(Verdict::Same, NO_WAY_BACK, *reason))
        .collect();
    for (key, value, verdict, reason) in [
        (
            BLOCKS_READ_ONLY.key,
            "true",
            Verdict::Translated,
            "it becomes a write block at the cut-over, and a rollback restores it",
        ),
        (
            BLOCKS_READ_ONLY_ALLOW_DELETE.key,
            "true",
            Verdict::Same,
            "the index is copied, but cannot be fenced; free disk space there first",
        ),
        (
            TRANSLOG_DURABILITY.key,
            "async",
            Verdict::Same,
            "writes arrive only when the old cluster has synced them, so the cut-over flushes it",
        ),
    ] {
        if has(key, value) {
            notes.push(Note::new(verdict, format!("setting [{key}]"), reason));
        }
    }
    notes
}

/// Whether the old index was read-only before the cut-over. Pure.
pub(super) fn was_read_only(index: &MigratedIndex) -> bool {
    index
        .former_settings
        .get(BLOCKS_READ_ONLY.key)
        .is_some_and(|blocked| blocked == "true")
}

/// Whether an index is blocked in both clusters, and its push has not begun. A searchable snapshot
/// stays so, because its block cannot be lifted. It can go back as long as it has no write to push.
/// Pure.
pub(super) fn stays_blocked(migration: &Migration, name: &str, push: &Push) -> bool {
    has_not_begun(push) && migration.indices.get(name).is_some_and(was_blocked)
}

/// Replaces `index.blocks.read_only`, whose former value has been noted, with a write block.
/// Returns the old indices that have got it.
///
/// Later releases of OpenSearch lift it only by a request that does nothing else. A write that gets
/// in before the block is drained too.
#[tandem_common::boxed]
pub(super) async fn replace_read_only(work: &Work<'_>, old: &Survey) -> Result<BTreeSet<String>> {
    let mut names = BTreeSet::new();
    for (name, noted) in &work.migration.indices {
        let there = counterpart(old, work.migration, name)
            .filter(|there| there.target.settings[BLOCKS_READ_ONLY.key] == "true");
        if was_read_only(noted) {
            names.extend(there.map(|there| there.name.clone()));
        }
    }
    for list in lists(&names) {
        let both = Value::from_iter([
            (BLOCKS_READ_ONLY.key, Value::Null),
            (BLOCKS_WRITE.key, Value::from("true")),
        ]);
        match send_settings(&work.connection, &list, both).await {
            Err(error) if is_refusal(&error) => {
                names.clear();
                send_settings(
                    &work.connection,
                    &list,
                    Value::from_iter([(BLOCKS_READ_ONLY.key, Value::Null)]),
                )
                .await?;
            }
            sent => sent?,
        }
    }
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_index_that_refuses_a_push_has_no_way_back() {
        for (key, value, expected) in [
            ("index.append_only.enabled", "true", Some(NO_WAY_BACK)),
            ("index.append_only.enabled", "false", None),
            ("index.store.type", "remote_snapshot", Some(NO_WAY_BACK)),
            ("index.store.type", "niofs", None),
            (
                "index.plugins.replication.follower.leader_index",
                "east:a",
                Some(NO_WAY_BACK),
            ),
            (
                "index.translog.durability",
                "ASYNC",
                Some("setting [index.translog.durability]"),
            ),
        ] {
            assert_eq!(
                notes(&Value::from_iter([(key, value)]))
                    .first()
                    .map(|note| note.subject.as_str()),
                expected,
                "{key}"
            );
        }
    }
}
