//! The workbooks that only the command reads: ODS, XLSB and XLS.

use super::workbooks::{archive, rows, workbook};
use super::*;

/// The sheet `Sales`, in the notation of [`workbook`].
const SALES: &str = "Sales//town|lat|day|zip/Köln|#50.938|@45376|01234/東京|#35|@45377|04321";
/// The same sheet, saved with the Python library xlwt.
const XLS: &[u8] = include_bytes!("sales.xls");

fn ods(rows: &[Vec<String>]) -> Vec<u8> {
    let cell = |text: &String| match text.split_at_checked(1) {
        _ if text.is_empty() => "<table:table-cell/>".to_owned(),
        Some(("#", number)) => {
            format!(r#"<table:table-cell office:value-type="float" office:value="{number}"/>"#)
        }
        Some(("@", serial)) => {
            let day = jiff::civil::date(1899, 12, 30)
                + jiff::Span::new().days(serial.parse::<i64>().unwrap());
            format!(r#"<table:table-cell office:value-type="date" office:date-value="{day}"/>"#)
        }
        _ => format!(
            r#"<table:table-cell office:value-type="string"><text:p>{text}</text:p></table:table-cell>"#
        ),
    };
    let row = |row: &Vec<String>| {
        format!(
            "<table:table-row>{}</table:table-row>",
            row.iter().map(cell).collect::<String>()
        )
    };
    ods_of(&rows.iter().map(row).collect::<String>())
}

fn ods_of(rows: &str) -> Vec<u8> {
    let table = format!(r#"<table:table table:name="Sales">{rows}</table:table>"#);
    let body =
        format!("<office:body><office:spreadsheet>{table}</office:spreadsheet></office:body>");
    archive(&[
        (
            "mimetype",
            "application/vnd.oasis.opendocument.spreadsheet".to_owned(),
        ),
        ("META-INF/manifest.xml", "<manifest:manifest/>".to_owned()),
        (
            "content.xml",
            format!("<office:document-content>{body}</office:document-content>"),
        ),
    ])
}

/// A record of XLSB with fewer than 128 bytes. Its type is written in groups of seven bits.
fn record(kind: u16, content: &[u8]) -> Vec<u8> {
    let kind = if kind < 0x80 {
        vec![kind as u8]
    } else {
        vec![kind as u8 | 0x80, (kind >> 7) as u8]
    };
    [kind, vec![content.len() as u8], content.to_vec()].concat()
}

fn wide(text: &str) -> Vec<u8> {
    let length = text.encode_utf16().count() as u32;
    length
        .to_le_bytes()
        .into_iter()
        .chain(text.encode_utf16().flat_map(u16::to_le_bytes))
        .collect()
}

fn xlsb(rows: &[Vec<String>]) -> Vec<u8> {
    // The names of the records in the specification, MS-XLSB.
    const ROW_HDR: u16 = 0;
    const CELL_REAL: u16 = 5;
    const CELL_ST: u16 = 6;
    const FMLA_NUM: u16 = 9;
    const XF: u16 = 47;
    const END_BOOK: u16 = 132;
    const END_BUNDLE_SHS: u16 = 144;
    const BEGIN_SHEET_DATA: u16 = 145;
    const END_SHEET_DATA: u16 = 146;
    const WS_DIM: u16 = 148;
    const BUNDLE_SH: u16 = 156;
    const BEGIN_CELL_XFS: u16 = 617;
    let words = |words: &[u32]| {
        words
            .iter()
            .flat_map(|word| word.to_le_bytes())
            .collect::<Vec<u8>>()
    };
    let mut sheet = vec![
        record(WS_DIM, &words(&[0, rows.len() as u32 - 1, 0, 3])),
        record(BEGIN_SHEET_DATA, &[]),
    ];
    for (number, row) in (0..).zip(rows) {
        sheet.push(record(ROW_HDR, &words(&[number, 0, 0, 0])));
        for (column, text) in (0..).zip(row) {
            let (kind, style, value) = match text.strip_prefix(['#', '@']) {
                Some(digits) => (
                    CELL_REAL,
                    u32::from(text.starts_with('@')),
                    digits.parse::<f64>().unwrap().to_le_bytes().to_vec(),
                ),
                // Its value, its flags, and the formula `=7`.
                None if text == "=7" => (
                    FMLA_NUM,
                    0,
                    [
                        7_f64.to_le_bytes().to_vec(),
                        vec![0, 0, 3, 0, 0, 0, 0x1e, 7, 0, 0, 0, 0, 0],
                    ]
                    .concat(),
                ),
                None => (CELL_ST, 0, wide(text)),
            };
            sheet.push(record(kind, &[words(&[column, style]), value].concat()));
        }
    }
    sheet.push(record(END_SHEET_DATA, &[]));
    let styles = [
        record(BEGIN_CELL_XFS, &words(&[2])),
        record(XF, &[0; 16]),
        record(XF, &words(&[14 << 16, 0, 0, 0])),
    ];
    let listed = [words(&[0, 1]), wide("r"), wide("Sales")].concat();
    let book = [
        record(BUNDLE_SH, &listed),
        record(END_BUNDLE_SHS, &[]),
        record(END_BOOK, &[]),
    ];
    let link = |attributes: &str| {
        format!(r#"<Relationships><Relationship Id="r" {attributes}/></Relationships>"#)
            .into_bytes()
    };
    let main = "http://schemas.openxmlformats.org/officeDocument/2006/relationships/officeDocument";
    archive(&[
        (
            "_rels/.rels",
            link(&format!(r#"Type="{main}" Target="xl/workbook.bin""#)),
        ),
        (
            "xl/_rels/workbook.bin.rels",
            link(r#"Target="worksheets/1.bin""#),
        ),
        ("xl/workbook.bin", book.concat()),
        ("xl/styles.bin", styles.concat()),
        ("xl/worksheets/1.bin", sheet.concat()),
    ])
}

#[test]
fn the_command_reads_ods_xlsb_and_xls_as_it_reads_xlsx_and_a_node_refuses_them() {
    let sales = rows(SALES);
    let expected = load(workbook(&[("Sales", sales.clone())])).unwrap();
    let documents = json!([
        {"town": "Köln", "lat": 50.938, "day": "2024-03-25", "zip": "01234"},
        {"town": "東京", "lat": 35, "day": "2024-03-26", "zip": "04321"},
    ]);
    assert_eq!(expected["documents"], documents);
    for (format, file) in [
        ("ODS", ods(&sales)),
        ("XLSB", xlsb(&sales)),
        ("XLS", XLS.to_vec()),
    ] {
        let found = load(&file).unwrap_or_else(|error| panic!("{format}: {error}"));
        assert_eq!(
            (stored(&found), &found["skipped"]),
            (stored(&expected), &expected["skipped"]),
            "{format}"
        );
        let refusal = loaded(&file, 100, &serde_json::from_value(json!({})).unwrap()).unwrap_err();
        assert!(
            refusal.contains("the console reads only XLSX"),
            "{format}: {refusal}"
        );
    }
}

#[test]
fn the_formulas_of_xlsb_are_reported() {
    let found = load(xlsb(&rows("name|n/x|=7/y|#3"))).unwrap();
    assert_eq!(
        found["changes"],
        json!([
            "formulas replaced by their saved values in [n] (1), such as [=…] -> [7] in line 2"
        ])
    );
}

#[test]
fn merged_cells_of_ods_are_filled_down_and_its_hidden_rows_are_reported() {
    let cell = |text: &str, more: &str| {
        format!(
            r#"<table:table-cell office:value-type="string"{more}><text:p>{text}</text:p></table:table-cell>"#
        )
    };
    let rows = [
        ("", cell("name", "") + &cell("region", "")),
        (
            "",
            cell("Ann", "") + &cell("North", r#" table:number-rows-spanned="2""#),
        ),
        (
            r#" table:visibility="filter""#,
            cell("Bob", "") + "<table:covered-table-cell/>",
        ),
    ];
    let rows =
        rows.map(|(more, cells)| format!("<table:table-row{more}>{cells}</table:table-row>"));
    let found = load_with(ods_of(&rows.concat()), "--header-line 1").unwrap();
    assert_eq!(
        found["documents"][1],
        json!({"name": "Bob", "region": "North"})
    );
    assert_eq!(
        found["changes"][0],
        "hidden rows are read like the others, 1 in all, the first is row 3"
    );
}
