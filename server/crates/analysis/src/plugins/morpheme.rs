//! What a dictionary says about a Japanese or Korean token.

use super::kuromoji::romaji::hepburn;
use super::nori::tags::described;
use std::borrow::Cow;
use std::sync::Arc;

/// The columns of IPADIC after the four of the part of speech.
const INFLECTION_TYPE: usize = 4;
const INFLECTION_FORM: usize = 5;
const BASE_FORM: usize = 6;
const READING: usize = 7;
const PRONUNCIATION: usize = 8;

/// The columns of mecab-ko-dic after the tag.
const KOREAN_READING: usize = 3;
const KOREAN_TYPE: usize = 4;
const KOREAN_FIRST_TAG: usize = 5;
const KOREAN_LAST_TAG: usize = 6;
const KOREAN_PARTS: usize = 7;

/// The dictionary entry of a token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Morpheme {
    is_korean: bool,
    /// MeCab's features: columns with commas between them, `*` for none.
    features: Cow<'static, str>,
    /// Whether the text is its own base form, or in Korean its own reading. Filters then keep what
    /// earlier ones made of it.
    is_plain: bool,
}

fn column(features: &str, number: usize) -> Option<&str> {
    features
        .split(',')
        .nth(number)
        .filter(|value| !matches!(*value, "*" | ""))
}

/// The tag of the first part of a Korean entry.
pub(super) fn first_korean_tag(features: &str) -> &str {
    let of_part = if column(features, KOREAN_TYPE) != Some("Compound") {
        column(features, KOREAN_FIRST_TAG)
    } else {
        None
    };
    of_part.or_else(|| column(features, 0)).unwrap_or("UNKNOWN")
}

impl Morpheme {
    pub(super) fn japanese(text: &str, features: impl Into<Cow<'static, str>>) -> Arc<Self> {
        let features = features.into();
        Arc::new(Morpheme {
            is_korean: false,
            is_plain: column(&features, BASE_FORM) == Some(text),
            features,
        })
    }

    pub(super) fn korean(text: &str, features: impl Into<Cow<'static, str>>) -> Arc<Self> {
        let features = features.into();
        Arc::new(Morpheme {
            is_korean: true,
            is_plain: column(&features, KOREAN_READING) == Some(text),
            features,
        })
    }

    fn column(&self, number: usize) -> Option<&str> {
        column(&self.features, number)
    }

    /// The levels of a Japanese part of speech, with hyphens between them.
    pub(super) fn part_of_speech(&self) -> String {
        self.features
            .split(',')
            .take(INFLECTION_TYPE)
            .filter(|level| *level != "*")
            .collect::<Vec<_>>()
            .join("-")
    }

    pub(super) fn base_form(&self) -> Option<&str> {
        if self.is_korean || self.is_plain {
            return None;
        }
        self.column(BASE_FORM)
    }

    pub(super) fn reading(&self) -> Option<&str> {
        if self.is_korean {
            if self.is_plain || self.korean_type().is_some() {
                return None;
            }
            return self.column(KOREAN_READING);
        }
        self.column(READING)
    }

    pub(super) fn first_tag(&self) -> &str {
        first_korean_tag(&self.features)
    }

    /// `Compound`, `Inflect` or `Preanalysis`; `None` for a single morpheme.
    pub(super) fn korean_type(&self) -> Option<&str> {
        self.column(KOREAN_TYPE)
    }

    /// The texts and tags of the parts of a Korean entry.
    pub(super) fn parts(&self) -> impl Iterator<Item = (&str, &str)> {
        let parts = self
            .column(KOREAN_PARTS)
            .into_iter()
            .flat_map(|parts| parts.split('+'));
        parts.filter_map(|part| {
            let mut fields = part.split('/');
            Some((
                fields.next().filter(|text| !text.trim().is_empty())?,
                fields.next()?,
            ))
        })
    }

    /// The attributes that `_analyze` shows with `explain`.
    pub fn attributes(&self) -> Vec<(&'static str, Option<String>)> {
        let owned = |value: Option<&str>| value.map(str::to_owned);
        if self.is_korean {
            let parts: Vec<String> = self
                .parts()
                .map(|(text, tag)| format!("{text}/{}", described(tag)))
                .collect();
            let last = self
                .column(KOREAN_LAST_TAG)
                .unwrap_or_else(|| self.first_tag());
            return vec![
                ("leftPOS", Some(described(self.first_tag()))),
                ("morphemes", (!parts.is_empty()).then(|| parts.join("+"))),
                (
                    "posType",
                    Some(self.korean_type().unwrap_or("morpheme").to_uppercase()),
                ),
                ("reading", owned(self.reading())),
                ("rightPOS", Some(described(last))),
            ];
        }
        vec![
            ("baseForm", owned(self.base_form())),
            ("inflectionForm", owned(self.column(INFLECTION_FORM))),
            ("inflectionType", owned(self.column(INFLECTION_TYPE))),
            ("partOfSpeech", Some(self.part_of_speech())),
            ("pronunciation", owned(self.column(PRONUNCIATION))),
            (
                "pronunciation (en)",
                self.column(PRONUNCIATION).map(hepburn),
            ),
            ("reading", owned(self.reading())),
            ("reading (en)", self.reading().map(hepburn)),
        ]
    }
}
