//! Turns the settings and mappings of an OpenSearch or Elasticsearch index into Tandem's, and says
//! what that changes.
//!
//! Each translation is a file, listed in [`CATALOGUE`]. What they leave is put to the real
//! validation, piece by piece, so that every reason for a refusal is found at once.

mod analysis_names;
mod dense_vector;
mod fields;
mod flattened;
mod followable;
mod mapping_options;
mod renamed_types;
mod settings;
mod typed;
mod validation;
mod version;

pub use validation::check_analysis;
pub use version::{Product, ServerVersion};

use serde::Serialize;
use serde_json::{Map, Value};
use tandem_common::{Error, Result, Settings};

/// The translations, in the order in which they run.
const CATALOGUE: [fn(ServerVersion, &mut Translated); 7] = [
    typed::translate,
    mapping_options::translate,
    flattened::translate,
    dense_vector::translate,
    renamed_types::translate,
    analysis_names::translate,
    settings::translate,
];

/// What becomes of something in Tandem, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// It is taken as it is.
    Same,
    /// Its counterpart takes its place.
    Translated,
    /// Tandem does not act on it.
    WithoutEffect,
    /// It cannot be moved.
    Refused,
}

/// One difference between the old cluster and Tandem.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Note {
    /// What becomes of the subject.
    pub verdict: Verdict,
    /// Such as `field [labels]`.
    pub subject: String,
    /// Why, or into what.
    pub reason: String,
}

impl Note {
    /// Creates a note.
    pub fn new(verdict: Verdict, subject: impl Into<String>, reason: impl Into<String>) -> Self {
        Self {
            verdict,
            subject: subject.into(),
            reason: reason.into(),
        }
    }

    /// Creates the note for something that the validation has refused, with the innermost cause.
    pub fn refused(subject: impl Into<String>, error: &Error) -> Self {
        let outer = error.to_string();
        let inner = std::iter::successors(Some(error), |error| error.cause())
            .last()
            .map(Error::to_string);
        let reason = inner
            .filter(|inner| !outer.contains(inner.as_str()))
            .map_or_else(|| outer.clone(), |inner| format!("{outer}: {inner}"));
        Self::new(Verdict::Refused, subject, reason)
    }
}

/// Returns the verdict on a whole: refused if any part is, else translated if any part is.
pub fn verdict_of(notes: &[Note]) -> Verdict {
    let has = |verdict: &Verdict| notes.iter().any(|note| note.verdict == *verdict);
    [
        Verdict::Refused,
        Verdict::Translated,
        Verdict::WithoutEffect,
    ]
    .into_iter()
    .find(has)
    .unwrap_or(Verdict::Same)
}

/// Names each part that is refused, with the reason.
pub fn refusals(notes: &[Note]) -> Vec<String> {
    notes
        .iter()
        .filter(|note| note.verdict == Verdict::Refused)
        .map(|note| format!("{}: {}", note.subject, note.reason))
        .collect()
}

/// Settings and mappings as `PUT /{index}` takes them.
#[derive(Clone, Debug, PartialEq)]
pub struct Translated {
    /// The settings, flat and with the prefix `index.`.
    pub settings: Map<String, Value>,
    /// The mappings, without a type.
    pub mappings: Value,
    /// Every difference.
    pub notes: Vec<Note>,
}

impl Translated {
    /// Returns itself unless a part is refused.
    ///
    /// # Errors
    /// `illegal_argument_exception`, which names every refusal.
    pub fn accepted(self) -> Result<Self> {
        let reasons = refusals(&self.notes);
        if reasons.is_empty() {
            Ok(self)
        } else {
            Err(Error::illegal_argument(reasons.join("; ")))
        }
    }

    fn note(&mut self, verdict: Verdict, subject: impl Into<String>, reason: impl Into<String>) {
        self.notes.push(Note::new(verdict, subject, reason));
    }

    fn flat_settings(&self) -> Settings {
        Settings::from_json(&Value::Object(self.settings.clone())).unwrap_or_default()
    }
}

/// Translates an index that is to be followed. The arguments are its `settings` and `mappings` as
/// the old cluster shows them. Pure.
pub fn index(
    version: ServerVersion,
    settings: &Value,
    mappings: &Value,
    accepts_filtered_source: bool,
) -> Translated {
    let mut translated = read(settings, mappings);
    followable::check_settings(&mut translated);
    CATALOGUE
        .iter()
        .for_each(|translate| translate(version, &mut translated));
    followable::check_source(&mut translated, accepts_filtered_source);
    validation::check_mappings(&mut translated, Settings::new());
    translated
}

/// Translates the part of a template. Its fields are validated one by one, because another part may
/// complete it. `inherited` has the settings of the parts before it. Pure.
pub fn template(
    version: ServerVersion,
    settings: &Value,
    mappings: &Value,
    inherited: Settings,
) -> Translated {
    let mut translated = read(settings, mappings);
    settings::note_blocks(&mut translated);
    CATALOGUE
        .iter()
        .for_each(|translate| translate(version, &mut translated));
    validation::check_mappings(&mut translated, inherited);
    translated
        .notes
        .retain(|note| note.subject != validation::WHOLE);
    translated
}

fn read(settings: &Value, mappings: &Value) -> Translated {
    let mappings = Value::Object(mappings.as_object().cloned().unwrap_or_default());
    let mut translated = Translated {
        settings: Map::new(),
        mappings,
        notes: Vec::new(),
    };
    match Settings::from_json(settings) {
        Ok(read) => {
            translated.settings = read
                .with_index_prefix()
                .iter()
                .map(|(key, value)| (key.to_owned(), value.to_json()))
                .collect()
        }
        Err(error) => translated.notes.push(Note::refused("settings", &error)),
    }
    translated
}

#[cfg(test)]
mod tests;
