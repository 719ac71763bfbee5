//! Decides how the values of each file are read, once the types of the fields are chosen.

use super::{FilePlan, Planner, adds_fields, header_of, is_metadata, is_open};
use crate::account::Skipped;
use crate::changes;
use crate::column::{Column, Evidence};
use crate::conversion::{Conversion, Reading, SERIAL};
use crate::converter::Converter;
use crate::dates::Order;
use crate::mapping::{FRACTION_TYPES, WHOLE_TYPES, definition_of};
use crate::meanings::Target;
use crate::metadata::{self, ID, ROUTING};
use crate::survey::Survey;
use crate::traits::Trait;
use crate::{Question, clock_changes, common_format, misfits, own_format, shared_ids, shown};
use indexmap::IndexMap;
use serde_json::Value;
use tandem_common::{Result, budget};

impl Planner<'_> {
    pub(super) fn add_file(
        &mut self,
        survey: &Survey,
        chosen: &IndexMap<&str, &str>,
    ) -> Result<()> {
        let questions = self.plan.questions.len();
        let mut conversion = Conversion::new(survey, self.options);
        for name in survey.fields.keys() {
            budget::tick();
            let column = self
                .columns(name)
                .iter()
                .find(|column| std::ptr::eq(column.survey, survey));
            let reading = match (column, chosen.get(name.as_str())) {
                (None, _) => Reading::Metadata,
                (Some(_), None) => Reading::Text,
                (Some(column), Some(field_type)) => {
                    self.reading(column, field_type, &mut conversion)
                }
            };
            self.plan
                .warnings
                .extend(column.and_then(|column| clock_changes::warning(column, &reading)));
            conversion.readings.insert(name.clone(), reading);
            let typed = column.zip(chosen.get(name.as_str()));
            self.plan
                .warnings
                .extend(typed.and_then(|(column, field_type)| {
                    misfits::warning(column, field_type, &conversion)
                }));
        }
        let is_id_unused = self
            .options
            .id
            .as_deref()
            .is_some_and(|id| id != ID && id != shared_ids::QUALIFIED_ID);
        let names = survey
            .fields
            .keys()
            .filter(|name| is_metadata(survey, name))
            .chain(&survey.metadata);
        let left_out: Vec<String> = names
            .filter(|name| *name != ROUTING && (*name != ID || is_id_unused))
            .map(|name| shown(name))
            .collect();
        if !left_out.is_empty() && survey.reader.export.is_none() {
            self.warn(format!(
                "{}: the metadata {} is left out",
                survey.name,
                left_out.join(", ")
            ));
        }
        if let Some(line) = survey.reshaped_source {
            self.warn(format!(
                "{}: [_source] in line {line} cannot be stored under that name, so the members of an object join the fields beside it, \
                 and any other value becomes [source_]; rename it in the file to keep it as it is",
                survey.name
            ));
        }
        for name in &survey.renamed {
            self.warn(format!(
                "{}: a reserved key is renamed: {} -> {}",
                survey.name,
                shown(name),
                shown(&metadata::usable_name(name.clone()))
            ));
        }
        let mut notes = self.check_unconverted(survey);
        let (preview, changes) = match conversion.converter(self.options)? {
            _ if self.plan.questions.len() > questions => (Vec::new(), Vec::new()),
            converter => {
                self.is_zone_used |= survey.fields.iter().any(|(name, tally)| {
                    self.options.time_zone.is_some()
                        && tally
                            .patterns
                            .iter()
                            .any(|pattern| converter.is_local_time(name, &pattern.example.1))
                });
                notes.extend(self.check_meanings(survey, chosen, &converter));
                (
                    conversion.preview(survey, &converter),
                    changes::find(survey, &conversion.readings, &converter),
                )
            }
        };
        self.plan.files.push(FilePlan {
            name: survey.name.clone(),
            fingerprint: survey.fingerprint(),
            rows: survey.rows.0,
            read_as: survey.reader.describe(),
            skipped: survey.skipped.clone(),
            skipped_in_words: survey.skipped.iter().map(Skipped::describe).collect(),
            changes_in_words: survey
                .reader
                .guesses()
                .chain(changes::describe(&changes, self.destination.mapping))
                .chain(notes)
                .collect(),
            changes,
            preview,
        });
        self.plan.conversions.push(conversion);
        Ok(())
    }

    /// Whether neither the index nor the user has given a field its type.
    pub(super) fn is_untyped(&self, name: &str) -> bool {
        definition_of(self.destination.mapping, name).is_null() && !self.given.contains_key(name)
    }

    /// What the index says about a field, or else what the load will tell it.
    fn definition(&self, name: &str) -> &Value {
        Some(definition_of(self.destination.mapping, name))
            .filter(|known| !known.is_null())
            .unwrap_or_else(|| definition_of(&self.plan.mappings, name))
    }

    /// Adds the questions and warnings about the columns of a file, and returns the notes.
    fn check_meanings(
        &mut self,
        survey: &Survey,
        chosen: &IndexMap<&str, &str>,
        converter: &Converter<'_>,
    ) -> Vec<String> {
        let mapping = self.destination.mapping;
        let is_dynamic = !is_open(mapping) && adds_fields(mapping);
        let mut notes = Vec::new();
        for (name, field_type) in chosen {
            let Some(column) = self
                .columns(name)
                .iter()
                .find(|column| std::ptr::eq(column.survey, survey))
            else {
                continue;
            };
            let target = Target {
                column,
                field_type,
                definition: self.definition(name),
                converter: Some(converter),
            };
            notes.extend(target.notes());

            let findings = if is_dynamic && self.is_untyped(name) {
                target.findings_of_dynamic_type()
            } else {
                target.findings()
            };
            self.plan.warnings.extend(findings.warnings);
            self.ask_unless_typed(name, field_type, findings.changed_meanings);
        }
        notes
    }

    /// The same for the values that are sent as they are: those of `update` actions, and those of
    /// an export whose field has changed.
    fn check_unconverted(&mut self, survey: &Survey) -> Vec<String> {
        let header = header_of(survey, self.options);
        let exported = header.map_or(Value::Null, |header| Value::Object(header.mappings.clone()));
        let is_moved = |name: &str| {
            header.is_some() && definition_of(&exported, name) != self.definition(name)
        };
        let moved: Vec<_> = survey
            .fields
            .iter()
            .filter(|(name, _)| is_moved(name))
            .collect();
        let mut notes = Vec::new();
        for (name, tally) in moved.into_iter().chain(&survey.updated) {
            let column = Column {
                survey,
                name,
                tally,
                evidence: Evidence::of(&[]),
                given_mark: None,
                given_format: None,
            };
            let definition = self.definition(name);
            let field_type = definition["type"].as_str().unwrap_or("double").to_owned();
            let target = Target {
                column: &column,
                field_type: &field_type,
                definition,
                converter: None,
            };
            let has_fractions = tally
                .traits
                .sightings
                .iter()
                .any(|seen| matches!(seen.kind, Trait::Decimals(_)));
            let findings = if definition["type"].is_string() {
                notes.extend(target.notes());
                target.findings()
            } else if definition.is_null()
                && adds_fields(self.destination.mapping)
                && has_fractions
                && tally.numbers[0] == tally.values
            {
                target.findings_of_dynamic_type()
            } else {
                continue;
            };
            self.plan.warnings.extend(findings.warnings);
            self.ask_unless_typed(name, &field_type, findings.changed_meanings);
        }
        notes
    }

    pub(super) fn check_common_format(&mut self, chosen: &IndexMap<&str, &str>) {
        let mut columns = Vec::new();
        for (name, field_type) in chosen {
            columns.extend(
                self.columns(name)
                    .iter()
                    .map(|column| (column, *field_type, self.is_untyped(name))),
            );
        }
        self.plan
            .warnings
            .extend(common_format::warnings(self.options, &columns));
    }

    fn reading(
        &mut self,
        column: &Column<'_>,
        field_type: &str,
        conversion: &mut Conversion,
    ) -> Reading {
        let name = column.name;
        let is_whole = WHOLE_TYPES.contains(&field_type);
        let known = definition_of(self.destination.mapping, name);
        let is_lenient = known["ignore_malformed"] == true
            || definition_of(&self.plan.mappings, name)["ignore_malformed"] == true;
        if is_lenient {
            conversion.lenient.insert(name.to_owned());
        }
        if is_whole || FRACTION_TYPES.contains(&field_type) {
            let is_imposed = !known.is_null() || self.given.contains_key(name);
            let open_range = if is_whole {
                column.tally.open_range.as_ref()
            } else {
                None
            };
            if !known.is_null()
                && let Some(code) = column
                    .tally
                    .code
                    .as_ref()
                    .or(column.tally.section.as_ref())
                    .or(open_range)
            {
                self.warn(format!(
                    "{}: {code} is stored as a number, since {} is {field_type} in the index",
                    column.survey.name,
                    shown(name)
                ));
            }
            let (mut mark, doubt) = column.mark();
            match doubt {
                // The type gives the answer: `12.400` is a whole number with only one of the marks.
                // `12.000` is one with both.
                Some(doubt)
                    if is_whole
                        && is_imposed
                        && column.tally.has_ambiguous_fractions
                        && !column.survey.reader.is_workbook() =>
                {
                    mark = column.mark_of_whole_numbers();
                    self.assume(doubt, &format!("a decimal {}", mark.word()));
                }
                Some(doubt) => self.ask(name, doubt),
                None => {}
            }
            return if is_whole {
                Reading::Whole(mark)
            } else {
                Reading::Number(mark)
            };
        }
        // A date field with a format of its own gets the values as they are, unless the user says,
        // or the file proves, that they have another.
        let own_format = own_format::of(known);
        let is_converted = || {
            own_format.is_none()
                || column.given_format.is_some()
                || own_format::needs_rewriting(column, known)
        };
        let is_needed = || {
            matches!(field_type, "date" | "date_nanos")
                && column.given_format != own_format
                && common_format::is_needed(column)
        };
        let is_given = self.options.has_date_format(name) || is_needed();
        match field_type {
            "boolean" => Reading::Boolean,
            "date" | "date_nanos" if is_given || (column.tally.dates.0 > 0 && is_converted()) => {
                conversion
                    .stored_formats
                    .extend(own_format.map(|format| (name.to_owned(), format.to_owned())));
                if is_given && column.given_format == Some(SERIAL) {
                    return Reading::Serial(column.mark().0);
                }
                let order = match column.order() {
                    Ok(order) => order,
                    Err(question) => {
                        self.ask(name, question);
                        Order::Year
                    }
                };
                if let Some(doubt) = column.borrowed_order_doubt() {
                    self.assume(
                        doubt,
                        ["the day first", "the month first", "the year first"][order as usize],
                    );
                }
                if let Some(doubt) = column.reversed_dots() {
                    self.ask(name, doubt);
                }
                if let Some(date) = column.doubtful_century(order) {
                    self.assume(
                        column.question::<&str>(&format!("{date}, which names no century"), []),
                        "a year from 1930 to 2029",
                    );
                }
                let format = column.given_format.filter(|format| {
                    is_given || (*format != SERIAL && Order::of_format(format).is_none())
                });
                Reading::Date(order, format.map(str::to_owned))
            }
            "date" | "date_nanos"
                if column.tally.dates.0 > 0 && self.options.time_zone.is_some() =>
            {
                let text = format!(
                    "{}: --time-zone does not apply to {}, which has its own format in the index",
                    column.survey.name,
                    shown(name)
                );
                self.plan.warnings.push(Question::new(
                    text,
                    own_format.map(|format| ("date-format", format!("{name}={format}"))),
                ));
                Reading::Verbatim
            }
            "ip" | "date" | "date_nanos" | "geo_point" | "geo_shape" | "unsigned_long" => {
                Reading::Verbatim
            }
            _ => Reading::Text,
        }
    }
}
