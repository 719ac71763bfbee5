//! What keeps an index from being followed, although Tandem could create one like it.

use super::{Translated, Verdict};
use serde_json::Value;

/// The id of Elasticsearch 6.0.0, the first release with sequence numbers. Those of OpenSearch are
/// all higher.
const FIRST_WITH_SEQUENCE_NUMBERS: u64 = 6_000_000;

/// Checks the settings as the old cluster has them.
pub(super) fn check_settings(index: &mut Translated) {
    let settings = index.flat_settings();
    let mut refuse = |key: &str, is_refused: fn(&str) -> bool, reason: &str| {
        if settings
            .list(key)
            .is_some_and(|values| values.iter().any(|value| is_refused(value)))
        {
            index.settings.shift_remove(key);
            index.note(Verdict::Refused, format!("setting [{key}]"), reason);
        }
    };
    let is_old = |id: &str| {
        id.parse()
            .is_ok_and(|id: u64| id < FIRST_WITH_SEQUENCE_NUMBERS)
    };
    refuse(
        "index.version.created",
        is_old,
        "an index from before Elasticsearch 6 has documents without sequence numbers; reindex it",
    );
    refuse(
        "index.routing_partition_size",
        |size| size != "1",
        "its documents would be looked for in other shards; reindex it",
    );
    refuse(
        "index.routing_path",
        |_| true,
        "its documents would be looked for in other shards; reindex it",
    );
    refuse(
        "index.mapping.source.mode",
        |mode| mode.eq_ignore_ascii_case("disabled"),
        "searches do not return the documents",
    );
}

/// Checks that searches return whole documents.
pub(super) fn check_source(index: &mut Translated, accepts_filtered: bool) {
    let source = index.mappings["_source"].clone();
    let has_entries = |list: &Value| list.as_array().is_some_and(|list| !list.is_empty());
    let subject = "mapping option [_source]";
    let is_filtered = has_entries(&source["includes"]) || has_entries(&source["excludes"]);
    if source["enabled"] == false || source["mode"] == "disabled" {
        index.note(
            Verdict::Refused,
            subject,
            "it is disabled, so searches do not return the documents",
        );
    } else if is_filtered && accepts_filtered {
        let reason = "it is filtered, so searches do not find the copied documents by the fields that are left out";
        index.note(Verdict::Translated, subject, reason);
    } else if is_filtered {
        let reason = "it is filtered, so a copy would lack the fields that are left out; [accept_filtered_source] allows that";
        index.note(Verdict::Refused, subject, reason);
    }
    if index
        .mappings
        .get_mut("_source")
        .and_then(Value::as_object_mut)
        .and_then(|source| source.shift_remove("mode"))
        .is_some()
    {
        index.note(
            Verdict::WithoutEffect,
            "mapping option [_source.mode]",
            "the source is stored as the old cluster returns it",
        );
    }
}
