//! The documents of a slice on one shard. They are hashed as in OpenSearch, so a slice has the same
//! documents in both.

use crate::filter::{Filter, FilterKey};
use crate::query::{Bits, Built, Constant, QueryContext};
use crate::sort::keys::index_error;
use crate::source::Slice;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use std::collections::HashMap;
use std::sync::Arc;
use tandem_common::hash::{mix64, murmur3_32};
use tandem_common::{Error, Result};
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::FieldType;
use tantivy::index::SegmentId;
use tantivy::query::{
    AllQuery, BooleanQuery, ConstScorer, EmptyScorer, EnableScoring, Explanation,
    Query as IndexQuery, Scorer, Weight,
};
use tantivy::schema::IndexRecordOption;
use tantivy::{DocId, DocSet, Score, SegmentReader, TERMINATED};

const ID_HASH_SEED: u32 = 7_919;

/// Identifies a slice in the caches of a segment.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct SliceKey {
    part_of_shard: Option<(u32, u32)>,
    column: Option<String>,
}

/// Matches the documents of a slice.
#[derive(Clone, Debug)]
pub(super) struct SliceQuery {
    key: SliceKey,
    /// Empty if the slice includes no part of this shard.
    segments: HashMap<SegmentId, Arc<Bits>>,
}

impl SliceQuery {
    pub(super) fn resolve(context: &QueryContext<'_>, slice: &Slice) -> Result<Self> {
        let shard = context.shard;
        let column = column_name(shard, &slice.field)?;
        let key = SliceKey {
            part_of_shard: slice.part_of_shard(),
            column: column.map(str::to_owned),
        };
        let mut segments = HashMap::new();
        if let Some((part, parts)) = slice.part_of_shard() {
            let is_own = |hash: u32| {
                i64::from(hash.cast_signed()).rem_euclid(parts.into()) == i64::from(part)
            };
            for segment in shard.searcher.segment_readers() {
                let find = || match column {
                    _ if parts == 1 => Ok(Bits::new(segment.max_doc(), true)),
                    Some(column) => by_number(shard, segment, column, is_own),
                    None => by_id(shard, segment, is_own),
                };
                segments.insert(
                    segment.segment_id(),
                    shard
                        .view(segment)
                        .derived
                        .get(key.clone(), Bits::bytes, find)?,
                );
            }
        }
        Ok(SliceQuery { key, segments })
    }

    /// Returns `query` restricted to the slice, with the same scores.
    pub(super) fn restrict(self, query: &dyn IndexQuery) -> Built {
        // tantivy drops the score of a clause that matches everything.
        if query.is::<AllQuery>() {
            return Box::new(self);
        }
        Box::new(BooleanQuery::intersection(vec![
            query.box_clone(),
            Box::new(Constant {
                inner: Arc::new(self),
                score: 0.0,
            }),
        ]))
    }

    /// Returns the slice as a cacheable filter, so that a page does not have to visit all its
    /// documents.
    pub(super) fn filter(&self) -> Filter {
        Filter::Recurring(
            Box::new(Filter::Library(Arc::new(self.clone()))),
            Arc::new(FilterKey::Slice(self.key.clone())),
        )
    }
}

/// Returns the numeric column to hash, or `None` for the id.
fn column_name<'s>(shard: &'s ShardSearcher, field: &'s str) -> Result<Option<&'s str>> {
    let is_numeric = |field_type: FieldType| {
        field_type.is_number() || field_type.is_date() || field_type == FieldType::Boolean
    };
    match (field, shard.schema.mapping().field(field)) {
        ("_id", _) => Ok(None),
        ("_seq_no", _) => Ok(Some(field)),
        (_, Some((_, leaf))) if leaf.options().doc_values && is_numeric(leaf.field_type) => {
            Ok(Some(&leaf.path))
        }
        (_, Some(_)) => Err(Error::illegal_argument(format!(
            "cannot load numeric doc values on {field}"
        ))),
        (_, None) => Err(Error::illegal_argument(format!("field {field} not found"))),
    }
}

/// A document without a value has the hash 0.
fn by_number(
    shard: &ShardSearcher,
    segment: &SegmentReader,
    column: &str,
    is_own: impl Fn(u32) -> bool,
) -> Result<Bits> {
    let Some(column) = shard.view(segment).numbers(segment, column)? else {
        return Ok(Bits::new(segment.max_doc(), is_own(0)));
    };
    let mut bits = Bits::new(segment.max_doc(), true);
    bits.keep(|doc| match column.first(doc) {
        Some(_) => column
            .values(doc)
            .any(|value| is_own(mix64(tantivy::u64_to_i64(value).cast_unsigned()) as u32)),
        None => is_own(0),
    });
    Ok(bits)
}

fn by_id(
    shard: &ShardSearcher,
    segment: &SegmentReader,
    is_own: impl Fn(u32) -> bool,
) -> Result<Bits> {
    let index = segment
        .inverted_index(shard.schema.id())
        .map_err(index_error)?;
    let mut bits = Bits::new(segment.max_doc(), false);
    let mut encoded = Vec::new();
    let mut ids = index.terms().stream()?;
    while ids.advance() {
        encode_id(ids.key(), &mut encoded);
        if is_own(murmur3_32(&encoded, ID_HASH_SEED)) {
            let mut postings =
                index.read_postings_from_terminfo(ids.value(), IndexRecordOption::Basic)?;
            while postings.doc() != TERMINATED {
                bits.set(postings.doc(), true);
                postings.advance();
            }
        }
    }
    Ok(bits)
}

/// Writes the bytes under which OpenSearch indexes an id: packed digits, decoded Base64, or the
/// text.
fn encode_id(id: &[u8], encoded: &mut Vec<u8>) {
    encoded.clear();
    if id.iter().all(u8::is_ascii_digit) {
        let nibble = |digit: Option<&u8>| digit.map_or(0x0f, |digit| digit - b'0');
        encoded.push(0xfe);
        encoded.extend(
            id.chunks(2)
                .map(|pair| nibble(pair.first()) << 4 | nibble(pair.get(1))),
        );
    } else if URL_SAFE_NO_PAD.decode_vec(id, encoded).is_err() {
        encoded.clear();
        encoded.push(0xff);
        encoded.extend(id);
    } else if encoded.first().is_some_and(|first| *first >= 0xfd) {
        encoded.insert(0, 0xfd);
    }
}

impl IndexQuery for SliceQuery {
    fn weight(&self, _scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        Ok(Box::new(self.clone()))
    }
}

impl Weight for SliceQuery {
    fn scorer(&self, reader: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        let Some(bits) = self.segments.get(&reader.segment_id()) else {
            return Ok(Box::new(EmptyScorer));
        };
        Ok(Box::new(ConstScorer::new(
            SliceDocs {
                bits: Arc::clone(bits),
                doc: bits.next(0),
                max_doc: reader.max_doc(),
            },
            boost,
        )))
    }

    fn explain(&self, _reader: &SegmentReader, _doc: DocId) -> tantivy::Result<Explanation> {
        Ok(Explanation::new("slice", 1.0))
    }
}

struct SliceDocs {
    bits: Arc<Bits>,
    doc: DocId,
    max_doc: DocId,
}

impl DocSet for SliceDocs {
    fn advance(&mut self) -> DocId {
        self.seek(self.doc + 1)
    }

    fn seek(&mut self, target: DocId) -> DocId {
        self.doc = self.bits.next(target.max(self.doc));
        self.doc
    }

    fn doc(&self) -> DocId {
        self.doc
    }

    fn size_hint(&self) -> u32 {
        self.max_doc
    }
}
