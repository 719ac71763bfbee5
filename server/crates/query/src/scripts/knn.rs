//! The script `knn_score` of the language `knn`: scores documents by their exact distance from a
//! vector.

use super::Evaluate;
use super::doc_values::{DocValues, decode_base64};
use serde_json::Value;
use tandem_common::{Error, Result};
use tandem_index::searcher::ShardSearcher;
use tandem_index::vectors::{Point, score, squared_norm};
use tandem_mapping::field_types::{SpaceType, VectorDataType, VectorOptions};
use tandem_mapping::{FieldType, LeafField};
use tandem_script::Script;
use tantivy::{DocId, SegmentReader};

#[derive(Debug)]
pub(super) struct KnnScore {
    shard: ShardSearcher,
    field: String,
    target: Target,
}

/// The `query_value`.
#[derive(Clone, Debug)]
enum Target {
    Vector {
        vector: Vec<f32>,
        squared_norm: f32,
        space: SpaceType,
        factor: f32,
    },
    Long(i64),
    Bytes(Vec<u8>),
}

impl KnnScore {
    pub(super) fn new(shard: &ShardSearcher, script: &Script) -> Result<Self> {
        let source = script.source.as_deref().unwrap_or_default();
        if source != "knn_score" {
            return Err(Error::illegal_argument(format!(
                "Unknown script name {source}"
            )));
        }
        let parameter = |name: &str| {
            let value = script.params.get(name).filter(|value| !value.is_null());
            value.ok_or_else(|| Error::illegal_argument(format!("Missing parameter [{name}]")))
        };
        let field = parameter("field")?.as_str().unwrap_or_default();
        let space = parameter("space_type")?.as_str().unwrap_or_default();
        let value = parameter("query_value")?;
        let leaf = shard.schema.mapping().field(field).map(|(_, leaf)| leaf);
        let target = if space.eq_ignore_ascii_case("hammingbit") {
            Target::bits(leaf, value)?
        } else {
            Target::vector(leaf, space, value)?
        };
        Ok(KnnScore {
            shard: shard.clone(),
            field: field.to_owned(),
            target,
        })
    }

    pub(super) fn open(&self, segment: &SegmentReader) -> Result<Evaluate> {
        let mut values = DocValues::open(&self.shard, segment, &self.field)?;
        let target = self.target.clone();
        Ok(Box::new(move |doc, _| {
            Ok(target.score(&mut values, doc).map_or(0.0, f64::from))
        }))
    }
}

fn incompatible(space: &str, requirement: &str) -> Error {
    Error::illegal_argument(format!(
        "Incompatible field_type for {space} space. The {requirement}"
    ))
}

impl Target {
    fn bits(leaf: Option<&LeafField>, value: &Value) -> Result<Self> {
        let invalid =
            |kind: &str| Error::illegal_argument(format!("Object cannot be parsed as {kind}."));
        match leaf.map(|leaf| leaf.field_type) {
            Some(FieldType::Long) => value
                .as_i64()
                .map(Target::Long)
                .ok_or_else(|| invalid("a Long")),
            Some(FieldType::Binary) => value
                .as_str()
                .and_then(decode_base64)
                .map(Target::Bytes)
                .ok_or_else(|| invalid("base64")),
            _ => Err(incompatible(
                "hammingbit",
                "field type must be long or binary.",
            )),
        }
    }

    fn vector(leaf: Option<&LeafField>, name: &str, value: &Value) -> Result<Self> {
        let space = SpaceType::from_name(name).map_err(|_| {
            Error::illegal_argument(
                "Invalid space type. Please refer to the available space types.",
            )
        })?;
        let options = leaf.and_then(|leaf| leaf.options().vector.as_ref());
        let options = VectorOptions::clone(
            options.ok_or_else(|| incompatible(name, "field type must be knn_vector."))?,
        );
        if (space == SpaceType::Hamming) != (options.data_type == VectorDataType::Binary) {
            return Err(incompatible(
                name,
                &format!("data type [{}] is not supported.", options.data_type.name()),
            ));
        }
        let vector: Option<Vec<f32>> = value.as_array().and_then(|items| {
            items
                .iter()
                .map(|item| Some(item.as_f64()? as f32))
                .collect()
        });
        let vector = vector
            .ok_or_else(|| Error::illegal_argument("[query_value] must be an array of numbers"))?;
        if vector.len() != options.elements() {
            let reason = format!(
                "Object's length={} does not match the expected length={}.",
                vector.len(),
                options.elements()
            );
            return Err(Error::IllegalState { reason });
        }
        // OpenSearch does not halve the cosine score of byte vectors.
        let factor = if space == SpaceType::Cosine && options.data_type == VectorDataType::Byte {
            2.0
        } else {
            1.0
        };
        VectorOptions { space, ..options }.check(&vector)?;
        Ok(Target::Vector {
            squared_norm: squared_norm(&vector),
            vector,
            space,
            factor,
        })
    }

    fn score(&self, values: &mut DocValues, doc: DocId) -> Option<f32> {
        let differing = match self {
            Target::Vector {
                vector,
                squared_norm,
                space,
                factor,
            } => {
                let query = Point {
                    floats: vector,
                    squared_norm: Some(*squared_norm),
                };
                return Some(
                    factor
                        * score(
                            *space,
                            query.distance(*space, values.vector_with_norm(doc)?),
                        ),
                );
            }
            Target::Long(bits) => (bits ^ values.value(doc, 0)?.as_i64()?).count_ones(),
            Target::Bytes(bytes) => {
                // The values are big-endian numbers, so the shorter one has leading zeros.
                let own = values.bytes(doc)?;
                let from_end =
                    |bytes: &[u8], index: usize| bytes.iter().nth_back(index).copied().unwrap_or(0);
                (0..own.len().max(bytes.len()))
                    .map(|index| (from_end(&own, index) ^ from_end(bytes, index)).count_ones())
                    .sum()
            }
        };
        Some(score(SpaceType::Hamming, differing as f32))
    }
}
