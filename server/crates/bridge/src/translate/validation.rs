//! Finds every reason why an index cannot be created. The validation stops at the first, so a whole
//! that fails is tried piece by piece.

use super::fields::{each_field, is_of_type};
use super::{Note, Translated};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use tandem_analysis::AnalyzerRegistry;
use tandem_common::settings::catalogue::INDEX_ANALYSIS;
use tandem_common::{Result, Settings, budget};
use tandem_mapping::{Mapping, MappingRules};

/// The subject of a refusal that no single piece explains.
pub(super) const WHOLE: &str = "mappings";

pub(super) fn check_mappings(index: &mut Translated, mut inherited: Settings) {
    inherited.apply(&index.flat_settings());
    let rules = MappingRules::from_settings(&inherited);
    check_pieces(index, |mappings| {
        Mapping::parse(mappings, &rules)?;
        Ok(())
    });
}

/// Notes each option and each field of the mappings that fails `check` alone. If none does, the
/// whole is noted.
fn check_pieces(index: &mut Translated, check: impl Fn(&Value) -> Result<()>) {
    let Err(whole) = check(&index.mappings) else {
        return;
    };
    let before = index.notes.len();
    // These two refer to fields.
    let stands_alone = |option: &str| {
        !matches!(
            option,
            "properties" | "composite" | "_data_stream_timestamp"
        )
    };
    for (option, value) in index
        .mappings
        .as_object()
        .into_iter()
        .flatten()
        .filter(|(option, _)| stands_alone(option))
    {
        index.notes.extend(
            check(&json!({option: value}))
                .err()
                .map(|error| Note::refused(format!("mapping option [{option}]"), &error)),
        );
    }
    each_field(&mut index.mappings, |path, definition| {
        budget::tick();
        if is_of_type(definition, "alias") {
            return;
        }
        let own = definition
            .iter()
            .filter(|(key, _)| !matches!(key.as_str(), "fields" | "copy_to"));
        let own: Value = own
            .map(|(key, value)| {
                (
                    key.clone(),
                    if key == "properties" {
                        json!({})
                    } else {
                        value.clone()
                    },
                )
            })
            .collect();
        let name = path.rsplit('.').next().unwrap_or(path);
        index.notes.extend(
            check(&json!({"properties": {name: own}}))
                .err()
                .map(|error| Note::refused(format!("field [{path}]"), &error)),
        );
    });
    if index.notes.len() == before {
        index.notes.push(Note::refused(WHOLE, &whole));
    }
}

/// Builds the analyzers, and notes each component and each field that cannot have one. It reads
/// files, so it blocks.
pub fn check_analysis(index: &mut Translated) {
    let settings = index.flat_settings();
    let analyzers = AnalyzerRegistry::new(&settings).or_else(|whole| {
        let before = index.notes.len();
        let usable = usable_components(&settings, &mut index.notes);
        if index.notes.len() == before {
            index.notes.push(Note::refused("analysis", &whole));
        }
        AnalyzerRegistry::new(&usable)
    });
    let (Ok(analyzers), rules) = (analyzers, MappingRules::from_settings(&settings)) else {
        return;
    };
    // What cannot be parsed is noted already. A mapping with such a field is tried piece by piece
    // all the same.
    let whole = index.mappings.clone();
    let before = index.notes.len();
    check_pieces(index, |mappings| match Mapping::parse(mappings, &rules) {
        Ok(mapping) => analyzers.check_mapping(&mapping),
        Err(error) if *mappings == whole => Err(error),
        Err(_) => Ok(()),
    });
    if index
        .notes
        .get(before)
        .is_some_and(|note| note.subject == WHOLE)
        && Mapping::parse(&whole, &rules).is_err()
    {
        index.notes.truncate(before);
    }
}

/// Returns the settings without the components of analysis that cannot be built, and notes those.
fn usable_components(settings: &Settings, notes: &mut Vec<Note>) -> Settings {
    let mut usable = Settings::new();
    let mut waiting = BTreeMap::<String, Settings>::new();
    for (key, value) in settings.iter() {
        let mut parts = key
            .strip_prefix(INDEX_ANALYSIS.prefix())
            .unwrap_or_default()
            .split('.');
        match parts.next().zip(parts.next()) {
            Some((kind, name)) => waiting
                .entry(format!("{kind} [{name}]"))
                .or_default()
                .insert(key, value.clone()),
            None => usable.insert(key, value.clone()),
        }
    }
    // A component may need others, so those that fail are tried again as long as any succeeds.
    loop {
        let count = waiting.len();
        let mut refused = Vec::new();
        waiting.retain(|subject, component| {
            budget::tick();
            let mut tried = usable.clone();
            tried.apply(component);
            let failure = AnalyzerRegistry::new(&tried).err();
            match &failure {
                Some(error) => refused.push(Note::refused(subject, error)),
                None => usable = tried,
            }
            failure.is_some()
        });
        if waiting.len() == count {
            notes.append(&mut refused);
            return usable;
        }
    }
}
