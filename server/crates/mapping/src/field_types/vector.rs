//! The values of `knn_vector` fields.

use super::values::{java_parse_double, not_numeric};
use serde::{Deserialize, Serialize};
use tandem_common::error::{Error, Result};
use tandem_common::json::{Node, NodeValue};

/// How the distance of two vectors is measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SpaceType {
    /// The squared Euclidean distance.
    L2,
    /// The sum of the absolute differences.
    L1,
    /// The greatest absolute difference.
    Linf,
    /// The cosine of the angle.
    Cosine,
    /// The dot product.
    InnerProduct,
    /// The number of bits that differ.
    Hamming,
}

impl SpaceType {
    /// Parses the value of `space_type`.
    ///
    /// # Errors
    /// The name is unknown.
    pub fn from_name(name: &str) -> Result<Self> {
        let all = [
            Self::L2,
            Self::Cosine,
            Self::L1,
            Self::Linf,
            Self::InnerProduct,
            Self::Hamming,
        ];
        all.into_iter()
            .find(|space| space.name().eq_ignore_ascii_case(name))
            .ok_or_else(|| {
                Error::illegal_argument(format!(
                    "Unable to find space: {name} . Valid values are: [{}]",
                    all.map(Self::name).join(", ")
                ))
            })
    }

    /// OpenSearch's name.
    pub fn name(self) -> &'static str {
        match self {
            Self::L2 => "l2",
            Self::L1 => "l1",
            Self::Linf => "linf",
            Self::Cosine => "cosinesimil",
            Self::InnerProduct => "innerproduct",
            Self::Hamming => "hamming",
        }
    }
}

/// The type of a vector's elements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VectorDataType {
    /// 32-bit floats.
    Float,
    /// Integers from -128 to 127.
    Byte,
    /// Bits, sent eight at a time as integers from -128 to 127.
    Binary,
}

impl VectorDataType {
    /// Parses the value of `data_type`.
    ///
    /// # Errors
    /// The name is unknown.
    pub fn from_name(name: &str) -> Result<Self> {
        let found = [Self::Float, Self::Byte, Self::Binary]
            .into_iter()
            .find(|known| known.name().eq_ignore_ascii_case(name));
        found.ok_or_else(|| {
            Error::illegal_argument("Invalid value provided for [data_type] field. Supported values are [binary,byte,float]")
        })
    }

    /// OpenSearch's name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Float => "float",
            Self::Byte => "byte",
            Self::Binary => "binary",
        }
    }
}

/// The library that the mapping names. It decides which parameters are accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VectorEngine {
    /// The default.
    Faiss,
    /// Has no `ef_search` in the mapping.
    Lucene,
    /// Has no encoders, and also builds graphs for `l1` and `linf`. OpenSearch 3 refuses it, but
    /// client libraries name it by default.
    Nmslib,
}

impl VectorEngine {
    /// OpenSearch's name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Faiss => "faiss",
            Self::Lucene => "lucene",
            Self::Nmslib => "nmslib",
        }
    }
}

/// The precision of the elements that a search compares before it rescores.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Quantization {
    /// 32-fold compression.
    Bits1,
    /// 4-fold compression.
    Bits8,
    /// 2-fold compression.
    Bits16,
}

/// The parameters of a `knn_vector` field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VectorOptions {
    /// As in the mapping: bits for binary vectors. See [`VectorOptions::elements`].
    pub dimension: usize,
    /// The measure of distance.
    pub space: SpaceType,
    /// The type of the elements.
    pub data_type: VectorDataType,
    /// The links per node of the graph.
    pub m: usize,
    /// The candidates kept while the graph is built.
    pub ef_construction: usize,
    /// The candidates kept while the graph is searched, if the mapping sets it.
    pub ef_search: Option<usize>,
    /// The library that the mapping names.
    pub engine: VectorEngine,
    /// What `mode`, `compression_level` or the encoder asks for.
    pub quantization: Option<Quantization>,
}

impl VectorOptions {
    /// The length of a vector as it is sent and indexed.
    pub fn elements(&self) -> usize {
        if self.data_type == VectorDataType::Binary {
            self.dimension / 8
        } else {
            self.dimension
        }
    }

    /// Checks the vector of a document or query.
    ///
    /// # Errors
    /// Its length or an element is wrong, or it is zero and the space measures angles.
    pub fn check(&self, vector: &[f32]) -> Result<()> {
        self.check_elements(vector)?;
        if self.space == SpaceType::Cosine && vector.iter().all(|element| *element == 0.0) {
            return Err(Error::illegal_argument(
                "zero vector is not supported when space type is [cosinesimil]",
            ));
        }
        Ok(())
    }

    /// As [`VectorOptions::check`], for any space.
    ///
    /// # Errors
    /// Its length or an element is wrong.
    pub fn check_elements(&self, vector: &[f32]) -> Result<()> {
        if let Some(element) = vector.iter().find(|element| !element.is_finite()) {
            let what = if element.is_nan() { "NaN" } else { "infinity" };
            return Err(Error::illegal_argument(format!(
                "KNN vector values cannot be {what}"
            )));
        }
        if self.data_type != VectorDataType::Float
            && let Some(element) = vector
                .iter()
                .find(|element| f32::from(**element as i8) != **element)
        {
            let name = self.data_type.name();
            let what = if element.fract() == 0.0 {
                "not within in the byte range [-128, 127]"
            } else {
                "floats instead of byte integers"
            };
            let reason = format!(
                "[data_type] field was set as [{name}] in index mapping. But, KNN vector values are {what}"
            );
            return Err(Error::illegal_argument(reason));
        }
        if vector.len() == self.elements() {
            return Ok(());
        }
        let (problem, given) = match self.data_type {
            VectorDataType::Binary => (
                "The dimension of the binary vector must be 8 times the length of the provided vector",
                vector.len() * 8,
            ),
            _ => ("Vector dimension mismatch", vector.len()),
        };
        Err(Error::illegal_argument(format!(
            "{problem}. Expected: {}, Given: {given}",
            self.dimension
        )))
    }
}

/// Reads a number, or a string that holds one, as a 32-bit float.
pub(super) fn read_float(node: &Node<'_>, source: &[u8]) -> Result<f32> {
    match &node.value {
        NodeValue::Number(text) => text.parse().map_err(|_| Error::NumberFormat {
            input: (*text).to_owned(),
        }),
        NodeValue::Text(text) => java_parse_double(text)
            .map(|number| number as f32)
            .ok_or_else(|| Error::NumberFormat {
                input: text.to_string(),
            }),
        _ => Err(not_numeric(node, source)),
    }
}

/// Reads the elements of a vector. Strings and objects have none.
pub(crate) fn read_vector(node: &Node<'_>, source: &[u8]) -> Result<Vec<f32>> {
    let items = match &node.value {
        NodeValue::Array(items) => items.as_slice(),
        NodeValue::Number(_) => std::slice::from_ref(node),
        _ => &[],
    };
    let mut vector = Vec::with_capacity(items.len());
    for item in items {
        vector.push(read_float(item, source)?);
    }
    Ok(vector)
}

/// Packs two elements into each `u64`, the first in the low half. An odd last element is padded
/// with zero.
pub(crate) fn pack_vector(vector: &[f32]) -> Box<[u64]> {
    vector
        .chunks(2)
        .map(|pair| {
            pair.iter()
                .rev()
                .fold(0, |word, element| word << 32 | u64::from(element.to_bits()))
        })
        .collect()
}
