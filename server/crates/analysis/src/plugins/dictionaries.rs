//! Finds the dictionaries of the plugins on this node, and loads each once.

use crate::word_files::{Unusable, config_file};
use parking_lot::Mutex;
use std::path::{Path, PathBuf};
use tandem_common::outside::bounded_fs;
use tandem_common::{Error, Result, budget, log};

/// Names the folder of the dictionaries, instead of the places of the packages.
const VARIABLE: &str = "TANDEM_DICTIONARIES";

/// The files of a dictionary.
pub(super) struct Source {
    /// The name of its folder.
    name: &'static str,
    /// A file that the folder must have.
    file: &'static str,
    /// The Debian package that has it, and its folder there.
    debian: Option<(&'static str, &'static str)>,
}

pub(super) const IPADIC: Source = Source {
    name: "ipadic",
    file: "sys.dic",
    debian: Some(("mecab-ipadic-utf8", "/var/lib/mecab/dic/ipadic-utf8")),
};
pub(super) const KO_DIC: Source = Source {
    name: "ko-dic",
    file: "sys.dic",
    debian: None,
};
pub(super) const JIEBA: Source = Source {
    name: "jieba",
    file: "dict.txt",
    debian: Some(("python3-jieba", "/usr/lib/python3/dist-packages/jieba")),
};
pub(super) const SMARTCN: Source = Source {
    name: "smartcn",
    file: "words.txt",
    debian: None,
};
pub(super) const BEIDER_MORSE: Source = Source {
    name: "beider-morse",
    file: "gen_lang.txt",
    debian: None,
};

/// Whether this node has the dictionary of the plugin with this name in OpenSearch, if it needs
/// one.
pub fn is_plugin_usable(plugin: &str) -> bool {
    match plugin {
        "analysis-kuromoji" => IPADIC.is_installed(),
        "analysis-nori" => KO_DIC.is_installed(),
        "analysis-smartcn" => SMARTCN.is_installed() || JIEBA.is_installed(),
        _ => true,
    }
}

impl Source {
    /// Whether this node has it.
    pub(super) fn is_installed(&self) -> bool {
        self.folder().is_ok()
    }

    /// Returns the first folder that has it. One that hangs is not passed over, because the next
    /// may have another version.
    fn folder(&self) -> Result<PathBuf> {
        let mut folders: Vec<PathBuf> = config_file("dictionaries")
            .map(|folder| folder.join(self.name))
            .into_iter()
            .collect();
        if let Some(named) = std::env::var_os(VARIABLE) {
            folders.push(Path::new(&named).join(self.name));
        } else {
            let prefix = std::env::current_exe()
                .ok()
                .and_then(|program| Some(program.parent()?.parent()?.to_owned()));
            let prefixes = prefix.into_iter().chain([PathBuf::from("/usr")]);
            folders.extend(
                prefixes.map(|prefix| prefix.join("share/tandem/dictionaries").join(self.name)),
            );
            folders.extend(self.debian.map(|(_, folder)| PathBuf::from(folder)));
        }
        for folder in folders {
            if bounded_fs::exists(&folder.join(self.file))
                .map_err(|error| Unusable::from(error).into_error(|reason| Error::Io { reason }))?
            {
                return Ok(folder);
            }
        }
        Err(self.missing())
    }

    fn missing(&self) -> Error {
        let debian = self
            .debian
            .map(|(package, _)| format!(", or install the Debian package [{package}]"))
            .unwrap_or_default();
        Error::illegal_argument(format!(
            "the dictionary [{0}] is not installed: put it into [dictionaries/{0}] of the configuration folder of every node with \
             [scripts/release/dictionaries.sh]{debian}",
            self.name
        ))
    }
}

/// A dictionary that stays in memory from its first use on. A failure is not kept, so installing it
/// needs no restart.
pub(super) struct Loaded<T: 'static>(Mutex<Option<&'static T>>);

impl<T> Loaded<T> {
    pub(super) const fn new() -> Self {
        Loaded(Mutex::new(None))
    }

    /// Returns the dictionary. `load` reads it from its folder, or says why it cannot.
    pub(super) fn get(
        &self,
        source: &Source,
        load: impl FnOnce(&Path) -> Result<T, Unusable>,
    ) -> Result<&'static T> {
        let mut kept = self.0.lock();
        if let Some(dictionary) = *kept {
            return Ok(dictionary);
        }
        let folder = source.folder()?;
        let invalid = |why: String| {
            Error::illegal_argument(format!(
                "the dictionary [{}] in [{}] cannot be read: {why}",
                source.name,
                folder.display()
            ))
        };
        let dictionary = budget::unstoppable(|| load(&folder))
            .map_err(|unusable| unusable.into_error(invalid))?;
        log::info!(dictionary = source.name, folder = %folder.display(), "loaded a dictionary");
        let dictionary: &'static T = Box::leak(Box::new(dictionary));
        *kept = Some(dictionary);
        Ok(dictionary)
    }
}
