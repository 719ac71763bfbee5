//! A file to load, which can be read twice.

use flate2::read::MultiGzDecoder;
use std::fs::{File, OpenOptions};
use std::io::{self, Read, Seek as _};
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use tandem_common::{Error, Result};

/// A chunk becomes one bulk request.
const CHUNK_BYTES: u64 = 2 << 20;

pub(super) struct Source {
    name: String,
    file: File,
    length: u64,
}

fn unreadable(name: &str, error: &io::Error) -> Error {
    Error::illegal_argument(format!("{name}: {error}"))
}

impl Source {
    /// A pipe is copied to a temporary file first.
    pub(super) fn open(path: &Path) -> Result<Source> {
        let is_input = path == Path::new("-");
        let name = if is_input {
            "standard input".to_owned()
        } else {
            path.display().to_string()
        };
        let open = || {
            let file = if is_input {
                spooled(io::stdin().lock())?
            } else {
                OpenOptions::new().read(true).open(path)?
            };
            let file = if file.metadata()?.is_file() {
                file
            } else {
                spooled(file)?
            };
            Ok((file.metadata()?.len(), file))
        };
        let (length, file) = open().map_err(|error| unreadable(&name, &error))?;
        Ok(Source { name, file, length })
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    pub(super) fn length(&self) -> u64 {
        self.length
    }

    /// Reads the file from its beginning. What has been appended since it was opened is left out.
    pub(super) fn chunks(&self) -> Result<Chunks> {
        let open = || {
            let mut file = self.file.try_clone()?;
            let mut magic = [0; 2];
            file.rewind()?;
            file.read_at(&mut magic, 0)?;
            let bytes = file.try_clone()?.take(self.length);
            let reader: Box<dyn Read + Send> = if magic == [0x1f, 0x8b] {
                Box::new(MultiGzDecoder::new(bytes))
            } else {
                Box::new(bytes)
            };
            Ok(Chunks {
                name: self.name.clone(),
                file,
                reader: Some(reader),
            })
        };
        open().map_err(|error| unreadable(&self.name, &error))
    }
}

fn spooled(mut pipe: impl Read) -> io::Result<File> {
    let mut file = tempfile::tempfile()?;
    io::copy(&mut pipe, &mut file)?;
    Ok(file)
}

pub(super) struct Chunks {
    name: String,
    /// Shares its position with the reader.
    file: File,
    reader: Option<Box<dyn Read + Send>>,
}

impl Chunks {
    /// Returns the next chunk, and whether it is the last.
    pub(super) fn next_chunk(&mut self) -> Result<Option<(Vec<u8>, bool)>> {
        let (Some(reader), mut chunk) = (&mut self.reader, Vec::new()) else {
            return Ok(None);
        };
        reader
            .take(CHUNK_BYTES)
            .read_to_end(&mut chunk)
            .map_err(|error| match error.kind() {
                io::ErrorKind::UnexpectedEof => {
                    Error::illegal_argument(format!("{}: the gzip file is cut off", self.name))
                }
                _ => unreadable(&self.name, &error),
            })?;
        let is_last = (chunk.len() as u64) < CHUNK_BYTES;
        if is_last {
            self.reader = None;
        }
        Ok(Some((chunk, is_last)))
    }

    /// How many bytes of the file have been read.
    pub(super) fn position(&self) -> u64 {
        (&self.file).stream_position().unwrap_or(0)
    }
}
