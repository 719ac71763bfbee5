//! A searcher for a user with document- or field-level security.
//!
//! It is the one place where these rules apply, so that no query, aggregation or script has to know
//! them:
//! - A hidden document is deleted. So is one that is set aside, because no rule can see its fields.
//! - A hidden field is not in the mapping. Its terms and its column cannot be found by name.
//! - A masked field has no terms, and its column holds the masked strings.
//! - A source is filtered as it is loaded.
//!
//! Deleted documents still count in term dictionaries, so code that reads those must use the
//! `statistics` module.

use super::reopen::reopen;
use super::statistics::VisibleCounts;
use super::{Opened, SEARCHERS, STORED_BLOCKS_CACHED, ShardSearcher, failed};
use crate::columns::{ColumnRule, MaskedColumn, SegmentView};
use crate::derived_source::{is_packed, unpack_stored};
use crate::doc_store::StoredScan;
use crate::schema::ShardSchema;
use crate::stored_document::StoredDocument;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tandem_common::cache::Key;
use tandem_common::{Error, Result, budget};
use tandem_mapping::LeafField;
use tandem_redaction::{FieldRules, Mask};
use tantivy::schema::{Field, FieldEntry, Schema, SchemaBuilder, TextOptions};
use tantivy::{DocAddress, DocId, SegmentReader};

/// The approximate memory of an open segment (excluding its live documents), and of one schema
/// field.
const BYTES_PER_SEGMENT: usize = 64 << 10;
const BYTES_PER_FIELD: usize = 1 << 10;

/// The cache key of a view: its field rules. The view also depends on the mapping, and gives way to
/// that of another version.
#[derive(PartialEq, Eq, Hash)]
struct NarrowedView(String);

/// The additional state of a restricted searcher.
pub(super) struct Restricted {
    fields: Option<FieldRules>,
    /// Set if documents are hidden.
    pub(super) counts: Option<Arc<VisibleCounts>>,
}

/// The documents and fields that a restricted searcher exposes.
pub struct Shown {
    /// A bit for each document of each segment. Deleted documents are unset.
    pub live: Vec<Vec<u64>>,
    /// Whether the rules can hide documents, nested ones included.
    pub hides_documents: bool,
    /// The field rules, and a text that identifies them.
    pub fields: Option<(FieldRules, String)>,
}

impl ShardSearcher {
    /// Returns the searcher that shows only what `shown` computes. It is cached under `key`, at
    /// most for as long as this searcher lives. `second` is the time, for rules that depend on it.
    /// The searcher of another second is replaced.
    ///
    /// # Errors
    /// `shown` fails, or the index cannot be read.
    pub fn restrict(
        &self,
        key: impl Key,
        second: Option<i64>,
        shown: &dyn Fn() -> Result<Shown>,
    ) -> Result<ShardSearcher> {
        if self.restricted.is_some() {
            return Err(Error::internal("a searcher cannot be restricted twice"));
        }
        if !self.views.iter().all(|view| view.files.is_complete()) {
            return Err(Error::ShardNotReady {
                reason: "the files of a segment could not be held open".to_owned(),
            });
        }
        let bytes = |searcher: &ShardSearcher| {
            // Each document has a bit in the file of deletions.
            searcher.documents() as usize / 8
                + searcher.views.len() * BYTES_PER_SEGMENT
                + searcher.schema.tantivy().num_fields() * BYTES_PER_FIELD
        };
        let restricted = self
            .own_cache
            .get_version(key, second, bytes, || self.build_restricted(shown()?))?;
        // The name of the index differs for searches from other clusters.
        Ok(ShardSearcher {
            shard: self.shard.clone(),
            aliases: Arc::clone(&self.aliases),
            node: self.node.clone(),
            derived: Arc::clone(&self.derived),
            ..ShardSearcher::clone(&restricted)
        })
    }

    fn build_restricted(&self, mut shown: Shown) -> Result<ShardSearcher> {
        if shown.hides_documents {
            for DocAddress {
                segment_ord,
                doc_id,
            } in self.set_aside()?
            {
                shown.live[segment_ord as usize][doc_id as usize / 64] &= !(1 << (doc_id % 64));
            }
        }
        let mut restricted = self.clone();
        let mut opened_schema = self.schema.tantivy().clone();
        if let Some((rules, key)) = &shown.fields {
            let NarrowedSchema {
                schema,
                hidden,
                masked,
            } = self.narrowed_schema(rules);
            opened_schema = without(
                schema.tantivy(),
                &masked
                    .iter()
                    .map(|(field, _)| *field)
                    .chain([schema.ignored()])
                    .collect(),
            );
            let column_rules = || {
                let hidden = hidden
                    .iter()
                    .map(|field| (self.name(*field).into(), ColumnRule::Hidden));
                let masked = masked.iter().map(|(field, mask)| {
                    (
                        self.name(*field).into(),
                        ColumnRule::Masked(MaskedColumn::new(mask.clone())),
                    )
                });
                hidden.chain(masked).collect::<HashMap<Box<str>, _>>()
            };
            let narrowed = |view: &Arc<SegmentView>| {
                let make = || Ok::<_, Error>(view.under(column_rules()));
                view.derived.get_version(
                    NarrowedView(key.clone()),
                    self.schema.mapping().version,
                    |_| BYTES_PER_SEGMENT,
                    make,
                )
            };
            restricted.views = self.views.iter().map(narrowed).collect::<Result<_>>()?;
            restricted.schema = Arc::new(schema);
        }
        let searcher =
            reopen(&self.searcher, &self.views, &shown.live, &opened_schema).map_err(failed)?;
        let counts = shown.hides_documents.then(|| {
            Arc::new(VisibleCounts::new(
                searcher.clone(),
                Arc::clone(&restricted.views),
                &self.caches.others,
            ))
        });
        Ok(ShardSearcher {
            opened: self.views.iter().map(|_| Opened::default()).collect(),
            number: SEARCHERS.fetch_add(1, Ordering::Relaxed),
            restricted: Some(Arc::new(Restricted {
                fields: shown.fields.map(|(rules, _)| rules),
                counts,
            })),
            own_cache: self.caches.others.cache(),
            across_segments: self.caches.others.cache(),
            searcher,
            ..restricted
        })
    }

    fn narrowed_schema(&self, rules: &FieldRules) -> NarrowedSchema {
        let whole = &self.schema;
        let mapping = Arc::new(rules.narrow(whole.mapping()));
        let kept: HashSet<&str> = mapping.leaves().iter().map(|leaf| &*leaf.path).collect();
        let mut hidden = HashSet::new();
        let mut masked = Vec::new();
        for (number, leaf) in (0..).zip(whole.mapping().leaves()) {
            if !kept.contains(&*leaf.path) {
                hidden.extend(
                    whole
                        .leaf_field(number)
                        .into_iter()
                        .chain(whole.second_field(number)),
                );
            } else if let Some((field, mask)) = whole.leaf_field(number).zip(rules.mask_of(leaf)) {
                masked.push((field, Arc::clone(mask)));
            }
        }
        let schema = ShardSchema::derive(
            Arc::clone(&mapping),
            Some(&without(whole.tantivy(), &hidden)),
        );
        NarrowedSchema {
            schema,
            hidden,
            masked,
        }
    }

    fn field_rules(&self) -> Option<&FieldRules> {
        self.restricted.as_ref()?.fields.as_ref()
    }

    /// Whether a user's roles hide or mask anything of this searcher.
    pub fn is_restricted(&self) -> bool {
        self.restricted.is_some()
    }

    /// Whether fields are hidden or masked.
    pub fn has_field_rules(&self) -> bool {
        self.field_rules().is_some()
    }

    /// Whether a leaf of the mapping is masked.
    pub fn masks(&self, leaf: &LeafField) -> bool {
        self.field_rules().is_some_and(|rules| rules.masks(leaf))
    }

    /// Whether a document is hidden. Nothing about it may be revealed, not even through an error.
    pub fn hides(&self, segment: &SegmentReader, doc: DocId) -> bool {
        self.hides_documents() && segment.is_deleted(doc)
    }

    /// Loads the stored fields of a document, without what is hidden. Blocks if the pages are not
    /// in memory.
    ///
    /// # Errors
    /// The index cannot be read, or the document is hidden.
    pub fn stored(&self, address: DocAddress) -> Result<StoredDocument> {
        self.stored_with_vectors(address, &|_| true)
    }

    /// As [`Self::stored`], but the source may have empty arrays for the vector fields that are not
    /// wanted, which saves printing them.
    ///
    /// # Errors
    /// As [`Self::stored`].
    pub fn stored_with_vectors(
        &self,
        address: DocAddress,
        is_wanted: &dyn Fn(Field) -> bool,
    ) -> Result<StoredDocument> {
        budget::spend(64);
        let segment = self.searcher.segment_reader(address.segment_ord);
        if self.hides(segment, address.doc_id) {
            return Err(Error::internal("a hidden document cannot be loaded"));
        }
        let document = match self.views[address.segment_ord as usize].doc_store()? {
            Some(store) => store.get(address.doc_id).map_err(failed)?,
            None => {
                let bytes = segment
                    .get_store_reader(STORED_BLOCKS_CACHED)?
                    .get_document_bytes(address.doc_id)
                    .map_err(failed)?;
                StoredDocument::decode(&bytes)
                    .ok_or_else(|| failed("a stored document is malformed"))?
            }
        };
        self.complete_stored(document, address, is_wanted)
    }

    /// As [`Self::stored`], for a caller that reads a whole shard in the order of its documents. It
    /// leaves the node's cache to searches.
    ///
    /// # Errors
    /// As [`Self::stored`].
    pub fn stored_in_order(
        &self,
        address: DocAddress,
        scan: &mut StoredScan,
    ) -> Result<StoredDocument> {
        let is_hidden = self.hides(
            self.searcher.segment_reader(address.segment_ord),
            address.doc_id,
        );
        if is_hidden {
            return self.stored(address);
        }
        let Some(store) = self.views[address.segment_ord as usize].doc_store()? else {
            return self.stored(address);
        };
        let document = store.get_in_order(address, scan).map_err(failed)?;
        let source_bytes =
            |document: &StoredDocument| document.bytes(self.schema.source()).map_or(0, <[u8]>::len);
        let stored_bytes = source_bytes(&document);
        let document = self.complete_stored(document, address, &|_| true)?;
        // Vectors come from a file of their own, and are less than half as long as their text.
        scan.bytes_read += source_bytes(&document).saturating_sub(stored_bytes) as u64 / 2;
        Ok(document)
    }

    /// Puts the vectors back into the source, and removes what the searcher hides.
    fn complete_stored(
        &self,
        mut document: StoredDocument,
        address: DocAddress,
        is_wanted: &dyn Fn(Field) -> bool,
    ) -> Result<StoredDocument> {
        if document.bytes(self.schema.source()).is_some_and(is_packed) {
            let view = &self.views[address.segment_ord as usize];
            document.rewrite(self.schema.source(), &|source| {
                Ok(unpack_stored(source, view, address.doc_id, is_wanted)?.into())
            })?;
        }
        if let Some(rules) = self.field_rules() {
            document.retain_texts(self.schema.ignored(), &|path| rules.shows(path));
            document.rewrite(self.schema.source(), &|source| rules.filter_source(source))?;
        }
        Ok(document)
    }
}

/// The schema of a narrowed mapping. Its fields keep their numbers.
struct NarrowedSchema {
    schema: ShardSchema,
    hidden: HashSet<Field>,
    masked: Vec<(Field, Arc<Mask>)>,
}

/// Returns the schema with these fields neither indexed nor known by their names. No path of a
/// mapping begins with a dot.
fn without(schema: &Schema, fields: &HashSet<Field>) -> Schema {
    let mut builder = SchemaBuilder::default();
    for (field, entry) in schema.fields() {
        builder.add_field(match fields.contains(&field) {
            true => FieldEntry::new_text(
                format!(".hidden.{}", field.field_id()),
                TextOptions::default(),
            ),
            false => entry.clone(),
        });
    }
    builder.build()
}
