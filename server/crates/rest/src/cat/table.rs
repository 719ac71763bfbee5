//! A table as `_cat` shows it: chosen columns, sorted rows, aligned text, or JSON.

use super::super::Call;
use crate::framework::format::Format;
use crate::framework::respond::Response;
use serde_json::{Map, Value, json};
use std::cmp::Ordering;
use std::time::Duration;
use tandem_common::escape::escaped;
use tandem_common::pattern::matches;
use tandem_common::units::{format_bytes, format_time};
use tandem_common::{Error, Result, budget};

/// One column.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Column {
    /// Its name.
    pub(crate) name: &'static str,
    /// Other names.
    pub(crate) aliases: &'static [&'static str],
    /// Its description.
    pub(crate) doc: &'static str,
    /// Whether it is shown by default.
    pub(crate) shown: bool,
    /// Whether its values are right-aligned.
    pub(crate) right: bool,
}

/// One value.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Cell {
    /// Nothing.
    None,
    /// A text.
    Text(String),
    /// A number.
    Number(i64),
    /// A size in bytes, formatted according to the `bytes` parameter.
    Bytes(u64),
    /// A duration, formatted according to the `time` parameter.
    Time(Duration),
}

impl From<&str> for Cell {
    fn from(text: &str) -> Self {
        Cell::Text(text.to_owned())
    }
}

impl<T: Into<Cell>> From<Option<T>> for Cell {
    fn from(value: Option<T>) -> Self {
        value.map_or(Cell::None, Into::into)
    }
}

/// The parameters of every table.
pub(crate) const TABLE: &[&str] = &[
    "v",
    "h",
    "s",
    "help",
    "bytes",
    "time",
    "size",
    "local",
    "cluster_manager_timeout",
    "master_timeout",
    "ts",
];

/// A table.
#[derive(Debug)]
pub(crate) struct Table {
    columns: &'static [Column],
    rows: Vec<Vec<Cell>>,
}

/// A table in the format that a request asks for.
enum Rendered {
    Rows(Vec<Map<String, Value>>),
    Text(String),
}

/// A column to show: its position and the name under which it was asked for.
type Shown = (usize, String);

impl Table {
    /// A table with a value in each row for each column.
    pub(crate) fn new(columns: &'static [Column], rows: Vec<Vec<Cell>>) -> Self {
        assert!(
            rows.iter().all(|row| row.len() == columns.len()),
            "every row has a value for each column"
        );
        Self { columns, rows }
    }

    /// The help page of a table: name, aliases, description.
    pub(crate) fn help(columns: &[Column]) -> Response {
        let lines: Vec<[String; 3]> = columns
            .iter()
            .map(|column| {
                [
                    column.name.to_owned(),
                    column.aliases.join(","),
                    column.doc.to_owned(),
                ]
            })
            .collect();
        let width = |part: usize| {
            lines
                .iter()
                .map(|line| line[part].chars().count())
                .max()
                .unwrap_or(0)
        };
        let widths = [width(0), width(1), width(2)];
        let mut text = String::new();
        for [name, aliases, doc] in &lines {
            text.push_str(&format!(
                "{name:a$} | {aliases:b$} | {doc:c$}\n",
                a = widths[0],
                b = widths[1],
                c = widths[2]
            ));
        }
        Response::text(text)
    }

    /// Renders this table as the response to a request.
    ///
    /// # Errors
    /// A sort key is unknown, or a boolean parameter is invalid.
    pub(crate) fn answer(self, call: &Call, hidden: &[&str]) -> Result<Response> {
        match self.render(call, hidden)? {
            Rendered::Rows(rows) => Response::ok(&rows),
            Rendered::Text(text) => Ok(Response::text(text)),
        }
    }

    /// Renders one page of this table as a response. `entities` names what the rows are.
    ///
    /// # Errors
    /// As [`Self::answer`].
    pub(super) fn page(
        self,
        call: &Call,
        entities: &str,
        next_token: Option<String>,
    ) -> Result<Response> {
        match self.render(call, &[])? {
            Rendered::Rows(rows) => {
                Response::ok(&json!({"next_token": next_token, entities: rows}))
            }
            Rendered::Text(text) => Ok(Response::text(format!(
                "{text}next_token {}\n",
                next_token.as_deref().unwrap_or("null")
            ))),
        }
    }

    fn render(mut self, call: &Call, hidden: &[&str]) -> Result<Rendered> {
        self.sort(&call.params.list("s"))?;
        let mut shown = self.chosen(call.params.text("h"), hidden);
        if call.params.bool("pri", false)? {
            shown = self.with_primaries(&shown);
        }
        let format = call.params.text("format").map(str::to_ascii_lowercase);
        let exact = call.accept.as_deref().map(str::trim);
        let as_json = match format.as_deref() {
            Some(name) => Format::of_name(name).is_some(),
            // A list of types in Accept selects none: the client wants text.
            None => {
                exact.is_some_and(|kind| !kind.contains(',') && Format::of_type(kind).is_some())
            }
        };
        let unit = Units {
            bytes: call.params.owned("bytes"),
            time: call.params.owned("time"),
        };
        if as_json {
            let row = |row: &Vec<Cell>| -> Map<String, Value> {
                shown
                    .iter()
                    .map(|(at, name)| {
                        (
                            name.clone(),
                            unit.text(&row[*at]).map_or(Value::Null, Value::from),
                        )
                    })
                    .collect()
            };
            return Ok(Rendered::Rows(self.rows.iter().map(row).collect()));
        }
        let header = call.params.bool("v", false)?;
        Ok(Rendered::Text(self.text(&shown, &unit, header)))
    }

    fn position(&self, name: &str) -> Option<usize> {
        let named = self.columns.iter().position(|column| column.name == name);
        // If two columns have the same alias, the last one wins.
        named.or_else(|| {
            self.columns
                .iter()
                .rposition(|column| column.aliases.contains(&name))
        })
    }

    /// Returns the columns that `h` selects. A column appears once for each name that selects it.
    /// Unknown names are left out.
    fn chosen(&self, wanted: Option<&str>, hidden: &[&str]) -> Vec<Shown> {
        let Some(wanted) = wanted else {
            let default =
                |(_, column): &(usize, &Column)| column.shown && !hidden.contains(&column.name);
            return self
                .columns
                .iter()
                .enumerate()
                .filter(default)
                .map(|(at, column)| (at, column.name.to_owned()))
                .collect();
        };
        let mut chosen: Vec<Shown> = Vec::new();
        let mut choose = |at: usize, name: &str| {
            if !chosen.iter().any(|(_, known)| known == name) {
                chosen.push((at, name.to_owned()));
            }
        };
        for name in wanted.split(',').map(str::trim) {
            if name.contains('*') {
                let fits = |column: &Column| {
                    matches(name, column.name)
                        || column.aliases.iter().any(|alias| matches(name, alias))
                };
                for (at, column) in self
                    .columns
                    .iter()
                    .enumerate()
                    .filter(|(_, column)| fits(column))
                {
                    choose(at, column.name);
                }
            } else if let Some(at) = self.position(name) {
                choose(at, name);
            }
        }
        chosen
    }

    /// Inserts after each column its counterpart for the primaries, unless that is already shown.
    fn with_primaries(&self, shown: &[Shown]) -> Vec<Shown> {
        let twin = |(at, name): &Shown| {
            let twin = self.position(&format!("pri.{}", self.columns[*at].name))?;
            shown
                .iter()
                .all(|(other, _)| *other != twin)
                .then(|| (twin, format!("pri.{name}")))
        };
        shown
            .iter()
            .flat_map(|column| [Some(column.clone()), twin(column)])
            .flatten()
            .collect()
    }

    fn sort(&mut self, keys: &[String]) -> Result<()> {
        let mut order = Vec::new();
        for key in keys {
            let (name, descending) = match key.rsplit_once(':') {
                Some((name, direction)) => (name, direction.eq_ignore_ascii_case("desc")),
                None => (key.as_str(), false),
            };
            // OpenSearch returns 500 here, but this is a client error.
            let unknown =
                || Error::illegal_argument(format!("Unable to sort by unknown sort key `{name}`"));
            let at = self.position(name).ok_or_else(unknown)?;
            order.push((at, descending));
        }
        self.rows.sort_by(|a, b| {
            let by = |(at, descending): &(usize, bool)| {
                let ordering = compare(&a[*at], &b[*at]);
                if *descending {
                    ordering.reverse()
                } else {
                    ordering
                }
            };
            order
                .iter()
                .map(by)
                .find(|ordering| ordering.is_ne())
                .unwrap_or(Ordering::Equal)
        });
        Ok(())
    }

    fn text(&self, shown: &[Shown], unit: &Units, header: bool) -> String {
        let mut lines: Vec<Vec<String>> = Vec::new();
        if header {
            lines.push(shown.iter().map(|(_, name)| name.clone()).collect());
        }
        let cell = |cell: &Cell| escaped(&unit.text(cell).unwrap_or_default(), &[]);
        lines.extend(
            self.rows
                .iter()
                .map(|row| shown.iter().map(|(at, _)| cell(&row[*at])).collect()),
        );
        let width = |column: usize| {
            lines
                .iter()
                .map(|line: &Vec<String>| line[column].chars().count())
                .max()
                .unwrap_or(0)
        };
        let widths: Vec<usize> = (0..shown.len()).map(width).collect();
        // One long cell widens every line.
        budget::reserve(2 * lines.len() * widths.iter().sum::<usize>());
        let mut text = String::new();
        for (number, line) in lines.iter().enumerate() {
            for (column, value) in line.iter().enumerate() {
                let fill = widths[column] - value.chars().count();
                // A header is aligned like its values.
                let right = self.columns[shown[column].0].right;
                let last = column + 1 == line.len();
                if right {
                    text.push_str(&" ".repeat(fill));
                }
                text.push_str(value);
                if !right && !(last && (number == 0 || !value.is_empty())) {
                    text.push_str(&" ".repeat(fill));
                }
                if !last {
                    text.push(' ');
                }
            }
            text.push('\n');
        }
        text
    }
}

fn compare(a: &Cell, b: &Cell) -> Ordering {
    match (a, b) {
        (Cell::None, Cell::None) => Ordering::Equal,
        (Cell::None, _) => Ordering::Less,
        (_, Cell::None) => Ordering::Greater,
        (Cell::Number(a), Cell::Number(b)) => a.cmp(b),
        (Cell::Bytes(a), Cell::Bytes(b)) => a.cmp(b),
        (Cell::Time(a), Cell::Time(b)) => a.cmp(b),
        (a, b) => {
            let unit = Units::default();
            unit.text(a).cmp(&unit.text(b))
        }
    }
}

/// How sizes and times are shown.
#[derive(Debug, Default)]
struct Units {
    bytes: Option<String>,
    time: Option<String>,
}

impl Units {
    fn text(&self, cell: &Cell) -> Option<String> {
        Some(match cell {
            Cell::None => return None,
            Cell::Text(text) => text.clone(),
            Cell::Number(number) => number.to_string(),
            Cell::Bytes(bytes) => {
                let shift = match self.bytes.as_deref() {
                    Some("b") => 0,
                    Some("k" | "kb") => 10,
                    Some("m" | "mb") => 20,
                    Some("g" | "gb") => 30,
                    Some("t" | "tb") => 40,
                    Some("p" | "pb") => 50,
                    _ => return Some(format_bytes(*bytes)),
                };
                (bytes >> shift).to_string()
            }
            Cell::Time(time) => {
                let nanos = time.as_nanos();
                let seconds = time.as_secs();
                match self.time.as_deref() {
                    Some("nanos") => nanos.to_string(),
                    Some("micros") => (nanos / 1_000).to_string(),
                    Some("ms") => (nanos / 1_000_000).to_string(),
                    Some("s") => seconds.to_string(),
                    Some("m") => (seconds / 60).to_string(),
                    Some("h") => (seconds / 3_600).to_string(),
                    Some("d") => (seconds / 86_400).to_string(),
                    _ if time.is_zero() => "0s".to_owned(),
                    _ => format_time(*time),
                }
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn column(
        name: &'static str,
        aliases: &'static [&'static str],
        shown: bool,
        right: bool,
    ) -> Column {
        Column {
            name,
            aliases,
            doc: "doc",
            shown,
            right,
        }
    }

    const COLUMNS: &[Column] = &[
        column("health", &["h"], true, false),
        column("index", &["i", "idx"], true, false),
        column("docs.count", &["dc"], true, true),
        column("docs.deleted", &["dd"], false, true),
        column("store.size", &["ss"], true, true),
    ];

    fn call(query: &str, accept: Option<&str>) -> Call {
        Call {
            accept: accept.map(str::to_owned),
            ..Call::of(query, "")
        }
    }

    fn table() -> Table {
        let row = |health: &str, index: &str, docs: i64, size: u64| {
            vec![
                health.into(),
                index.into(),
                Cell::Number(docs),
                Cell::Number(0),
                Cell::Bytes(size),
            ]
        };
        Table::new(
            COLUMNS,
            vec![row("green", "b", 10, 2048), row("yellow", "a", 9, 208)],
        )
    }

    fn shown(query: &str, accept: Option<&str>) -> String {
        format!("{:?}", table().answer(&call(query, accept), &[]).unwrap())
    }

    #[tokio::test]
    async fn columns_are_padded_and_numbers_are_right_aligned() {
        let text = table();
        let shown = text.chosen(None, &[]);
        assert_eq!(
            text.text(&shown, &Units::default(), true),
            "health index docs.count store.size\ngreen  b             10        2kb\nyellow a              9       208b\n"
        );
        assert_eq!(
            Table::new(COLUMNS, Vec::new()).text(&shown, &Units::default(), false),
            ""
        );
        assert_eq!(
            text.text(&text.chosen(Some("nosuch"), &[]), &Units::default(), true),
            "\n\n\n"
        );
    }

    #[tokio::test]
    async fn columns_are_chosen_by_name_alias_and_wildcard() {
        let names = |wanted: &str| {
            table()
                .chosen(Some(wanted), &[])
                .into_iter()
                .map(|(_, name)| name)
                .collect::<Vec<_>>()
        };
        assert_eq!(names("i,h,nosuch,index,i"), ["i", "h", "index"]);
        assert_eq!(
            names("index,docs*"),
            ["index", "docs.count", "docs.deleted"]
        );
        assert_eq!(table().chosen(None, &["health"]).len(), 3);
    }

    #[tokio::test]
    async fn rows_are_sorted_by_value_not_by_text() {
        let sorted = |keys: &[&str]| {
            let mut table = table();
            table
                .sort(&keys.iter().map(|key| (*key).to_owned()).collect::<Vec<_>>())
                .unwrap();
            table.rows[0][1].clone()
        };
        assert_eq!(sorted(&["docs.count"]), "a".into());
        assert_eq!(sorted(&["store.size:desc"]), "b".into());
        assert_eq!(
            table().sort(&["nosuch".into()]).unwrap_err().to_string(),
            "Unable to sort by unknown sort key `nosuch`"
        );
    }

    #[tokio::test]
    async fn json_is_returned_only_when_explicitly_requested() {
        assert!(shown("format=json&h=i,ss", None).contains("Json("));
        assert!(shown("", Some("application/json")).contains("Json("));
        for (query, accept) in [
            ("", Some("application/json, text/plain, */*")),
            ("format=foo", None),
            ("format=text", Some("application/json")),
        ] {
            assert!(shown(query, accept).contains("Text("), "{query} {accept:?}");
        }
        assert!(shown("bytes=b&h=ss", None).contains("2048"));
    }
}
