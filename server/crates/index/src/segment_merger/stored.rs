//! Merges stored fields, in the format that [`crate::doc_store`] describes.
//!
//! A block without deleted documents is copied as it is. tantivy copies only whole segments without
//! deletes, and reads such a segment twice: once to have it verified, and once to copy it.

use crate::doc_store::{DocStore, FOOTER_BYTES, LZ4, UNCOMPRESSED, ZSTD, document_bytes};
use crate::vint::put_number;
use std::io::{self, Write as _};
use tantivy::directory::{TerminatingWrite as _, WritePtr};
use tantivy::index::SegmentComponent;
use tantivy::store::Compressor;
use tantivy::{DocId, Segment, SegmentReader};

/// A source with fewer blocks is compressed anew. Otherwise each refresh would leave a short block
/// for good.
const COPIED_BLOCKS_MIN: usize = 6;

/// The checkpoints in a group of the skip index.
const GROUP_CHECKPOINTS: usize = 8;

/// The version of the format.
const VERSION: u32 = 2;

pub(super) fn merge(sources: &[SegmentReader], target: &Segment) -> tantivy::Result<()> {
    let settings = target.index().settings();
    let mut writer = BlockWriter {
        file: target.open_write(SegmentComponent::Store)?,
        compressor: settings.docstore_compression,
        block_bytes: settings.docstore_blocksize,
        block: Vec::new(),
        offsets: Vec::new(),
        written: Vec::new(),
    };

    for source in sources {
        let store = DocStore::open(source.open_read(SegmentComponent::Store)?)?;
        let blocks = store.blocks()?;
        let may_copy =
            blocks.len() >= COPIED_BLOCKS_MIN && store.compression() == writer.compression();
        for (docs, bytes) in blocks {
            let live = docs.clone().filter(|doc| !source.is_deleted(*doc));
            let live_count = live.clone().count();
            if may_copy && live_count == docs.len() {
                writer.end_block()?;
                writer.write_block(&store.compressed(bytes)?, docs.end - docs.start)?;
            } else if live_count > 0 {
                let block = store.decompress(bytes)?;
                for doc in live {
                    writer.add(document_bytes(&block, (doc - docs.start) as usize)?)?;
                }
            }
        }
    }

    if writer.close()? != sources.iter().map(SegmentReader::num_docs).sum::<DocId>() {
        return Err(io::Error::new(
            io::ErrorKind::InvalidData,
            "a doc store lacks documents of its segment",
        )
        .into());
    }
    Ok(())
}

/// How many documents and bytes a block has, or a group of checkpoints.
#[derive(Clone, Copy, Default)]
struct Extent {
    docs: DocId,
    bytes: u64,
}

struct BlockWriter {
    file: WritePtr,
    compressor: Compressor,
    block_bytes: usize,
    /// The documents of the open block, and where each begins.
    block: Vec<u8>,
    offsets: Vec<u32>,
    written: Vec<Extent>,
}

impl BlockWriter {
    fn compression(&self) -> u8 {
        match self.compressor {
            Compressor::None => UNCOMPRESSED,
            Compressor::Lz4 => LZ4,
            Compressor::Zstd(_) => ZSTD,
        }
    }

    fn add(&mut self, document: &[u8]) -> io::Result<()> {
        self.offsets.push(self.block.len() as u32);
        self.block.extend_from_slice(document);
        // tantivy ends its blocks at the same size.
        if self.block.len() + self.offsets.len() * size_of::<u64>() > self.block_bytes {
            self.end_block()
        } else {
            Ok(())
        }
    }

    fn end_block(&mut self) -> io::Result<()> {
        let docs = self.offsets.len() as DocId;
        if docs == 0 {
            return Ok(());
        }
        self.block.extend(
            self.offsets
                .drain(..)
                .chain([docs])
                .flat_map(u32::to_le_bytes),
        );
        let length = (self.block.len() as u32).to_le_bytes();
        let compressed = match self.compressor {
            Compressor::None => self.block.clone(),
            Compressor::Lz4 => {
                let mut compressed =
                    vec![0; lz4_flex::block::get_maximum_output_size(self.block.len())];
                let written = lz4_flex::compress_into(&self.block, &mut compressed)
                    .map_err(|error| io::Error::other(error.to_string()))?;
                [&length, &compressed[..written]].concat()
            }
            Compressor::Zstd(zstd) => {
                let level = zstd
                    .compression_level
                    .unwrap_or(zstd::DEFAULT_COMPRESSION_LEVEL);
                [
                    &length,
                    zstd::bulk::compress(&self.block, level)?.as_slice(),
                ]
                .concat()
            }
        };
        self.block.clear();
        self.write_block(&compressed, docs)
    }

    fn write_block(&mut self, compressed: &[u8], docs: DocId) -> io::Result<()> {
        self.written.push(Extent {
            docs,
            bytes: compressed.len() as u64,
        });
        self.file.write_all(compressed)
    }

    /// Ends the file, and returns the number of its documents.
    fn close(mut self) -> io::Result<DocId> {
        self.end_block()?;
        self.file.write_all(&skip_index(&self.written))?;

        let mut footer = VERSION.to_le_bytes().to_vec();
        footer.extend(
            self.written
                .iter()
                .map(|block| block.bytes)
                .sum::<u64>()
                .to_le_bytes(),
        );
        footer.push(self.compression());
        footer.resize(FOOTER_BYTES, 0);
        self.file.write_all(&footer)?;
        self.file.terminate()?;
        Ok(self.written.iter().map(|block| block.docs).sum())
    }
}

/// Returns the skip index of `blocks`. Each layer has a checkpoint for each group of the one below
/// it, and the top one is a single group.
fn skip_index(blocks: &[Extent]) -> Vec<u8> {
    let mut layers = Vec::new();
    let mut checkpoints = blocks.to_vec();
    while !checkpoints.is_empty() {
        let mut layer = Vec::new();
        let mut groups = Vec::new();
        let mut before = Extent::default();
        for group in checkpoints.chunks(GROUP_CHECKPOINTS) {
            let start = layer.len();
            let first_doc = before.docs;
            [group.len() as u64, before.docs.into(), before.bytes]
                .into_iter()
                .for_each(|number| put_number(&mut layer, number));
            for checkpoint in group {
                put_number(&mut layer, checkpoint.docs.into());
                put_number(&mut layer, checkpoint.bytes);
                before.docs += checkpoint.docs;
                before.bytes += checkpoint.bytes;
            }
            groups.push(Extent {
                docs: before.docs - first_doc,
                bytes: (layer.len() - start) as u64,
            });
        }
        layers.push(layer);
        checkpoints = if groups.len() > 1 { groups } else { Vec::new() };
    }

    let mut index = Vec::new();
    put_number(&mut index, layers.len() as u64);
    let mut end = 0;
    for layer in layers.iter().rev() {
        end += layer.len() as u64;
        put_number(&mut index, end);
    }
    index.extend(layers.into_iter().rev().flatten());
    index
}
