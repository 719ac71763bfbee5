//! The names of tantivy's fields.
//!
//! A leaf's field is named by its path, unless tantivy or the index has another use for that: a
//! column's name ends at a NUL and at 64 kB, and `_primary_term` and `_root` may be metadata
//! fields. Such a field is *escaped*: it is named by a dot, with which no path begins, and a hash.
//! A field never changes its name, so the schema of the index says whether it is escaped.

use std::borrow::Cow;
use tandem_common::hash::murmur3_128;
use tandem_mapping::PLAIN_PATH_BYTES_MAX;
use tantivy::schema::Schema;

pub(super) const PRIMARY_TERM: &str = "_primary_term";
pub(super) const NESTED_PATH: &str = "_nested_path";
pub(super) const ROOT: &str = "_root";
/// The name of the metadata field `_root` in an index where a leaf had that name first.
pub(super) const LATE_ROOT: &str = "._root";

/// Returns the name of the column with the upper bounds of a range field.
pub fn upper_name(path: &str) -> String {
    format!("{path}..upper")
}

/// Returns the name of the field of a flat object's values with their paths.
pub fn entries_name(path: &str) -> String {
    format!("{path}..entries")
}

/// Returns the name of the field with the suggestions of a completion field.
pub(super) fn suggestions_name(path: &str) -> String {
    format!("{path}..suggestions")
}

/// Returns the name under which `schema` has the field of a leaf, given its path or the name of its
/// second field.
pub fn name_in<'n>(schema: &Schema, name: &'n str) -> Cow<'n, str> {
    name_among(name, |escaped| schema.get_field(escaped).is_ok())
}

/// As [`name_in`], among the fields for which `exists` holds.
pub(crate) fn name_among(name: &str, exists: impl FnOnce(&str) -> bool) -> Cow<'_, str> {
    let escaped = (is_unfit(name) || name == PRIMARY_TERM || name == ROOT).then(|| escaped(name));
    escaped
        .filter(|escaped| exists(escaped))
        .map_or(Cow::Borrowed(name), Cow::Owned)
}

/// Whether tantivy has no column of this name. The path decides, so that both fields of a leaf are
/// treated alike.
pub(super) fn is_unfit(name: &str) -> bool {
    let path = || {
        ["..upper", "..entries", "..suggestions"]
            .into_iter()
            .find_map(|suffix| name.strip_suffix(suffix))
            .unwrap_or(name)
    };
    name.contains('\0')
        || (name.len() > PLAIN_PATH_BYTES_MAX && path().len() > PLAIN_PATH_BYTES_MAX)
}

pub(super) fn escaped(name: &str) -> String {
    let (high, low) = murmur3_128(name.as_bytes());
    format!(".{high:016x}{low:016x}")
}
