//! Finds values that the server takes, but indexes with another meaning: `20240305` as a time in
//! 1970, or `0.99` as 0.

use super::column::Column;
use super::conversion::SERIAL;
use super::converter::Converter;
use super::mapping::WHOLE_TYPES;
use super::patterns::Origin;
use super::traits::{self, Sighting, Trait};
use super::{Question, names, own_format, shown};
use serde_json::Value;
use tandem_common::budget;
use tandem_mapping::field_types::{DATE_FORMAT_DEFAULT, DateFormat, Rounding};

const EPOCHS: [(&str, &str, Trait); 2] = [
    ("epoch_millis", "milliseconds", Trait::UnlikeMillis),
    ("epoch_second", "seconds", Trait::UnlikeSeconds),
];

/// A column on its way into a field.
#[derive(Clone, Copy)]
pub(crate) struct Target<'a> {
    pub(crate) column: &'a Column<'a>,
    pub(crate) field_type: &'a str,
    /// What the index or a template says about the field.
    pub(crate) definition: &'a Value,
    /// `None` if the values are sent as they are.
    pub(crate) converter: Option<&'a Converter<'a>>,
}

/// What a field does to the values of a column.
#[derive(Default)]
pub(crate) struct Findings {
    /// The values would mean something else than in the file, so the load asks.
    pub(crate) changed_meanings: Vec<Question>,
    /// What its type is known for, such as the precision of a `float`, and what concerns only a
    /// subfield.
    pub(crate) warnings: Vec<Question>,
}

impl Target<'_> {
    /// Examines the field and its subfields. The length of a text is left to [`Self::notes`].
    pub(crate) fn findings(&self) -> Findings {
        let of_subfield = |(name, definition): (&String, &Value)| {
            let field_type = definition["type"]
                .as_str()
                .filter(|kind| *kind != "keyword" || self.field_type != "text")?;
            let subfield = Target {
                field_type,
                definition,
                ..*self
            };
            let warning = subfield
                .changed_meaning()
                .or_else(|| subfield.lost_detail())?;
            Some(Question {
                text: format!(
                    "{}; this concerns only its subfield {}",
                    warning.text,
                    shown(name)
                ),
                choices: Vec::new(),
            })
        };

        let mut findings = own_format::findings(self.column, self.definition, self.converter);
        findings.changed_meanings.extend(self.changed_meaning());
        findings.warnings.extend(self.lost_detail());
        findings.warnings.extend(
            self.definition["fields"]
                .as_object()
                .into_iter()
                .flatten()
                .filter_map(of_subfield),
        );
        findings
    }

    /// Says what is lost in the index, but is too common for a warning.
    pub(crate) fn notes(&self) -> Vec<String> {
        let name = shown(self.column.name);
        let traits = &self.column.tally.traits;
        let is_cut = |seen: &&Sighting| match self.field_type {
            "date" => true,
            // A date format is applied in milliseconds.
            "date_nanos" => !self.keeps(seen),
            _ => false,
        };
        let time = traits.sightings.iter().filter(|seen| seen.kind == Trait::BelowMillis).find(is_cut).map(|seen| {
            let example = shown(&seen.written);
            let line = seen.line;
            let advice = if self.field_type == "date" { "; in a new index, --type FIELD=date_nanos keeps them" } else { "" };
            format!("digits below a millisecond are not indexed in {name}, such as those of {example} in line {line}{advice}")
        });
        let (length, line) = traits.longest;
        let of_subfield = |(subfield, definition): (&String, &Value)| {
            let limit = definition["ignore_above"]
                .as_u64()
                .filter(|limit| self.field_type == "text" && length as u64 > *limit)?;
            let subfield = shown(subfield);
            Some(format!(
                "texts above {limit} characters in {name}, as in line {line}, are found by their words, but not in its subfield {subfield}"
            ))
        };
        time.into_iter()
            .chain(
                self.definition["fields"]
                    .as_object()
                    .into_iter()
                    .flatten()
                    .filter_map(of_subfield),
            )
            .collect()
    }

    fn changed_meaning(&self) -> Option<Question> {
        if self.definition["index"] == false {
            return None;
        }
        budget::spend(16);
        match self.field_type.trim_end_matches("_range") {
            "date" | "date_nanos" => self.of_epochs(),
            whole if WHOLE_TYPES.contains(&whole) || whole == "unsigned_long" => {
                let is_cut = |seen: &Sighting| {
                    matches!(seen.kind, Trait::Decimals(_)) && self.definition["coerce"] != false
                };
                self.say(is_cut, "are indexed without their fractions")
                    .or_else(|| {
                        self.say(
                            |seen| seen.kind == Trait::WholePercent,
                            "are divided by 100",
                        )
                    })
            }
            "boolean" => self.say(|seen| seen.kind == Trait::Empty, "are indexed as false"),
            "geo_point" => self.of_points(),
            _ => None,
        }
    }

    fn lost_detail(&self) -> Option<Question> {
        if self.definition["index"] == false {
            return None;
        }
        let rounded =
            |kind: Trait| self.say(|seen| seen.kind == kind, "are indexed with fewer digits");
        match self.field_type.trim_end_matches("_range") {
            "half_float" => rounded(Trait::BeyondHalfFloat),
            "float" => rounded(Trait::BeyondFloat),
            "double" => rounded(Trait::BeyondDouble),
            "scaled_float" => {
                let factor = self.definition["scaling_factor"].as_f64()?;
                let is_finer = |seen: &Sighting| match seen.kind {
                    Trait::Decimals(count) => 10_f64.powi(count as i32) > factor,
                    kind => kind == Trait::Whole && factor < 1.0,
                };
                self.say(
                    is_finer,
                    &format!("may be rounded in the index, by the scaling factor {factor}"),
                )
            }
            "keyword" => self.of_lengths(),
            _ => None,
        }
    }

    /// Examines a column of fractions whose type the index chooses: `long` for a whole first value,
    /// and otherwise `float`.
    pub(crate) fn findings_of_dynamic_type(&self) -> Findings {
        let Column {
            survey,
            name,
            tally,
            ..
        } = self.column;
        let mut findings = Findings::default();
        if self.field_type != "double" {
            return findings;
        }
        let Some(first) = tally
            .patterns
            .iter()
            .find_map(|pattern| self.sent(&pattern.example.1, pattern.origin))
        else {
            return findings;
        };

        let subject = format!(
            "{}: the index chooses the type of {}, and may take",
            survey.name,
            shown(name)
        );
        if first.parse::<i64>().is_ok() {
            let text = format!(
                "{subject} {} for a sign of long, which would cut off the fractions below it",
                shown(&first)
            );
            findings.changed_meanings.push(Question {
                text,
                choices: Vec::new(),
            });
        } else if let Some(seen) = tally
            .traits
            .sightings
            .iter()
            .find(|seen| seen.kind == Trait::BeyondFloat && self.keeps(seen))
        {
            let text = format!(
                "{subject} float, which would round {} in line {}",
                shown(&seen.written),
                seen.line
            );
            findings
                .warnings
                .push(Question::new(text, [("type", format!("{name}=double"))]));
        }
        findings
    }

    /// Returns a value as the server gets it; `None` if it is refused or left out.
    fn sent(&self, written: &str, origin: Origin) -> Option<String> {
        let Some(converter) = self.converter else {
            return Some(written.to_owned());
        };
        let json = converter
            .stored(self.column.name, written, origin)
            .filter(|json| json != "null")?;
        Some(serde_json::from_str::<String>(&json).unwrap_or(json))
    }

    /// Whether a value still has its trait when it is sent.
    fn keeps(&self, seen: &Sighting) -> bool {
        let mut is_kept = false;
        // A percentage is sent without its sign, if it is read at all.
        let wanted = if seen.kind == Trait::WholePercent {
            Trait::Whole
        } else {
            seen.kind
        };
        if let Some(sent) = self
            .sent(&seen.written, seen.origin)
            .filter(|sent| wanted == seen.kind || *sent != seen.written)
        {
            traits::visit(&sent, &mut |kind| is_kept |= kind == wanted);
        }
        is_kept
    }

    /// Counts the values with a trait that they keep.
    fn say(&self, is_wanted: impl Fn(&Sighting) -> bool, fate: &str) -> Option<Question> {
        let all: Vec<&Sighting> = self
            .column
            .tally
            .traits
            .sightings
            .iter()
            .filter(|seen| is_wanted(seen) && self.keeps(seen))
            .collect();
        let first = all.first()?;
        let count = all
            .iter()
            .fold(0_u64, |sum, seen| sum.saturating_add(seen.count.0));
        let file = &self.column.survey.name;
        let name = shown(self.column.name);
        let field_type = self.field_type;
        let example = shown(&first.written);
        let line = first.line;
        let text = format!(
            "{file}: {name} is {field_type}, so values such as {example} in line {line} {fate}, {count} in all"
        );
        Some(Question {
            text,
            choices: Vec::new(),
        })
    }

    fn of_epochs(&self) -> Option<Question> {
        let format = self.definition["format"]
            .as_str()
            .unwrap_or(DATE_FORMAT_DEFAULT);
        let (epoch, unit, kind) = format
            .split("||")
            .find_map(|part| EPOCHS.into_iter().find(|(epoch, ..)| *epoch == part))?;
        let parse = |format: &str, text: &str| {
            DateFormat::new(format)
                .ok()?
                .parse(text, Rounding::Down, None)
                .ok()
        };
        // An earlier alternative of the format may read the digits, and the user may have said that
        // they are this very unit.
        let is_epoch = |seen: &Sighting| {
            seen.kind == kind
                && parse(epoch, &seen.written)
                    .is_some_and(|millis| parse(format, &seen.written) == Some(millis))
                && self.column.given_format != Some(epoch)
        };
        let written = &self
            .column
            .tally
            .traits
            .sightings
            .iter()
            .find(|seen| is_epoch(seen))?
            .written;
        let moment = jiff::Timestamp::from_millisecond(parse(epoch, written)?)
            .map_or(String::new(), |moment| format!(" ({moment})"));
        let warning = self.say(
            is_epoch,
            &format!("are indexed as {unit} since 1970{moment}"),
        )?;
        let likely = match written.split('.').next().map_or(0, str::len) {
            5 => SERIAL,
            6 => "yyMMdd",
            8 => "yyyyMMdd",
            12 => "yyyyMMddHHmm",
            14 => "yyyyMMddHHmmss",
            13 => "epoch_millis",
            _ => "epoch_second",
        };
        let mut formats = Vec::new();
        if self.converter.is_some() {
            if likely != epoch {
                formats.push(likely);
            }
            formats.push(epoch);
        }
        Some(Question::new(
            warning.text,
            formats
                .into_iter()
                .map(|format| ("date-format", format!("{}={format}", self.column.name))),
        ))
    }

    fn of_points(&self) -> Option<Question> {
        let name = self.column.name.rsplit('.').next()?.to_lowercase();
        let places = name
            .find("lat")
            .zip(name.find("lon").or_else(|| name.find("lng")));
        let swapped = match places {
            Some((lat, lon)) if lon < lat => self.say(
                |seen| seen.kind == Trait::Pair,
                "are indexed with the latitude first",
            ),
            Some(_) => self.say(
                |seen| seen.origin == Origin::JsonNumber && matches!(seen.kind, Trait::Decimals(_)),
                "are indexed with the longitude first if they stand in an array",
            ),
            // It is a member of a point.
            None if names::is_coordinate(&name) => return None,
            None => None,
        };
        let is_word = |seen: &Sighting| {
            seen.kind == Trait::Geohash
                && seen.origin != Origin::JsonNumber
                && !name.contains("hash")
        };
        swapped
            .or_else(|| {
                self.say(
                    |seen| seen.kind == Trait::WholePair,
                    "are indexed as a latitude and a longitude, not as one number",
                )
            })
            .or_else(|| self.say(is_word, "are indexed as geohashes"))
    }

    fn of_lengths(&self) -> Option<Question> {
        let (length, line) = self.column.tally.traits.longest;
        let limit = self.definition["ignore_above"].as_u64()?;
        let file = &self.column.survey.name;
        let name = shown(self.column.name);
        let text = format!(
            "{file}: {name} ignores values above {limit} characters, so no search finds that in line {line}, of {length}"
        );
        (length as u64 > limit).then_some(Question {
            text,
            choices: Vec::new(),
        })
    }
}
