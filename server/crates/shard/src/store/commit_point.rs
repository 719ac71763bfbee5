//! The `meta.json` of a commit, in memory.
//!
//! Nearly all of it is the schema, which few commits change and many shards have in common. So the
//! schema is kept apart, once per process, and whoever wants the segments or the payload parses
//! only the rest.

use serde::Deserialize;
use serde_json::value::RawValue;
use std::sync::{Arc, OnceLock};
use tandem_common::{Error, Interner, Result, hash};
use tantivy::schema::Schema;

/// What stands in the place of the schema in [`CommitPoint::without_schema`].
const NO_SCHEMA: &[u8] = b"[]";

/// The schemas in use, by a hash of their text.
static SCHEMAS: Interner<(u64, u64), StoredSchema> = Interner::new();

/// The content of `meta.json`.
#[derive(Clone)]
pub(crate) struct CommitPoint {
    rest: Vec<u8>,
    /// Where the schema belongs in `rest`.
    schema_offset: usize,
    schema: Arc<StoredSchema>,
}

struct StoredSchema {
    text: String,
    parsed: OnceLock<Result<Schema>>,
}

impl StoredSchema {
    fn shared(text: &str) -> Arc<Self> {
        let new = || Self {
            text: text.to_owned(),
            parsed: OnceLock::new(),
        };
        let shared = SCHEMAS.get_or_insert_with(hash::murmur3_128(text.as_bytes()), new);
        // A client can make hashes collide.
        if shared.text == text {
            shared
        } else {
            Arc::new(new())
        }
    }
}

impl CommitPoint {
    /// Reads `meta`. If it has no fields, as [`Self::without_schema`], it keeps the schema of the
    /// commit before it.
    ///
    /// # Errors
    /// [`Error::Corrupt`] if it is not an object with a schema.
    pub(crate) fn parse(meta: &[u8], before: Option<&CommitPoint>) -> Result<Self> {
        #[derive(Deserialize)]
        struct Meta<'a> {
            #[serde(borrow)]
            schema: &'a RawValue,
        }
        let found = serde_json::from_slice::<Meta<'_>>(meta);
        let text = found
            .map_err(|error| Error::Corrupt {
                reason: format!("[meta.json] cannot be read: {error}"),
            })?
            .schema
            .get();
        let schema_offset = text.as_ptr().addr() - meta.as_ptr().addr();
        let kept =
            before.filter(|before| text.as_bytes() == NO_SCHEMA || text == before.schema.text);
        let schema = kept.map_or_else(
            || StoredSchema::shared(text),
            |before| Arc::clone(&before.schema),
        );
        Ok(Self {
            rest: [
                &meta[..schema_offset],
                NO_SCHEMA,
                &meta[schema_offset + text.len()..],
            ]
            .concat(),
            schema_offset,
            schema,
        })
    }

    /// Returns the content as it was written.
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        [
            &self.rest[..self.schema_offset],
            self.schema.text.as_bytes(),
            &self.rest[self.schema_offset + NO_SCHEMA.len()..],
        ]
        .concat()
    }

    /// Returns the content with an empty schema.
    pub(crate) fn without_schema(&self) -> &[u8] {
        &self.rest
    }

    /// Returns the schema. Its fields are shared with all commits that have the same.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub(crate) fn schema(&self) -> Result<Schema> {
        let damaged = |error| Error::Corrupt {
            reason: format!("the schema of the index cannot be read: {error}"),
        };
        self.schema
            .parsed
            .get_or_init(|| serde_json::from_str(&self.schema.text).map_err(damaged))
            .clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_is_written_as_it_was_read_and_keeps_its_schema_through_a_change_of_the_rest() {
        let meta =
            b"{\"payload\": \"schema\",\n \"schema\": [ {\"name\": \"a\"} ], \"opstamp\": 1}\n";
        let commit = CommitPoint::parse(meta, None).unwrap();
        assert_eq!(commit.to_bytes(), meta);
        assert_eq!(
            commit.without_schema(),
            b"{\"payload\": \"schema\",\n \"schema\": [], \"opstamp\": 1}\n"
        );
        let next = |meta: &[u8]| CommitPoint::parse(meta, Some(&commit)).unwrap().to_bytes();
        assert_eq!(
            next(br#"{"schema":[],"opstamp":2}"#),
            br#"{"schema":[ {"name": "a"} ],"opstamp":2}"#
        );
        assert_eq!(next(br#"{"schema":[1]}"#), br#"{"schema":[1]}"#);
        assert!(matches!(
            CommitPoint::parse(b"{}", None),
            Err(Error::Corrupt { .. })
        ));
    }
}
