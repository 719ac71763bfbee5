//! Authorizes index expressions. A change is allowed for all its indices or not at all. The
//! wildcards of a read are narrowed to the permitted indices. Pure.
//!
//! A narrowed expression lists its indices explicitly, so that an index created between the check
//! and the read is not included.

use crate::authorization::Grants;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::pattern::matches;
use tandem_state::resolve::{self, IndexNames, IndicesOptions, Purpose};
use tandem_state::{ClusterState, IndexMetadata};

/// A wildcard that matches nothing, since no name has a `#`. The empty expression would mean all
/// indices.
const NOTHING: &str = "#*";

/// A part of an expression.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Name,
    Wildcard,
    Exclusion,
    Remote,
}

/// Classifies the parts as name resolution does.
fn parts(names: &IndexNames) -> Vec<(Kind, &str)> {
    if names.names.iter().all(|name| name == "_all") {
        return vec![(Kind::Wildcard, "*")];
    }
    let mut parts = Vec::new();
    let mut wildcard_seen = false;
    for part in &names.names {
        let kind = match part {
            _ if part.contains(':') => Kind::Remote,
            _ if wildcard_seen && part.starts_with('-') => Kind::Exclusion,
            _ if part.contains('*') => Kind::Wildcard,
            _ => Kind::Name,
        };
        wildcard_seen |= kind == Kind::Wildcard;
        parts.push((kind, part.as_str()));
    }
    parts
}

/// Returns the indices that the parts resolve to, by name. Missing ones are left out.
fn matched<'a>(
    state: &ClusterState,
    parts: impl IntoIterator<Item = &'a str>,
    options: IndicesOptions,
) -> BTreeMap<String, Arc<IndexMetadata>> {
    let options = IndicesOptions {
        ignore_unavailable: true,
        allow_no_indices: true,
        ..options
    };
    let names = IndexNames {
        names: parts.into_iter().map(str::to_owned).collect(),
        options,
    };
    let found = resolve::indices(state, &names, Purpose::Metadata).unwrap_or_default();
    found
        .into_iter()
        .map(|index| (index.name.clone(), index))
        .collect()
}

fn local<'a>(parts: &[(Kind, &'a str)]) -> Vec<&'a str> {
    parts
        .iter()
        .filter(|(kind, _)| *kind != Kind::Remote)
        .map(|(_, part)| *part)
        .collect()
}

/// Whether the user's patterns cover every wildcard, whatever it matches now or later.
fn is_covered(
    state: &ClusterState,
    grants: &Grants,
    action: &str,
    parts: &[(Kind, &str)],
    options: IndicesOptions,
) -> bool {
    let may_match_private = |part: &str| {
        let is_matched = |index: &Arc<IndexMetadata>| {
            matches(part, &index.name) || index.aliases.keys().any(|alias| matches(part, alias))
        };
        let is_shown = |index: &Arc<IndexMetadata>| {
            options.expand_hidden
                || part.starts_with('.')
                || !index.is_hidden()
                || !index.aliases.is_empty()
        };
        grants
            .private_indices(state, action)
            .any(|index| is_matched(index) && is_shown(index))
    };
    let may_match_forbidden_branch = |part: &str| {
        state.drill_over(part).is_some()
            && state
                .branches()
                .any(|index| !grants.allows(state, action, &index.name))
    };
    let mut wildcards = parts
        .iter()
        .filter(|(kind, _)| *kind == Kind::Wildcard)
        .peekable();
    wildcards.peek().is_none()
        || (wildcards.all(|(_, part)| {
            grants.covers(action, part)
                && !may_match_private(part)
                && !may_match_forbidden_branch(part)
        }) && !grants.has_closed_indices(state))
}

/// Whether a part that names a remote cluster is allowed. Its wildcards cannot be narrowed here,
/// and the remote cluster cannot apply this user's document or field rules.
pub(super) fn allows_remote(grants: &Grants, action: &str, part: &str) -> bool {
    let part = part
        .strip_prefix('-')
        .unwrap_or(part)
        .replacen(":-", ":", 1)
        .replacen(":_all", ":*", 1);
    grants.covers(action, &part) && !grants.may_restrict(&part)
}

/// Whether every index that an expression matches is allowed. A wildcard that the user's patterns
/// do not cover is refused even if it matches nothing; otherwise the response would reveal which
/// names exist.
pub(super) fn allows_all(
    state: &ClusterState,
    grants: &Grants,
    action: &str,
    names: &IndexNames,
) -> bool {
    let parts = parts(names);
    let is_allowed = |&(kind, part): &(Kind, &str)| match kind {
        Kind::Name => grants.allows(state, action, part),
        Kind::Wildcard => {
            grants.covers(action, part)
                || matched(state, [part], names.options)
                    .keys()
                    .any(|name| grants.allows(state, action, name))
        }
        Kind::Exclusion => true,
        Kind::Remote => grants.covers(action, part),
    };
    // Only an exclusion of an index's own name counts: not every change resolves aliases.
    let is_excluded = |after: usize, name: &str| {
        parts[after..].iter().any(|(kind, part)| {
            *kind == Kind::Exclusion
                && part
                    .strip_prefix('-')
                    .is_some_and(|part| matches(part, name))
        })
    };
    let matches_allowed = |(at, &(kind, part)): (usize, &(Kind, &str))| {
        kind != Kind::Wildcard
            || matched(state, [part], names.options)
                .keys()
                .all(|name| is_excluded(at, name) || grants.allows(state, action, name))
    };
    parts.iter().all(is_allowed)
        && (is_covered(state, grants, action, &parts, names.options)
            || parts.iter().enumerate().all(matches_allowed))
}

/// Whether a read passes the check before narrowing: each explicit name must be allowed, unless
/// `ignore_unavailable` is set.
pub(super) fn allows_read(
    state: &ClusterState,
    grants: &Grants,
    action: &str,
    names: &IndexNames,
) -> bool {
    parts(names).into_iter().all(|(kind, part)| match kind {
        Kind::Name if !names.options.ignore_unavailable => grants.allows(state, action, part),
        // A tenant is allowed without an index permission.
        Kind::Name => grants.allows_somewhere(action) || grants.allows(state, action, part),
        Kind::Wildcard => grants.allows_somewhere(action),
        Kind::Exclusion => true,
        Kind::Remote => allows_remote(grants, action, part),
    })
}

/// Narrows the expression to the permitted indices. Returns `None` if none is left and the request
/// does not allow that.
pub(super) fn cut(
    state: &ClusterState,
    grants: &Grants,
    actions: &[&str],
    names: &IndexNames,
) -> Option<IndexNames> {
    let mut parts = parts(names);
    let is_allowed = |name: &str| {
        actions
            .iter()
            .all(|action| grants.allows(state, action, name))
    };
    let written = parts.len();
    parts.retain(|(kind, part)| *kind != Kind::Name || is_allowed(part));
    let is_covered = actions
        .iter()
        .all(|action| is_covered(state, grants, action, &parts, names.options));
    if is_covered && parts.len() == written {
        return Some(names.clone());
    }
    let mut options = names.options;
    let mut kept: Vec<String> = if is_covered {
        parts.iter().map(|(_, part)| (*part).to_owned()).collect()
    } else {
        // An index that a wildcard matched may be deleted before it is read.
        options.ignore_unavailable |= parts
            .iter()
            .all(|(kind, _)| *kind == Kind::Wildcard || *kind == Kind::Exclusion);
        explicit_names(state, &parts, names.options, &is_allowed)
    };
    if kept.is_empty() {
        if !options.allow_no_indices {
            return None;
        }
        kept.push(NOTHING.to_owned());
    }
    Some(IndexNames {
        names: kept,
        options,
    })
}

/// Replaces wildcards and exclusions with the permitted names. Keeps aliases where possible, since
/// they may have filters.
fn explicit_names(
    state: &ClusterState,
    parts: &[(Kind, &str)],
    options: IndicesOptions,
    is_allowed: &dyn Fn(&str) -> bool,
) -> Vec<String> {
    let mut meant = matched(state, local(parts), options);
    meant.retain(|name, _| is_allowed(name));
    // An alias or data stream may stand for its indices only if none of them is forbidden or
    // excluded.
    let mut whole: BTreeMap<String, bool> = BTreeMap::new();
    let mut is_whole = |name: &str| {
        *whole.entry(name.to_owned()).or_insert_with(|| {
            matched(state, [name], options)
                .keys()
                .all(|index| meant.contains_key(index))
        })
    };
    let mut kept = BTreeSet::new();
    for &(kind, part) in parts {
        match kind {
            Kind::Exclusion | Kind::Remote => {}
            Kind::Name if is_whole(part) => kept.extend([part.to_owned()]),
            Kind::Name | Kind::Wildcard => {
                let with_hidden = options.expand_hidden || part.starts_with('.');
                for index in matched(state, [part], options)
                    .values()
                    .filter(|index| meant.contains_key(&index.name))
                {
                    let aliases = index
                        .aliases
                        .iter()
                        .filter(|(_, alias)| with_hidden || alias.is_hidden != Some(true))
                        .map(|(name, _)| name);
                    let stream = state.data_stream_of(&index.name).map(|(name, _)| name);
                    let groups: Vec<&String> = aliases
                        .chain(stream)
                        .filter(|name| matches(part, name) && is_whole(name))
                        .collect();
                    if groups.is_empty()
                        || (matches(part, &index.name) && (with_hidden || !index.is_hidden()))
                    {
                        kept.insert(index.name.clone());
                    }
                    kept.extend(groups.into_iter().cloned());
                }
            }
        }
    }
    let remote = parts
        .iter()
        .filter(|(kind, _)| *kind == Kind::Remote)
        .map(|(_, part)| (*part).to_owned());
    kept.into_iter().chain(remote).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::authorization::tests::{grants, state_with};
    use serde_json::json;

    const READ: &str = "indices:data/read/search";

    fn expression(text: &str) -> IndexNames {
        IndexNames {
            names: text
                .split(',')
                .filter(|part| !part.is_empty())
                .map(str::to_owned)
                .collect(),
            ..IndexNames::default()
        }
    }

    fn reader_of(patterns: &[&str]) -> (ClusterState, Arc<Grants>) {
        let role = json!({"index_permissions": [{"index_patterns": patterns, "allowed_actions": ["read"]}]});
        let state = state_with(
            &json!({"roles": {"r": role}}),
            &[
                ("a1", &["mine", "mixed"]),
                ("a2", &["mine"]),
                ("b1", &["mixed"]),
            ],
        );
        let grants = grants(&state, &[], &json!({"roles": ["r"]}));
        (state, grants)
    }

    #[test]
    fn a_read_is_narrowed_to_the_permitted_indices() {
        let (state, grants) = reader_of(&["a*", "west:a*"]);
        for (text, expected) in [
            ("", Some("a1,a2,mine")),
            ("_all", Some("a1,a2,mine")),
            ("*,-a1", Some("a2")),
            ("*1", Some("a1")),
            ("m*", Some("mine")),
            ("a*", Some("a*")),
            ("a9", Some("a9")),
            ("a9,*2", Some("a2,a9")),
            ("b*", Some(NOTHING)),
            ("zz*", Some(NOTHING)),
            ("mine", Some("mine")),
            ("mixed", None),
            ("a1,b1", None),
            ("b1", None),
            ("b9", None),
            ("-b1", None),
            ("west:a*,*2", Some("a2,west:a*")),
            ("west:*", None),
        ] {
            let names = expression(text);
            let found = allows_read(&state, &grants, READ, &names)
                .then(|| cut(&state, &grants, &[READ], &names))
                .flatten();
            assert_eq!(
                found.map(|names| names.names.join(",")).as_deref(),
                expected,
                "{text}"
            );
        }
    }

    #[test]
    fn the_options_of_a_read_treat_a_forbidden_index_as_a_missing_one() {
        let (state, grants) = reader_of(&["a*"]);
        let with = |text, options| {
            cut(
                &state,
                &grants,
                &[READ],
                &IndexNames {
                    options,
                    ..expression(text)
                },
            )
            .map(|names| names.names.join(","))
        };
        let lenient = IndicesOptions {
            ignore_unavailable: true,
            ..IndicesOptions::default()
        };
        assert_eq!(with("a1,b1", lenient).as_deref(), Some("a1"));
        assert_eq!(with("b1", lenient).as_deref(), Some(NOTHING));
        assert_eq!(
            with(
                "b*",
                IndicesOptions {
                    allow_no_indices: false,
                    ..lenient
                }
            ),
            None
        );
    }

    #[test]
    fn a_change_is_allowed_as_a_whole_or_not_at_all() {
        let (state, grants) = reader_of(&["a*"]);
        let table = [
            ("a*", true),
            ("a9*", true),
            ("*2", true),
            ("*,-b1", true),
            ("*,-mix*", false),
            ("*", false),
            ("", false),
            ("b*", false),
            ("zz*", false),
        ];
        for (text, expected) in table {
            assert_eq!(
                allows_all(&state, &grants, READ, &expression(text)),
                expected,
                "{text}"
            );
        }
    }
}
