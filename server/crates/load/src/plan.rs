//! Chooses the type of each field from the surveys of all files, and how each file's values are read.

use super::conversion::{Conversion, Reading, SERIAL};
use super::dates::Order;
use super::numbers::DecimalMark;
use super::survey::{Count, Survey, Tally};
use super::{Options, shown};
use indexmap::{IndexMap, IndexSet};
use serde::Serialize;
use serde_json::{Value, json};
use tandem_common::{Error, Result, budget};

/// The share of a field's values that must have a type for the field to get it. The rows of the others are refused.
const PERCENT_MIN: u128 = 95;
const WHOLE_TYPES: [&str; 4] = ["long", "integer", "short", "byte"];
const FRACTION_TYPES: [&str; 4] = ["double", "float", "half_float", "scaled_float"];
/// `index.mapping.depth.limit`.
const DEPTH_MAX: usize = 20;

/// What loading some files would do.
#[derive(Debug, Default, Serialize)]
pub struct Plan {
    /// How each file is read.
    pub files: Vec<FilePlan>,
    /// The fields of the index.
    pub fields: Vec<FieldPlan>,
    /// The fields that the index lacks.
    pub mappings: Value,
    /// Nothing can be loaded while there are any.
    pub questions: Vec<Question>,
    /// The conversion of each file.
    pub conversions: Vec<Conversion>,
}

#[derive(Debug, Serialize)]
pub struct FilePlan {
    pub name: String,
    pub rows: u64,
    pub read_as: String,
}

#[derive(Debug, Serialize)]
pub struct FieldPlan {
    pub name: String,
    #[serde(rename = "type")]
    pub field_type: String,
    pub note: String,
}

/// Something that only the user knows.
#[derive(Debug, Serialize)]
pub struct Question {
    /// The question, as it is shown.
    pub text: String,
    /// The answers, each an option and its value.
    pub choices: Vec<(&'static str, String)>,
}

impl Plan {
    /// `existing` is the mapping that the index has, or would get from templates.
    ///
    /// # Errors
    /// An option names a field that no file has, or is malformed.
    pub fn new(surveys: &[Survey], options: &Options, existing: &Value) -> Result<Plan> {
        let mut tallies: IndexMap<&str, Vec<&Tally>> = IndexMap::new();
        for (name, tally) in surveys.iter().flat_map(|survey| &survey.fields).filter(|(name, _)| *name != "_id") {
            budget::tick();
            tallies.entry(name).or_default().push(tally);
        }
        let (types, formats) = (by_field(&options.types), by_field(&options.date_formats));
        if let Some(bare) = options.types.iter().find(|pair| !pair.contains('=')) {
            return Err(Error::illegal_argument(format!("the type {} must be given as FIELD=TYPE", shown(bare))));
        }
        let paths: IndexSet<&str> = tallies.keys().flat_map(|name| prefixes(name)).chain(["_id"]).collect();
        if let Some(name) = types.keys().chain(formats.keys()).copied().chain(options.id.as_deref()).find(|name| !paths.contains(name)) {
            return Err(Error::illegal_argument(format!("no file has a field {}", shown(name))));
        }
        let mut plan = Plan { mappings: json!({"properties": {}}), ..Plan::default() };
        let is_open = matches!(existing["dynamic"].as_str(), None | Some("true")) && existing["dynamic_templates"][0].is_null();
        let mut chosen = IndexMap::new();
        for name in tallies.keys().copied().chain(types.keys().copied().filter(|name| !tallies.contains_key(name))) {
            budget::spend(16);
            let (known, tallies) = (definition_of(existing, name), tallies.get(name).map_or(&[][..], Vec::as_slice));
            let given = types.get(name).copied().or(formats.get(name).map(|_| "date"));
            let (field_type, note) = match (known["type"].as_str(), given) {
                (Some(known), _) => (known, "as in the index".to_owned()),
                (None, _) if prefixes(name).any(|parent| parent != name && types.contains_key(parent) && !is_object(types[parent])) => {
                    continue;
                }
                (None, Some(given)) => (given, "as given".to_owned()),
                (None, None) if tallies.iter().all(|tally| tally.values.0 == 0) => continue,
                (None, None) => choose_type(tallies),
            };
            if known.is_null() && (is_open || given.is_some()) {
                define(&mut plan.mappings, name, field_type);
            }
            if given.is_none() && known.is_null() && is_serial(name, tallies) {
                let choices = vec![("date-format", format!("{name}={SERIAL}")), ("type", format!("{name}={field_type}"))];
                plan.questions.push(Question { text: format!("{} has numbers that may be a spreadsheet's dates", shown(name)), choices });
            }
            // A date field with a format of its own gets the values as they are.
            let takes_iso = known["format"].as_str().is_none_or(|format| format.contains("date_optional_time"));
            chosen.insert(name, if takes_iso { field_type } else { "text" });
            plan.fields.push(FieldPlan { name: name.to_owned(), field_type: field_type.to_owned(), note });
        }
        let everywhere = Evidence::of(surveys, &chosen);
        for survey in surveys {
            let evidence = Evidence::of(std::slice::from_ref(survey), &chosen).or(everywhere);
            let mut readings = IndexMap::new();
            for (name, tally) in &survey.fields {
                budget::tick();
                let field = Field { survey, name, tally, options, format: formats.get(name.as_str()).copied(), evidence };
                match field.reading(chosen.get(name.as_str()).copied().unwrap_or("text")) {
                    Ok(reading) => drop(readings.insert(name.clone(), reading)),
                    Err(question) => plan.questions.push(question),
                }
            }
            plan.conversions.push(Conversion::new(readings, options)?);
            plan.files.push(FilePlan { name: survey.name.clone(), rows: survey.rows.0, read_as: survey.reader.describe() });
        }
        Ok(plan)
    }
}

fn by_field(pairs: &[String]) -> IndexMap<&str, &str> {
    pairs.iter().filter_map(|pair| pair.rsplit_once('=')).collect()
}

/// The paths of a field's parents, and its own.
fn prefixes(name: &str) -> impl Iterator<Item = &str> {
    name.match_indices('.').take(DEPTH_MAX).map(|(at, _)| &name[..at]).chain([name])
}

fn is_object(field_type: &str) -> bool {
    matches!(field_type, "object" | "nested")
}

/// Returns the definition of a field, or that of a parent which takes all that is below it, such as a `geo_point`.
fn definition_of<'a>(mapping: &'a Value, name: &str) -> &'a Value {
    let is_leaf = |definition: &Value| definition["type"].as_str().is_some_and(|known| !is_object(known)) || definition["enabled"] == false;
    name.split('.').fold(mapping, |parent, part| if is_leaf(parent) { parent } else { &parent["properties"][part] })
}

/// Adds a field, unless its name is invalid or it contradicts an earlier one. The server then refuses the rows that have it.
fn define(mapping: &mut Value, name: &str, field_type: &str) {
    if name.split('.').enumerate().any(|(depth, part)| depth == DEPTH_MAX || part.trim().is_empty()) {
        return;
    }
    let mut definition = mapping;
    for part in name.split('.') {
        if definition["type"].as_str().is_some_and(|known| !is_object(known)) {
            return;
        }
        definition = &mut definition["properties"][part];
    }
    if definition.is_null() || is_object(field_type) {
        definition["type"] = json!(field_type);
        if field_type == "text" {
            definition["fields"] = json!({"keyword": {"type": "keyword", "ignore_above": 256}});
        }
    }
}

fn choose_type(tallies: &[&Tally]) -> (&'static str, String) {
    let total = |count: fn(&Tally) -> Count| u128::from(tallies.iter().map(|tally| count(tally)).fold(Count::default(), |a, b| a + b).0);
    let has_fractions = tallies.iter().any(|tally| fitting(DecimalMark::ALL, tally.numbers).any(|mark| tally.has_fractions[mark as usize]));
    let has_codes = tallies.iter().any(|tally| tally.has_codes);
    let kinds = [
        (
            if has_fractions { "double" } else { "long" },
            "numbers",
            if has_codes { 0 } else { total(|tally| tally.numbers[0].max(tally.numbers[1])) },
        ),
        ("boolean", "true or false", total(|tally| tally.booleans)),
        ("date", "dates", total(|tally| tally.dates)),
        ("ip", "IP addresses", total(|tally| tally.addresses)),
    ];
    let values = total(|tally| tally.values);
    let (field_type, what, count) = kinds.into_iter().max_by_key(|(.., count)| *count).unwrap_or(("text", "", 0));
    let example = tallies.iter().find_map(|tally| tally.text.as_ref()).map_or(String::new(), |text| format!(", such as {text}"));
    let others = format!("{} of {values} values are not {what}{example}", values.saturating_sub(count));
    match count {
        _ if total(|tally| tally.serials) >= values => {
            (field_type, format!("if these are a spreadsheet's dates, give the field the date format [{SERIAL}]"))
        }
        _ if count >= values => (field_type, String::new()),
        _ if 100 * count >= PERCENT_MIN * values => (field_type, format!("{others}; their rows are refused")),
        _ if 2 * count >= values => ("text", others),
        _ => ("text", String::new()),
    }
}

fn is_serial(name: &str, tallies: &[&Tally]) -> bool {
    let is_named = name.to_lowercase().split(|letter: char| !letter.is_alphabetic()).any(|word| matches!(word, "date" | "datum" | "fecha"));
    is_named && tallies.iter().all(|tally| tally.serials == tally.values)
}

/// The ways of reading that fit the most values.
fn fitting<T, const N: usize>(ways: [T; N], counts: [Count; N]) -> impl Iterator<Item = T> {
    let most = counts.into_iter().max();
    ways.into_iter().zip(counts).filter(move |(_, count)| Some(*count) == most).map(|(way, _)| way)
}

/// The one item that all are equal to.
fn only<T: PartialEq>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items.next().filter(|first| items.all(|item| item == *first))
}

/// What the fields that can be read in one way only say about the others.
#[derive(Clone, Copy)]
struct Evidence {
    mark: Option<DecimalMark>,
    order: Option<Order>,
}

impl Evidence {
    fn of(surveys: &[Survey], types: &IndexMap<&str, &str>) -> Self {
        let tallies = |wanted: fn(&str) -> bool| {
            let fields = surveys.iter().flat_map(|survey| &survey.fields);
            fields.filter(move |(name, _)| types.get(name.as_str()).is_some_and(|known| wanted(known))).map(|(_, tally)| tally)
        };
        let numbers = tallies(|known| WHOLE_TYPES.contains(&known) || FRACTION_TYPES.contains(&known));
        Evidence {
            mark: only(numbers.filter_map(|tally| only(fitting(DecimalMark::ALL, tally.numbers)))),
            order: only(tallies(|known| known.starts_with("date")).filter_map(|tally| only(fitting(Order::ALL, tally.orders)))),
        }
    }

    fn or(self, other: Self) -> Self {
        Evidence { mark: self.mark.or(other.mark), order: self.order.or(other.order) }
    }
}

/// A field in one file.
struct Field<'a> {
    survey: &'a Survey,
    name: &'a str,
    tally: &'a Tally,
    options: &'a Options,
    format: Option<&'a str>,
    evidence: Evidence,
}

impl Field<'_> {
    fn reading(&self, field_type: &str) -> Result<Reading, Question> {
        Ok(match field_type {
            "boolean" => Reading::Boolean,
            "ip" => Reading::Address,
            "date" | "date_nanos" if self.format == Some(SERIAL) => Reading::Serial(self.mark()?),
            "date" | "date_nanos" if self.format.is_some() || self.tally.dates.0 > 0 => {
                Reading::Date(self.order()?, self.format.map(str::to_owned))
            }
            _ if WHOLE_TYPES.contains(&field_type) => Reading::Whole(self.mark()?),
            _ if FRACTION_TYPES.contains(&field_type) => Reading::Number(self.mark()?),
            _ => Reading::Text,
        })
    }

    fn question(&self, what: &str, choices: Vec<(&'static str, String)>) -> Question {
        Question { text: format!("{}: {} has {what}", self.survey.name, shown(self.name)), choices }
    }

    fn mark(&self) -> Result<DecimalMark, Question> {
        let known = self.options.decimal.or_else(|| only(fitting(DecimalMark::ALL, self.tally.numbers))).or(self.evidence.mark);
        match (known, &self.tally.ambiguous_number, self.survey.reader.delimiter()) {
            (Some(mark), ..) => Ok(mark),
            // Where the comma is the decimal mark, it does not separate cells.
            (None, Some(example), Some(delimiter)) if delimiter == b';' || (delimiter != b',' && example.contains(',')) => {
                let choices = vec![("decimal", "point".to_owned()), ("decimal", "comma".to_owned())];
                Err(self.question(&format!("{example}, whose mark may begin a fraction or group thousands"), choices))
            }
            _ => Ok(DecimalMark::Point),
        }
    }

    fn order(&self) -> Result<Order, Question> {
        let general = self.options.date_formats.iter().rfind(|format| !format.contains('=')).map(String::as_str);
        if let Some(order) = self.format.or(general).and_then(Order::of_format) {
            return Ok(order);
        }
        let tally = self.tally;
        let fit: Vec<Order> = Order::ALL.into_iter().filter(|order| tally.orders[*order as usize] == tally.dates).collect();
        let choices = |orders: &[Order]| orders.iter().map(|order| ("date-format", order.format().to_owned())).collect();
        match (fit.as_slice(), &tally.ambiguous_date) {
            ([order], _) | ([order, ..], None) => Ok(*order),
            ([], _) => Err(self.question("dates with the day first and dates with the month first", choices(&Order::ALL[..2]))),
            (_, Some(example)) => {
                let known = self.evidence.order.filter(|order| fit.contains(order));
                known.ok_or_else(|| self.question(&format!("the ambiguous date {example}"), choices(&fit)))
            }
        }
    }
}
