//! `ext.mmr`: reranks the hits of a `knn` query by maximal marginal relevance (Carbonell and
//! Goldstein, 1998).
//!
//! Only the coordinating node knows of it. The shards see a search for more hits, with their
//! vectors in `fields`.

use super::SearchSource;
use super::parse::{float, integer, not_negative, read_object, string};
use crate::{Hit, Query};
use tandem_common::json::Node;
use tandem_common::{Error, Result, budget, pattern};
use tandem_index::vectors::{Point, score};
use tandem_mapping::Mapping;
use tandem_mapping::field_types::{SpaceType, VectorDataType};

const KEYS: [&str; 5] = [
    "diversity",
    "candidates",
    "vector_field_path",
    "vector_field_data_type",
    "vector_field_space_type",
];
const DIVERSITY_DEFAULT: f32 = 0.5;
const CANDIDATES_PER_HIT: usize = 3;
/// The default number of candidates stays within the largest `k`.
const WINDOW_MAX: usize = 10_000;

/// The options of `ext.mmr`.
#[derive(Clone, Debug, Default)]
pub struct Mmr {
    diversity: f32,
    candidates: Option<usize>,
    field: Option<String>,
    data_type: Option<VectorDataType>,
    space: Option<SpaceType>,
}

impl Mmr {
    /// Reads the object `ext` of a search.
    pub(super) fn read_ext(ext: &Node<'_>) -> Result<Option<Self>> {
        let mut mmr = None;
        for field in ext.fields() {
            let (key, node) = field?;
            if key != "mmr" {
                return Err(Error::XContentParse {
                    reason: format!("[ext.{key}] is not supported in a search"),
                    cause: None,
                });
            }
            mmr = Some(Self::read(node)?);
        }
        Ok(mmr)
    }

    fn read(node: &Node<'_>) -> Result<Self> {
        let mut mmr = Mmr {
            diversity: DIVERSITY_DEFAULT,
            ..Mmr::default()
        };
        read_object("mmr", node, &KEYS, &mut |key, value| {
            match key {
                _ if value.is_null() => {}
                "diversity" => mmr.diversity = float(value)?,
                "candidates" => mmr.candidates = Some(not_negative(key, integer(value)?)?),
                "vector_field_path" => mmr.field = Some(string(value)?),
                "vector_field_data_type" => {
                    mmr.data_type = Some(VectorDataType::from_name(&string(value)?)?)
                }
                _ => mmr.space = Some(SpaceType::from_name(&string(value)?)?),
            }
            Ok(())
        })?;
        if (0.0..=1.0).contains(&mmr.diversity) {
            Ok(mmr)
        } else {
            Err(invalid("requires diversity to be between 0.0 and 1.0"))
        }
    }
}

fn invalid(reason: &str) -> Error {
    Error::illegal_argument(format!("[mmr] {reason}"))
}

/// Selects the hits of a search from its candidates.
pub struct MmrReranker {
    options: Mmr,
    field: String,
    size: usize,
    /// Whether the client has asked for the vectors in `fields` itself.
    shows_vectors: bool,
}

impl SearchSource {
    /// Turns a search with `ext.mmr` into the search for its candidates.
    ///
    /// # Errors
    /// The query is not `knn`, the hits have no scores, or there are too many candidates.
    pub fn begin_mmr(&mut self) -> Result<Option<MmrReranker>> {
        let Some(options) = self.mmr.take() else {
            return Ok(None);
        };
        let knn = self
            .query
            .as_ref()
            .and_then(|query| Some((query.to_json(), query.knn_field()?.to_owned())));
        let (mut json, searched) =
            knn.ok_or_else(|| invalid("requires [knn] as the top-level query"))?;
        if !self.shows_scores() {
            return Err(invalid("requires scores, so a [sort] needs [track_scores]"));
        }
        let size = self.size();
        let candidates = options.candidates.unwrap_or(
            (CANDIDATES_PER_HIT * size)
                .min(WINDOW_MAX.saturating_sub(self.from()))
                .max(size),
        );
        if candidates > 0
            && let Some(k) = json
                .get_mut("knn")
                .and_then(|knn| knn.get_mut(&searched)?.get_mut("k"))
            && !k.is_null()
        {
            *k = (self.from() + candidates).into();
            self.query = Some(Query::parse(&json)?);
        }
        self.size = Some(candidates);
        let field = options.field.clone().unwrap_or(searched);
        let shows_vectors = self
            .fields
            .iter()
            .any(|(name, _)| pattern::matches(name, &field));
        self.fields.push((field.clone(), None));
        Ok(Some(MmrReranker {
            options,
            field,
            size,
            shows_vectors,
        }))
    }
}

impl MmrReranker {
    /// Takes the space and the data type from the mapping of an index with candidates.
    ///
    /// # Errors
    /// The field is no vector, or differs from the request or from that of another index.
    pub fn read_mapping(&mut self, mapping: &Mapping) -> Result<()> {
        let field = &self.field;
        let vector = mapping
            .field(field)
            .and_then(|(_, leaf)| leaf.options().vector.as_ref());
        let vector = vector
            .ok_or_else(|| invalid(&format!("requires the field [{field}] to be a knn_vector")))?;
        let space = *self.options.space.get_or_insert(vector.space);
        let data_type = *self.options.data_type.get_or_insert(vector.data_type);
        if space != vector.space || data_type != vector.data_type {
            return Err(invalid(&format!(
                "requires the same space type and data type of [{field}] in the request and in all indices"
            )));
        }
        Ok(())
    }

    /// Returns the selected hits, each with its index, in the order of their selection. They keep
    /// their scores.
    ///
    /// # Errors
    /// A candidate has no vector, or the space is unknown.
    pub fn rerank(&self, mut hits: Vec<(String, Hit)>) -> Result<Vec<(String, Hit)>> {
        if hits.is_empty() {
            return Ok(hits);
        }
        let vectors = hits
            .iter_mut()
            .map(|(_, hit)| self.take_vector(hit))
            .collect::<Result<Vec<_>>>()?;
        if vectors
            .iter()
            .any(|vector| vector.len() != vectors[0].len())
        {
            return Err(invalid(&format!(
                "requires the same dimension of [{}] in all indices",
                self.field
            )));
        }
        let space = self.options.space.ok_or_else(|| {
            invalid("requires vector_field_space_type for the indices of another cluster")
        })?;
        let diversity = self.options.diversity;
        let relevance = |candidate: &Candidate<'_>| {
            (1.0 - diversity) * candidate.hit.1.score.unwrap_or(0.0)
                - diversity * candidate.similarity
        };
        let mut candidates: Vec<_> = hits
            .into_iter()
            .zip(&vectors)
            .map(|(hit, vector)| Candidate {
                hit,
                vector: Point::with_norm(vector),
                similarity: 0.0,
            })
            .collect();
        let mut selected = Vec::new();
        // Of equal candidates, `min_by` returns the first.
        while selected.len() < self.size
            && let Some((best, _)) = candidates
                .iter()
                .map(relevance)
                .enumerate()
                .min_by(|a, b| b.1.total_cmp(&a.1))
        {
            let best = candidates.remove(best);
            for other in &mut candidates {
                budget::tick();
                other.similarity = other
                    .similarity
                    .max(score(space, best.vector.distance(space, other.vector)));
            }
            selected.push(best.hit);
        }
        Ok(selected)
    }

    fn take_vector(&self, hit: &mut Hit) -> Result<Vec<f32>> {
        budget::tick();
        let mut fields = hit.fields.take().unwrap_or_default();
        let vector: Option<Vec<f32>> = fields.get(&self.field).and_then(|elements| {
            let elements = elements.as_array()?.iter();
            elements
                .map(|element| {
                    element
                        .as_f64()
                        .map(|number| number as f32)
                        .or_else(|| element.as_str()?.parse().ok())
                })
                .collect()
        });
        if !self.shows_vectors {
            fields.shift_remove(&self.field);
        }
        if !fields.is_empty() {
            hit.fields = Some(fields);
        }
        vector.ok_or_else(|| {
            invalid(&format!(
                "found no vector [{}] in the source of document [{}]",
                self.field, hit.id
            ))
        })
    }
}

struct Candidate<'v> {
    hit: (String, Hit),
    vector: Point<'v>,
    /// Its highest similarity with a selected hit.
    similarity: f32,
}
