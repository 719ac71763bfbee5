//! Reads tantivy's doc store through the node's cache.
//!
//! tantivy's reader caches a number of blocks for each segment of each searcher. That is lost at
//! every refresh, and has no bound in bytes.
//!
//! The file has compressed blocks, a skip index and a footer. A block has documents, their offsets,
//! and their count. The skip index has layers of checkpoints, each of which maps a range of
//! documents to bytes of the next layer, and in the last layer to a block.

use crate::stored_document::StoredDocument;
use crate::vint::take_number;
use std::io;
use std::ops::Range;
use tandem_common::cache::Blocks;
use tantivy::directory::{FileSlice, OwnedBytes};
use tantivy::{DocAddress, DocId, HasLen as _, SegmentOrdinal};

/// The footer has the version (4 bytes), the offset of the skip index (8), the id of the
/// compression (1), and padding.
pub(crate) const FOOTER_BYTES: usize = 28;
pub(crate) const UNCOMPRESSED: u8 = 0;
pub(crate) const LZ4: u8 = 1;
pub(crate) const ZSTD: u8 = 4;

/// The most that a byte of each compression can expand to.
const LZ4_RATIO_MAX: usize = 255;
const ZSTD_RATIO_MAX: usize = 32 << 10;

/// The stored fields of one segment.
pub(crate) struct DocStore {
    blocks: FileSlice,
    layers: Vec<OwnedBytes>,
    compression: u8,
    cached: Blocks,
}

/// The state of a reader of many documents in their order.
#[derive(Default)]
pub struct StoredScan {
    /// The segment, documents and content of the block that was read last.
    block: Option<(SegmentOrdinal, Range<DocId>, Vec<u8>)>,
    /// About how many bytes of files it has read.
    pub bytes_read: u64,
}

struct Checkpoint {
    first_doc: DocId,
    bytes: Range<usize>,
}

fn malformed(part: &str) -> io::Error {
    io::Error::new(
        io::ErrorKind::InvalidData,
        format!("{part} of a doc store is malformed"),
    )
}

/// Returns the bytes of the skip index, and the id of the compression.
fn read_footer(file: &FileSlice) -> io::Result<(Range<usize>, u8)> {
    let end = file
        .len()
        .checked_sub(FOOTER_BYTES)
        .ok_or_else(|| malformed("the footer"))?;
    let footer = file.read_bytes_slice(end..file.len())?;
    let start = usize::try_from(footer.slice(4..12).read_u64())
        .ok()
        .filter(|start| *start <= end);
    Ok((
        start.ok_or_else(|| malformed("the footer"))?..end,
        footer[12],
    ))
}

impl DocStore {
    pub(crate) fn open(file: FileSlice) -> io::Result<DocStore> {
        let (index, compression) = read_footer(&file)?;
        let layers = split_layers(&file.read_bytes_slice(index.clone())?)
            .ok_or_else(|| malformed("the skip index"))?;
        Ok(DocStore {
            blocks: file.slice_to(index.start),
            layers,
            compression,
            cached: Blocks::default(),
        })
    }

    /// Keeps its decompressed blocks in `cached`.
    pub(crate) fn cached_in(self, cached: Blocks) -> Self {
        DocStore { cached, ..self }
    }

    /// Loads a document. Blocks if its pages are not in memory.
    pub(crate) fn get(&self, doc: DocId) -> io::Result<StoredDocument> {
        let Checkpoint { first_doc, bytes } =
            self.seek(doc).ok_or_else(|| malformed("the skip index"))?;
        let block = self.cached.get(bytes.start, || self.decompress(bytes))?;
        document_at(&block, (doc - first_doc) as usize)
            .and_then(StoredDocument::decode)
            .ok_or_else(|| malformed("a block"))
    }

    /// As [`Self::get`], but keeps only the block that `scan` has come to.
    pub(crate) fn get_in_order(
        &self,
        address: DocAddress,
        scan: &mut StoredScan,
    ) -> io::Result<StoredDocument> {
        let DocAddress {
            segment_ord,
            doc_id,
        } = address;
        let (_, docs, block) = match &mut scan.block {
            Some(last) if last.0 == segment_ord && last.1.contains(&doc_id) => last,
            other => {
                let Checkpoint { first_doc, bytes } = self
                    .seek(doc_id)
                    .ok_or_else(|| malformed("the skip index"))?;
                scan.bytes_read += bytes.len() as u64;
                let block = self.decompress(bytes)?;
                let count = block.last_chunk().copied().map_or(0, u32::from_le_bytes);
                other.insert((
                    segment_ord,
                    first_doc..first_doc.saturating_add(count),
                    block,
                ))
            }
        };
        document_at(block, (doc_id - docs.start) as usize)
            .and_then(StoredDocument::decode)
            .ok_or_else(|| malformed("a block"))
    }

    fn seek(&self, doc: DocId) -> Option<Checkpoint> {
        let root = Checkpoint {
            first_doc: 0,
            bytes: 0..0,
        };
        let found = self.layers.iter().try_fold(root, |above, layer| {
            find_checkpoint(layer.get(above.bytes.start..)?, doc)
        })?;
        (found.first_doc <= doc && found.bytes.end <= self.blocks.len()).then_some(found)
    }

    /// Returns the documents and the bytes of each block, for a merge.
    pub(crate) fn blocks(&self) -> io::Result<Vec<(Range<DocId>, Range<usize>)>> {
        let mut blocks = Vec::new();
        let mut layer = self.layers.last().map_or(&[][..], OwnedBytes::as_slice);
        while !layer.is_empty() {
            take_group(&mut layer, &mut blocks).ok_or_else(|| malformed("the skip index"))?;
        }
        if blocks
            .iter()
            .all(|(_, bytes)| bytes.end <= self.blocks.len())
        {
            Ok(blocks)
        } else {
            Err(malformed("the skip index"))
        }
    }

    /// Returns the id of the compression.
    pub(crate) fn compression(&self) -> u8 {
        self.compression
    }

    /// Returns a block as it is in the file.
    pub(crate) fn compressed(&self, bytes: Range<usize>) -> io::Result<OwnedBytes> {
        self.blocks.read_bytes_slice(bytes)
    }

    pub(crate) fn decompress(&self, bytes: Range<usize>) -> io::Result<Vec<u8>> {
        let stored = self.blocks.read_bytes_slice(bytes)?;
        if self.compression == UNCOMPRESSED {
            return Ok(stored.to_vec());
        }
        let (length, compressed) = stored
            .split_first_chunk()
            .ok_or_else(|| malformed("a block"))?;
        let length = u32::from_le_bytes(*length) as usize;
        if !can_expand_to(self.compression, compressed, length) {
            return Err(malformed("the length of a block"));
        }
        let mut block = vec![0; length];
        let written = match self.compression {
            LZ4 => lz4_flex::decompress_into(compressed, &mut block).ok(),
            ZSTD => zstd::bulk::decompress_to_buffer(compressed, block.as_mut_slice()).ok(),
            _ => None,
        };
        if written == Some(block.len()) {
            Ok(block)
        } else {
            Err(malformed("a block"))
        }
    }
}

/// Whether a block can have the length that it states. A wrong one must not size a buffer of
/// gigabytes.
fn can_expand_to(compression: u8, compressed: &[u8], length: usize) -> bool {
    let is_in_frame = || {
        zstd::zstd_safe::get_frame_content_size(compressed)
            .is_ok_and(|size| size == Some(length as u64))
    };
    match compression {
        LZ4 => length <= compressed.len().saturating_mul(LZ4_RATIO_MAX),
        ZSTD => length <= compressed.len().saturating_mul(ZSTD_RATIO_MAX) && is_in_frame(),
        _ => false,
    }
}

fn take_length(bytes: &mut &[u8]) -> Option<usize> {
    take_number(bytes)?.try_into().ok()
}

/// The skip index begins with the number of its layers, and the end of each.
fn split_layers(index: &OwnedBytes) -> Option<Vec<OwnedBytes>> {
    let mut rest = index.as_slice();
    let ends = (0..take_number(&mut rest)?)
        .map(|_| take_length(&mut rest))
        .collect::<Option<Vec<_>>>()?;
    let layers = index.slice(index.len() - rest.len()..index.len());
    let mut start = 0;
    let layer = |end| {
        (start <= end && end <= layers.len())
            .then(|| layers.slice(std::mem::replace(&mut start, end)..end))
    };
    ends.into_iter().map(layer).collect()
}

/// A layer has groups of checkpoints: their count, the first document and the first byte, and then
/// the documents and bytes of each.
fn find_checkpoint(mut layer: &[u8], doc: DocId) -> Option<Checkpoint> {
    loop {
        let count = take_number(&mut layer)?;
        let mut first_doc = DocId::try_from(take_number(&mut layer)?).ok()?;
        let mut start = take_length(&mut layer)?;
        for _ in 0..count {
            let end_doc = first_doc.checked_add(take_number(&mut layer)?.try_into().ok()?)?;
            let end = start.checked_add(take_length(&mut layer)?)?;
            if doc < end_doc {
                return Some(Checkpoint {
                    first_doc,
                    bytes: start..end,
                });
            }
            (first_doc, start) = (end_doc, end);
        }
    }
}

/// Takes a group of checkpoints from the front of a layer.
fn take_group(layer: &mut &[u8], blocks: &mut Vec<(Range<DocId>, Range<usize>)>) -> Option<()> {
    let count = take_number(layer)?;
    let mut first_doc = DocId::try_from(take_number(layer)?).ok()?;
    let mut start = take_length(layer)?;
    for _ in 0..count {
        let end_doc = first_doc.checked_add(take_number(layer)?.try_into().ok()?)?;
        let end = start.checked_add(take_length(layer)?)?;
        blocks.push((first_doc..end_doc, start..end));
        (first_doc, start) = (end_doc, end);
    }
    Some(())
}

/// Returns exactly the bytes of the document at index `at` of a block.
pub(crate) fn document_bytes(block: &[u8], at: usize) -> io::Result<&[u8]> {
    let from_start = document_at(block, at).ok_or_else(|| malformed("a block"))?;
    let behind = document_at(block, at + 1).map_or(0, <[u8]>::len);
    from_start
        .len()
        .checked_sub(behind)
        .map(|length| &from_start[..length])
        .ok_or_else(|| malformed("a block"))
}

/// Returns the bytes of a block from the start of its document at index `at`.
fn document_at(block: &[u8], at: usize) -> Option<&[u8]> {
    let (front, count) = block.split_last_chunk()?;
    let (documents, offsets) = front.split_at(
        front
            .len()
            .checked_sub((u32::from_le_bytes(*count) as usize).checked_mul(4)?)?,
    );
    documents.get(u32::from_le_bytes(*offsets.as_chunks().0.get(at)?) as usize..)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::index_document::{IndexDocument, IndexValue};
    use std::path::Path;
    use tantivy::TantivyDocument;
    use tantivy::directory::{Directory as _, RamDirectory};
    use tantivy::schema::{Field, STORED, Schema, Value as _};
    use tantivy::store::{Compressor, StoreReader, StoreWriter, ZstdCompressor};

    fn written(compressor: Compressor, documents: u32, block_bytes: usize) -> FileSlice {
        let mut builder = Schema::builder();
        let source = builder.add_bytes_field("source", STORED);
        let id = builder.add_text_field("id", STORED);
        let schema = builder.build();
        let directory = RamDirectory::create();
        let mut writer = StoreWriter::new(
            directory.open_write(Path::new("store")).unwrap(),
            compressor,
            block_bytes,
            false,
        )
        .unwrap();
        for doc in 0..documents {
            let ids = (0..doc % 3)
                .map(|_| (id, IndexValue::Text(format!("é{doc}"))))
                .collect();
            let bytes = (doc % 5 > 0).then(|| {
                (
                    source,
                    vec![(doc % 256) as u8; doc as usize * 37 % 300].into(),
                )
            });
            writer
                .store(&IndexDocument::new(ids, bytes), &schema)
                .unwrap();
        }
        writer.close().unwrap();
        directory.open_read(Path::new("store")).unwrap()
    }

    #[test]
    fn every_document_is_read_as_tantivy_reads_it() {
        for compressor in [
            Compressor::None,
            Compressor::Lz4,
            Compressor::Zstd(ZstdCompressor::default()),
        ] {
            for (documents, block_bytes) in [
                (1, 1),
                (8, 1),
                (9, 1),
                (64, 1),
                (65, 1),
                (600, 1),
                (3_000, 700),
                (50, 1 << 20),
            ] {
                let file = written(compressor, documents, block_bytes);
                let ours = DocStore::open(file.clone()).unwrap();
                let theirs = StoreReader::open(file, 1).unwrap();
                for doc in 0..documents {
                    let found = ours.get(doc).unwrap();
                    let expected = theirs.get::<TantivyDocument>(doc).unwrap();
                    let source = Field::from_field_id(0);
                    let id = Field::from_field_id(1);
                    assert!(
                        found
                            .texts(id)
                            .eq(expected.get_all(id).filter_map(|value| value.as_str()))
                    );
                    let bytes = expected
                        .get_first(source)
                        .and_then(|value| value.as_bytes().or(value.as_str().map(str::as_bytes)));
                    assert_eq!(found.into_bytes(source), bytes.unwrap_or_default());
                }
                assert!(ours.get(documents).is_err());
            }
        }
    }

    #[test]
    fn the_length_of_a_block_is_checked_before_it_is_allocated() {
        for compressor in [Compressor::Lz4, Compressor::Zstd(ZstdCompressor::default())] {
            let file = written(compressor, 20, 1 << 20);
            let mut bytes = file.read_bytes().unwrap().to_vec();
            bytes[3] = 0xff;
            let refused = DocStore::open(bytes.into()).unwrap().get(0).unwrap_err();
            assert_eq!(
                refused.to_string(),
                malformed("the length of a block").to_string()
            );
        }
    }

    #[test]
    fn the_most_compressible_block_has_a_possible_length() {
        let block = vec![0; 16 << 20];
        let mut with_lz4 = vec![0; lz4_flex::block::get_maximum_output_size(block.len())];
        let written = lz4_flex::compress_into(&block, &mut with_lz4).unwrap();
        assert!(can_expand_to(LZ4, &with_lz4[..written], block.len()));
        assert!(can_expand_to(
            ZSTD,
            &zstd::bulk::compress(&block, 3).unwrap(),
            block.len()
        ));
    }

    #[test]
    fn a_malformed_skip_index_or_footer_is_no_panic() {
        let file = written(Compressor::Lz4, 20, 1);
        let blocks = DocStore::open(file.clone()).unwrap().blocks.len();
        let bytes = file.read_bytes().unwrap();
        let is_refused = |at: &usize| {
            let mut changed = bytes.to_vec();
            changed[*at] ^= 0x80;
            DocStore::open(changed.into())
                .and_then(|store| (0..20).try_for_each(|doc| store.get(doc).map(drop)))
                .is_err()
        };
        assert!((blocks..bytes.len()).filter(is_refused).count() > 40);
    }
}
