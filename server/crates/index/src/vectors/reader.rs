//! The vectors of one field in one segment.

use super::file::{
    Encoding, FieldInfo, GRAPHS, Items, VECTORS, component, sections, verified_sections,
};
use super::graph::{Beam, Graph, Neighbor, Visited};
use super::points::{Codes, Points, Probe};
use super::quantizer::Quantizer;
use super::rescore::{Wanted, rescore};
use super::space::Point;
use super::usage::GRAPH_SEARCHES;
use crate::verified::LazyBytes;
use std::borrow::Cow;
use std::io;
use std::sync::atomic::AtomicU32;
use std::sync::{Arc, OnceLock};
use tandem_common::budget;
use tandem_mapping::field_types::SpaceType;
use tantivy::directory::error::OpenReadError;
use tantivy::directory::{FileSlice, OwnedBytes};
use tantivy::schema::Field;
use tantivy::{DocId, SegmentReader};

/// The smallest page of memory.
const PAGE_BYTES: usize = 4_096;
/// A candidate from the graph is rescored unless its estimate is too large by this many standard
/// errors.
const SEARCH_MARGIN: f32 = 2.0;
/// The same for a scan, which is expected to miss nothing.
const SCAN_MARGIN: f32 = 3.5;
/// A scan checks its budget once for this many vectors.
const SCAN_STEP: usize = 64;

/// The vectors of one field in one segment, and their graph.
pub struct SegmentVectors {
    pub(super) info: FieldInfo,
    rows: LazyBytes,
    docs: OwnedBytes,
    codes: Option<(Arc<Quantizer>, LazyBytes)>,
    graph: Option<LazyBytes>,
    /// See [`Points::squared_norms`]. They are in no file, so segments of every format have them.
    squared_norms: OnceLock<Box<[AtomicU32]>>,
}

impl SegmentVectors {
    /// Opens and verifies all vector fields of a segment.
    pub fn open(segment: &SegmentReader) -> tantivy::Result<Vec<Self>> {
        let [vectors, graphs] = [VECTORS, GRAPHS]
            .map(|extension| verified_sections(segment.open_read(component(extension))));
        Ok(Self::from_sections(&vectors?, &graphs?)?)
    }

    /// Opens them for searches, from the files that `open` returns for their extensions. Vectors,
    /// codes and links are verified as they are read.
    pub(crate) fn of_files(
        open: &dyn Fn(&str) -> Result<FileSlice, OpenReadError>,
    ) -> tantivy::Result<Vec<Self>> {
        Ok(Self::from_sections(
            &sections(open(VECTORS))?,
            &sections(open(GRAPHS))?,
        )?)
    }

    pub(super) fn from_sections(
        vectors: &[(FieldInfo, LazyBytes)],
        graphs: &[(FieldInfo, LazyBytes)],
    ) -> io::Result<Vec<Self>> {
        let open_field = |sections: &[(FieldInfo, LazyBytes)]| {
            let (info, section) = &sections[0];
            let count = section.len() / (info.row_bytes() + size_of::<DocId>());
            let rows = section.slice(0..count * info.row_bytes());
            let docs = section.slice(rows.len()..section.len()).read_all()?;
            let codes = sections
                .get(1)
                .map(|(_, section)| read_codes(*info, section, count))
                .transpose()?
                .flatten();
            let graph = graphs
                .iter()
                .find(|(other, _)| other.field == info.field)
                .map(|(_, graph)| graph.clone());
            Ok(Self {
                info: *info,
                rows,
                docs,
                codes,
                graph,
                squared_norms: OnceLock::new(),
            })
        };
        vectors
            .chunk_by(|a, b| a.0.field == b.0.field)
            .map(open_field)
            .collect()
    }

    /// Returns the field.
    pub fn field(&self) -> Field {
        Field::from_field_id(self.info.field)
    }

    /// Whether searches compare codes, and read exact vectors only for rescoring.
    pub fn is_quantized(&self) -> bool {
        self.codes.is_some() && matches!(self.info.encoding, Encoding::Quantized(_))
    }

    /// Returns the parts that searches need in memory, besides the doc ids.
    fn sections(&self) -> impl Iterator<Item = &LazyBytes> {
        let rows = if self.is_quantized() {
            None
        } else {
            Some(&self.rows)
        };
        [
            rows,
            self.codes.as_ref().map(|(_, codes)| codes),
            self.graph.as_ref(),
        ]
        .into_iter()
        .flatten()
    }

    /// Returns the memory that searches need.
    pub(super) fn bytes(&self) -> u64 {
        self.sections()
            .map(|section| section.len() as u64)
            .sum::<u64>()
            + self.docs.len() as u64
    }

    /// Reads one byte of each page.
    pub(super) fn warm(&self) -> io::Result<()> {
        for section in self.sections() {
            for start in (0..section.len()).step_by(PAGE_BYTES) {
                budget::tick();
                std::hint::black_box(section.read(start..start + 1)?[0]);
            }
        }
        Ok(())
    }

    /// Returns the doc id of each ordinal.
    pub fn docs(&self) -> &[DocId] {
        bytemuck::cast_slice(&self.docs)
    }

    /// Returns the vector of a document, if it has one.
    pub fn of_doc(&self, doc: DocId) -> Option<Cow<'_, [f32]>> {
        self.ordinal_of(doc).map(|ordinal| self.of_ordinal(ordinal))
    }

    /// Like [`Self::of_doc`], for computing a distance. Bytes are converted to floats in `buffer`.
    pub fn point_of_doc<'p>(&'p self, doc: DocId, buffer: &'p mut Vec<f32>) -> Option<Point<'p>> {
        let ordinal = self.ordinal_of(doc)?;
        if self.info.encoding != Encoding::Bytes {
            return Some(self.points().point(ordinal));
        }
        *buffer = self.of_ordinal(ordinal).into_owned();
        Some(Point {
            floats: buffer,
            squared_norm: None,
        })
    }

    /// Returns the ordinal of the vector of a document, if it has one.
    pub fn ordinal_of(&self, doc: DocId) -> Option<u32> {
        let docs = self.docs();
        if docs.get(doc as usize) == Some(&doc) {
            Some(doc)
        } else {
            docs.binary_search(&doc).ok().map(|ordinal| ordinal as u32)
        }
    }

    /// Returns the vector with this ordinal.
    pub fn of_ordinal(&self, ordinal: u32) -> Cow<'_, [f32]> {
        self.info.to_floats(self.row(ordinal))
    }

    pub(super) fn row(&self, ordinal: u32) -> &[u8] {
        Items::new(&self.rows).get(ordinal, self.info.row_bytes())
    }

    /// Returns how many squared norms searches keep.
    fn norms(&self) -> usize {
        let keeps_norms = self.info.space == SpaceType::Cosine
            && self.info.encoding != Encoding::Bytes
            && !self.is_quantized();
        if keeps_norms { self.docs().len() } else { 0 }
    }

    /// Returns the memory that the norms take from the first search on.
    pub(crate) fn norms_bytes(&self) -> usize {
        self.norms() * size_of::<AtomicU32>()
    }

    /// Returns another reader of the same bytes, which has no norms yet.
    pub(crate) fn without_norms(&self) -> Self {
        let Self {
            info,
            rows,
            docs,
            codes,
            graph,
            squared_norms: _,
        } = self;
        Self {
            info: *info,
            rows: rows.clone(),
            docs: docs.clone(),
            codes: codes.clone(),
            graph: graph.clone(),
            squared_norms: OnceLock::new(),
        }
    }

    pub(super) fn points(&self) -> Points<'_> {
        let squared_norms = self
            .squared_norms
            .get_or_init(|| (0..self.norms()).map(|_| AtomicU32::new(0)).collect());
        let codes = self
            .codes
            .as_ref()
            .map(|(quantizer, bytes)| Codes::new(quantizer, Items::new(bytes)));
        Points {
            info: self.info,
            rows: Items::new(&self.rows),
            codes,
            squared_norms,
        }
    }

    pub(super) fn graph(&self) -> Option<(Graph<'_, u32>, u32)> {
        Graph::read(self.points(), self.graph.as_ref()?)
    }

    /// Compares the query with each of the `accepted` ordinals. Returns at least the wanted ones,
    /// with exact distances and in any order.
    pub fn scan(
        &self,
        query: &[f32],
        accepted: &mut dyn Iterator<Item = u32>,
        wanted: &Wanted<'_>,
    ) -> Vec<Neighbor> {
        let points = self.points();
        let probe = Probe::new(
            Points {
                codes: points.quantized(),
                ..points
            },
            query,
        );
        let mut found = Vec::new();
        let mut ordinals: Vec<u32> = Vec::new();
        loop {
            budget::tick();
            budget::check_slice();
            ordinals.clear();
            ordinals.extend((&mut *accepted).take(SCAN_STEP));
            if ordinals.is_empty() {
                break;
            }
            probe.measure(&mut ordinals, None, &mut found);
        }
        if probe.needs_rescoring() {
            rescore(&probe, found, wanted, SCAN_MARGIN)
        } else {
            found
        }
    }

    /// Searches the graph for the `ef` nearest accepted vectors. Returns at least the wanted ones
    /// among them, with exact distances and nearest first. `None` without a graph, if it leads to
    /// fewer, or after `visits_max` vectors.
    pub fn search(
        &self,
        query: &[f32],
        ef: usize,
        accepts: &dyn Fn(u32) -> bool,
        visits_max: usize,
        wanted: &Wanted<'_>,
    ) -> Option<Vec<Neighbor>> {
        // Deleted vectors may be from a mapping that a resync has replaced.
        if query.len() != self.info.width {
            return None;
        }
        let (graph, entry) = self.graph()?;
        GRAPH_SEARCHES.count();
        let probe = Probe::new(graph.points, query);
        let mut visited = Visited::new(self.docs().len());
        let starts = graph.descend(&probe, entry, 0, &mut visited);
        let beam = Beam {
            probe: &probe,
            ef,
            accepts,
            visits_max,
        };
        let nearest = graph
            .search_level(&beam, &starts, 0, &mut visited)
            .filter(|nearest| nearest.len() == ef)?;
        if !probe.needs_rescoring() {
            return Some(nearest);
        }
        // A near vector with a poor estimate is not among the nearest, but the search has probably
        // passed it.
        visited.measured.retain(|found| accepts(found.ordinal));
        Some(rescore(&probe, visited.measured, wanted, SEARCH_MARGIN))
    }
}

fn read_codes(
    info: FieldInfo,
    section: &LazyBytes,
    count: usize,
) -> io::Result<Option<(Arc<Quantizer>, LazyBytes)>> {
    let Some(quantization) = info.quantization() else {
        return Ok(None);
    };
    if section.len() < info.row_bytes() {
        return Ok(None);
    }
    let centroid: &[f32] = bytemuck::cast_slice(section.read(0..info.row_bytes())?);
    let quantizer = Quantizer::new(info.space, quantization, centroid.to_vec());
    let codes = section.slice(info.row_bytes()..section.len());
    Ok((codes.len() == count * quantizer.code_bytes()).then_some((Arc::new(quantizer), codes)))
}
