//! The pure decisions of a restore: which indices of a snapshot it takes, under which names, and with which settings.

use super::restore::RestoreRequest;
use crate::action::IndexNames;
use crate::snapshots::layout::{ListedIndex, Manifest};
use fancy_regex::Regex;
use std::collections::BTreeMap;
use tandem_cluster::settings::check_create;
use tandem_cluster::state::streams::{backing_index_name, split_backing_name};
use tandem_common::settings::catalogue::{
    AUTO_EXPAND_REPLICAS, CREATION_DATE, INDEX_UUID, INDEX_VERSION_CREATED, LEADER_INDEX, NUMBER_OF_REPLICAS, NUMBER_OF_ROUTING_SHARDS,
    NUMBER_OF_SHARDS, VERIFIED_BEFORE_CLOSE, find,
};
use tandem_common::{Error, Result, SettingScope, Settings, pattern};
use tandem_engine::script::backtracking;

/// The longest replacement. A name has at most 255 bytes, and each of them could be replaced.
const REPLACEMENT_BYTES_MAX: usize = 1_024;

/// An index of a snapshot that a request names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Selected {
    pub(super) name: String,
    pub(super) listed: ListedIndex,
    /// Whether it was selected through its data stream. If so, renaming applies to the name of the data stream.
    by_stream: bool,
}

/// Returns the indices of a snapshot that match names, patterns and exclusions, sorted by name. A data stream stands for its backing indices.
pub(super) fn select(manifest: &Manifest, wanted: &IndexNames) -> Result<Vec<Selected>> {
    let mut parts: Vec<&str> = wanted.names.iter().map(|name| if name == "_all" { "*" } else { name.as_str() }).collect();
    // Exclusions apply last, regardless of their position.
    parts.sort_by_key(|part| part.starts_with('-'));
    if parts.first().is_none_or(|first| first.starts_with('-')) {
        parts.insert(0, "*");
    }
    let mut chosen = BTreeMap::new();
    for part in parts {
        let (excludes, part) = part.strip_prefix('-').map_or((false, part.trim_start_matches('+')), |rest| (true, rest));
        let mut matched = false;
        for (name, listed) in &manifest.indices {
            let by_stream = split_backing_name(name).is_some_and(|(stream, _)| pattern::matches(part, stream));
            if !by_stream && !pattern::matches(part, name) {
                continue;
            }
            matched = true;
            if excludes {
                chosen.remove(name);
            } else {
                chosen.insert(name, Selected { name: name.clone(), listed: listed.clone(), by_stream });
            }
        }
        let may_miss = if part.contains('*') { wanted.options.allow_no_indices } else { wanted.options.ignore_unavailable };
        if !matched && !may_miss && !excludes {
            return Err(Error::IndexNotFound { index: part.to_owned() });
        }
    }
    Ok(chosen.into_values().collect())
}

/// An optional regular expression and its replacement, as in Java's `replaceAll`.
pub(super) struct Renaming(Option<(Regex, String)>);

impl Renaming {
    pub(super) fn new(rule: Option<&(String, String)>) -> Result<Self> {
        let Some((pattern, replacement)) = rule else { return Ok(Self(None)) };
        let regex = backtracking::builder(pattern)?
            .build()
            .map_err(|error| Error::named("pattern_syntax_exception", 400, format!("{error}\n{pattern}")))?;
        let replacement = translated(replacement, &regex)?;
        Ok(Self(Some((regex, replacement))))
    }

    pub(super) fn apply(&self, name: &str) -> Result<String> {
        let Some((regex, replacement)) = &self.0 else { return Ok(name.to_owned()) };
        let renamed = regex.try_replacen(name, 0, replacement.as_str());
        Ok(renamed.map_err(|error| Error::illegal_argument(format!("cannot rename [{name}]: {error}")))?.into_owned())
    }

    pub(super) fn of_index(&self, selected: &Selected) -> Result<String> {
        match split_backing_name(&selected.name).filter(|_| selected.by_stream) {
            Some((stream, generation)) => Ok(backing_index_name(&self.apply(stream)?, generation)),
            None => self.apply(&selected.name),
        }
    }
}

/// Translates a replacement from Java's syntax, in which `$1a` means group 1 followed by `a`, and a backslash is the escape character.
fn translated(replacement: &str, regex: &Regex) -> Result<String> {
    let illegal = |detail: &str| Error::illegal_argument(format!("{detail} in the replacement [{replacement}]"));
    if replacement.len() > REPLACEMENT_BYTES_MAX {
        return Err(Error::illegal_argument(format!("a replacement may have at most [{REPLACEMENT_BYTES_MAX}] bytes")));
    }
    let (mut text, mut letters) = (String::new(), replacement.chars().peekable());
    while let Some(letter) = letters.next() {
        match letter {
            '\\' => match letters.next().ok_or_else(|| illegal("character to be escaped is missing"))? {
                '$' => text.push_str("$$"),
                escaped => text.push(escaped),
            },
            '$' if letters.next_if_eq(&'{').is_some() => {
                let name: String = letters.by_ref().take_while(|letter| *letter != '}').collect();
                if !regex.capture_names().any(|known| known == Some(name.as_str())) {
                    return Err(illegal(&format!("No group with name {{{name}}}")));
                }
                text.push_str(&format!("${{{name}}}"));
            }
            '$' => {
                let digit = |letter: Option<&char>| letter.and_then(|letter| letter.to_digit(10)).map(|digit| digit as usize);
                let mut group = digit(letters.next().as_ref()).ok_or_else(|| illegal("Illegal group reference"))?;
                // Further digits belong to the number as long as there is such a group.
                while let Some(longer) = digit(letters.peek()).map(|next| group * 10 + next).filter(|longer| *longer < regex.captures_len())
                {
                    group = longer;
                    letters.next();
                }
                if group >= regex.captures_len() {
                    return Err(illegal(&format!("No group {group}")));
                }
                text.push_str(&format!("${{{group}}}"));
            }
            other => text.push(other),
        }
    }
    Ok(text)
}

/// Returns the settings of a restored index. A follower becomes a regular index.
pub(super) fn settings_of(mut settings: Settings, request: &RestoreRequest, refusal: &dyn Fn(&str) -> Error) -> Result<Settings> {
    let is_kept = |key: &str| is_fixed(key) || [NUMBER_OF_REPLICAS.key, AUTO_EXPAND_REPLICAS.key].contains(&key);
    if let Some(key) = request.ignore_index_settings.iter().find(|key| is_kept(key)) {
        let kind = if is_fixed(key) { "UnmodifiableOnRestore setting" } else { "setting" };
        return Err(refusal(&format!("cannot remove {kind} [{key}] on restore")));
    }
    if let Some((key, _)) = request.index_settings.iter().find(|(key, _)| is_fixed(key)) {
        return Err(refusal(&format!("cannot modify UnmodifiableOnRestore setting [{key}] on restore")));
    }
    check_create(&request.index_settings)?;
    let is_ignored = |key: &str| !is_kept(key) && request.ignore_index_settings.iter().any(|ignored| pattern::matches(ignored, key));
    settings = settings.iter().filter(|(key, _)| !is_ignored(key)).map(|(key, value)| (key.to_owned(), value.clone())).collect();
    settings.apply(&request.index_settings);
    settings.remove(LEADER_INDEX.key);
    settings.remove(VERIFIED_BEFORE_CLOSE.key);
    Ok(settings)
}

/// Whether a setting is part of the identity of an index, or of how its files are laid out.
fn is_fixed(key: &str) -> bool {
    let identity = [NUMBER_OF_SHARDS.key, NUMBER_OF_ROUTING_SHARDS.key, INDEX_UUID.key, CREATION_DATE.key, INDEX_VERSION_CREATED.key];
    identity.contains(&key) || find(key).is_some_and(|setting| setting.scope == SettingScope::IndexFinal)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::IndexUuid;

    fn selected(wanted: &str) -> Result<Vec<Selected>> {
        let listed = ListedIndex { uuid: IndexUuid("u".into()), shards: 1, record: String::new() };
        let indices = ["a1", "a2", "b", ".ds-logs-000007"].map(|name| (name.to_owned(), listed.clone())).into();
        let manifest = Manifest {
            header: Default::default(),
            cluster_uuid: String::new(),
            feature_level: 4,
            end_millis: 0,
            indices,
            failures: Vec::new(),
        };
        select(&manifest, &IndexNames { names: wanted.split_terminator(',').map(str::to_owned).collect(), ..IndexNames::default() })
    }

    fn renaming(pattern: &str, replacement: &str) -> Result<Renaming> {
        Renaming::new(Some(&(pattern.to_owned(), replacement.to_owned())))
    }

    #[test]
    fn names_patterns_exclusions_and_streams_select_indices() {
        for (wanted, expected) in [
            ("", ".ds-logs-000007 a1 a2 b"),
            ("a*,-a2", "a1"),
            ("-a2,a*", "a1"),
            ("-a*,-logs", "b"),
            ("logs,b", ".ds-logs-000007 b"),
            ("c*", ""),
        ] {
            let names: Vec<String> = selected(wanted).unwrap().into_iter().map(|index| index.name).collect();
            assert_eq!(names.join(" "), expected, "{wanted}");
        }
        assert!(matches!(selected("c"), Err(Error::IndexNotFound { .. })));
    }

    #[test]
    fn a_replacement_has_the_syntax_of_java() {
        for (pattern, replacement, expected) in
            [("(.+)", "$1_old", "ab_old"), ("(a)(b)", "$21$1", "b1a"), ("(?<x>a)", "${x}\\$", "a$b"), ("[ab]", "x", "xx"), ("c", "x", "ab")]
        {
            assert_eq!(renaming(pattern, replacement).unwrap().apply("ab").unwrap(), expected);
        }
        for (pattern, replacement) in [("(", ""), ("a", "$1"), ("a", "$"), ("a", "\\"), ("a", "${x}")] {
            assert!(renaming(pattern, replacement).is_err(), "{pattern} {replacement}");
        }
    }

    #[test]
    fn renaming_a_stream_renames_its_backing_indices() {
        let renamed = |wanted| renaming("(.+)", "old-$1").unwrap().of_index(&selected(wanted).unwrap()[0]).unwrap();
        assert_eq!(renamed("logs"), ".ds-old-logs-000007");
        assert_eq!(renamed(".ds-logs-000007"), "old-.ds-logs-000007");
    }
}
