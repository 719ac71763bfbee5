//! `tandem cat`: the `_cat` tables.

use super::answer::{entries, items, text};
use super::api::segment;
use super::output::{Output, Page, Tone};
use super::target::Target;
use super::{complain, words};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::process::ExitCode;
use tandem_common::{Error, ErrorKind, Result};

#[derive(Debug, clap::Args)]
pub struct Arguments {
    /// Such as indices, shards, nodes or recovery; without it the tables are listed
    #[arg(value_parser = words::parse_name)]
    table: Option<String>,
    /// Only the rows with these names, such as indices or nodes; takes wildcards
    #[arg(value_parser = words::parse_name)]
    filter: Option<String>,
    /// The columns to show, with commas between them
    #[arg(long, short, value_name = "NAMES", requires = "table")]
    columns: Option<String>,
    /// The columns to sort by; NAME:desc reverses
    #[arg(long, short, value_name = "NAMES", requires = "table")]
    sort: Option<String>,
    /// Show sizes as numbers of this unit, such as b or mb
    #[arg(long, value_name = "UNIT", requires = "table")]
    bytes: Option<String>,
    /// List the columns that the table has
    #[arg(long, requires = "table", conflicts_with_all = ["filter", "columns", "sort", "bytes"])]
    list_columns: bool,
    #[command(flatten)]
    target: Target,
}

/// Prints the table.
pub(crate) async fn run(arguments: &Arguments, output: Output) -> Result<ExitCode> {
    let api = arguments.target.api()?;
    let Some(table) = &arguments.table else {
        let listing = api.send("GET", "/_cat", Vec::new()).await?.body;
        let listing = String::from_utf8_lossy(&listing);
        let names: BTreeSet<&str> = listing
            .lines()
            .filter_map(|line| line.strip_prefix("/_cat/")?.split('/').next())
            .collect();
        let mut page = Page::default();
        names.iter().for_each(|name| page.line(name));
        output.print(&json!(names), &page);
        return Ok(ExitCode::SUCCESS);
    };
    let unknown = |error: Error| match error.is(ErrorKind::UnknownRoute) {
        true => Error::illegal_argument(format!("{error}; `tandem cat` lists the tables")),
        false => error,
    };
    let mut path = format!("/_cat/{}", segment(table));
    let rows = if arguments.list_columns {
        let help = api
            .send("GET", &format!("{path}?help"), Vec::new())
            .await
            .map_err(unknown)?
            .body;
        String::from_utf8_lossy(&help)
            .lines()
            .filter_map(column)
            .collect()
    } else {
        path.extend(
            arguments
                .filter
                .iter()
                .map(|filter| format!("/{}", segment(filter))),
        );
        path.push_str("?format=json");
        for (name, value) in [
            ("h", &arguments.columns),
            ("s", &arguments.sort),
            ("bytes", &arguments.bytes),
        ] {
            path.extend(
                value
                    .iter()
                    .map(|value| format!("&{name}={}", segment(value))),
            );
        }
        api.get(&path).await.map_err(unknown)?
    };
    if items(&rows).is_empty() && output == Output::Text {
        complain("the table has no rows");
    } else if items(&rows)
        .first()
        .is_some_and(|row| entries(row).next().is_none())
    {
        return Err(Error::illegal_argument(
            "the table has none of these columns; --list-columns shows those that it has",
        ));
    }
    output.print(&rows, &page(items(&rows)));
    Ok(ExitCode::SUCCESS)
}

/// A line of `?help`.
fn column(line: &str) -> Option<Value> {
    let mut parts = line.splitn(3, '|').map(str::trim);
    Some(json!({"column": parts.next()?, "aliases": parts.next()?, "meaning": parts.next()?}))
}

fn page(rows: &[Value]) -> Page {
    let names: Vec<&str> = rows
        .first()
        .into_iter()
        .flat_map(entries)
        .map(|(name, _)| name)
        .collect();
    let heading = |name: &&str| {
        let mut cells = rows
            .iter()
            .map(|row| text(&row[*name]))
            .filter(|cell| !cell.is_empty())
            .peekable();
        let has_numbers = cells.peek().is_some() && cells.all(is_number);
        format!("{}{name}", if has_numbers { ">" } else { "" })
    };
    let headings: Vec<String> = names.iter().map(heading).collect();
    let line = |row: &Value| {
        (
            tone(row),
            names
                .iter()
                .map(|name| text(&row[*name]).to_owned())
                .collect::<Vec<_>>(),
        )
    };
    let mut page = Page::default();
    page.table(
        &headings.iter().map(String::as_str).collect::<Vec<_>>(),
        &rows.iter().map(line).collect::<Vec<_>>(),
    );
    page
}

/// Whether a cell is a number, with or without a unit.
fn is_number(cell: &str) -> bool {
    cell.trim_end_matches(['k', 'm', 'g', 't', 'p', 'b', 's', 'h', 'd', '%'])
        .parse::<f64>()
        .is_ok_and(f64::is_finite)
}

fn tone(row: &Value) -> Tone {
    let has = |words: &[&str]| {
        ["health", "status", "state"]
            .iter()
            .any(|column| words.contains(&text(&row[*column])))
    };
    if has(&["red", "FAILED"]) {
        Tone::Bad
    } else if has(&["yellow", "UNASSIGNED", "PARTIAL"]) {
        Tone::Warning
    } else {
        Tone::Plain
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_right_aligned_and_no_cell_is_empty() {
        let rows = [
            json!({"index": "a", "size": "1.5kb", "ip": "10.0.0.1"}),
            json!({"index": "bb", "size": null, "ip": "10.0.0.2"}),
        ];
        assert_eq!(
            page(&rows).plain(),
            "index   size  ip\na      1.5kb  10.0.0.1\nbb         -  10.0.0.2\n"
        );
    }
}
