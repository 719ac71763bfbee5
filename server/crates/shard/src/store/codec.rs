//! `index.codec`: how stored fields are compressed. Each segment names its own compression, and a merge writes the current one.

use super::checksum;
use super::directory::NrtDirectory;
use super::files::META;
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::sync::Arc;
use tandem_common::env::fs::{self, File};
use tandem_common::env::rng;
use tandem_common::settings::catalogue::{CODEC, CODEC_COMPRESSION_LEVEL};
use tandem_common::{Error, Result, Settings, checked_file};
use tandem_index::doc_store;
use tantivy::IndexSettings;
use tantivy::directory::{AntiCallToken, Directory as _, ManagedDirectory, TerminatingWrite};
use tantivy::store::{Compressor, StoreReader, StoreWriter, ZstdCompressor};

/// The uncompressed bytes of a block. A larger block compresses better, and a hit decompresses all of it.
const LZ4_BLOCK_BYTES: usize = 32 << 10;
const ZSTD_BLOCK_BYTES: usize = 96 << 10;

/// The Zstandard level of `best_compression`.
const BEST_COMPRESSION_LEVEL: i32 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Codec {
    Lz4,
    Zstd { level: i32 },
}

impl Codec {
    pub(crate) fn of(settings: &Settings) -> Self {
        match CODEC.text(settings).to_ascii_lowercase().as_str() {
            "best_compression" | "zlib" => Codec::Zstd { level: BEST_COMPRESSION_LEVEL },
            "zstd" | "zstd_no_dict" => Codec::Zstd { level: CODEC_COMPRESSION_LEVEL.get(settings) as i32 },
            _ => Codec::Lz4,
        }
    }

    pub(crate) fn index_settings(self) -> IndexSettings {
        let (docstore_compression, docstore_blocksize) = match self {
            Codec::Lz4 => (Compressor::Lz4, LZ4_BLOCK_BYTES),
            Codec::Zstd { level } => (Compressor::Zstd(ZstdCompressor { compression_level: Some(level) }), ZSTD_BLOCK_BYTES),
        };
        // Saves one thread per shard. The indexing thread has time to compress.
        IndexSettings { docstore_compression, docstore_blocksize, docstore_compress_dedicated_thread: false, ..IndexSettings::default() }
    }
}

fn failed(error: impl std::fmt::Display) -> Error {
    Error::internal(format!("stored fields cannot be recompressed: {error}"))
}

/// Returns a sealed `meta.json` that names LZ4 as the compression of new segments.
pub(super) fn meta_with_lz4(sealed: Vec<u8>) -> Result<Vec<u8>> {
    let mut meta: serde_json::Value = serde_json::from_slice(&checked_file::unseal(Path::new(META), &sealed)?).map_err(failed)?;
    match meta.get_mut("index_settings").filter(|settings| settings["docstore_compression"] != "lz4") {
        Some(settings) => *settings = serde_json::to_value(Codec::Lz4.index_settings()).map_err(failed)?,
        None => return Ok(sealed),
    }
    Ok(checked_file::seal(&serde_json::to_vec(&meta).map_err(failed)?))
}

/// Recompresses the doc store `name` with LZ4, into a file that has no name and ends with its handle. Returns `None` unless the doc store
/// is compressed with Zstandard. Blocking.
pub(super) fn store_with_lz4(directory: &NrtDirectory, name: &str, max_doc: u32) -> Result<Option<File>> {
    let store = ManagedDirectory::wrap(Box::new(directory.clone())).map_err(failed)?.open_read(Path::new(name)).map_err(failed)?;
    if !doc_store::is_zstd(&store)? {
        return Ok(None);
    }
    let path = directory.root().join(format!("lz4.{:016x}", rng::next_u64()));
    let file = Arc::new(File::create_new(&path)?);
    fs::remove_file_if_exists(&path)?;
    let sink = BufWriter::new(Box::new(WithFooter { file: Arc::clone(&file), length: 0, hasher: crc32fast::Hasher::new() }) as _);
    let (reader, mut writer) = (StoreReader::open(store, 1)?, StoreWriter::new(sink, Compressor::Lz4, LZ4_BLOCK_BYTES, false)?);
    for doc in 0..max_doc {
        writer.store_bytes(&reader.get_document_bytes(doc).map_err(failed)?)?;
    }
    writer.close()?;
    Arc::into_inner(file).map(Some).ok_or_else(|| failed("the writer has not ended"))
}

/// A file that ends as tantivy's do.
struct WithFooter {
    file: Arc<File>,
    length: u64,
    hasher: crc32fast::Hasher,
}

impl Write for WithFooter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.hasher.update(bytes);
        self.file.write_all_at(bytes, self.length)?;
        self.length += bytes.len() as u64;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl TerminatingWrite for WithFooter {
    fn terminate_ref(&mut self, _: AntiCallToken) -> io::Result<()> {
        self.write_all(&checksum::footer(self.hasher.clone().finalize()))
    }
}
