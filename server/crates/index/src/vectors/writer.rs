//! Writes the vector files of new and of merged segments.

use super::base::Base;
use super::builder::build;
use super::file::{
    Encoding, FieldInfo, GRAPHS, SectionWriter, VECTORS, component, verified_sections,
};
use super::quantizer::Quantizer;
use super::reader::SegmentVectors;
use crate::index_document::{IndexDocument, IndexValue};
use crate::schema::ShardSchema;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tandem_mapping::field_types::{Quantization, VectorDataType, VectorOptions};
use tantivy::{
    DocId, PluginMergeContext, PluginWriter, PluginWriterContext, Segment, SegmentPlugin,
    SegmentReader, TantivyError,
};

/// The extensions of a segment's vector files.
pub const EXTENSIONS: [&str; 2] = [VECTORS, GRAPHS];

/// With fewer vectors, a graph search would visit most of them.
const GRAPH_VECTORS_MIN: usize = 1_000;
/// Larger values of `m` and `ef_construction` cost memory and time, and no longer improve recall.
const M_MAX: usize = 128;
const EF_CONSTRUCTION_MAX: usize = 4_096;
/// Shorter vectors are compared about as quickly as their codes.
const SCREENED_WIDTH_MIN: usize = 256;
/// Shorter vectors get 8 bits instead of one, which would say too little about them.
const ONE_BIT_WIDTH_MIN: usize = 64;
/// The centroid is the mean of at most this many vectors.
const CENTROID_SAMPLE: usize = 4_096;

fn vector_fields(schema: &ShardSchema) -> impl Iterator<Item = FieldInfo> {
    (0..)
        .zip(schema.mapping().leaves())
        .filter_map(|(number, leaf)| {
            let options = leaf.options().vector.as_ref()?;
            let m = options.m.clamp(2, M_MAX);
            let info = FieldInfo {
                field: schema.leaf_field(number)?.field_id(),
                width: options.elements(),
                space: options.space,
                m,
                ef_construction: options.ef_construction.clamp(m, EF_CONSTRUCTION_MAX),
                encoding: Encoding::Floats,
            };
            Some(if schema.mapping().compact_vectors() {
                FieldInfo {
                    encoding: compact_encoding(info, options),
                    ..info
                }
            } else {
                info
            })
        })
}

fn compact_encoding(info: FieldInfo, options: &VectorOptions) -> Encoding {
    if options.data_type != VectorDataType::Float {
        return Encoding::Bytes;
    }
    if !info.is_dot_based() {
        return Encoding::Floats;
    }
    match options.quantization {
        Some(Quantization::Bits1) if info.width < ONE_BIT_WIDTH_MIN => {
            Encoding::Quantized(Quantization::Bits8)
        }
        Some(quantization) => Encoding::Quantized(quantization),
        None if info.width >= SCREENED_WIDTH_MIN => Encoding::Screened,
        None => Encoding::Floats,
    }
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
        Self {
            fields: vector_fields(schema)
                .map(|info| Buffered {
                    info,
                    float_bits: Vec::new(),
                    docs: Vec::new(),
                })
                .collect(),
            plugin,
        }
    }

    /// Adds the vectors of a document, in which each value holds two floats.
    pub fn add(&mut self, doc: DocId, document: &IndexDocument) {
        for Buffered {
            info,
            float_bits,
            docs,
        } in &mut self.fields
        {
            let Some((_, values)) = document
                .fields()
                .find(|(field, _)| field.field_id() == info.field)
            else {
                continue;
            };
            let pairs = values.iter().filter_map(|(_, value)| {
                if let IndexValue::Unsigned(pair) = value {
                    Some(*pair)
                } else {
                    None
                }
            });
            float_bits.extend(pairs.flat_map(|pair| [pair as u32, (pair >> 32) as u32]));
            docs.push(doc);
            float_bits.resize(docs.len() * info.width, 0);
        }
    }

    /// Returns the memory that the vectors take.
    pub fn bytes(&self) -> usize {
        self.fields
            .iter()
            .map(|field| 4 * (field.float_bits.len() + field.docs.len()))
            .sum()
    }

    /// Writes the vectors and their graphs.
    pub fn finish(mut self, segment: &Segment) -> tantivy::Result<()> {
        self.fields.retain(|field| !field.docs.is_empty());
        if self.fields.is_empty() {
            return Ok(());
        }
        let mut file = SectionWriter::create(segment, VECTORS)?;
        for Buffered {
            info,
            float_bits,
            docs,
        } in self.fields
        {
            let rows: Vec<_> = float_bits
                .chunks(info.width)
                .map(|bits| info.to_row(bytemuck::cast_slice(bits)))
                .collect();
            self.plugin.write_field(&mut file, info, &rows, &docs)?;
        }
        file.finish()?;
        self.plugin.write_graphs(segment, &BTreeMap::new())
    }
}

/// Writes and merges vector files. As a plugin, it names them to tantivy.
pub struct VectorsPlugin {
    /// A graph is abandoned once this is false.
    can_write: Box<dyn Fn() -> bool + Send + Sync>,
    /// The minimum number of vectors for a graph, from the index settings.
    graph_threshold: Arc<AtomicUsize>,
}

impl VectorsPlugin {
    /// Creates the plugin.
    pub fn new(
        can_write: impl Fn() -> bool + Send + Sync + 'static,
        graph_threshold: &Arc<AtomicUsize>,
    ) -> Self {
        Self {
            can_write: Box::new(can_write),
            graph_threshold: Arc::clone(graph_threshold),
        }
    }

    fn needs_graph(&self, vectors: usize) -> bool {
        vectors
            >= self
                .graph_threshold
                .load(Ordering::Relaxed)
                .max(GRAPH_VECTORS_MIN)
    }

    /// Writes the vector files of `target` from the live documents of `readers`.
    pub(crate) fn merge_segments(
        &self,
        readers: &[SegmentReader],
        target: &Segment,
    ) -> tantivy::Result<()> {
        let sources = readers
            .iter()
            .map(open_live_fields)
            .collect::<tantivy::Result<Vec<_>>>()?;
        let mut infos: Vec<FieldInfo> = sources
            .iter()
            .flatten()
            .map(|vectors| vectors.info)
            .collect();
        // The last one of a field counts. If the sources differ, that is one with floats, which can
        // hold the elements of all.
        infos.sort_by_key(|info| info.encoding != Encoding::Bytes);
        let mut fields: BTreeMap<u32, FieldInfo> = BTreeMap::new();
        fields.extend(infos.into_iter().map(|info| (info.field, info)));
        if fields.is_empty() {
            return Ok(());
        }
        let mut file = SectionWriter::create(target, VECTORS)?;
        let mut bases = BTreeMap::new();
        for (field, info) in fields {
            let of_field = sources
                .iter()
                .map(|all| all.iter().find(|vectors| vectors.info.field == field));
            let Concatenated { rows, docs, base } =
                concatenate(info, readers.iter().zip(of_field))?;
            self.write_field(&mut file, info, &rows, &docs)?;
            bases.extend(base.map(|base| (field, base)));
        }
        file.finish()?;
        self.write_graphs(target, &bases)
    }

    /// Writes the vectors of a field, and their codes.
    fn write_field(
        &self,
        file: &mut SectionWriter,
        info: FieldInfo,
        rows: &[Cow<'_, [u8]>],
        docs: &[DocId],
    ) -> tantivy::Result<()> {
        for row in rows {
            file.write(row)?;
        }
        file.write(bytemuck::cast_slice(docs))?;
        file.end_section(info)?;
        let needs_codes = if info.encoding == Encoding::Screened {
            self.needs_graph(rows.len())
        } else {
            rows.len() >= GRAPH_VECTORS_MIN
        };
        match info.quantization() {
            Some(quantization) if needs_codes => write_codes(file, info, quantization, rows),
            _ => Ok(()),
        }
    }

    /// Builds the graphs from the segment's vector file, so that the vectors need no heap.
    fn write_graphs(
        &self,
        segment: &Segment,
        bases: &BTreeMap<u32, Base<'_>>,
    ) -> tantivy::Result<()> {
        let mut file = SectionWriter::create(segment, GRAPHS)?;
        for vectors in SegmentVectors::from_sections(
            &verified_sections(segment.open_read(component(VECTORS)))?,
            &[],
        )? {
            let info = vectors.info;
            if self.needs_graph(vectors.docs().len()) {
                let graph = build(vectors.points(), bases.get(&info.field), &self.can_write);
                let graph = graph
                    .ok_or_else(|| TantivyError::SystemError("the index was closed".to_owned()))?;
                file.write(bytemuck::cast_slice(&graph))?;
                file.end_section(info)?;
            }
        }
        file.finish()
    }
}

fn write_codes(
    file: &mut SectionWriter,
    info: FieldInfo,
    quantization: Quantization,
    rows: &[Cow<'_, [u8]>],
) -> tantivy::Result<()> {
    let sample: Vec<&[f32]> = rows
        .iter()
        .step_by(rows.len().div_ceil(CENTROID_SAMPLE))
        .map(|row| bytemuck::cast_slice(row))
        .collect();
    let quantizer = Quantizer::from_sample(info.space, quantization, &sample);
    file.write(bytemuck::cast_slice(quantizer.centroid()))?;
    // The section stays incomplete if a vector is too large for a code. Readers then ignore it, and
    // search the exact vectors.
    for code in rows
        .iter()
        .map_while(|row| quantizer.encode(bytemuck::cast_slice(row)))
    {
        file.write(&code)?;
    }
    file.end_section(info)
}

impl SegmentPlugin for VectorsPlugin {
    fn extensions(&self) -> &[&str] {
        &EXTENSIONS
    }

    fn create_writer(&self, _: &PluginWriterContext<'_>) -> tantivy::Result<Box<dyn PluginWriter>> {
        Err(TantivyError::InternalError(
            "the engine writes new segments, not tantivy".to_owned(),
        ))
    }

    fn merge(&self, merge: PluginMergeContext<'_>) -> tantivy::Result<()> {
        self.merge_segments(merge.readers, merge.target_segment)
    }
}

/// Opens the fields that have a live vector. The others may be from a mapping that a resync has
/// replaced.
fn open_live_fields(reader: &SegmentReader) -> tantivy::Result<Vec<SegmentVectors>> {
    let mut fields = SegmentVectors::open(reader)?;
    // Both files are always written together. A merge without the vectors would lose them for good.
    if fields.is_empty() && reader.open_read(component(GRAPHS)).is_ok() {
        reader.open_read(component(VECTORS))?;
    }
    fields.retain(|vectors| vectors.docs().iter().any(|doc| !reader.is_deleted(*doc)));
    Ok(fields)
}

/// The live vectors of a field in the sources of a merge.
#[derive(Default)]
struct Concatenated<'v> {
    rows: Vec<Cow<'v, [u8]>>,
    docs: Vec<DocId>,
    /// The graph that saves the most insertions.
    base: Option<Base<'v>>,
}

/// Lists the vectors of the live documents, which tantivy numbers in this order.
fn concatenate<'v>(
    info: FieldInfo,
    sources: impl Iterator<Item = (&'v SegmentReader, Option<&'v SegmentVectors>)>,
) -> tantivy::Result<Concatenated<'v>> {
    let mut merged = Concatenated::default();
    let mut next_doc = 0;
    for (reader, vectors) in sources {
        let first_doc = next_doc;
        next_doc += reader.num_docs();
        let Some(vectors) = vectors else { continue };
        if vectors.info.width != info.width {
            return Err(TantivyError::InternalError(
                "the vectors of a field differ in length between segments".to_owned(),
            ));
        }
        let first = merged.docs.len() as u32;
        let mut live = Vec::new();
        for (new, old) in (first_doc..).zip(reader.doc_ids_alive()) {
            let Some(ordinal) = vectors.ordinal_of(old) else {
                continue;
            };
            merged.rows.push(convert_row(vectors, ordinal, info));
            merged.docs.push(new);
            live.push(ordinal);
        }
        if live.len() > merged.base.as_ref().map_or(0, Base::live_count)
            && let Some(base) = vectors
                .graph()
                .and_then(|(graph, entry)| Base::new(graph, entry, first, live))
        {
            merged.base = Some(base);
        }
    }
    Ok(merged)
}

/// Returns a vector in the encoding of `target`. A `byte` field may have segments that store it as
/// floats.
fn convert_row(vectors: &SegmentVectors, ordinal: u32, target: FieldInfo) -> Cow<'_, [u8]> {
    if (vectors.info.encoding == Encoding::Bytes) == (target.encoding == Encoding::Bytes) {
        Cow::Borrowed(vectors.row(ordinal))
    } else {
        Cow::Owned(target.to_row(&vectors.of_ordinal(ordinal)).into_owned())
    }
}
