//! The pure decisions of a restore: which indices of a snapshot or an archive it takes, under which
//! names, and with which settings.

use super::restore::RestoreRequest;
use std::collections::BTreeMap;
use tandem_common::settings::catalogue::{
    AUTO_EXPAND_REPLICAS, CREATION_DATE, INDEX_UUID, INDEX_VERSION_CREATED, LEADER_INDEX,
    NUMBER_OF_REPLICAS, NUMBER_OF_ROUTING_SHARDS, NUMBER_OF_SHARDS, RULES_OF,
    VERIFIED_BEFORE_CLOSE, find,
};
use tandem_common::{Error, Result, SettingScope, Settings, pattern};
use tandem_script::renaming::Renaming;
use tandem_state::resolve::IndexNames;
use tandem_state::settings::check_create;
use tandem_state::standby::SAVED_OBJECTS_INDEX;
use tandem_state::streams::{backing_index_name, split_backing_name};

/// An index of a snapshot that a request names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Selected {
    /// Its name in the snapshot.
    pub name: String,
    /// Whether it was selected through its data stream. If so, renaming applies to the name of the
    /// data stream.
    by_stream: bool,
}

/// Returns the indices of a snapshot that match names, patterns and exclusions, sorted by name. A
/// data stream stands for its backing indices.
pub fn select(names: &[&String], wanted: &IndexNames) -> Result<Vec<Selected>> {
    let mut parts: Vec<&str> = wanted
        .names
        .iter()
        .map(|name| if name == "_all" { "*" } else { name.as_str() })
        .collect();
    // Exclusions apply last, regardless of their position.
    parts.sort_by_key(|part| part.starts_with('-'));
    if parts.first().is_none_or(|first| first.starts_with('-')) {
        parts.insert(0, "*");
    }
    let mut chosen = BTreeMap::new();
    for part in parts {
        let (excludes, part) = part
            .strip_prefix('-')
            .map_or((false, part.trim_start_matches('+')), |rest| (true, rest));
        let mut matched = false;
        for &name in names {
            let by_stream =
                split_backing_name(name).is_some_and(|(stream, _)| pattern::matches(part, stream));
            if !by_stream && !pattern::matches(part, name) {
                continue;
            }
            matched = true;
            if excludes {
                chosen.remove(name);
            } else {
                chosen.insert(
                    name,
                    Selected {
                        name: name.clone(),
                        by_stream,
                    },
                );
            }
        }
        let may_miss = if part.contains('*') {
            wanted.options.allow_no_indices
        } else {
            wanted.options.ignore_unavailable
        };
        if !matched && !may_miss && !excludes {
            return Err(Error::IndexNotFound {
                index: part.to_owned(),
            });
        }
    }
    Ok(chosen.into_values().collect())
}

/// Returns the settings of a restored index. A follower becomes a regular index.
pub fn settings_of(
    mut settings: Settings,
    request: &RestoreRequest,
    refusal: &dyn Fn(&str) -> Error,
) -> Result<Settings> {
    let is_kept = |key: &str| {
        is_fixed(key) || [NUMBER_OF_REPLICAS.key, AUTO_EXPAND_REPLICAS.key].contains(&key)
    };
    if let Some(key) = request
        .ignore_index_settings
        .iter()
        .find(|key| is_kept(key))
    {
        let kind = if is_fixed(key) {
            "UnmodifiableOnRestore setting"
        } else {
            "setting"
        };
        return Err(refusal(&format!("cannot remove {kind} [{key}] on restore")));
    }
    if let Some((key, _)) = request.index_settings.iter().find(|(key, _)| is_fixed(key)) {
        return Err(refusal(&format!(
            "cannot modify UnmodifiableOnRestore setting [{key}] on restore"
        )));
    }
    check_create(&request.index_settings)?;
    let is_ignored = |key: &str| {
        !is_kept(key)
            && request
                .ignore_index_settings
                .iter()
                .any(|ignored| pattern::matches(ignored, key))
    };
    settings = settings
        .iter()
        .filter(|(key, _)| !is_ignored(key))
        .map(|(key, value)| (key.to_owned(), value.clone()))
        .collect();
    settings.apply(&request.index_settings);
    settings.remove(LEADER_INDEX.key);
    settings.remove(VERIFIED_BEFORE_CLOSE.key);
    Ok(settings)
}

/// Whether a setting is part of the identity of an index, of how its files are laid out, or of who
/// may read it.
fn is_fixed(key: &str) -> bool {
    let identity = [
        NUMBER_OF_SHARDS.key,
        NUMBER_OF_ROUTING_SHARDS.key,
        INDEX_UUID.key,
        CREATION_DATE.key,
        INDEX_VERSION_CREATED.key,
    ];
    identity.contains(&key)
        || key == RULES_OF.key
        || find(key).is_some_and(|setting| setting.scope == SettingScope::IndexFinal)
}

impl Selected {
    /// Whether a restore leaves the index out rather than give it `new_name`. Only its name keeps
    /// the index of the console private, so a copy is made only if that name is among the
    /// `requested` ones.
    pub fn would_be_exposed_as(&self, new_name: &str, requested: &[String]) -> bool {
        self.name == SAVED_OBJECTS_INDEX && new_name != self.name && !requested.contains(&self.name)
    }

    /// Returns the name under which the index is restored.
    pub fn renamed(&self, renaming: &Renaming) -> Result<String> {
        if self.by_stream
            && let Some((stream, generation)) = split_backing_name(&self.name)
        {
            return Ok(backing_index_name(&renaming.apply(stream)?, generation));
        }
        renaming.apply(&self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn selected(wanted: &str) -> Result<Vec<Selected>> {
        let names = ["a1", "a2", "b", ".ds-logs-000007"].map(str::to_owned);
        select(
            &names.each_ref(),
            &IndexNames {
                names: wanted.split_terminator(',').map(str::to_owned).collect(),
                ..IndexNames::default()
            },
        )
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
            let names: Vec<String> = selected(wanted)
                .unwrap()
                .into_iter()
                .map(|index| index.name)
                .collect();
            assert_eq!(names.join(" "), expected, "{wanted}");
        }
        assert!(matches!(selected("c"), Err(Error::IndexNotFound { .. })));
    }

    #[test]
    fn the_index_of_the_console_is_renamed_only_if_it_is_named() {
        let is_left_out = |wanted: &str, new_name: &str| {
            let wanted = IndexNames {
                names: wanted.split(',').map(str::to_owned).collect(),
                ..IndexNames::default()
            };
            select(&[&SAVED_OBJECTS_INDEX.to_owned()], &wanted).unwrap()[0]
                .would_be_exposed_as(new_name, &wanted.names)
        };
        assert!(is_left_out("*", "copy"));
        assert!(!is_left_out("*", SAVED_OBJECTS_INDEX));
        assert!(!is_left_out(".tandem-console,*", "copy"));
    }

    #[test]
    fn renaming_a_stream_renames_its_backing_indices() {
        let renamed = |wanted| {
            selected(wanted).unwrap()[0]
                .renamed(&renaming("(.+)", "old-$1").unwrap())
                .unwrap()
        };
        assert_eq!(renamed("logs"), ".ds-old-logs-000007");
        assert_eq!(renamed(".ds-logs-000007"), "old-.ds-logs-000007");
    }
}
