//! `hunspell`: stems words with the dictionary in `hunspell/<locale>` of the configuration folder.
//!
//! Hunspell libraries check spelling and keep the roots that they find to themselves, so the affix
//! rules are applied here.

mod affixes;
mod dictionary;
mod stems;

use crate::chain::{Expander, ExpanderFactory, Queue, utf16_length};
use crate::section::Section;
use crate::token::Word;
use crate::word_files::{Unusable, list_folder, read_bytes};
use dictionary::Dictionary;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{Error, Result, log};

/// The dictionaries by locale. They are large, so all shards share them until the process ends, as
/// in OpenSearch.
static LOADED: Mutex<BTreeMap<String, Arc<Dictionary>>> = Mutex::new(BTreeMap::new());

/// The longest token that is stemmed, in bytes. Longer ones are not natural words.
const STEMMED_BYTES_MAX: usize = 1_024;

/// The settings of the filter.
#[derive(Debug)]
pub(super) struct Hunspell {
    dictionary: Arc<Dictionary>,
    dedup: bool,
    longest_only: bool,
}

impl Hunspell {
    pub(super) fn read(section: &Section<'_>) -> Result<Self> {
        let Some(locale) = ["locale", "language", "lang"]
            .into_iter()
            .find_map(|key| section.text(key))
        else {
            return Err(Error::illegal_argument(
                "missing [locale | language | lang] configuration for hunspell token filter",
            ));
        };
        Ok(Hunspell {
            dictionary: shared(locale)?,
            dedup: section.flag("dedup", true)?,
            longest_only: section.flag("longest_only", false)?,
        })
    }
}

fn shared(locale: &str) -> Result<Arc<Dictionary>> {
    let mut loaded = LOADED.lock();
    if let Some(dictionary) = loaded.get(locale) {
        return Ok(Arc::clone(dictionary));
    }
    let invalid = |why: String| {
        log::warn!(locale, why, "a hunspell dictionary cannot be loaded");
        Error::IllegalState {
            reason: format!("Failed to load hunspell dictionary for locale: {locale}"),
        }
    };
    let dictionary = Arc::new(load(locale).map_err(|unusable| unusable.into_error(invalid))?);
    loaded.insert(locale.to_owned(), Arc::clone(&dictionary));
    Ok(dictionary)
}

fn load(locale: &str) -> Result<Dictionary, Unusable> {
    // Other spellings of one folder would each keep a copy of its dictionary.
    if locale.contains('/') {
        return Err("a locale is the name of a folder".to_owned().into());
    }
    let folder = format!("hunspell/{locale}");
    let mut names = list_folder(&folder)?;
    names.sort();
    let files = |endings: &[&str]| -> Result<Vec<Vec<u8>>, Unusable> {
        let wanted = names
            .iter()
            .filter(|name| endings.iter().any(|ending| name.ends_with(ending)));
        wanted
            .map(|name| read_bytes(&format!("{folder}/{name}")))
            .collect()
    };
    let [affixes]: [Vec<u8>; 1] = files(&[".aff"])?
        .try_into()
        .map_err(|_| "there must be exactly one .aff file".to_owned())?;
    let ignore_case = files(&["settings.yml", "settings.json"])?
        .iter()
        .any(|settings| ignores_case(&String::from_utf8_lossy(settings)));
    Ok(Dictionary::parse(
        &affixes,
        &files(&[".dic"])?,
        ignore_case,
    )?)
}

/// Reads the only setting of a dictionary, which looks alike in YAML and JSON.
fn ignores_case(settings: &str) -> bool {
    let plain = |line: &str| line.replace([' ', '\t', '"', '\'', '{', '}'], "");
    let lines = settings.lines().filter_map(|line| line.split('#').next());
    lines
        .flat_map(|line| line.split(','))
        .any(|entry| plain(entry) == "ignore_case:true")
}

impl ExpanderFactory for Hunspell {
    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(self)
    }
}

impl Expander for &Hunspell {
    fn push(&mut self, word: Word, out: &mut Queue) {
        let mut stems = if word.keyword || word.text.len() > STEMMED_BYTES_MAX {
            Vec::new()
        } else {
            self.dictionary.stems(&word.text)
        };
        if self.longest_only {
            stems = stems
                .into_iter()
                .max_by(|a, b| (utf16_length(a), a).cmp(&(utf16_length(b), b)))
                .into_iter()
                .collect();
        }
        if stems.is_empty() {
            return out.push_back(word);
        }
        for (at, stem) in stems
            .iter()
            .enumerate()
            .filter(|(at, stem)| !self.dedup || !stems[..*at].contains(stem))
        {
            out.push_back(Word {
                increment: if at == 0 { word.increment } else { 0 },
                ..word.with_text(stem)
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const AFFIXES: &str = "SET UTF-8\nNEEDAFFIX n\nONLYINCOMPOUND c\nCIRCUMFIX x\nICONV 1\nICONV \u{fb01} fi\n\
        PFX U Y 1\nPFX U 0 un .\nPFX G Y 1\nPFX G 0 ge/x .\nSFX T Y 1\nSFX T en t/Gx en\n\
        SFX S Y 2\nSFX S y ies [^aeiou]y\nSFX S 0 s [^y]\nSFX R Y 1\nSFX R 0 er/S .\n";
    const WORDS: &str = "9\npony/S\nlock/URS\nlocker/S\nplay/S\nfish/R\nsagen/T\nscissor/nS\nwork/c\nfeet st:foot\nNASA/S\n";

    #[test]
    fn affixes_are_removed_where_the_root_allows_them() {
        let dictionary = Dictionary::parse(AFFIXES.as_bytes(), &[WORDS.into()], false).unwrap();
        for (word, expected) in [
            ("ponies", "pony"),
            ("plaies", ""),
            ("lockers", "locker lock"),
            ("unlockers", "lock"),
            ("unponies", ""),
            ("PONIES", "pony"),
            ("pOnies", ""),
            ("NASAS", "Nasa"),
            ("\u{fb01}sher", "fish"),
            ("gesagt", "sagen"),
            ("sagt", ""),
            ("scissor", ""),
            ("scissors", "scissor"),
            ("work", ""),
            ("feet", "foot"),
        ] {
            assert_eq!(dictionary.stems(word).join(" "), expected, "{word}");
        }
    }

    #[test]
    fn flags_have_several_notations_and_files_their_encoding() {
        for (affixes, words) in [
            (&b"SFX A Y 1\nSFX A 0 s ."[..], &b"1\nCaf\xe9/BA"[..]),
            (b"FLAG long\nSFX Aa Y 1\nSFX Aa 0 s .", b"1\nCaf\xe9/BbAa"),
            (
                b"SET UTF-8\nFLAG num\nAF 1\nAF 7,12\nSFX 12 Y 1\nSFX 12 0 s .",
                "1\nCafé/1".as_bytes(),
            ),
        ] {
            assert_eq!(
                Dictionary::parse(affixes, &[words.into()], true)
                    .unwrap()
                    .stems("cafés"),
                ["café"]
            );
        }
        assert!(Dictionary::parse(b"SFX A Y 2\nSFX A 0 s .", &[], false).is_err());
        assert!(
            ignores_case("ignore_case: true\n")
                && ignores_case(r#"{"ignore_case":"true"}"#)
                && !ignores_case("# ignore_case: true")
        );
    }
}
