//! Index definitions and matching documents, drawn from a seed over all field types and index
//! settings.
//!
//! Every drawn field is named `v_…`, and every drawn analyzer, normalizer and similarity too. So a
//! draw can be added to the index of any test: documents and queries that do not name these fields
//! behave as before.

mod parts;

use crate::random::Random;
use parts::Part;
use serde_json::{Map, Value, json};
use tandem_common::Settings;

/// The chance of each optional part, in percent.
const PART_PERCENT: usize = 20;
/// Divisible by 1, 2, 3, 4 and 6 shards.
const ROUTING_SHARDS: u32 = 24;

/// One draw. It always has a text field with a custom analyzer, as most real search indices do.
#[derive(Clone, Debug)]
pub struct Varied {
    parts: Vec<Part>,
    /// Whether [`Varied::definition`] requires a routing, and has a hash space of its own.
    is_routed: bool,
}

/// A document for an index that was made from [`Varied::definition`].
#[derive(Clone, Debug)]
pub struct Document {
    pub id: String,
    pub routing: Option<String>,
    pub source: Value,
}

impl Varied {
    /// Draws from a seed.
    pub fn new(seed: u64) -> Self {
        let mut random = Random::scrambled(seed);
        let mut parts = vec![random.pick(&parts::analyzers()).clone()];
        parts.extend(
            parts::optional()
                .into_iter()
                .filter(|_| random.percent(PART_PERCENT)),
        );
        Self {
            parts,
            is_routed: random.percent(PART_PERCENT),
        }
    }

    /// Draws from the name of a test or an index.
    pub fn named(name: &str) -> Self {
        Self::new(name.bytes().fold(0, |seed: u64, byte| {
            seed.wrapping_mul(31).wrapping_add(u64::from(byte))
        }))
    }

    /// Has every part, including those that are too large to be drawn. `number` picks the analyzer.
    pub fn full(number: usize) -> Self {
        let analyzers = parts::analyzers();
        let analyzer = vec![analyzers[number % analyzers.len()].clone()];
        Self {
            parts: [analyzer, parts::optional(), parts::large()].concat(),
            is_routed: true,
        }
    }

    /// Adds the drawn settings and fields to the body of an index creation, or to the `template` of
    /// an index template. What `body` says stays.
    ///
    /// # Panics
    /// When `body` is no valid body.
    pub fn add_to(&self, mut body: Value) -> Value {
        let given = Settings::from_json(body.get("settings").unwrap_or(&json!({})))
            .expect("valid settings")
            .with_index_prefix();
        for part in &self.parts {
            for (key, value) in entries(&part.settings).filter(|(key, _)| given.get(key).is_none())
            {
                body["settings"][key] = value.clone();
            }
            for (name, field) in entries(&part.fields) {
                body["mappings"]["properties"][name] = field.clone();
            }
            for (key, value) in entries(&part.root) {
                if body["mappings"].get(key).is_none() {
                    body["mappings"][key] = value.clone();
                }
            }
        }
        body
    }

    /// Adds values of the drawn fields to a document. They depend only on `number`, and need no
    /// routing.
    pub fn fill(&self, mut source: Value, number: usize) -> Value {
        for part in &self.parts {
            for (name, value) in entries(&(part.values)(number)) {
                source[name] = value.clone();
            }
        }
        source
    }

    /// The body of an index without replicas. Unlike [`Varied::add_to`] it may change the routing,
    /// so write [`Varied::document`]s to it.
    pub fn definition(&self, shards: u32) -> Value {
        let mut body =
            self.add_to(json!({"settings": {"number_of_shards": shards, "number_of_replicas": 0}}));
        body["mappings"]["properties"]["id"] = json!({"type": "keyword"});
        if self.is_routed {
            body["settings"]["index.number_of_routing_shards"] = json!(ROUTING_SHARDS);
            body["mappings"]["_routing"] = json!({"required": true});
        }
        body
    }

    /// The document with this number. In a routed index with a join field, each odd one is the
    /// child of the one before.
    pub fn document(&self, number: usize) -> Document {
        let id = number.to_string();
        let mut source = self.fill(json!({"id": id}), number);
        if self.is_routed && number % 2 == 1 && source.get("v_join").is_some() {
            source["v_join"] = json!({"name": "answer", "parent": (number - 1).to_string()});
        }
        Document {
            id,
            routing: self.is_routed.then(|| format!("r{}", number / 2)),
            source,
        }
    }
}

impl Document {
    /// The target of a request that writes or reads it.
    pub fn target(&self, index: &str) -> String {
        let routing = self
            .routing
            .as_ref()
            .map(|routing| format!("?routing={routing}"));
        format!("/{index}/_doc/{}{}", self.id, routing.unwrap_or_default())
    }
}

/// Adds the draw of `name` to the body of an index creation.
pub fn varied(name: &str, body: Value) -> Value {
    Varied::named(name).add_to(body)
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flat_map(Map::iter)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    fn field_names(varied: &Varied) -> Vec<String> {
        entries(&varied.definition(1)["mappings"]["properties"])
            .map(|(name, _)| name.clone())
            .collect()
    }

    #[test]
    fn a_hundred_seeds_draw_every_optional_field() {
        let drawn: BTreeSet<String> = (0..100)
            .flat_map(|seed| field_names(&Varied::new(seed)))
            .collect();
        for part in parts::optional() {
            assert!(
                entries(&part.fields).all(|(name, _)| drawn.contains(name)),
                "{}",
                part.fields
            );
        }
    }

    #[test]
    fn what_a_test_says_stays() {
        let own = json!({"settings": {"max_result_window": 7}, "mappings": {"_meta": {"a": 1}, "properties": {"n": {"type": "long"}}}});
        let body = Varied::full(0).add_to(own);
        assert_eq!(
            (
                &body["settings"]["max_result_window"],
                body["settings"].get("index.max_result_window")
            ),
            (&json!(7), None)
        );
        assert_eq!(
            (
                &body["mappings"]["_meta"],
                &body["mappings"]["properties"]["n"]
            ),
            (&json!({"a": 1}), &json!({"type": "long"}))
        );
    }
}
