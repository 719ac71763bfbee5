//! Applies field-level security and field masking to a source and to a mapping.
//!
//! A rule for a path also covers everything below it. The source is filtered by path. The index
//! cannot be filtered as finely: if a field indexes any part of a hidden or masked value, the whole
//! field is removed from the mapping, even if its part of the source stays visible.

use super::mask::{Mask, between_slashes};
use bytes::Bytes;
use std::sync::Arc;
use tandem_common::json::{Node, NodeValue, parse_tree, to_bytes};
use tandem_common::security::Restrictions;
use tandem_common::{Result, budget, pattern};
use tandem_mapping::{FieldType, LeafField, Mapping};
use tandem_script::java_regex::JavaRegex;

/// Values below this depth are removed, which bounds recursion.
const DEPTH_MAX: usize = 100;

/// A field name with `*` and `?`, or a Java regular expression between slashes.
struct Pattern {
    /// The literal prefix of every matching path.
    beginning: String,
    text: String,
    regex: Option<JavaRegex>,
}

impl Pattern {
    fn parse(text: &str) -> Result<Self> {
        let regex = between_slashes(text).map(JavaRegex::whole).transpose()?;
        let beginning = if regex.is_none() {
            text.split(['*', '?']).next().unwrap_or_default()
        } else {
            ""
        };
        Ok(Pattern {
            beginning: beginning.to_owned(),
            text: text.to_owned(),
            regex,
        })
    }

    /// Whether the pattern matches the path or one of its parent objects.
    fn covers(&self, path: &str) -> bool {
        budget::spend(1 + self.text.len() / 256);
        let mut paths = path
            .match_indices('.')
            .filter_map(|(end, _)| path.get(..end))
            .chain([path]);
        path.starts_with(&self.beginning)
            && paths.any(|path| {
                self.regex.as_ref().map_or_else(
                    || pattern::matches_glob(&self.text, path),
                    |regex| regex.is_in(path),
                )
            })
    }

    /// Whether it could match something below the path.
    fn reaches_below(&self, path: &str) -> bool {
        let below = format!("{path}.");
        self.beginning.starts_with(&below)
            || (below.starts_with(&self.beginning) && self.beginning != self.text)
    }
}

/// The `fls` and `masked_fields` of a user on one index.
pub struct FieldRules {
    /// The included fields. Empty means all fields.
    kept: Vec<Pattern>,
    dropped: Vec<Pattern>,
    masks: Vec<(Pattern, Arc<Mask>)>,
}

impl FieldRules {
    /// Compiles the rules; `None` if there are none.
    ///
    /// # Errors
    /// An invalid regular expression or mask.
    pub fn of(restrictions: &Restrictions) -> Result<Option<Self>> {
        if restrictions.fls.is_empty() && restrictions.masked_fields.is_empty() {
            return Ok(None);
        }
        let mut rules = FieldRules {
            kept: Vec::new(),
            dropped: Vec::new(),
            masks: Vec::new(),
        };
        for entry in &restrictions.fls {
            match entry.strip_prefix(['~', '!']) {
                Some(dropped) => rules.dropped.push(Pattern::parse(dropped)?),
                None => rules.kept.push(Pattern::parse(entry)?),
            }
        }
        for entry in &restrictions.masked_fields {
            let (field, mask) = Mask::parse(entry, &restrictions.salt)?;
            rules.masks.push((Pattern::parse(field)?, Arc::new(mask)));
        }
        Ok(Some(rules))
    }

    fn drops(&self, path: &str) -> bool {
        self.dropped.iter().any(|pattern| pattern.covers(path))
    }

    /// Whether the field is visible, masked or not.
    pub fn shows(&self, path: &str) -> bool {
        !self.drops(path)
            && (self.kept.is_empty() || self.kept.iter().any(|pattern| pattern.covers(path)))
    }

    fn mask(&self, path: &str) -> Option<&Arc<Mask>> {
        self.masks
            .iter()
            .find(|(pattern, _)| pattern.covers(path))
            .map(|(_, mask)| mask)
    }

    fn is_plain(&self, path: &str) -> bool {
        self.shows(path) && self.mask(path).is_none()
    }

    /// Returns the mask of a leaf of the narrowed mapping.
    pub fn mask_of(&self, leaf: &LeafField) -> Option<&Arc<Mask>> {
        self.mask(&leaf.path)
    }

    /// Whether a leaf of the narrowed mapping is masked, and therefore cannot be searched.
    pub fn masks(&self, leaf: &LeafField) -> bool {
        self.mask_of(leaf).is_some()
    }

    /// Returns the mapping without the fields whose index would reveal a hidden or masked value.
    pub fn narrow(&self, mapping: &Mapping) -> Mapping {
        mapping.narrowed(&|leaf| self.keeps(mapping, leaf), &|object| {
            self.shows(object)
        })
    }

    fn keeps(&self, mapping: &Mapping, leaf: &LeafField) -> bool {
        let path = &*leaf.path;
        if !self.shows(path)
            || !mapping
                .origins(leaf)
                .iter()
                .all(|origin| self.is_plain(origin) && !self.covers_part_of(mapping, origin))
        {
            return false;
        }
        if self.mask(path).is_none() {
            return !self.covers_part_of(mapping, path);
        }
        // Only strings can be masked. Any other field would reveal the value, or the length of a
        // text.
        match leaf.field_type {
            // Without terms, a keyword is searched through its unmasked column.
            FieldType::Keyword => leaf.options().index,
            field_type => field_type.is_text(),
        }
    }

    /// Whether a rule covers only a part of a field's values, such as one key of an object.
    fn covers_part_of(&self, mapping: &Mapping, path: &str) -> bool {
        let Some(field_type) = mapping.field(path).map(|(_, leaf)| leaf.field_type) else {
            return false;
        };
        let mut patterns = self
            .dropped
            .iter()
            .chain(self.masks.iter().map(|(pattern, _)| pattern));
        match field_type {
            FieldType::FlatObject | FieldType::RankFeatures | FieldType::Percolator => {
                patterns.any(|pattern| pattern.reaches_below(path))
            }
            FieldType::Completion => {
                let contexts = format!("{path}.contexts");
                patterns.any(|pattern| pattern.beginning.starts_with(&contexts))
                    || self.restricts_any_key(path, &["input", "weight", "contexts"])
            }
            FieldType::Join => self.restricts_any_key(path, &["name", "parent"]),
            _ if field_type.is_spatial() => self.restricts_any_key(
                path,
                &["lat", "lon", "x", "y", "type", "coordinates", "geometries"],
            ),
            _ if field_type.is_range() => self.restricts_any_key(path, &["gt", "gte", "lt", "lte"]),
            _ => false,
        }
    }

    fn restricts_any_key(&self, path: &str, keys: &[&str]) -> bool {
        keys.iter()
            .any(|key| !self.is_plain(&format!("{path}.{key}")))
    }

    /// Returns a source without its hidden fields, and with the strings of masked fields replaced
    /// and their other values removed.
    ///
    /// # Errors
    /// The source is not JSON.
    pub fn filter_source(&self, source: &[u8]) -> Result<Bytes> {
        let mut root = parse_tree(source)?;
        self.prune(&mut root, "", 0);
        to_bytes(&root)
    }

    /// Removes and masks inside a value, and returns whether the value stays.
    fn prune(&self, node: &mut Node<'_>, path: &str, depth: usize) -> bool {
        if depth > DEPTH_MAX {
            node.value = NodeValue::Null;
            return false;
        }
        let is_shown = self.shows(path);
        match &mut node.value {
            NodeValue::Object(fields) => {
                fields.retain_mut(|(key, value)| {
                    let path = if depth == 0 {
                        key.to_string()
                    } else {
                        format!("{path}.{key}")
                    };
                    !self.drops(&path) && self.prune(value, &path, depth + 1)
                });
                is_shown || !fields.is_empty()
            }
            NodeValue::Array(items) => {
                let had_items = !items.is_empty();
                let mut has_content = false;
                // An emptied object keeps its place, because nested documents are found by their
                // position.
                items.retain_mut(|item| {
                    let stays = self.prune(item, path, depth + 1);
                    has_content |= stays;
                    stays || item.is_object() || item.is_array()
                });
                let is_emptied = had_items && items.is_empty();
                has_content || (is_shown && !is_emptied)
            }
            NodeValue::Text(text) => {
                if is_shown && let Some(mask) = self.mask(path) {
                    *text = mask.apply(text).into();
                }
                is_shown
            }
            NodeValue::Null => is_shown,
            // A number or a boolean has no mask.
            _ => self.is_plain(path),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use tandem_common::Settings;
    use tandem_mapping::MappingRules;

    fn rules(fls: &[&str], masked: &[&str]) -> FieldRules {
        let list = |entries: &[&str]| entries.iter().map(|entry| (*entry).to_owned()).collect();
        FieldRules::of(&Restrictions {
            fls: list(fls),
            masked_fields: list(masked),
            ..Restrictions::default()
        })
        .unwrap()
        .unwrap()
    }

    #[test]
    fn a_source_loses_its_hidden_fields_however_they_are_written() {
        let source = r#"{"a":1,"o":{"x":"u","y":2},"o.x":"v","l":[{"p":1},{"q":"w"},5]}"#;
        for (rules, expected) in [
            (rules(&["~o.x", "!l"], &[]), r#"{"a":1,"o":{"y":2}}"#),
            (rules(&["~o"], &[]), r#"{"a":1,"l":[{"p":1},{"q":"w"},5]}"#),
            (rules(&["o"], &[]), r#"{"o":{"x":"u","y":2},"o.x":"v"}"#),
            (rules(&["*.q"], &[]), r#"{"l":[{},{"q":"w"}]}"#),
            (rules(&["/[ab]/", "?.y"], &[]), r#"{"a":1,"o":{"y":2}}"#),
            (
                rules(&["o", "a"], &["o::/./::*", "a"]),
                r#"{"o":{"x":"*"},"o.x":"*"}"#,
            ),
            (rules(&["l"], &["l::/./::*"]), r#"{"l":[{},{"q":"*"}]}"#),
            (rules(&["nothing"], &[]), "{}"),
        ] {
            assert_eq!(rules.filter_source(source.as_bytes()).unwrap(), expected);
        }
    }

    #[test]
    fn a_mapping_loses_every_field_that_holds_a_hidden_value() {
        let properties = json!({"properties": {
            "name": {"type": "text", "copy_to": "all", "fields": {"raw": {"type": "keyword"}}},
            "all": {"type": "text"},
            "called": {"type": "alias", "path": "name"},
            "code": {"type": "keyword", "fields": {"number": {"type": "long"}}},
            "labels": {"type": "flat_object"},
            "place": {"type": "geo_point"},
        }});
        let mapping = Mapping::default()
            .merge(&properties, &MappingRules::from_settings(&Settings::new()))
            .unwrap();
        for (rules, lost) in [
            (
                rules(&["~name"], &[]),
                vec!["all", "called", "name", "name.raw"],
            ),
            (rules(&["~name.raw", "~all"], &[]), vec!["all", "name.raw"]),
            (
                rules(&["~labels.owner", "~place.lat"], &[]),
                vec!["labels", "place"],
            ),
            (rules(&["~*secret"], &[]), vec!["labels"]),
            (rules(&[], &["name", "code"]), vec!["all", "code.number"]),
        ] {
            let narrowed = rules.narrow(&mapping);
            let mut missing: Vec<&str> = mapping
                .leaves()
                .iter()
                .map(|leaf| &*leaf.path)
                .filter(|path| narrowed.field(path).is_none())
                .collect();
            missing.sort_unstable();
            assert_eq!(
                (missing.len(), &missing),
                (mapping.leaves().len() - narrowed.leaves().len(), &lost)
            );
        }
    }
}
