//! The fields that an export has beside its documents, such as `_id` and `_index`.

use serde_json::{Map, Value};

pub(crate) const ID: &str = "_id";
pub(crate) const ROUTING: &str = "_routing";
pub(crate) const INDEX: &str = "_index";
pub(crate) const SOURCE: &str = "_source";
/// What describes the copy that was exported. No document may have these.
const OF_THE_COPY: [&str; 4] = [INDEX, "_version", "_seq_no", "_ignored"];
/// The same, but other programs use these names for data.
const OF_A_HIT: [&str; 3] = ["_type", "_score", "_primary_term"];
/// No document may have these either, but they may hold anything.
const RESERVED: [&str; 4] = [
    SOURCE,
    "_field_names",
    "_nested_path",
    "_data_stream_timestamp",
];

/// Whether a field is not loaded. `is_hit` says whether an `_index` or a `_source` stands beside
/// it.
pub(crate) fn is_left_out(name: &str, is_hit: bool) -> bool {
    OF_THE_COPY.contains(&name) || (is_hit && OF_A_HIT.contains(&name))
}

/// Whether a document cannot be stored with a field of this name.
pub(crate) fn is_special(name: &str) -> bool {
    name == ID || name == ROUTING || OF_THE_COPY.contains(&name) || RESERVED.contains(&name)
}

/// Returns the id in the metadata of a bulk action, which may be a number.
pub(crate) fn action_id(metadata: &Map<String, Value>) -> Option<String> {
    metadata
        .get(ID)
        .filter(|id| !id.is_null())
        .map(|id| id.as_str().map_or_else(|| id.to_string(), str::to_owned))
}

/// Makes `source_` of `_source`.
pub(crate) fn usable_name(name: String) -> String {
    if RESERVED.contains(&name.as_str()) {
        format!("{}_", &name[1..])
    } else {
        name
    }
}
