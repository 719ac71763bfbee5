//! The file with the key that seals the secrets of an archive. A file that exists is never changed.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use std::path::{Path, PathBuf};
use tandem_common::env::{fs, rng};
use tandem_common::{Error, Result};

/// The file that is used where none is named.
pub(super) const DEFAULT_FILE: &str = "tandem-archive.key";
const KEY_BYTES: usize = 32;

/// A key, and where it is kept.
pub(crate) struct KeyFile {
    pub(super) path: PathBuf,
    /// The key in base64.
    pub(crate) text: String,
    /// Whether the file is still to be written.
    pub(super) is_new: bool,
}

impl KeyFile {
    /// Reads a file that must exist. Anything but a key is refused here, so that a file named by
    /// mistake is sent nowhere.
    pub(crate) fn read(path: &Path) -> Result<Self> {
        let text = String::from_utf8_lossy(&fs::read(path)?).trim().to_owned();
        if !STANDARD
            .decode(&text)
            .is_ok_and(|bytes| bytes.len() == KEY_BYTES)
        {
            return Err(Error::illegal_argument(format!(
                "{} is not the key of an archive: {KEY_BYTES} bytes in base64",
                path.display()
            )));
        }
        Ok(Self {
            path: std::path::absolute(path)?,
            text,
            is_new: false,
        })
    }

    /// Reads the file if it exists. Otherwise makes a key, which [`Self::save`] writes.
    pub(super) fn read_or_make(path: &Path) -> Result<Self> {
        if fs::exists(path) {
            return Self::read(path);
        }
        let mut bytes = [0; KEY_BYTES];
        rng::fill(&mut bytes);
        Ok(Self {
            path: std::path::absolute(path)?,
            text: STANDARD.encode(bytes),
            is_new: true,
        })
    }

    /// Writes a new key durably, for its owner alone.
    pub(super) fn save(&self) -> Result<()> {
        if self.is_new {
            let mut file = fs::File::create_secret(&self.path)?;
            file.write_all(format!("{}\n", self.text).as_bytes())?;
            file.sync_all()?;
            self.path.parent().map_or(Ok(()), fs::sync_folder)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt as _;

    #[test]
    fn a_key_is_written_once_for_its_owner_and_no_other_file_is_taken_for_one() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("key");
        let [first, rival] = [(); 2].map(|()| KeyFile::read_or_make(&path).unwrap());
        assert!(first.text != rival.text && !fs::exists(&path));
        first.save().unwrap();
        assert!(rival.save().is_err());
        let again = KeyFile::read_or_make(&path).unwrap();
        assert_eq!((again.text, again.is_new), (first.text, false));
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);

        fs::write_durably(&path, b"a password").unwrap();
        let refusal = KeyFile::read_or_make(&path).err().unwrap().to_string();
        assert!(
            refusal.contains("is not the key") && !refusal.contains("a password"),
            "{refusal}"
        );
    }
}
