//! What is shown before anything is loaded: how the files are read, the fields, the first rows, and
//! the values that change.

use crate::output::{Page, Tone};
use crate::words::{grouped, quoted};
use tandem_load::{FilePlan, Plan, Question};

/// How many files have their first rows shown, how many rows, and how much of each.
const FILES_MAX: usize = 3;
const ROWS_MAX: usize = 3;
const ROW_BYTES_MAX: usize = 1000;

pub(super) fn page_of(plan: &Plan) -> Page {
    let mut page = Page::default();
    let files: Vec<_> = plan
        .files
        .iter()
        .map(|file| {
            (
                Tone::Plain,
                vec![file.name.clone(), grouped(file.rows), file.read_as.clone()],
            )
        })
        .collect();
    page.table(&["FILE", ">ROWS", "READ AS"], &files);
    let fields = plan.fields.iter().map(|field| {
        (
            Tone::Plain,
            vec![
                field.name.clone(),
                field.field_type.clone(),
                field.note.clone(),
            ],
        )
    });
    page.table(&["FIELD", "TYPE", "NOTE"], &fields.collect::<Vec<_>>());
    plan.files
        .iter()
        .take(FILES_MAX)
        .for_each(|file| add_first_rows(file, &mut page));
    page.gap();
    for file in &plan.files {
        file.changes_in_words
            .iter()
            .for_each(|words| page.line(&format!("{}: {words}", file.name)));
    }
    plan.warnings
        .iter()
        .for_each(|warning| page.toned(Tone::Warning, &asked(warning)));
    page
}

fn add_first_rows(file: &FilePlan, page: &mut Page) {
    page.gap();
    for row in file.preview.iter().take(ROWS_MAX) {
        let id = row
            .id
            .as_deref()
            .map_or(String::new(), |id| format!(", id {}", shortened(id)));
        page.toned(
            Tone::Heading,
            &format!("{}, line {}{id}", file.name, row.line),
        );
        page.line(&format!("  read     {}", shortened(&row.row)));
        match (&row.refusal, &row.stored) {
            (Some(reason), _) => page.toned(Tone::Warning, &format!("  refused  {reason}")),
            (None, Some(stored)) => page.line(&format!("  stored   {}", shortened(stored))),
            (None, None) => page.line("  deletes a document"),
        }
    }
}

/// Returns the beginning of a row as one line.
fn shortened(row: &str) -> String {
    let beginning = row[..row.floor_char_boundary(ROW_BYTES_MAX)]
        .lines()
        .map(str::trim_start)
        .collect::<Vec<_>>()
        .join("↵");
    beginning.replace('\t', "→") + if row.len() > ROW_BYTES_MAX { "…" } else { "" }
}

pub(super) fn asked(question: &Question) -> String {
    let choices: Vec<String> = question
        .choices
        .iter()
        .map(|(option, value)| format!("--{option} {}", quoted(value)))
        .collect();
    if choices.is_empty() {
        question.text.clone()
    } else {
        format!("{}; say {}", question.text, choices.join(" or "))
    }
}
