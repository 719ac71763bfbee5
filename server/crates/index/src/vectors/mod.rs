//! The vectors of `knn_vector` fields, and their HNSW graphs.
//!
//! - *What it is*: two more files per segment, `.vec` and `.hnsw`, which are memory-mapped,
//!   checksummed and copied like tantivy's own.
//! - *Types to know*: [`SegmentVectors`] reads them, [`VectorsWriter`] writes them,
//!   [`VectorsPlugin`] merges them.
//! - **Invariants**: a document has at most one vector per field, and ordinals rise with doc ids. A
//!   segment without vectors has neither file. The exact elements are always kept, and may be the
//!   only copy of a vector. Graphs and quantized codes are optional: each copy builds its own, and
//!   an exact search is always a correct substitute.
//! - *How it fails*: as the refresh or merge that writes the files.
//! - *How it is tested*: recall against an exact search in `tests.rs`; merges, deletes and restarts
//!   by the cluster tests.

mod base;
mod builder;
mod file;
mod graph;
mod kernels;
mod lookup;
mod points;
mod quantizer;
mod reader;
mod rescore;
mod space;
#[cfg(test)]
mod tests;
pub mod usage;
mod writer;

pub use graph::Neighbor;
pub(crate) use lookup::VectorLookup;
pub use reader::SegmentVectors;
pub use rescore::Wanted;
pub use rescore::cut_after_ties;
pub use space::Point;
pub use space::distance;
pub use space::score;
pub use space::squared_norm;
pub use writer::EXTENSIONS;
pub use writer::VectorsPlugin;
pub use writer::VectorsWriter;
pub use writer::has_vectors;
