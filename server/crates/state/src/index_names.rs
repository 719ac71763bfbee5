//! Resolves index expressions (names, aliases, data streams, wildcards and exclusions) to concrete
//! indices.

use crate::drills::is_under;
use crate::{ClusterState, IndexMetadata, IndexState};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::pattern::matches;
use tandem_common::{Error, Result};

/// The longest name of an index or an alias.
pub const NAME_BYTES_MAX: usize = 255;

/// What an expression may match.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NameOptions {
    /// A missing or closed concrete name is left out instead of being an error.
    pub ignore_unavailable: bool,
    /// A wildcard that matches nothing is fine.
    pub allow_no_indices: bool,
    /// Wildcards match open indices.
    pub expand_open: bool,
    /// Wildcards match closed indices.
    pub expand_closed: bool,
    /// Wildcards match hidden indices.
    pub expand_hidden: bool,
    /// Whether aliases and data streams are resolved. False for deletions.
    pub resolve_aliases: bool,
    /// A closed index is an error, however the expression matched it.
    pub forbid_closed: bool,
}

impl NameOptions {
    /// Whether wildcards match an index in this state.
    fn expands(self, state: IndexState) -> bool {
        match state {
            IndexState::Open => self.expand_open,
            IndexState::Close => self.expand_closed,
        }
    }

    /// Whether a matched index is included in the result. A closed one may be skipped or be an
    /// error.
    fn admits(self, index: &IndexMetadata) -> Result<bool> {
        if index.state == IndexState::Open || !self.forbid_closed {
            return Ok(true);
        }
        if self.ignore_unavailable {
            return Ok(false);
        }
        Err(Error::IndexClosed {
            index: index.name.clone(),
            uuid: index.uuid.clone(),
        })
    }
}

/// Returns the concrete indices of an expression, sorted by name. An empty expression, `_all` and
/// `*` match all indices.
///
/// # Errors
/// `index_not_found_exception` for a missing concrete name, or for a wildcard without matches
/// unless `allow_no_indices` is set; `index_closed_exception`.
pub fn resolve(
    state: &ClusterState,
    names: &[String],
    options: NameOptions,
) -> Result<Vec<Arc<IndexMetadata>>> {
    resolve_with(
        state,
        names,
        options,
        if options.resolve_aliases {
            Streams::Count
        } else {
            Streams::Unknown
        },
    )
}

/// Like [`resolve`], for requests that do not support data stream names.
///
/// # Errors
/// As [`resolve`].
pub fn resolve_without_streams(
    state: &ClusterState,
    names: &[String],
    options: NameOptions,
) -> Result<Vec<Arc<IndexMetadata>>> {
    resolve_with(state, names, options, Streams::Unknown)
}

/// Whether the name of a data stream stands for its backing indices.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Streams {
    Count,
    Unknown,
}

fn resolve_with(
    state: &ClusterState,
    names: &[String],
    options: NameOptions,
    streams: Streams,
) -> Result<Vec<Arc<IndexMetadata>>> {
    let by_stream = |index: &IndexMetadata, pattern: &str| {
        streams == Streams::Count
            && state
                .data_stream_of(&index.name)
                .is_some_and(|(stream, _)| matches(pattern, stream))
    };
    let mut found: BTreeMap<String, Arc<IndexMetadata>> = BTreeMap::new();
    let all = names.is_empty() || names.iter().all(|name| name == "_all");
    let everything = ["*".to_owned()];
    let parts: &[String] = if all { &everything } else { names };
    // Matching all indices must not resolve aliases, because a visible alias may point to a hidden
    // index.
    let options = NameOptions {
        resolve_aliases: options.resolve_aliases && parts != everything,
        ..options
    };
    let mut wildcard_seen = false;
    for part in parts {
        if let Some(excluded) = part.strip_prefix('-')
            && wildcard_seen
        {
            found.retain(|name, index| {
                !(matches(excluded, name)
                    || by_stream(index, excluded)
                    || excluded.contains('*') && is_matched(index, excluded, options))
            });
            continue;
        }
        if part.contains('*') {
            wildcard_seen = true;
            let is_meant = |index: &IndexMetadata| {
                is_matched(index, part, options)
                    || options.expands(index.state) && by_stream(index, part)
            };
            // The wildcards of an application must not find the documents of its drill.
            let is_in_reach = |index: &IndexMetadata| {
                index
                    .branch_prefix()
                    .is_none_or(|prefix| is_under(prefix, part))
            };
            let mut matched = state
                .indices
                .values()
                .filter(|index| {
                    is_meant(index)
                        && !state.is_retired(index)
                        && !index.is_staged()
                        && is_in_reach(index)
                })
                .peekable();
            if matched.peek().is_none() && !options.allow_no_indices {
                return Err(Error::IndexNotFound {
                    index: part.clone(),
                });
            }
            found.extend(matched.map(|index| (index.name.clone(), Arc::clone(index))));
            continue;
        }
        match state.data_streams.get(part) {
            Some(stream) if streams == Streams::Count => found.extend(
                state
                    .backing_indices(stream)
                    .map(|index| (index.name.clone(), Arc::clone(index))),
            ),
            _ => named(state, part, options, &mut found)?,
        }
    }
    // Check for closed indices last, so that an excluded index causes no error.
    let admit = |index: Arc<IndexMetadata>| {
        options
            .admits(&index)
            .map(|is_meant| is_meant.then_some(index))
            .transpose()
    };
    let admitted = found
        .into_values()
        .filter_map(admit)
        .collect::<Result<Vec<_>>>()?;
    if admitted.is_empty() && !options.allow_no_indices {
        return Err(Error::IndexNotFound {
            index: if all { "_all".into() } else { names.join(",") },
        });
    }
    Ok(admitted)
}

fn named(
    state: &ClusterState,
    name: &str,
    options: NameOptions,
    found: &mut BTreeMap<String, Arc<IndexMetadata>>,
) -> Result<()> {
    if let Some(index) = state
        .indices
        .get(name)
        .filter(|index| !state.is_retired(index) && !index.is_staged())
    {
        found.insert(index.name.clone(), Arc::clone(index));
        return Ok(());
    }
    let aliased = state.alias(name);
    if !aliased.is_empty() && options.resolve_aliases {
        found.extend(
            aliased
                .into_iter()
                .map(|index| (index.name.clone(), Arc::clone(index))),
        );
        return Ok(());
    }
    if !aliased.is_empty() && !options.ignore_unavailable {
        return Err(Error::illegal_argument(format!(
            "The provided expression [{name}] matches an alias, specify the corresponding concrete indices instead."
        )));
    }
    if options.ignore_unavailable {
        return Ok(());
    }
    if let Some(detail) = invalid_prefix(name) {
        return Err(Error::InvalidIndexName {
            name: name.to_owned(),
            detail,
        });
    }
    Err(Error::IndexNotFound {
        index: name.to_owned(),
    })
}

fn invalid_prefix(name: &str) -> Option<String> {
    name.starts_with('_')
        .then(|| "must not start with '_'.".to_owned())
}

/// Whether a wildcard matches an index by its name or by an alias. The hidden flag that counts is
/// that of the matched index or alias.
fn is_matched(index: &IndexMetadata, pattern: &str, options: NameOptions) -> bool {
    // A pattern that begins with a dot also matches hidden names.
    let with_hidden = options.expand_hidden || pattern.starts_with('.');
    let by_name = matches(pattern, &index.name) && (with_hidden || !index.is_hidden());
    let by_alias = || {
        index.aliases.iter().any(|(name, alias)| {
            matches(pattern, name) && (with_hidden || alias.is_hidden != Some(true))
        })
    };
    options.expands(index.state) && (by_name || options.resolve_aliases && by_alias())
}

/// Whether an index, an alias or a data stream has this name.
pub fn exists(state: &ClusterState, name: &str) -> bool {
    state.indices.contains_key(name)
        || state.data_streams.contains_key(name)
        || !state.alias(name).is_empty()
}

/// Rejects the name of a new index if it is already in use.
///
/// # Errors
/// `resource_already_exists_exception` if an index has the name, otherwise
/// `invalid_index_name_exception`.
pub fn refuse_taken(state: &ClusterState, name: &str) -> Result<()> {
    if let Some(existing) = state.indices.get(name) {
        return Err(Error::ResourceAlreadyExists {
            index: name.to_owned(),
            uuid: existing.uuid.clone(),
        });
    }
    let detail = if state.data_streams.contains_key(name) {
        "already exists as data stream"
    } else if !state.alias(name).is_empty() {
        "already exists as alias"
    } else {
        return Ok(());
    };
    Err(Error::InvalidIndexName {
        name: name.to_owned(),
        detail: detail.into(),
    })
}

/// The error for a data stream that has the same name as an index or alias.
pub(crate) fn name_clash(name: &str) -> Error {
    let reason = format!(
        "index, alias, and data stream names need to be unique, but the following duplicates were found [{name} conflicts with data stream]"
    );
    Error::IllegalState { reason }
}

/// The one index that a write to `name` goes to: the index itself, an alias's only index, or the
/// write index of an alias or data stream.
///
/// # Errors
/// `index_not_found_exception`; an alias of several indices without a write index.
pub fn write_index<'a>(state: &'a ClusterState, name: &str) -> Result<&'a Arc<IndexMetadata>> {
    if let Some(index) = state.indices.get(name).filter(|index| !index.is_staged()) {
        return Ok(index);
    }
    if let Some(index) = state
        .data_streams
        .get(name)
        .and_then(|stream| stream.write_index())
    {
        return state.index(index);
    }
    let aliased = state.alias(name);
    let writes = |index: &IndexMetadata| {
        index
            .aliases
            .get(name)
            .is_some_and(|alias| alias.is_write_index == Some(true))
    };
    match aliased.as_slice() {
        [] => Err(Error::IndexNotFound { index: name.to_owned() }),
        [only] if only.aliases.get(name).is_some_and(|alias| alias.is_write_index != Some(false)) => Ok(only),
        several => several.iter().find(|index| writes(index)).copied().or_else(|| only_own(state, several, name)).ok_or_else(|| {
            Error::illegal_argument(format!(
                "no write index is defined for alias [{name}]. The write index may be explicitly disabled using is_write_index=false or the alias points to multiple indices without one being designated as a write index{}",
                state.leader_note(name)
            ))
        }),
    }
}

/// Returns the only index of an alias that is not a follower. It stays the write index when
/// followers join the alias.
fn only_own<'a>(
    state: &ClusterState,
    aliased: &[&'a Arc<IndexMetadata>],
    alias: &str,
) -> Option<&'a Arc<IndexMetadata>> {
    let mut own = aliased
        .iter()
        .copied()
        .filter(|index| state.is_leader_index(index));
    own.next().filter(|index| {
        own.next().is_none()
            && index
                .aliases
                .get(alias)
                .is_some_and(|alias| alias.is_write_index.is_none())
    })
}

/// Validates an index name, with OpenSearch's error messages.
///
/// # Errors
/// `invalid_index_name_exception`.
pub fn validate(name: &str) -> Result<()> {
    validate_alias(name).map_err(|error| match error {
        Error::InvalidAliasName { name, detail } => Error::InvalidIndexName { name, detail },
        other => other,
    })?;
    if name.chars().any(char::is_uppercase) {
        return Err(Error::InvalidIndexName {
            name: name.to_owned(),
            detail: "must be lowercase".into(),
        });
    }
    Ok(())
}

/// Validates an alias name. The rules are those for index names, except that upper case is allowed.
///
/// # Errors
/// `invalid_alias_name_exception`.
pub fn validate_alias(name: &str) -> Result<()> {
    let detail = if name.is_empty() {
        "must not be empty"
    } else if name.contains(|c: char| "\\/*?\"<>| ,".contains(c)) {
        "must not contain the following characters [ , \", *, \\, <, |, ,, >, /, ?]"
    } else if name.contains('#') {
        "must not contain '#'"
    } else if name.contains(':') {
        "must not contain ':'"
    } else if name.starts_with(['_', '-', '+']) {
        "must not start with '_', '-', or '+'"
    } else if name.len() > NAME_BYTES_MAX {
        let detail = format!(
            "index name is too long, ({} > {NAME_BYTES_MAX})",
            name.len()
        );
        return Err(Error::InvalidAliasName {
            name: name.to_owned(),
            detail,
        });
    } else if name == "." || name == ".." {
        "must not be '.' or '..'"
    } else {
        return Ok(());
    };
    Err(Error::InvalidAliasName {
        name: name.to_owned(),
        detail: detail.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_follow_the_rules() {
        assert!(validate("logs-2026.01").is_ok());
        for bad in [
            "",
            "A",
            "_a",
            "-a",
            "+a",
            ".",
            "..",
            "a b",
            "a/b",
            "../x",
            "a:b",
            "a#b",
            &"x".repeat(256),
        ] {
            assert!(validate(bad).is_err(), "{bad}");
        }
    }
}
