//! Reads a dictionary as `mecab-dict-index` compiles it, which is the form that Debian and PyPI
//! distribute.

use crate::word_files::Unusable;
use std::path::Path;
use tandem_common::outside::bounded_fs;

/// The first number of a lexicon is its length with these bits flipped.
const MAGIC: u32 = 0xEF71_8F77;
const HEADER_BYTES: usize = 72;
const ENTRY_BYTES: usize = 16;
const NAME_BYTES: usize = 32;

/// Where a word comes from. Of equal tokens, the last kind is kept.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::plugins) enum Origin {
    #[default]
    Known,
    Unknown,
    User,
}

/// One reading of a word. The default is the start of a text.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::plugins) struct Entry {
    /// Its context ids, which index the connection costs.
    pub(in crate::plugins) left: u16,
    pub(in crate::plugins) right: u16,
    pub(in crate::plugins) cost: i32,
    pub(in crate::plugins) origin: Origin,
    /// The offset of its features, or the number of a user's word.
    pub(in crate::plugins) id: usize,
}

/// The class of a character, which decides about words that are not in the dictionary.
#[derive(Clone, Copy, Debug)]
pub(in crate::plugins) struct Class {
    pub(in crate::plugins) number: usize,
    /// An unknown word is tried even where a known one begins.
    pub(in crate::plugins) invokes: bool,
    /// An unknown word may have several characters.
    pub(in crate::plugins) groups: bool,
}

fn u16_at(bytes: &[u8], at: usize) -> Option<u16> {
    bytes
        .get(at..)?
        .first_chunk()
        .copied()
        .map(u16::from_le_bytes)
}

fn u32_at(bytes: &[u8], at: usize) -> Option<u32> {
    bytes
        .get(at..)?
        .first_chunk()
        .copied()
        .map(u32::from_le_bytes)
}

fn text_at(bytes: &[u8], at: usize) -> &str {
    let rest = bytes.get(at..).unwrap_or_default();
    std::str::from_utf8(&rest[..memchr::memchr(0, rest).unwrap_or(rest.len())]).unwrap_or_default()
}

/// `sys.dic` or `unk.dic`: a header, a double-array trie, the entries, and their features.
struct Lexicon {
    bytes: Vec<u8>,
    entries_at: usize,
    features_at: usize,
    origin: Origin,
}

impl Lexicon {
    fn new(bytes: Vec<u8>, origin: Origin) -> Result<Self, String> {
        let number = |position: usize| u32_at(&bytes, 4 * position).unwrap_or(0);
        if (number(0) ^ MAGIC) as usize != bytes.len() {
            return Err("it is cut short, or no compiled MeCab dictionary".to_owned());
        }
        let charset = text_at(&bytes, 40);
        if !matches!(charset.to_lowercase().as_str(), "utf8" | "utf-8") {
            return Err(format!("it is in [{charset}], and must be in UTF-8"));
        }
        let entries_at = HEADER_BYTES + number(6) as usize;
        let features_at = entries_at + number(7) as usize;
        Ok(Lexicon {
            bytes,
            entries_at,
            features_at,
            origin,
        })
    }

    /// The base and the check of a unit of the trie.
    fn unit(&self, number: usize) -> Option<(u32, u32)> {
        let at = HEADER_BYTES + 8 * number;
        Some((u32_at(&self.bytes, at)?, u32_at(&self.bytes, at + 4)?))
    }

    /// Visits the entries of all words that `text` begins with, with their lengths in bytes.
    fn prefixes(&self, text: &str, mut visit: impl FnMut(usize, Entry)) {
        let Some((mut base, _)) = self.unit(0) else {
            return;
        };
        for (byte, length) in text.bytes().zip(1..) {
            let Some((next, _)) = self
                .unit(base as usize + usize::from(byte) + 1)
                .filter(|(_, check)| *check == base)
            else {
                return;
            };
            base = next;
            let leaf = self
                .unit(base as usize)
                .filter(|(value, check)| *check == base && value.cast_signed() < 0);
            if let Some((value, _)) = leaf
                && text.is_char_boundary(length)
            {
                let first = (!value >> 8) as usize;
                let count = (!value & 0xFF) as usize;
                (first..first + count)
                    .filter_map(|number| self.entry(number))
                    .for_each(|entry| visit(length, entry));
            }
        }
    }

    fn entry(&self, number: usize) -> Option<Entry> {
        let bytes = self.bytes.get(self.entries_at + ENTRY_BYTES * number..)?;
        let cost = u16_at(bytes, 6)?.cast_signed().into();
        let id = u32_at(bytes, 8)? as usize;
        Some(Entry {
            left: u16_at(bytes, 0)?,
            right: u16_at(bytes, 2)?,
            cost,
            origin: self.origin,
            id,
        })
    }
}

/// The words of a language, the costs of joining them, and its classes of characters.
pub(in crate::plugins) struct Dictionary {
    known: Lexicon,
    unknown: Lexicon,
    /// `matrix.bin`.
    connections: Vec<u8>,
    right_ids: usize,
    /// `char.bin`.
    characters: Vec<u8>,
    /// The name of each class, and the entries of its unknown words.
    classes: Vec<(String, Vec<Entry>)>,
}

impl std::fmt::Debug for Dictionary {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Dictionary")
    }
}

impl Dictionary {
    /// Reads the files. They are not mapped, because `mecab-dict-index` rewrites them in place.
    pub(in crate::plugins) fn load(folder: &Path) -> Result<Self, Unusable> {
        let read = |name: &str| bounded_fs::read(&folder.join(name));
        let known = Lexicon::new(read("sys.dic")?, Origin::Known)?;
        let unknown = Lexicon::new(read("unk.dic")?, Origin::Unknown)?;
        let connections = read("matrix.bin")?;
        let characters = read("char.bin")?;
        let [right_ids, left_ids] =
            [0, 2].map(|at| usize::from(u16_at(&connections, at).unwrap_or(0)));
        let class_count = u32_at(&characters, 0).unwrap_or(0) as usize;
        if connections.len() != 4 + 2 * right_ids * left_ids
            || characters.len() != 4 + NAME_BYTES * class_count + 4 * 0xFFFF
        {
            return Err("[matrix.bin] or [char.bin] is damaged".to_owned().into());
        }
        let mut classes = Vec::new();
        for name in (0..class_count).map(|class| text_at(&characters, 4 + NAME_BYTES * class)) {
            let mut entries = Vec::new();
            unknown.prefixes(name, |length, entry| {
                if length == name.len() {
                    entries.push(entry);
                }
            });
            if entries.is_empty() {
                return Err(format!("[unk.dic] has no entry for the class [{name}]").into());
            }
            classes.push((name.to_owned(), entries));
        }
        Ok(Dictionary {
            known,
            unknown,
            connections,
            right_ids,
            characters,
            classes,
        })
    }

    /// Visits the entries of all words that `text` begins with, with their lengths in bytes.
    pub(in crate::plugins) fn prefixes(&self, text: &str, visit: impl FnMut(usize, Entry)) {
        self.known.prefixes(text, visit);
    }

    /// The cost of a word with the context `left` after one with the context `right`.
    pub(in crate::plugins) fn connection(&self, right: u16, left: u16) -> i32 {
        let at = 4 + 2 * (usize::from(right) + self.right_ids * usize::from(left));
        u16_at(&self.connections, at)
            .unwrap_or(0)
            .cast_signed()
            .into()
    }

    pub(in crate::plugins) fn features(&self, entry: Entry) -> &str {
        let lexicon = if entry.origin == Origin::Known {
            &self.known
        } else {
            &self.unknown
        };
        text_at(&lexicon.bytes, lexicon.features_at + entry.id)
    }

    pub(in crate::plugins) fn class(&self, letter: char) -> Class {
        // Lucene takes the katakana middle dot for a symbol. What the table lacks has the default
        // class, like U+0000.
        let code = match letter {
            '・' => u32::from('、'),
            '\u{FFFF}'.. => 0,
            other => other.into(),
        };
        let bits = u32_at(
            &self.characters,
            4 + NAME_BYTES * self.classes.len() + 4 * code as usize,
        )
        .unwrap_or(0);
        Class {
            number: ((bits >> 18) & 0xFF) as usize,
            groups: (bits >> 30) & 1 == 1,
            invokes: bits >> 31 == 1,
        }
    }

    pub(in crate::plugins) fn is_kanji(&self, letter: char) -> bool {
        self.classes
            .get(self.class(letter).number)
            .is_some_and(|(name, _)| name.starts_with("KANJI"))
    }

    pub(in crate::plugins) fn unknown_entries(&self, class: Class) -> &[Entry] {
        self.classes
            .get(class.number)
            .map_or(&[], |(_, entries)| entries)
    }
}
