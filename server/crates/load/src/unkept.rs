//! Warns of the fields that a mapping takes without indexing them, or without storing them.

use super::mapping::{definition_of, prefixes};
use super::{Question, shown};
use serde_json::Value;
use tandem_common::{budget, pattern};

/// How many fields a warning names.
const FIELDS_SHOWN: usize = 10;

/// `added` has the fields that the load gives to the index.
fn is_unindexed(mapping: &Value, added: &Value, name: &str) -> bool {
    let known = definition_of(mapping, name);
    let parents = prefixes(name).map(|parent| definition_of(mapping, parent));
    let dynamic = std::iter::once(mapping)
        .chain(parents)
        .fold(None, |outer, object| object["dynamic"].as_str().or(outer));
    known["enabled"] == false
        || (known.is_null() && definition_of(added, name).is_null() && dynamic == Some("false"))
}

fn is_unstored(source: &Value, name: &str) -> bool {
    let is_listed = |key: &str| {
        let mut patterns = source[key]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(Value::as_str);
        patterns.any(|listed| prefixes(name).any(|path| pattern::matches(listed, path)))
    };
    source["enabled"] == false
        || is_listed("excludes")
        || (!source["includes"][0].is_null() && !is_listed("includes"))
}

pub(crate) fn warnings(mapping: &Value, added: &Value, names: &[&str]) -> Vec<Question> {
    budget::spend(16 * names.len());
    let say = |applies: &dyn Fn(&str) -> bool, fate: &str| {
        let all: Vec<String> = names
            .iter()
            .copied()
            .filter(|name| applies(name))
            .map(shown)
            .collect();
        let more = if all.len() > FIELDS_SHOWN {
            ", …"
        } else {
            ""
        };
        let text = format!(
            "{fate}: {}{more}",
            all[..all.len().min(FIELDS_SHOWN)].join(", ")
        );
        (!all.is_empty()).then_some(Question {
            text,
            choices: Vec::new(),
        })
    };
    let warnings = [
        say(
            &|name| is_unindexed(mapping, added, name),
            "no search finds these fields, since the mapping sets dynamic or enabled to false",
        ),
        say(
            &|name| is_unstored(&mapping["_source"], name),
            "these fields cannot be read back, since the mapping leaves them out of _source",
        ),
    ];
    warnings.into_iter().flatten().collect()
}
