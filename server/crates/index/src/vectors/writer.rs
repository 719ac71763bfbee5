//! Writes the vector files of new and of merged segments.

use super::builder::{Base, build};
use super::file::{FieldInfo, GRAPHS, SectionWriter, VECTORS, component, sections};
use super::reader::SegmentVectors;
use crate::index_document::{IndexDocument, IndexValue};
use crate::schema::ShardSchema;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tantivy::{DocId, PluginMergeContext, PluginWriter, PluginWriterContext, Segment, SegmentPlugin, SegmentReader, TantivyError};

/// The extensions of a segment's vector files.
pub const EXTENSIONS: [&str; 2] = [VECTORS, GRAPHS];

/// With fewer vectors, a graph search would visit most of them.
const GRAPH_VECTORS_MIN: usize = 1_000;
/// Larger values of `m` and `ef_construction` cost memory and time, and no longer improve recall.
const M_MAX: usize = 128;
const EF_CONSTRUCTION_MAX: usize = 4_096;

fn vector_fields(schema: &ShardSchema) -> impl Iterator<Item = FieldInfo> {
    (0..).zip(schema.mapping().leaves()).filter_map(|(number, leaf)| {
        let options = leaf.options().vector.as_ref()?;
        let m = options.m.clamp(2, M_MAX);
        Some(FieldInfo {
            field: schema.leaf_field(number)?.field_id(),
            width: options.elements(),
            space: options.space,
            m,
            ef_construction: options.ef_construction.clamp(m, EF_CONSTRUCTION_MAX),
        })
    })
}

/// Whether the schema has a vector field.
pub fn has_vectors(schema: &ShardSchema) -> bool {
    vector_fields(schema).next().is_some()
}

/// Buffers the vectors of the open segment.
pub struct VectorsWriter {
    fields: Vec<Buffered>,
    plugin: VectorsPlugin,
}

struct Buffered {
    info: FieldInfo,
    float_bits: Vec<u32>,
    docs: Vec<DocId>,
}

impl VectorsWriter {
    /// Starts the vectors of a new segment.
    pub fn new(schema: &ShardSchema, plugin: VectorsPlugin) -> Self {
        Self { fields: vector_fields(schema).map(|info| Buffered { info, float_bits: Vec::new(), docs: Vec::new() }).collect(), plugin }
    }

    /// Adds the vectors of a document, in which each value holds two floats.
    pub fn add(&mut self, doc: DocId, document: &IndexDocument) {
        for Buffered { info, float_bits, docs } in &mut self.fields {
            let Some((_, values)) = document.fields().find(|(field, _)| field.field_id() == info.field) else { continue };
            let pairs = values.iter().filter_map(|(_, value)| if let IndexValue::Unsigned(pair) = value { Some(*pair) } else { None });
            float_bits.extend(pairs.flat_map(|pair| [pair as u32, (pair >> 32) as u32]));
            docs.push(doc);
            float_bits.resize(docs.len() * info.width, 0);
        }
    }

    /// Returns the memory that the vectors take.
    pub fn bytes(&self) -> usize {
        self.fields.iter().map(|field| 4 * (field.float_bits.len() + field.docs.len())).sum()
    }

    /// Writes the vectors and their graphs.
    pub fn finish(mut self, segment: &Segment) -> tantivy::Result<()> {
        self.fields.retain(|field| !field.docs.is_empty());
        if self.fields.is_empty() {
            return Ok(());
        }
        let mut file = SectionWriter::create(segment, VECTORS)?;
        for Buffered { info, float_bits, docs } in self.fields {
            file.write(&float_bits)?;
            file.write(&docs)?;
            file.end_section(info)?;
        }
        file.finish()?;
        self.plugin.write_graphs(segment, &BTreeMap::new())
    }
}

/// The hook that merges the vector files when tantivy merges segments.
pub struct VectorsPlugin {
    /// A graph is abandoned once this is false.
    can_write: Box<dyn Fn() -> bool + Send + Sync>,
    /// The minimum number of vectors for a graph, from the index settings.
    graph_threshold: Arc<AtomicUsize>,
}

impl VectorsPlugin {
    /// Creates the hook for one index writer.
    pub fn new(can_write: impl Fn() -> bool + Send + Sync + 'static, graph_threshold: &Arc<AtomicUsize>) -> Self {
        Self { can_write: Box::new(can_write), graph_threshold: Arc::clone(graph_threshold) }
    }

    /// Builds the graphs from the segment's vector file, so that the vectors need no heap.
    fn write_graphs(&self, segment: &Segment, bases: &BTreeMap<u32, Base<'_>>) -> tantivy::Result<()> {
        let threshold = self.graph_threshold.load(Ordering::Relaxed).max(GRAPH_VECTORS_MIN);
        let mut file = SectionWriter::create(segment, GRAPHS)?;
        for (info, section) in sections(segment.open_read(component(VECTORS)))? {
            let vectors = SegmentVectors::without_graph(info, section);
            if vectors.docs().len() >= threshold {
                let graph = build(vectors.points(), bases.get(&info.field), &self.can_write);
                file.write(&graph.ok_or_else(|| TantivyError::SystemError("the index was closed".to_owned()))?)?;
                file.end_section(info)?;
            }
        }
        file.finish()
    }
}

impl SegmentPlugin for VectorsPlugin {
    fn extensions(&self) -> &[&str] {
        &EXTENSIONS
    }

    fn create_writer(&self, _: &PluginWriterContext<'_>) -> tantivy::Result<Box<dyn PluginWriter>> {
        Err(TantivyError::InternalError("the engine writes new segments, not tantivy".to_owned()))
    }

    fn merge(&self, merge: PluginMergeContext<'_>) -> tantivy::Result<()> {
        let sources = merge.readers.iter().map(SegmentVectors::open).collect::<tantivy::Result<Vec<_>>>()?;
        let fields: BTreeMap<_, _> = sources.iter().flatten().map(|vectors| (vectors.info.field, vectors.info)).collect();
        if fields.is_empty() {
            return Ok(());
        }
        let (mut file, mut bases) = (SectionWriter::create(merge.target_segment, VECTORS)?, BTreeMap::new());
        for (field, info) in fields {
            let of_field = sources.iter().map(|all| all.iter().find(|vectors| vectors.info.field == field));
            bases.extend(concatenate(&mut file, merge.readers.iter().zip(of_field))?.map(|base| (field, base)));
            file.end_section(info)?;
        }
        file.finish()?;
        self.write_graphs(merge.target_segment, &bases)
    }
}

/// Writes the vectors of the live documents, which tantivy numbers in this order. Returns the largest graph that lost no node.
fn concatenate<'v>(
    file: &mut SectionWriter,
    sources: impl Iterator<Item = (&'v SegmentReader, Option<&'v SegmentVectors>)>,
) -> tantivy::Result<Option<Base<'v>>> {
    let (mut docs, mut first_doc, mut bases) = (Vec::new(), 0, Vec::new());
    for (reader, vectors) in sources {
        let first = docs.len();
        for (new, old) in (first_doc..).zip(reader.doc_ids_alive()) {
            if let Some(vector) = vectors.and_then(|vectors| vectors.of_doc(old)) {
                file.write(bytemuck::cast_slice(vector))?;
                docs.push(new);
            }
        }
        first_doc += reader.num_docs();
        let whole = vectors.filter(|vectors| vectors.docs().len() == docs.len() - first);
        bases.extend(whole.and_then(SegmentVectors::graph).map(|(graph, entry)| Base { graph, entry, first: first as u32 }));
    }
    file.write(&docs)?;
    Ok(bases.into_iter().max_by_key(|base| base.graph.points.count()))
}
