//! Chooses the type of each field from the surveys of all files, and how each file's values are
//! read.

mod readings;

use super::account::Skipped;
use super::changes::Change;
use super::column::{Column, Evidence};
use super::conversion::{Conversion, Preview, SERIAL};
use super::export::{self, ExportHeader};
use super::mapping::{
    UNINDEXED, define, definition_of, insert, is_object, prefixes, repeat_nesting,
};
use super::metadata::{self, ID, INDEX, ROUTING};
use super::options::by_field;
use super::survey::Survey;
use super::templated::DynamicRules;
use super::{
    Options, Question, doubts, field_limit, idle_options, misfits, shared_ids, shown, types, unkept,
};
use indexmap::{IndexMap, IndexSet};
use serde::Serialize;
use serde_json::{Map, Value, json};
use tandem_common::{Error, Result, budget};

/// The index that is loaded into.
#[derive(Clone, Copy, Debug)]
pub struct Destination<'a> {
    /// The mapping that it has, or would get from templates.
    pub mapping: &'a Value,
    /// Whether the load creates no index.
    pub exists: bool,
}

/// What loading some files would do.
#[derive(Debug, Default, Serialize)]
pub struct Plan {
    /// How each file is read.
    pub files: Vec<FilePlan>,
    /// The fields of the index.
    pub fields: Vec<FieldPlan>,
    /// The fields that the index lacks, and those that get `ignore_malformed`.
    pub mappings: Value,
    /// The settings of a new index, which only an export has.
    pub settings: Map<String, Value>,
    /// Whether all files are exports. Their documents have been through their pipelines.
    pub is_export: bool,
    /// Nothing can be loaded while there are any.
    pub questions: Vec<Question>,
    /// What is loaded although it is not certain or not whole, each with the options that change
    /// it, if any.
    pub warnings: Vec<Question>,
    /// The conversion of each file.
    pub conversions: Vec<Conversion>,
}

/// How a file is read.
#[derive(Debug, Serialize)]
pub struct FilePlan {
    /// As given to its survey.
    pub name: String,
    /// A hash of its content, with which the ids of its rows begin unless they have their own.
    pub fingerprint: String,
    /// The rows that will be loaded, replaced or refused.
    pub rows: u64,
    /// Its format, layout and encoding.
    pub read_as: String,
    /// All other lines.
    pub skipped: Vec<Skipped>,
    /// The same in words.
    pub skipped_in_words: Vec<String>,
    /// The values that are not stored as they are written; none while there are questions about
    /// them.
    pub changes: Vec<Change>,
    /// The same in words, with what else is guessed or changed: the encoding, the names of columns,
    /// and what is not indexed whole.
    pub changes_in_words: Vec<String>,
    /// Its first rows; none while there are questions about its values.
    pub preview: Vec<Preview>,
}

/// What becomes of one field.
#[derive(Debug, Serialize)]
pub struct FieldPlan {
    /// Its path.
    pub name: String,
    /// Its type in the mapping.
    #[serde(rename = "type")]
    pub field_type: String,
    /// What else there is to say about it.
    pub note: String,
}

impl Plan {
    /// # Errors
    /// An option names a field that no file has, or is malformed.
    pub fn new(
        surveys: &[Survey],
        options: &Options,
        destination: Destination<'_>,
    ) -> Result<Plan> {
        let columns = columns_of(surveys, options)?;
        let given = by_field(&options.types);
        let exports: Vec<_> = surveys
            .iter()
            .filter_map(|survey| Some((survey, header_of(survey, options)?)))
            .collect();
        let exported = exports
            .iter()
            .flat_map(|(survey, _)| survey.fields.keys().map(String::as_str));
        let updated = surveys
            .iter()
            .flat_map(|survey| survey.updated.keys().map(String::as_str));
        let names = columns.keys().copied().chain(exported).chain(updated);
        options.check(
            &names
                .flat_map(prefixes)
                .chain([ID, shared_ids::QUALIFIED_ID])
                .collect(),
        )?;
        let parents: IndexSet<&str> = columns
            .keys()
            .flat_map(|name| prefixes(name).filter(move |parent| parent != name))
            .collect();
        let mut plan = Plan {
            mappings: json!({"properties": {}}),
            ..Plan::default()
        };
        for survey in surveys {
            let doubts = survey.reader.questions().map(|doubt| Question {
                text: format!("{}: {}", survey.name, doubt.text),
                ..doubt.clone()
            });
            plan.questions.extend(doubts);
            plan.warnings
                .extend(survey.reader.table.warning(&survey.name));
            plan.warnings
                .extend(survey.reader.table.units_warning(&survey.name));
            plan.warnings
                .extend(survey.reader.table.row_names_warning(&survey.name));
            plan.warnings
                .extend(survey.reader.body.warning(&survey.name));
            if options.header_line.is_none() {
                plan.warnings
                    .extend(survey.reader.body.title_warning(&survey.name));
                plan.warnings
                    .extend(survey.reader.body.upper_header_warning(&survey.name));
            }
            plan.warnings
                .extend(survey.reader.records.header_warning(&survey.name));
            if options.records.is_none() {
                plan.warnings
                    .extend(survey.reader.records.other_records_warning(&survey.name));
            }
            plan.warnings
                .extend(survey.reader.stray_quotes.warning(&survey.name));
            plan.warnings
                .extend(survey.reader.short_rows.warning(&survey.name));
            plan.warnings
                .extend(survey.reader.remarks.warning(&survey.name));
        }
        // An answer about the layout changes the columns, so nothing is asked about them before.
        let layout_questions = plan.questions.len();

        let mut foreseen = destination.mapping.clone();
        if let Some(rules) = DynamicRules::parse(destination.mapping) {
            for (name, columns) in &columns {
                let is_decided = given.contains_key(name)
                    || options.has_date_format(name)
                    || !definition_of(&foreseen, name).is_null();
                if is_decided || parents.contains(name) {
                    continue;
                }
                let Some(field) = rules.numeric_field(name, columns) else {
                    continue;
                };
                insert(&mut foreseen, name, &field.definition);
                if field.needs_string {
                    insert(&mut plan.mappings, name, &field.definition);
                }
            }
        }
        let destination = Destination {
            mapping: &foreseen,
            ..destination
        };

        let mut planner = Planner {
            plan,
            options,
            destination,
            given,
            parents,
            columns: &columns,
            is_zone_used: false,
        };
        let mut chosen = IndexMap::new();
        let only_given: Vec<&str> = planner
            .given
            .keys()
            .copied()
            .filter(|name| !columns.contains_key(name))
            .collect();
        for name in columns.keys().copied().chain(only_given) {
            budget::spend(16);
            chosen.extend(planner.add_field(name).map(|field_type| (name, field_type)));
        }
        for name in options.ignore_malformed.iter().collect::<IndexSet<_>>() {
            misfits::allow(&mut planner.plan, destination.mapping, name);
        }
        planner.plan.is_export = exports.len() == surveys.len();
        for (survey, header) in exports {
            planner.add_export(survey, header);
        }
        for survey in surveys {
            planner.add_file(survey, &chosen)?;
        }
        planner.check_common_format(&chosen);
        let mut plan = planner.plan;
        if plan.questions.is_empty() {
            plan.warnings.extend(idle_options::warnings(
                options,
                surveys,
                columns.values().flatten(),
                planner.is_zone_used,
            ));
        }
        plan.warnings.extend(unkept::warnings(
            destination.mapping,
            &plan.mappings,
            &filled_fields(surveys),
        ));
        plan.warnings
            .extend(field_limit::warning(&plan, destination));
        plan.questions
            .extend(shared_ids::question(surveys, options));
        repeat_nesting(&mut plan.mappings, destination.mapping);
        if layout_questions > 0 {
            plan.questions.truncate(layout_questions);
        }
        Ok(plan)
    }
}

/// Returns the header of an export whose documents are stored as they are.
fn header_of<'a>(survey: &'a Survey, options: &Options) -> Option<&'a ExportHeader> {
    if options.speaks_of_dates() {
        return None;
    }
    survey.reader.export.as_ref()
}

/// Whether a mapping leaves the types of new fields to the load.
fn is_open(mapping: &Value) -> bool {
    adds_fields(mapping) && mapping["dynamic_templates"][0].is_null()
}

/// Whether the server adds the fields that a mapping lacks.
fn adds_fields(mapping: &Value) -> bool {
    matches!(mapping["dynamic"].as_str(), None | Some("true"))
}

/// Whether a column of a table holds metadata.
fn is_metadata(survey: &Survey, name: &str) -> bool {
    name == ID || name == ROUTING || metadata::is_left_out(name, survey.fields.contains_key(INDEX))
}

/// The fields that get a value.
fn filled_fields(surveys: &[Survey]) -> Vec<&str> {
    let mut names = IndexSet::new();
    for survey in surveys {
        let filled = survey
            .fields
            .iter()
            .chain(&survey.updated)
            .filter(|(name, tally)| tally.values.0 > 0 && !is_metadata(survey, name));
        names.extend(filled.map(|(name, _)| name.as_str()));
    }
    names.into_iter().collect()
}

fn columns_of<'a>(
    surveys: &'a [Survey],
    options: &'a Options,
) -> Result<IndexMap<&'a str, Vec<Column<'a>>>> {
    let everywhere = Evidence::of(surveys);
    let mut columns = IndexMap::<_, Vec<_>>::new();
    for survey in surveys
        .iter()
        .filter(|survey| header_of(survey, options).is_none())
    {
        let evidence = Evidence::of(std::slice::from_ref(survey)).or(everywhere);
        for (name, tally) in survey
            .fields
            .iter()
            .filter(|(name, _)| !is_metadata(survey, name))
        {
            budget::tick();
            let given_mark = options.decimal_for(Some(name))?;
            if survey.reader.is_workbook() && given_mark != options.decimal_for(None)? {
                return Err(Error::illegal_argument(format!(
                    "{}: a workbook takes one decimal mark for all fields",
                    survey.name
                )));
            }
            let column = Column {
                survey,
                name,
                tally,
                evidence,
                given_mark,
                given_format: options.date_format_for(name),
            };
            columns.entry(name.as_str()).or_default().push(column);
        }
    }
    Ok(columns)
}

struct Planner<'a> {
    plan: Plan,
    options: &'a Options,
    destination: Destination<'a>,
    /// The types that the user has given.
    given: IndexMap<&'a str, &'a str>,
    /// The fields that have others below them.
    parents: IndexSet<&'a str>,
    columns: &'a IndexMap<&'a str, Vec<Column<'a>>>,
    /// Whether the time zone applies to any value.
    is_zone_used: bool,
}

impl<'a> Planner<'a> {
    fn columns(&self, name: &str) -> &'a [Column<'a>] {
        self.columns.get(name).map_or(&[], Vec::as_slice)
    }

    fn has_values(&self, name: &str) -> bool {
        self.columns(name)
            .iter()
            .any(|column| column.tally.values.0 > 0)
    }

    fn warn(&mut self, text: String) {
        self.plan.warnings.push(Question {
            text,
            choices: Vec::new(),
        });
    }

    /// Asks about the values of a field.
    fn ask(&mut self, name: &str, mut question: Question) {
        // The type that the index has cannot be changed, so that is no answer.
        if !definition_of(self.destination.mapping, name).is_null() {
            question.choices.retain(|(option, _)| option != "type");
        }
        self.plan.questions.push(question);
    }

    /// Asks about values that a field's type would give another meaning, unless the user has named
    /// that type.
    fn ask_unless_typed(&mut self, name: &str, field_type: &str, doubts: Vec<Question>) {
        for mut doubt in doubts {
            if self.given.get(name) == Some(&field_type) {
                self.plan.warnings.push(doubt);
            } else {
                doubt
                    .choices
                    .push(("type".to_owned(), format!("{name}={field_type}")));
                self.plan.questions.push(doubt);
            }
        }
    }

    /// Says which of the answers to a doubt is taken.
    fn assume(&mut self, doubt: Question, answer: &str) {
        self.plan.warnings.push(Question {
            text: format!("{}, and is read with {answer}", doubt.text),
            ..doubt
        });
    }

    /// Returns the type of a field; `None` if it has no values, or a parent takes them.
    fn add_field(&mut self, name: &'a str) -> Option<&'a str> {
        let existing = self.destination.mapping;
        let columns = self.columns(name);
        let known = definition_of(existing, name);
        let given = self
            .given
            .get(name)
            .copied()
            .or(self.options.has_date_format(name).then_some("date"));
        let takes_all = |parent: &str| {
            self.given
                .get(parent)
                .map_or_else(|| self.has_values(parent), |given| !is_object(given))
        };
        let (field_type, note) = match (known["type"].as_str(), given) {
            (Some(known), Some(given))
                if known != given && !(given == "date" && known == "date_nanos") =>
            {
                self.warn(format!(
                    "{} is {known} in the index, which cannot be changed to {given}",
                    shown(name)
                ));
                (known, "as in the index".to_owned())
            }
            (Some(known), _) => (known, "as in the index".to_owned()),
            (None, _) if prefixes(name).any(|parent| parent != name && takes_all(parent)) => {
                return None;
            }
            (None, Some(given)) => (given, "as given".to_owned()),
            (None, None) if !self.has_values(name) => {
                if self.parents.contains(name) {
                    return None;
                }
                let mark = columns
                    .iter()
                    .find_map(|column| column.tally.missing_mark.as_ref())?;
                (
                    "text",
                    format!("it has only what may mark a missing value, such as {mark}"),
                )
            }
            (None, None) if self.parents.contains(name) || has_some_shapes(columns) => (
                UNINDEXED,
                "it has both objects and other values, so it is stored, but cannot be searched"
                    .to_owned(),
            ),
            (None, None) => self.choose(name),
        };
        if known.is_null() && (is_open(existing) || given.is_some()) {
            define(&mut self.plan.mappings, name, field_type);
        }
        self.plan.fields.push(FieldPlan {
            name: name.to_owned(),
            field_type: field_type.to_owned(),
            note,
        });
        Some(field_type)
    }

    /// Takes from an export what neither the index nor the user has decided.
    fn add_export(&mut self, survey: &Survey, header: &ExportHeader) {
        let Destination {
            mapping: known,
            exists,
        } = self.destination;
        if survey.rows.0 < header.documents {
            let name = &survey.name;
            let rows = survey.rows;
            let all = header.documents;
            self.warn(format!("{name}: it has {rows} of the {all} documents that were exported, so it may be cut off"));
        }
        if header.lacks_mapping && !exists && known["properties"].is_null() && self.given.is_empty()
        {
            let text = format!(
                "{}: it was exported without its mapping, so create the index first, or give types with --type",
                survey.name
            );
            self.plan.questions.push(Question {
                text,
                choices: Vec::new(),
            });
        }
        for (name, types) in &header.conflicts {
            if is_open(known) && survey.fields.contains_key(name) && self.is_untyped(name) {
                let text = format!(
                    "{}: {} has the types {} in the indices that were exported",
                    survey.name,
                    shown(name),
                    types.join(" and ")
                );
                self.plan.questions.push(Question::new(
                    text,
                    types
                        .iter()
                        .map(|field_type| ("type", format!("{name}={field_type}"))),
                ));
            }
        }
        if let Value::Object(mappings) = &mut self.plan.mappings {
            if is_open(known) {
                export::fill_in(mappings, header.properties(), known);
            }
            if !exists {
                export::add_options(mappings, &header.mappings, known);
                self.plan.settings.extend(header.settings.clone());
            }
        }
        let listed: IndexSet<String> = self
            .plan
            .fields
            .iter()
            .map(|field| field.name.clone())
            .collect();
        for (name, exported) in export::leaves(header.properties(), "")
            .into_iter()
            .filter(|(name, _)| !listed.contains(name))
        {
            let (field_type, note) = match definition_of(known, &name)["type"].as_str() {
                Some(field_type) => (field_type, "as in the index"),
                None => (
                    exported,
                    if is_open(known) {
                        "as exported"
                    } else {
                        "as exported, but the index's rules for new fields decide"
                    },
                ),
            };
            self.plan.fields.push(FieldPlan {
                name,
                field_type: field_type.to_owned(),
                note: note.to_owned(),
            });
        }
    }

    fn choose(&mut self, name: &str) -> (&'static str, String) {
        let columns = self.columns(name);
        let (field_type, note) = types::choose(name, columns);
        if types::is_serial(name, columns) {
            let choices = [
                ("date-format", format!("{name}={SERIAL}")),
                ("type", format!("{name}={field_type}")),
            ];
            let doubt = Question::new(
                format!(
                    "{} has numbers that may be a spreadsheet's dates",
                    shown(name)
                ),
                choices,
            );
            self.plan.questions.push(doubt);
        }
        if matches!(field_type, "long" | "double")
            && let Some((format, unit)) = types::epoch_format(name, columns)
        {
            let choices = [
                ("date-format", format!("{name}={format}")),
                ("type", format!("{name}={field_type}")),
            ];
            let text = format!(
                "{} is loaded as {field_type}, but its numbers may be times, in {unit} since 1970",
                shown(name)
            );
            self.plan.warnings.push(Question::new(text, choices));
        }
        let doubt = columns
            .iter()
            .find_map(|column| doubts::find(column, field_type));
        let Some(mut doubt) = doubt else {
            if field_type == "double" {
                self.plan
                    .warnings
                    .extend(columns.iter().find_map(doubts::of_last_zero));
            }
            return (field_type, note);
        };
        doubt.text.push_str(", so the field stays text");
        self.plan.warnings.push(doubt);
        ("text", "its values can be read in several ways".to_owned())
    }
}

fn has_some_shapes(columns: &[Column<'_>]) -> bool {
    columns.iter().any(|column| column.tally.shapes.0 > 0)
        && columns
            .iter()
            .any(|column| column.tally.shapes != column.tally.values)
}
