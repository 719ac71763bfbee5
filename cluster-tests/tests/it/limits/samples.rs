//! Finds sample requests in the scenarios, and inflates one place of a sample.

use serde_json::{Value, json};
use std::collections::BTreeSet;
use tandem_cluster_tests::client::Request;
use tandem_cluster_tests::scenarios::{Body, Scenario, ScenarioFile, Step};

/// Stands for the inflated text, which may be too deep to be a value.
const MARK: &str = "@inflated@";
/// The levels of nesting that the JSON parser refuses, and those that it hands on.
const LEVELS: [usize; 2] = [200_000, 900];
const NUMBERS: [i64; 3] = [1_000_000, i32::MAX as i64, i64::MAX];
/// Fits into the first line of a request.
const PARAMETER_BYTES: usize = 3_500;
/// `http.max_content_length`.
const CONTENT_BYTES_MAX: usize = 100 << 20;

/// A way to make a part of a request large.
#[derive(Clone, Copy, Debug)]
pub(super) enum Inflation {
    /// Repeats a string, with this separator.
    Text(&'static str),
    /// Encloses a string in this pair, many times.
    Brackets(&'static str, &'static str),
    Number(i64),
    /// Repeats the first item of an array, or the first field of an object under new keys.
    Items,
    /// Repeats the key of a field, with this separator.
    Key(&'static str),
    /// Wraps a field in itself this many times.
    Levels(usize),
}

#[derive(Clone, Debug)]
pub(super) enum Place {
    /// A JSON pointer into the body. Lines count as an array.
    Body(String),
    Parameter(String),
}

/// One inflation of one place.
#[derive(Clone, Debug)]
pub(super) struct Case {
    /// The route, the place and the inflation. It does not depend on which scenario has the sample.
    pub(super) name: String,
    place: Place,
    inflation: Inflation,
}

/// A step of a scenario, with the cases for the places that no earlier step of its route has.
pub(super) struct Sample<'f> {
    pub(super) file: &'f ScenarioFile,
    pub(super) scenario: &'f Scenario,
    pub(super) position: usize,
    pub(super) step: &'f Step,
    pub(super) is_read: bool,
    pub(super) cases: Vec<Case>,
}

/// Returns the samples of all routes, from the steps that expect a success.
pub(super) fn samples(files: &[ScenarioFile]) -> Vec<Sample<'_>> {
    let routes: Vec<_> = tandem_rest::families()
        .into_iter()
        .flat_map(|(_, routes)| routes)
        .collect();
    let mut samples = Vec::new();
    let mut known = BTreeSet::new();
    for (file, scenario) in files
        .iter()
        .flat_map(|file| file.scenarios.iter().map(move |scenario| (file, scenario)))
    {
        for (position, step) in file.before.iter().chain(&scenario.steps).enumerate() {
            let path = step.target.split('?').next().unwrap_or_default();
            let fitting = routes.iter().filter(|route| {
                route
                    .methods
                    .iter()
                    .any(|method| method.as_str() == step.method)
                    && fits(route.path, path)
            });
            let is_plain = step.expect.status.is_some_and(|status| status < 300) && !step.gzip;
            let Some(route) = fitting
                .min_by_key(|route| route.path.matches('{').count())
                .filter(|_| is_plain)
            else {
                continue;
            };
            let mut cases = cases_of(step);
            cases
                .iter_mut()
                .for_each(|case| case.name = format!("{} {}", route.path, case.name));
            cases.retain(|case| known.insert(case.name.clone()));
            let is_read = route.action.0.starts_with("indices:data/read/")
                || route.action.0 == "indices:admin/analyze";
            samples.push(Sample {
                file,
                scenario,
                position,
                step,
                is_read,
                cases,
            });
        }
    }
    samples
}

fn fits(pattern: &str, path: &str) -> bool {
    let wanted: Vec<_> = pattern.split('/').collect();
    let given: Vec<_> = path.split('/').collect();
    wanted.len() == given.len()
        && wanted
            .iter()
            .zip(given)
            .all(|(wanted, given)| *wanted == given || wanted.starts_with('{'))
}

fn cases_of(step: &Step) -> Vec<Case> {
    let mut cases = Vec::new();
    let parameters = step
        .target
        .split_once('?')
        .into_iter()
        .flat_map(|(_, query)| query.split('&'))
        .filter_map(|pair| pair.split_once('='));
    // To wait for more, or for longer, is no fault.
    for (name, value) in parameters.filter(|(name, _)| !name.starts_with("wait_for")) {
        let inflations = if value.parse::<i64>().is_ok() {
            NUMBERS.map(Inflation::Number).to_vec()
        } else {
            vec![Inflation::Text(",")]
        };
        let case = |inflation: Inflation| Case {
            name: format!("?{name} {inflation:?}"),
            place: Place::Parameter(name.to_owned()),
            inflation,
        };
        cases.extend(inflations.into_iter().map(case));
    }
    match &step.body {
        Body::Json(body) => add_cases(body, "", &[], &mut cases),
        Body::Lines(lines) => add_cases(&json!(lines), "", &[], &mut cases),
        Body::None | Body::Text(_) | Body::Repeat(_) => {}
    }
    cases
}

/// A place is known by its last two keys. Whole paths would repeat every option for each field name
/// and each enclosing query.
fn add_cases(value: &Value, pointer: &str, keys: &[&str], cases: &mut Vec<Case>) {
    let mut inflations = match value {
        Value::String(_) => vec![
            Inflation::Text(""),
            Inflation::Text(" "),
            Inflation::Brackets("(", ")"),
            Inflation::Brackets("[", "]"),
        ],
        Value::Number(_) => NUMBERS.map(Inflation::Number).to_vec(),
        Value::Array(items) if !items.is_empty() => vec![Inflation::Items],
        Value::Object(fields) if !fields.is_empty() => vec![Inflation::Items],
        _ => Vec::new(),
    };
    if keys.last().is_some_and(|key| !key.is_empty()) {
        inflations.extend([Inflation::Key(""), Inflation::Key(".")]);
        inflations.extend(
            LEVELS
                .map(Inflation::Levels)
                .into_iter()
                .filter(|_| value.is_object()),
        );
    }
    let shown = keys[keys.len().saturating_sub(2)..].join("/");
    let case = |inflation: Inflation| Case {
        name: format!("{shown} {inflation:?}"),
        place: Place::Body(pointer.to_owned()),
        inflation,
    };
    cases.extend(inflations.into_iter().map(case));
    for (at, item) in value.as_array().into_iter().flatten().enumerate() {
        add_cases(
            item,
            &format!("{pointer}/{at}"),
            &[keys, &[""]].concat(),
            cases,
        );
    }
    for (key, inner) in value.as_object().into_iter().flatten() {
        let pointer = format!("{pointer}/{}", key.replace('~', "~0").replace('/', "~1"));
        add_cases(inner, &pointer, &[keys, &[key.as_str()]].concat(), cases);
    }
}

impl Case {
    /// Returns the request of `step` with this place inflated to about `bytes`; `None` if variables
    /// have changed the place.
    pub(super) fn apply(&self, step: &Step, request: &Request, bytes: usize) -> Option<Request> {
        let mut request = Request {
            chunked: false,
            ..request.clone()
        };
        match &self.place {
            Place::Parameter(name) => {
                let (path, query) = request.target.split_once('?')?;
                let pairs =
                    query
                        .split('&')
                        .map(|pair| match (pair.split_once('='), self.inflation) {
                            (Some((key, _)), Inflation::Number(number)) if key == name => {
                                format!("{key}={number}")
                            }
                            (Some((key, value)), _) if key == name => {
                                format!("{key}={}", repeated(value, ",", PARAMETER_BYTES))
                            }
                            _ => pair.to_owned(),
                        });
                request.target = format!("{path}?{}", pairs.collect::<Vec<_>>().join("&"));
            }
            Place::Body(pointer) => {
                let text = String::from_utf8(request.body.take()?).ok()?;
                let inflated = match step.body {
                    Body::Lines(_) if pointer.is_empty() => repeated(&text, "", bytes),
                    Body::Lines(_) => {
                        let mut lines: Value = text
                            .lines()
                            .map(|line| serde_json::from_str::<Value>(line).ok())
                            .collect::<Option<_>>()?;
                        let (old, new) = self.mark(&mut lines, pointer, bytes)?;
                        lines
                            .as_array()?
                            .iter()
                            .map(|line| format!("{line}\n"))
                            .collect::<String>()
                            .replace(&old, &new)
                    }
                    _ => {
                        let mut body: Value = serde_json::from_str(&text).ok()?;
                        let (old, new) = self.mark(&mut body, pointer, bytes)?;
                        body.to_string().replace(&old, &new)
                    }
                };
                // Escapes may have made it longer, and a node closes the connection of a body that
                // it will not read.
                request.body = Some(
                    Some(inflated)
                        .filter(|body| body.len() <= CONTENT_BYTES_MAX)?
                        .into_bytes(),
                );
            }
        }
        Some(request)
    }

    /// Marks the place in `body`. Returns the text to replace there, and its replacement.
    fn mark(&self, body: &mut Value, pointer: &str, bytes: usize) -> Option<(String, String)> {
        let value = std::mem::replace(body.pointer_mut(pointer)?, json!(MARK));
        let mark = json!(MARK).to_string();
        let key = pointer
            .rsplit('/')
            .next()?
            .replace("~1", "/")
            .replace("~0", "~");
        let new = match (self.inflation, &value) {
            (Inflation::Text(separator), Value::String(text)) => {
                repeated_string(text, separator, bytes)
            }
            (Inflation::Brackets(open, close), Value::String(text)) => json!(
                [
                    open.repeat(LEVELS[0]),
                    text.clone(),
                    close.repeat(LEVELS[0])
                ]
                .concat()
            )
            .to_string(),
            (Inflation::Number(number), _) => number.to_string(),
            (Inflation::Items, Value::Array(items)) => {
                format!("[{}]", repeated(&items.first()?.to_string(), ",", bytes))
            }
            (Inflation::Items, Value::Object(fields)) => {
                let (first, inner) = fields.iter().next()?;
                let first = escaped(first);
                let inner = inner.to_string();
                let count = bytes / (first.len() + inner.len() + 12);
                let more: String = (0..count)
                    .map(|number| format!(",\"{first}{number}\":{inner}"))
                    .collect();
                format!("{}{more}}}", value.to_string().strip_suffix('}')?)
            }
            (Inflation::Key(separator), _) => {
                return Some((
                    format!("{}:{mark}", json!(key)),
                    format!("{}:{value}", repeated_string(&key, separator, bytes)),
                ));
            }
            (Inflation::Levels(levels), _) => [
                format!("{{{}:", json!(key)).repeat(levels),
                value.to_string(),
                "}".repeat(levels),
            ]
            .concat(),
            _ => return None,
        };
        Some((mark, new))
    }
}

/// Without optimisation, `join` would take ten times as long as the node takes to answer.
fn repeated(text: &str, separator: &str, bytes: usize) -> String {
    let count = bytes / (text.len() + separator.len()).max(1);
    format!("{text}{separator}").repeat(count.saturating_sub(1)) + text
}

fn repeated_string(text: &str, separator: &str, bytes: usize) -> String {
    format!("\"{}\"", repeated(&escaped(text), separator, bytes))
}

/// Returns a text as it stands between the quotes of a JSON string.
fn escaped(text: &str) -> String {
    let quoted = json!(text).to_string();
    quoted[1..quoted.len() - 1].to_owned()
}
