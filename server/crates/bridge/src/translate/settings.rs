//! The settings of an index: those that belong to the old cluster, those without effect here, and
//! those that are refused.

use super::{Note, ServerVersion, Translated, Verdict};
use tandem_common::Settings;
use tandem_common::settings::{Effect, SettingScope, catalogue};
use tandem_state::settings::check_create;

/// The beginnings of the keys that a server sets by itself, or that describe the present state of
/// an index. They go without a note.
const BOOKKEEPING: [&str; 9] = [
    "index.version.",
    "index.history.uuid",
    "index.creation_date",
    "index.resize.",
    "index.shrink.",
    "index.blocks.",
    "index.replication.type",
    "index.routing.allocation.initial_recovery.",
    "index.routing.allocation.include._tier_preference",
];

/// The values of such keys that somebody has chosen, each with the reason why it is dropped all the
/// same.
const NOTED: [(&str, &str, &str); 2] = [
    (
        "index.replication.type",
        "SEGMENT",
        "every replica indexes the documents itself",
    ),
    (
        "index.blocks.search_only",
        "true",
        "there are no search replicas, so the index takes writes",
    ),
];

/// The beginnings of the keys that are dropped, each with the reason.
const DROPPED: [(&str, &str); 9] = [
    (
        "index.lifecycle.",
        "ILM is not moved; write a policy of index state management",
    ),
    (
        "index.routing.allocation.",
        "it is about the nodes of the old cluster",
    ),
    (
        "index.data_path",
        "it is about the nodes of the old cluster",
    ),
    ("index.remote_store.", "shards are stored on their nodes"),
    (
        "index.number_of_search_replicas",
        "every replica serves searches",
    ),
    (
        "index.auto_expand_search_replicas",
        "every replica serves searches",
    ),
    (
        "index.soft_deletes.enabled",
        "history is always kept in the translog",
    ),
    ("index.mapper.dynamic", "[dynamic] in the mapping decides"),
    (
        "index.plugins.replication.",
        "it is about the replication of the old cluster",
    ),
];

/// Notes the blocks of a template, which are dropped. Those of an index are left to the cut-over.
pub(super) fn note_blocks(template: &mut Translated) {
    for (key, _) in template
        .settings
        .iter()
        .filter(|(key, value)| key.starts_with("index.blocks.") && **value == "true")
    {
        template.notes.push(Note::new(
            Verdict::WithoutEffect,
            format!("setting [{key}]"),
            "the blocks of a template are not moved",
        ));
    }
}

pub(super) fn translate(_: ServerVersion, index: &mut Translated) {
    for (key, value) in index.flat_settings().iter() {
        let definition = catalogue::find(key).filter(|definition| definition.scope.is_index());
        let is_private =
            definition.is_some_and(|definition| definition.scope == SettingScope::IndexPrivate);
        if let Some((.., reason)) = NOTED
            .iter()
            .find(|(noted, text, _)| *noted == key && value.to_json() == *text)
        {
            index.note(Verdict::WithoutEffect, format!("setting [{key}]"), *reason);
        }
        if is_private || BOOKKEEPING.iter().any(|start| key.starts_with(start)) {
            index.settings.shift_remove(key);
            continue;
        }
        let subject = format!("setting [{key}]");
        let dropped = DROPPED
            .iter()
            .find(|(start, _)| key.starts_with(start))
            .map(|(_, reason)| *reason);
        let (Some(definition), None) = (definition, dropped) else {
            index.settings.shift_remove(key);
            index.note(
                Verdict::WithoutEffect,
                subject,
                dropped.unwrap_or("there is no such setting"),
            );
            continue;
        };
        let mut alone = Settings::new();
        alone.insert(key, value.clone());
        let is_ignored =
            definition.effect == Effect::NoEffect || definition.warning(value).is_some();
        match check_create(&alone) {
            Err(error) if !is_ignored => index.notes.push(Note::refused(subject, &error)),
            _ if is_ignored => index.note(Verdict::WithoutEffect, subject, definition.doc),
            _ => continue,
        }
        index.settings.shift_remove(key);
    }
}
