//! The fields, aliases and settings that an index gave up to follow another.
//!
//! They are kept among the [deleted definitions](crate::deleted), under the name of the index. The
//! text is an object with an entry for each field, alias or setting. Their kinds are not among
//! those that a standby takes, because they travel with their index. An alias or a setting whose
//! entry is `null` was removed, and the leader's metadata has brought it back. So can a whole index
//! be.

use crate::allocation::filters::OF_INDEX;
use crate::definitions::Change;
use crate::{AliasMetadata, ClusterState, IndexMetadata};
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::settings::catalogue::{AUTO_EXPAND_REPLICAS, NUMBER_OF_REPLICAS, scope_of};
use tandem_common::{SettingScope, Settings, json};

/// The key of an alias that a failover moves by itself.
pub const WRITE_FLAG: &str = "is_write_index";

/// The key of a lost alias that lists the indices from which this cluster had removed it.
const MOVED_FROM: &str = "moved_from";

/// Stands among those indices if the alias had no other index here. The leader may have moved it to
/// any.
pub(crate) const ANYWHERE: &str = "*";

/// The only entry of [`Part::Index`].
const EXISTS: &str = "index";

/// The key of a lost deletion that lists the UUIDs of the index in both clusters. A later index of
/// its name is not meant.
const UUIDS: &str = "uuids";

/// The keys below which a field has others.
const CHILDREN: [&str; 2] = ["properties", "fields"];

/// Fields, aliases or settings by name.
pub type Entries = Map<String, Value>;

/// A part of the metadata of an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// The fields of its mapping.
    Mapping,
    /// Its aliases.
    Aliases,
    /// Its settings.
    Settings,
    /// The index itself, whose deletion was lost.
    Index,
}

/// How lost entries compare with those that an index has now.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Comparison {
    /// Those that it lacks. A field comes with the fields around it.
    pub missing: Entries,
    /// Their names; of a field, the path that its value has in a document.
    pub missing_names: Vec<String>,
    /// The names of those that it has in another version; of a field, with another type.
    pub conflicts: Vec<String>,
}

/// Lost entries beside the present ones.
#[derive(Clone, Debug)]
pub struct LostPart {
    /// What they are.
    pub part: Part,
    /// The lost entries.
    pub lost: Entries,
    /// The present entries of those names.
    pub current: Entries,
    /// How the two differ.
    pub comparison: Comparison,
    /// The other indices that a restore takes a lost alias from, each with that alias.
    pub moves: Vec<(String, String)>,
}

impl Part {
    const ALL: [Part; 4] = [Part::Mapping, Part::Aliases, Part::Settings, Part::Index];

    /// Returns its name as a kind of definition.
    pub fn name(self) -> &'static str {
        match self {
            Part::Mapping => "index_mapping",
            Part::Aliases => "index_aliases",
            Part::Settings => "index_settings",
            Part::Index => "index_deletion",
        }
    }

    /// Returns the part that a definition is, if any.
    pub fn of(definition: &Change) -> Option<Part> {
        Part::ALL
            .into_iter()
            .find(|part| part.name() == definition.kind)
    }

    /// Returns the permissions on an index to change it and to read it.
    pub fn permissions(self) -> [&'static str; 2] {
        match self {
            Part::Mapping => ["indices:admin/mapping/put", "indices:admin/mappings/get"],
            Part::Aliases => ["indices:admin/aliases", "indices:admin/aliases/get"],
            Part::Settings => [
                "indices:admin/settings/update",
                "indices:monitor/settings/get",
            ],
            Part::Index => ["indices:admin/delete", "indices:admin/get"],
        }
    }

    fn entries(self, index: &IndexMetadata) -> Entries {
        let entries = match self {
            Part::Mapping => index
                .mapping
                .to_json()
                .get_mut("properties")
                .map(Value::take)
                .unwrap_or_default(),
            Part::Aliases => index.aliases_json(),
            Part::Settings => index.settings.to_flat_json(),
            Part::Index => {
                Value::Object(Entries::from_iter([(EXISTS.to_owned(), Value::Bool(true))]))
            }
        };
        if let Value::Object(entries) = entries {
            entries
        } else {
            Entries::new()
        }
    }

    fn compare(self, lost: &Entries, present: &Entries) -> Comparison {
        let mut found = Comparison::default();
        if self == Part::Mapping {
            let missing = missing_fields(lost, present, &|name| name.to_owned(), &mut found);
            return Comparison { missing, ..found };
        }
        for (name, entry) in lost {
            match present.get(name) {
                None if entry.is_null() => {}
                Some(other) if without(other, &[WRITE_FLAG]) == without(entry, &[WRITE_FLAG]) => {}
                Some(_) => found.conflicts.push(name.clone()),
                None => {
                    found.missing.insert(name.clone(), entry.clone());
                    found.missing_names.push(name.clone());
                }
            }
        }
        found
    }
}

impl LostPart {
    /// Compares a kept definition with an index, which may be gone. Returns `None` for other kinds
    /// of definition.
    pub fn beside(definition: &Change, index: Option<&IndexMetadata>) -> Option<LostPart> {
        let part = Part::of(definition)?;
        let mut lost = entries_of(definition)?;
        let mut moves = Vec::new();
        if part == Part::Aliases {
            for (alias, body) in lost.iter_mut() {
                let Some(Value::Array(indices)) = body
                    .as_object_mut()
                    .and_then(|fields| fields.shift_remove(MOVED_FROM))
                else {
                    continue;
                };
                moves.extend(
                    indices
                        .iter()
                        .filter_map(Value::as_str)
                        .map(|index| (index.to_owned(), alias.clone())),
                );
            }
        }
        let uuids = if part == Part::Index {
            lost.shift_remove(UUIDS)
        } else {
            None
        };
        let is_meant = |index: &&IndexMetadata| {
            uuids
                .as_ref()
                .and_then(Value::as_array)
                .is_none_or(|uuids| uuids.contains(&Value::from(index.uuid.as_str())))
        };
        let present = index
            .filter(is_meant)
            .map(|index| part.entries(index))
            .unwrap_or_default();
        let current = lost
            .keys()
            .filter_map(|name| Some((name.clone(), without(present.get(name)?, &[WRITE_FLAG]))))
            .collect();
        Some(LostPart {
            part,
            comparison: part.compare(&lost, &present),
            lost,
            current,
            moves,
        })
    }

    /// As [`Self::beside`], with the index that has its name in `state`.
    pub fn in_state(definition: &Change, state: &ClusterState) -> Option<LostPart> {
        Self::beside(
            definition,
            state.indices.get(&definition.name).map(|index| &**index),
        )
        .map(|found| found.among_indices(state))
    }

    /// Makes a conflict of each missing alias that was moved from an index which has it again, that
    /// both sides have moved, or that would lose its write index.
    #[must_use]
    pub fn among_indices(mut self, state: &ClusterState) -> LostPart {
        if self.part != Part::Aliases {
            return self;
        }
        let missing = &self.comparison.missing;
        let has = |index: &String, alias: &String| {
            state
                .indices
                .get(index)
                .is_some_and(|index| index.aliases.contains_key(alias))
        };
        let alone: Vec<String> = self
            .moves
            .iter()
            .filter(|(index, _)| index == ANYWHERE)
            .map(|(_, alias)| alias.clone())
            .collect();
        self.moves
            .retain(|(index, alias)| missing.contains_key(alias) && has(index, alias));
        for (alias, body) in missing {
            let others = state.alias(alias);
            if alone.contains(alias) && !self.moves.iter().any(|(_, moved)| moved == alias) {
                self.moves.extend(
                    others
                        .iter()
                        .map(|index| (index.name.clone(), alias.clone())),
                );
            }
            let is_writer = |index: &IndexMetadata| {
                index.aliases.get(alias).is_some_and(|alias| {
                    alias.is_write_index == Some(true) || alias.writes_when_promoted
                })
            };
            let stops_writes = match others.as_slice() {
                [only] => !is_writer(only) && body[WRITE_FLAG] != true,
                _ => false,
            };
            if stops_writes || self.moves.iter().any(|(_, moved)| moved == alias) {
                self.comparison.conflicts.push(alias.clone());
                let elsewhere =
                    Entries::from_iter([("other_indices".to_owned(), Value::from(others.len()))]);
                self.current.insert(alias.clone(), Value::Object(elsewhere));
            }
        }
        self
    }

    /// Whether the index has all of it again.
    pub fn is_back(&self) -> bool {
        self.comparison.missing.is_empty() && self.comparison.conflicts.is_empty()
    }

    /// Returns the digest of the present entries.
    pub fn current_digest(&self) -> Option<String> {
        as_definition(self.part, "", self.current.clone()).digest()
    }
}

fn entries_of(definition: &Change) -> Option<Entries> {
    let Ok(Value::Object(entries)) = json::parse(definition.text.as_ref()?.as_bytes()) else {
        return None;
    };
    Some(entries)
}

/// Returns the change that removes these entries from an index.
pub(crate) fn removal<'a>(
    part: Part,
    index: &str,
    names: impl IntoIterator<Item = &'a str>,
) -> Change {
    as_definition(
        part,
        index,
        names
            .into_iter()
            .map(|name| (name.to_owned(), Value::Null))
            .collect(),
    )
}

/// Returns the change that deletes the index which has one of these UUIDs.
pub(crate) fn deletion(index: &str, uuids: &[&str]) -> Change {
    let entries = [
        (EXISTS.to_owned(), Value::Null),
        (UUIDS.to_owned(), uuids.iter().copied().collect::<Value>()),
    ];
    as_definition(Part::Index, index, Entries::from_iter(entries))
}

/// Returns the note that an alias has left an index. Its entry is `true` if it went to another
/// index, and otherwise `null`.
pub(crate) fn note(index: &str, alias: &str, is_move: bool) -> Change {
    let entry = if is_move {
        Value::Bool(true)
    } else {
        Value::Null
    };
    as_definition(
        Part::Aliases,
        index,
        Entries::from_iter([(alias.to_owned(), entry)]),
    )
}

/// Returns the entries that a [`note`] or a [`removal`] names, if it is about this part.
pub(crate) fn removed(part: Part, removal: &Change) -> Vec<String> {
    let entries = if Part::of(removal) == Some(part) {
        entries_of(removal)
    } else {
        None
    };
    entries
        .into_iter()
        .flatten()
        .map(|(name, _)| name)
        .collect()
}

/// Returns what an index has lost by becoming `after`. The aliases are compared with the leader's,
/// since a follower may get them later. `removed` has the aliases that this cluster has removed,
/// each after the name of its index.
pub(crate) fn given_up(
    before: &IndexMetadata,
    after: &IndexMetadata,
    leader_aliases: &BTreeMap<String, AliasMetadata>,
    overrides: &Settings,
    removed: &BTreeSet<(String, String)>,
) -> Vec<Change> {
    let mut definitions = Vec::new();
    for part in [Part::Mapping, Part::Aliases, Part::Settings] {
        let present = match part {
            Part::Aliases => leader_aliases
                .iter()
                .map(|(name, alias)| (name.clone(), alias.to_json()))
                .collect(),
            Part::Mapping | Part::Settings | Part::Index => part.entries(after),
        };
        let mut had = part.entries(before);
        if part == Part::Settings {
            had.retain(|key, _| !is_of_one_cluster(key) && overrides.get(key).is_none());
        }
        let Comparison {
            missing: mut lost,
            conflicts,
            ..
        } = part.compare(&had, &present);
        lost.extend(had.into_iter().filter(|(name, _)| conflicts.contains(name)));
        if part == Part::Aliases {
            for (name, body) in lost.iter_mut() {
                let sources = removed
                    .iter()
                    .filter(|(index, alias)| alias == name && *index != before.name);
                let sources: Vec<Value> = sources.map(|(index, _)| index.as_str().into()).collect();
                if !sources.is_empty() {
                    body[MOVED_FROM] = Value::Array(sources);
                }
            }
        }
        if !lost.is_empty() {
            definitions.push(as_definition(part, &before.name, lost));
        }
    }
    let is_back = |alias: &&String| {
        !before.aliases.contains_key(*alias)
            && removed.contains(&(before.name.clone(), (*alias).clone()))
    };
    let back: Vec<&String> = leader_aliases.keys().filter(is_back).collect();
    if !back.is_empty() {
        definitions.push(removal(
            Part::Aliases,
            &before.name,
            back.into_iter().map(String::as_str),
        ));
    }
    definitions
}

/// Whether a setting is private, or about the nodes of a cluster or its role in replication, and so
/// may change with the direction.
pub(crate) fn is_of_one_cluster(key: &str) -> bool {
    [OF_INDEX, "index.blocks.", "index.plugins.replication."]
        .iter()
        .any(|prefix| key.starts_with(prefix))
        || [NUMBER_OF_REPLICAS.key, AUTO_EXPAND_REPLICAS.key].contains(&key)
        || scope_of(key) == Some(SettingScope::IndexPrivate)
}

fn as_definition(part: Part, index: &str, entries: Entries) -> Change {
    Change {
        kind: part.name().to_owned(),
        name: index.to_owned(),
        text: Some(Value::Object(entries).to_string().into()),
    }
}

fn without(entry: &Value, keys: &[&str]) -> Value {
    let Value::Object(fields) = entry else {
        return entry.clone();
    };
    Value::Object(
        fields
            .iter()
            .filter(|(key, _)| !keys.contains(&key.as_str()))
            .map(|(key, value)| (key.clone(), value.clone()))
            .collect(),
    )
}

/// Returns the fields of `lost` that `present` lacks, and notes their paths and the conflicts in
/// `found`. As deep as a mapping.
fn missing_fields(
    lost: &Entries,
    present: &Entries,
    path_of: &dyn Fn(&str) -> String,
    found: &mut Comparison,
) -> Entries {
    let mut missing = Entries::new();
    let none = Entries::new();
    for (name, field) in lost {
        let path = path_of(name);
        let Some(other) = present.get(name) else {
            missing.insert(name.clone(), field.clone());
            found.missing_names.push(path);
            continue;
        };
        if field["type"].as_str().unwrap_or("object") != other["type"].as_str().unwrap_or("object")
        {
            found.conflicts.push(path);
            continue;
        }
        for key in CHILDREN {
            let Some(children) = field[key].as_object() else {
                continue;
            };
            // A multi-field takes the value of its parent.
            let path_below = |child: &str| {
                if key == "fields" {
                    path.clone()
                } else {
                    format!("{path}.{child}")
                }
            };
            let below = missing_fields(
                children,
                other[key].as_object().unwrap_or(&none),
                &path_below,
                found,
            );
            if !below.is_empty() {
                missing
                    .entry(name.clone())
                    .or_insert_with(|| without(other, &CHILDREN))[key] = Value::Object(below);
            }
        }
    }
    missing
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn compare(part: Part, lost: &Value, present: &Value) -> (Value, Vec<String>, Vec<String>) {
        let found = part.compare(lost.as_object().unwrap(), present.as_object().unwrap());
        (
            Value::Object(found.missing),
            found.missing_names,
            found.conflicts,
        )
    }

    #[test]
    fn a_field_is_missing_with_its_parents_and_in_conflict_by_its_type() {
        let long = json!({"type": "long"});
        let keyword = json!({"type": "keyword"});
        let lost = json!({"o": {"properties": {"a": long, "b": long, "c": long}}, "t": {"type": "text", "fields": {"raw": keyword}}});
        let present = json!({"o": {"properties": {"a": long, "b": keyword}}, "t": {"type": "text", "norms": false}});
        let (missing, names, conflicts) = compare(Part::Mapping, &lost, &present);
        assert_eq!(
            missing,
            json!({"o": {"properties": {"c": long}}, "t": {"type": "text", "norms": false, "fields": {"raw": keyword}}})
        );
        assert_eq!(names, ["o.c", "t"]);
        assert_eq!(conflicts, ["o.b"]);
    }

    #[test]
    fn private_settings_and_those_of_one_cluster_are_not_lost() {
        for (key, expected) in [
            ("index.verified_before_close", true),
            ("index.blocks.write", true),
            ("index.default_pipeline", false),
        ] {
            assert_eq!(is_of_one_cluster(key), expected, "{key}");
        }
    }

    #[test]
    fn an_alias_that_has_only_stopped_taking_writes_is_not_lost() {
        let lost = json!({"gone": {}, "rolled": {"is_write_index": true}, "routed": {"index_routing": "a"}});
        let (missing, _, conflicts) = compare(
            Part::Aliases,
            &lost,
            &json!({"rolled": {"is_write_index": false}, "routed": {}}),
        );
        assert_eq!(
            (missing, conflicts),
            (json!({"gone": {}}), vec!["routed".to_owned()])
        );
    }
}
