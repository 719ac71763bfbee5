//! `grok`: extracts fields from a text with regular expressions that are built from named patterns.
//!
//! The pattern library is Logstash's, from the crate `grok`. OpenSearch's changes to it are in
//! `patterns.txt`.

mod expand;

use super::{Change, Field, change, convert, fail};
use crate::Document;
use crate::config::{Config, plain_text};
use expand::{Expanded, Kind};
use fancy_regex::Regex;
use std::collections::BTreeMap;
use std::sync::LazyLock;
use tandem_common::json::Options;
use tandem_common::{Error, Result};
use tandem_script::watchdog::{SEARCH_TIME_MAX, watched_search};
use tandem_script::{Value, backtracking};

/// The backtracking limit. The watchdog usually ends a search first, but it does not see steps that
/// read no text.
const BACKTRACK_STEPS_MAX: usize = 50_000_000;
/// The largest compiled part of an expression, in bytes.
const SIZE_BYTES_MAX: usize = 10 << 20;

static LIBRARY: LazyLock<BTreeMap<&'static str, &'static str>> = LazyLock::new(|| {
    let changed = include_str!("patterns.txt")
        .lines()
        .filter(|line| !line.starts_with('#'))
        .filter_map(|line| line.split_once(' '));
    ::grok::patterns().iter().copied().chain(changed).collect()
});

/// Returns the built-in patterns, by name.
pub fn grok_patterns() -> &'static BTreeMap<&'static str, &'static str> {
    &LIBRARY
}

pub(super) fn build(config: &mut Config<'_>) -> Result<Change> {
    let field = Field::read(config)?;
    let patterns = config.texts("patterns")?;
    let traces = config.flag("trace_match")?;
    if patterns.is_empty() {
        return Err(config.refuse("patterns", "List of patterns must not be empty"));
    }
    let own = config
        .map("pattern_definitions")?
        .into_iter()
        .flatten()
        .map(|(name, text)| (name.clone(), plain_text(text)))
        .collect();
    let invalid = |reason: String| {
        config.refuse(
            "patterns",
            &format!(
                "Invalid regex pattern found in: [{}]. {reason}",
                patterns.join(", ")
            ),
        )
    };
    let grok = Grok::new(&patterns, &own).map_err(invalid)?;
    change(move |document| {
        let Some(text) = field.text(document, "process it")? else {
            return Ok(());
        };
        let position = grok.extract(&text, document)?;
        if traces {
            document.set("_ingest._grok_match_index", position.to_string().into())
        } else {
            Ok(())
        }
    })
}

/// The patterns of a processor as alternatives of one expression: the one that matches earliest in
/// the text wins.
struct Grok {
    regex: Regex,
    /// The group around each pattern.
    alternatives: Vec<usize>,
    /// Each field with its capture groups. The first group that matched supplies the value.
    fields: Vec<(String, Vec<(usize, Kind)>)>,
}

impl Grok {
    fn new(patterns: &[String], own: &BTreeMap<String, String>) -> Result<Grok, String> {
        let Expanded {
            expression,
            captures,
            alternatives,
        } = expand::expand(patterns, own, grok_patterns())?;
        let mut builder = backtracking::builder(&expression).map_err(|error| error.to_string())?;
        builder
            .oniguruma_mode(true)
            .multi_line(true)
            .backtrack_limit(BACKTRACK_STEPS_MAX)
            .delegate_size_limit(SIZE_BYTES_MAX);
        let regex = builder.build().map_err(|error| error.to_string())?;
        let mut fields: indexmap::IndexMap<String, Vec<(usize, Kind)>> = indexmap::IndexMap::new();
        for capture in captures {
            fields
                .entry(capture.field)
                .or_default()
                .push((capture.group, capture.kind));
        }
        Ok(Grok {
            regex,
            alternatives,
            fields: fields.into_iter().collect(),
        })
    }

    /// Sets the fields, and returns the position of the pattern that has matched.
    fn extract(&self, text: &str, document: &mut Document) -> Result<usize> {
        let reason = || {
            format!(
                "grok pattern matching was interrupted after [{}] ms",
                SEARCH_TIME_MAX.as_millis()
            )
        };
        let Some(spans) = watched_search(&self.regex, text, 0)
            .map_err(|_| Error::named("runtime_exception", 500, reason()))?
        else {
            return fail(format!(
                "Provided Grok expressions do not match field value: [{text}]"
            ));
        };
        let part_of = |group: usize| {
            spans
                .get(group)
                .copied()
                .flatten()
                .and_then(|(start, end)| text.get(start..end))
        };
        // Convert all values first, so that a failure leaves the document unchanged.
        let mut values = Vec::with_capacity(self.fields.len());
        for (field, groups) in &self.fields {
            if let Some((part, kind)) = groups
                .iter()
                .find_map(|(group, kind)| Some((part_of(*group)?, *kind)))
            {
                document.charge(part.len())?;
                values.push((
                    field,
                    converted(part, kind).ok_or_else(|| Error::NumberFormat {
                        input: part.to_owned(),
                    })?,
                ));
            }
        }
        values
            .into_iter()
            .try_for_each(|(field, value)| document.put(field, value))?;
        Ok(self
            .alternatives
            .iter()
            .position(|group| part_of(*group).is_some())
            .unwrap_or(0))
    }
}

fn converted(text: &str, kind: Kind) -> Option<Value> {
    match kind {
        Kind::Text => Some(text.into()),
        Kind::Int => text.parse().ok().map(Value::Int),
        Kind::Long => text.parse().ok().map(Value::Long),
        Kind::Float => convert::float(text).map(Value::Float),
        Kind::Double => convert::double(text).map(Value::Double),
        Kind::Boolean => Some(Value::Bool(text.eq_ignore_ascii_case("true"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use fancy_regex::internal::{FLAG_ONIGURUMA_MODE, FLAG_UNICODE};

    #[test]
    fn every_pattern_of_the_library_expands_to_a_valid_expression() {
        for name in grok_patterns().keys() {
            let expanded =
                expand::expand(&[format!("%{{{name}}}")], &BTreeMap::new(), grok_patterns())
                    .unwrap();
            assert!(
                fancy_regex::Expr::parse_tree_with_flags(
                    &expanded.expression,
                    FLAG_ONIGURUMA_MODE | FLAG_UNICODE
                )
                .is_ok(),
                "{name}"
            );
        }
    }

    #[test]
    fn definitions_cannot_multiply_without_bound() {
        let doubled = (0..40).map(|level| {
            (
                format!("P{level}"),
                format!("%{{P{0}}}%{{P{0}}}", level + 1),
            )
        });
        let own = doubled.chain([("P40".to_owned(), String::new())]).collect();
        assert!(
            Grok::new(&["%{P0}".to_owned()], &own)
                .err()
                .unwrap()
                .contains("bytes")
        );
    }
}
