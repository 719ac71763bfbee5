//! `index.codec`: how stored fields are compressed. Each segment names its own compression, and a
//! merge writes the current one.

use tandem_common::Settings;
use tandem_common::settings::catalogue::{CODEC, CODEC_COMPRESSION_LEVEL};
use tantivy::IndexSettings;
use tantivy::store::{Compressor, ZstdCompressor};

/// The uncompressed bytes of a block. A larger block compresses better, and a hit decompresses all
/// of it.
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
            "best_compression" | "zlib" => Codec::Zstd {
                level: BEST_COMPRESSION_LEVEL,
            },
            "zstd" | "zstd_no_dict" => Codec::Zstd {
                level: CODEC_COMPRESSION_LEVEL.get(settings) as i32,
            },
            _ => Codec::Lz4,
        }
    }

    pub(crate) fn index_settings(self) -> IndexSettings {
        let (docstore_compression, docstore_blocksize) = match self {
            Codec::Lz4 => (Compressor::Lz4, LZ4_BLOCK_BYTES),
            Codec::Zstd { level } => (
                Compressor::Zstd(ZstdCompressor {
                    compression_level: Some(level),
                }),
                ZSTD_BLOCK_BYTES,
            ),
        };
        // Saves one thread per shard. The indexing thread has time to compress.
        IndexSettings {
            docstore_compression,
            docstore_blocksize,
            docstore_compress_dedicated_thread: false,
            ..IndexSettings::default()
        }
    }
}
