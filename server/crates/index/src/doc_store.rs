//! Reads tantivy's doc store through the [block cache](crate::block_cache).
//!
//! tantivy's reader caches a number of blocks for each segment of each searcher. That is lost at every refresh, and has no bound in bytes.
//!
//! The file has compressed blocks, a skip index and a footer. A block has documents, their offsets, and their count. The skip index has
//! layers of checkpoints, each of which maps a range of documents to bytes of the next layer, and in the last layer to a block.

use crate::block_cache::{Block, CachedFile};
use crate::stored_document::StoredDocument;
use crate::vint::take_number;
use std::io;
use std::ops::Range;
use tantivy::directory::{FileSlice, OwnedBytes};
use tantivy::{DocId, HasLen as _};

/// The footer has the version (4 bytes), the offset of the skip index (8), the id of the compression (1), and padding.
const FOOTER_BYTES: usize = 28;
const UNCOMPRESSED: u8 = 0;
const LZ4: u8 = 1;
const ZSTD: u8 = 4;

/// The stored fields of one segment.
pub(crate) struct DocStore {
    blocks: FileSlice,
    layers: Vec<OwnedBytes>,
    compression: u8,
    cached: CachedFile,
}

struct Checkpoint {
    first_doc: DocId,
    bytes: Range<usize>,
}

fn malformed(part: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("{part} of a doc store is malformed"))
}

impl DocStore {
    pub(crate) fn open(file: FileSlice) -> io::Result<DocStore> {
        let end = file.len().checked_sub(FOOTER_BYTES).ok_or_else(|| malformed("the footer"))?;
        let footer = file.read_bytes_slice(end..file.len())?;
        let (mut rest, compression) = (footer.slice(4..12), footer[12]);
        let start = usize::try_from(rest.read_u64()).ok().filter(|start| *start <= end).ok_or_else(|| malformed("the footer"))?;
        let layers = split_layers(&file.read_bytes_slice(start..end)?).ok_or_else(|| malformed("the skip index"))?;
        Ok(DocStore { blocks: file.slice_to(start), layers, compression, cached: CachedFile::new() })
    }

    /// Loads a document. Blocks if its pages are not in memory.
    pub(crate) fn get(&self, doc: DocId) -> io::Result<StoredDocument> {
        let Checkpoint { first_doc, bytes } = self.seek(doc).ok_or_else(|| malformed("the skip index"))?;
        let block = self.cached.block(bytes.start, || self.decompress(bytes))?;
        document_at(&block, (doc - first_doc) as usize).and_then(StoredDocument::decode).ok_or_else(|| malformed("a block"))
    }

    fn seek(&self, doc: DocId) -> Option<Checkpoint> {
        let root = Checkpoint { first_doc: 0, bytes: 0..0 };
        let found = self.layers.iter().try_fold(root, |above, layer| find_checkpoint(layer.get(above.bytes.start..)?, doc))?;
        (found.first_doc <= doc && found.bytes.end <= self.blocks.len()).then_some(found)
    }

    fn decompress(&self, bytes: Range<usize>) -> io::Result<Block> {
        let stored = self.blocks.read_bytes_slice(bytes)?;
        if self.compression == UNCOMPRESSED {
            return Ok(Block::new(stored.to_vec()));
        }
        let (length, compressed) = stored.split_first_chunk().ok_or_else(|| malformed("a block"))?;
        let mut block = vec![0; u32::from_le_bytes(*length) as usize];
        let written = match self.compression {
            LZ4 => lz4_flex::decompress_into(compressed, &mut block).ok(),
            ZSTD => zstd::bulk::decompress_to_buffer(compressed, block.as_mut_slice()).ok(),
            _ => None,
        };
        if written == Some(block.len()) { Ok(Block::new(block)) } else { Err(malformed("a block")) }
    }
}

fn take_length(bytes: &mut &[u8]) -> Option<usize> {
    take_number(bytes)?.try_into().ok()
}

/// The skip index begins with the number of its layers, and the end of each.
fn split_layers(index: &OwnedBytes) -> Option<Vec<OwnedBytes>> {
    let mut rest = index.as_slice();
    let ends = (0..take_number(&mut rest)?).map(|_| take_length(&mut rest)).collect::<Option<Vec<_>>>()?;
    let (layers, mut start) = (index.slice(index.len() - rest.len()..index.len()), 0);
    let layer = |end| (start <= end && end <= layers.len()).then(|| layers.slice(std::mem::replace(&mut start, end)..end));
    ends.into_iter().map(layer).collect()
}

/// A layer has groups of checkpoints: their count, the first document and the first byte, and then the documents and bytes of each.
fn find_checkpoint(mut layer: &[u8], doc: DocId) -> Option<Checkpoint> {
    loop {
        let count = take_number(&mut layer)?;
        let (mut first_doc, mut start) = (DocId::try_from(take_number(&mut layer)?).ok()?, take_length(&mut layer)?);
        for _ in 0..count {
            let end_doc = first_doc.checked_add(take_number(&mut layer)?.try_into().ok()?)?;
            let end = start.checked_add(take_length(&mut layer)?)?;
            if doc < end_doc {
                return Some(Checkpoint { first_doc, bytes: start..end });
            }
            (first_doc, start) = (end_doc, end);
        }
    }
}

/// Returns the bytes of a block from the start of its document at index `at`.
fn document_at(block: &[u8], at: usize) -> Option<&[u8]> {
    let (front, count) = block.split_last_chunk()?;
    let (documents, offsets) = front.split_at(front.len().checked_sub((u32::from_le_bytes(*count) as usize).checked_mul(4)?)?);
    documents.get(u32::from_le_bytes(*offsets.as_chunks().0.get(at)?) as usize..)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::index_document::{IndexDocument, IndexValue};
    use std::path::Path;
    use tantivy::directory::{Directory as _, RamDirectory};
    use tantivy::schema::{STORED, Schema};
    use tantivy::store::{Compressor, StoreReader, StoreWriter, ZstdCompressor};

    fn written(compressor: Compressor, documents: u32, block_bytes: usize) -> FileSlice {
        let mut builder = Schema::builder();
        let (source, id) = (builder.add_bytes_field("source", STORED), builder.add_text_field("id", STORED));
        let (schema, directory) = (builder.build(), RamDirectory::create());
        let mut writer = StoreWriter::new(directory.open_write(Path::new("store")).unwrap(), compressor, block_bytes, false).unwrap();
        for doc in 0..documents {
            let ids = (0..doc % 3).map(|_| (id, IndexValue::Text(format!("é{doc}")))).collect();
            let bytes = (doc % 5 > 0).then(|| (source, vec![(doc % 256) as u8; doc as usize * 37 % 300].into()));
            writer.store(&IndexDocument::new(ids, bytes), &schema).unwrap();
        }
        writer.close().unwrap();
        directory.open_read(Path::new("store")).unwrap()
    }

    #[test]
    fn every_document_is_read_as_tantivy_reads_it() {
        for compressor in [Compressor::None, Compressor::Lz4, Compressor::Zstd(ZstdCompressor::default())] {
            for (documents, block_bytes) in [(1, 1), (8, 1), (9, 1), (64, 1), (65, 1), (600, 1), (3_000, 700), (50, 1 << 20)] {
                let file = written(compressor, documents, block_bytes);
                let (ours, theirs) = (DocStore::open(file.clone()).unwrap(), StoreReader::open(file, 1).unwrap());
                for doc in 0..documents {
                    assert_eq!(ours.get(doc).unwrap(), theirs.get::<StoredDocument>(doc).unwrap());
                }
                assert!(ours.get(documents).is_err());
            }
        }
    }

    #[test]
    fn a_malformed_skip_index_or_footer_is_no_panic() {
        let file = written(Compressor::Lz4, 20, 1);
        let (blocks, bytes) = (DocStore::open(file.clone()).unwrap().blocks.len(), file.read_bytes().unwrap());
        let is_refused = |at: &usize| {
            let mut changed = bytes.to_vec();
            changed[*at] ^= 0x80;
            DocStore::open(changed.into()).and_then(|store| (0..20).try_for_each(|doc| store.get(doc).map(drop))).is_err()
        };
        assert!((blocks..bytes.len()).filter(is_refused).count() > 40);
    }
}
