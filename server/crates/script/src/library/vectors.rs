//! The vector functions of the k-NN plugin.

use crate::fault::{Flow, throw};
use crate::{Value, budget};

/// Independent sums, which the compiler turns into SIMD.
const LANES: usize = 8;

/// The function with this signature.
pub(crate) fn named(name: &str, arity: usize) -> Option<&'static str> {
    let names = [
        "l2Squared",
        "l1Norm",
        "lInfNorm",
        "innerProduct",
        "cosineSimilarity",
        "hamming",
    ];
    names
        .into_iter()
        .find(|known| *known == name && (arity == 2 || (arity == 3 && name == "cosineSimilarity")))
}

/// The last query vector as floats.
#[derive(Debug, Default)]
pub(crate) struct QueryVector {
    list: Value,
    version: usize,
    floats: Vec<f32>,
}

impl QueryVector {
    pub(crate) fn floats(&mut self, list: Value) -> Flow<&[f32]> {
        let version = list.row()?.version();
        if !self.list.is_same(&list) || self.version != version {
            let floats = list
                .elements()?
                .iter()
                .map(|number| number.double().map(|number| number as f32))
                .collect::<Flow<_>>()?;
            *self = QueryVector {
                list,
                version,
                floats,
            };
        }
        Ok(&self.floats)
    }
}

/// `squared_length` is that of the query vector, if the script gives it.
pub(crate) fn apply(
    function: &str,
    query: &[f32],
    vector: &[f32],
    squared_length: Option<f64>,
) -> Flow<f32> {
    if query.len() != vector.len() {
        throw!(
            IllegalArgument,
            "query vector dimension mismatch. Expected: {}, Given: {}",
            vector.len(),
            query.len()
        );
    }
    budget::steps(query.len() / 4)?;
    let product = |a, b| sum(a, b, |a, b| a * b);
    Ok(match function {
        "l2Squared" => sum(query, vector, |a, b| (a - b) * (a - b)),
        "l1Norm" => sum(query, vector, |a, b| (a - b).abs()),
        "lInfNorm" => query
            .iter()
            .zip(vector)
            .map(|(a, b)| (a - b).abs())
            .fold(0.0, f32::max),
        "hamming" => query
            .iter()
            .zip(vector)
            .map(|(a, b)| ((*a as i32 ^ *b as i32) as u8).count_ones())
            .sum::<u32>() as f32,
        "innerProduct" => product(query, vector),
        _ => {
            // The products of very large or very small elements need double precision.
            let product = |a, b| {
                Some(product(a, b))
                    .filter(|sum| sum.is_normal())
                    .map_or_else(|| wide_product(a, b), f64::from)
            };
            let lengths =
                squared_length.unwrap_or_else(|| product(query, query)) * product(vector, vector);
            if lengths == 0.0 {
                0.0
            } else {
                (product(query, vector) / lengths.sqrt()) as f32
            }
        }
    })
}

fn wide_product(a: &[f32], b: &[f32]) -> f64 {
    a.iter()
        .zip(b)
        .map(|(a, b)| f64::from(*a) * f64::from(*b))
        .sum()
}

fn sum(a: &[f32], b: &[f32], term: impl Fn(f32, f32) -> f32) -> f32 {
    let (a, a_rest) = a.as_chunks::<LANES>();
    let (b, b_rest) = b.as_chunks::<LANES>();
    let sums = a.iter().zip(b).fold([0.0; LANES], |sums, (a, b)| {
        std::array::from_fn(|lane| sums[lane] + term(a[lane], b[lane]))
    });
    sums.into_iter()
        .chain(a_rest.iter().zip(b_rest).map(|(a, b)| term(*a, *b)))
        .sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extreme_vectors_of_one_direction_have_a_cosine_of_one() {
        for (query, element) in [(1.0, 1e20), (1.0, 1e-30), (1e20, 1e20), (1e-30, 1e-30)] {
            let cosine = apply("cosineSimilarity", &[query; 2], &[element; 2], None);
            assert!(
                cosine.is_ok_and(|cosine| (cosine - 1.0).abs() < 1e-6),
                "{query} and {element}"
            );
        }
    }
}
