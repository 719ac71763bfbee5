//! Lets indices share equal mappings, as those from one template are.

use super::Mapping;
use serde::{Deserialize, Deserializer};
use std::sync::Arc;
use tandem_common::{Interner, hash, json};

/// The mappings in use, by a hash of their JSON. Unlike `==`, that tells the order of keys in
/// `_meta` and in dynamic templates apart.
static MAPPINGS: Interner<(u64, u64), Mapping> = Interner::new();

impl Mapping {
    /// Returns an equal mapping that is in use already, or else this one.
    pub fn into_shared(self) -> Arc<Mapping> {
        let Ok(text) = json::to_bytes(&self) else {
            return Arc::new(self);
        };
        let shared = MAPPINGS.get_or_insert_with(hash::murmur3_128(&text), || self.clone());
        // A client can make hashes collide.
        if *shared == self {
            shared
        } else {
            Arc::new(self)
        }
    }

    /// Deserializes a mapping, and [shares](Self::into_shared) it.
    ///
    /// # Errors
    /// The input is not a mapping.
    pub fn deserialize_shared<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Arc<Mapping>, D::Error> {
        Self::deserialize(deserializer).map(Self::into_shared)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MappingRules;
    use serde_json::{Value, json};

    fn shared(body: Value) -> Arc<Mapping> {
        Mapping::parse(&body, &MappingRules::unlimited())
            .unwrap()
            .into_shared()
    }

    #[test]
    fn only_mappings_that_print_alike_are_shared() {
        let first = shared(json!({"_meta": {"a": 1, "b": 2}}));
        assert!(Arc::ptr_eq(
            &first,
            &shared(json!({"_meta": {"a": 1, "b": 2}}))
        ));
        assert!(!Arc::ptr_eq(
            &first,
            &shared(json!({"_meta": {"a": 1, "b": 3}}))
        ));
    }

    #[test]
    fn fields_of_one_type_with_equal_parameters_share_their_options() {
        let short = json!({"type": "keyword", "ignore_above": 8});
        let mapping = shared(
            json!({"properties": {"a": short, "b": short, "c": {"type": "keyword"}, "d": {"type": "text"}}}),
        );
        let options = |path| mapping.field(path).unwrap().1.options();
        assert!(std::ptr::eq(options("a"), options("b")));
        assert_eq!(
            ["b", "c", "d"].map(|path| (options(path).ignore_above, options(path).norms)),
            [(Some(8), false), (None, false), (None, true)]
        );
    }
}
