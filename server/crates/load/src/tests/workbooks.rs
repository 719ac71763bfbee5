//! Workbooks, which are written here as XLSX.

use super::*;
use std::io::{Cursor, Write as _};

/// Returns a ZIP archive of files with these names and contents.
pub(super) fn archive(files: &[(impl AsRef<str>, impl AsRef<[u8]>)]) -> Vec<u8> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let options = || {
        zip::write::SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored)
    };
    for (name, content) in files {
        zip.start_file(name.as_ref(), options()).unwrap();
        zip.write_all(content.as_ref()).unwrap();
    }
    zip.finish().unwrap().into_inner()
}

/// Returns a workbook whose sheets have rows of cells: `#1.5` is a number, `@45376` a date, `$12`
/// has two decimals, `=A1` is a formula without a value, `=A1→7` has one, and all else is text. A
/// row such as `merge|A2:A3` merges cells.
pub(super) fn workbook(sheets: &[(&str, Vec<Vec<String>>)]) -> Vec<u8> {
    with_styles(
        sheets,
        r#"<cellXfs><xf numFmtId="0"/><xf numFmtId="14"/><xf numFmtId="2"/></cellXfs>"#,
        "",
    )
}

/// The cells with `#`, `@` and `$` get the first three of these styles. `settings` follow the list
/// of the sheets.
fn with_styles(sheets: &[(&str, Vec<Vec<String>>)], styles: &str, settings: &str) -> Vec<u8> {
    const RELATIONS: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
    let mut files = Vec::new();
    let mut add = |name: &str, xml: &str| files.push((name.to_owned(), xml.to_owned()));
    let cell = |text: &String| match ["#", "@", "$"]
        .iter()
        .position(|mark| text.starts_with(mark))
    {
        Some(style) => format!(r#"<c s="{style}"><v>{}</v></c>"#, &text[1..]),
        None if text.starts_with('=') => {
            let (formula, value) = text[1..].split_once('→').unwrap_or((&text[1..], ""));
            format!("<c><f>{formula}</f><v>{value}</v></c>")
        }
        None => format!(r#"<c t="inlineStr"><is><t>{text}</t></is></c>"#),
    };
    let mut names = String::new();
    let mut links = String::new();
    for (number, (name, rows)) in sheets.iter().enumerate() {
        let (merged, rows): (Vec<&Vec<String>>, Vec<_>) = rows
            .iter()
            .partition(|row| row.first().is_some_and(|first| first == "merge"));
        let merged: String = merged
            .iter()
            .map(|row| format!(r#"<mergeCells><mergeCell ref="{}"/></mergeCells>"#, row[1]))
            .collect();
        let rows: Vec<String> = rows
            .iter()
            .map(|row| format!("<row>{}</row>", row.iter().map(cell).collect::<String>()))
            .collect();
        add(
            &format!("xl/worksheets/{number}.xml"),
            &format!(
                "<worksheet><sheetData>{}</sheetData>{merged}</worksheet>",
                rows.concat()
            ),
        );
        names += &format!(r#"<sheet name="{name}" r:id="r{number}"/>"#);
        links += &format!(
            r#"<Relationship Id="r{number}" Type="{RELATIONS}/worksheet" Target="worksheets/{number}.xml"/>"#
        );
    }
    let main = format!(
        r#"<Relationship Id="r" Type="{RELATIONS}/officeDocument" Target="xl/workbook.xml"/>"#
    );
    add(
        "_rels/.rels",
        &format!("<Relationships>{main}</Relationships>"),
    );
    add(
        "xl/_rels/workbook.xml.rels",
        &format!("<Relationships>{links}</Relationships>"),
    );
    add(
        "xl/workbook.xml",
        &format!(
            r#"<workbook xmlns:r="{RELATIONS}"><sheets>{names}</sheets>{settings}</workbook>"#
        ),
    );
    add(
        "xl/styles.xml",
        &format!("<styleSheet>{styles}</styleSheet>"),
    );
    archive(&files)
}

pub(super) fn rows(text: &str) -> Vec<Vec<String>> {
    text.split('/')
        .map(|row| row.split('|').map(str::to_owned).collect())
        .collect()
}

#[test]
fn a_merged_cell_reaches_each_of_its_rows_and_is_reported() {
    let found = load(workbook(&[(
        "Sums",
        rows("region|city|n/N|A|#1/|B|#2/|C|#3/merge|A2:A3"),
    )]))
    .unwrap();
    let documents = json!([{"region": "N", "city": "A", "n": 1}, {"region": "N", "city": "B", "n": 2}, {"city": "C", "n": 3}]);
    assert_eq!(found["documents"], documents);
    assert_eq!(
        found["changes"],
        json!(["merged cells filled down in [region] (1), such as [] -> [N] in line 3"])
    );
}

#[test]
fn a_sheet_is_a_table_whose_lines_are_its_rows() {
    let sales = rows(
        "Sales//note|lat|day|price|zip/a\nb|#52.521|@45376.5|$12|01234/c|#1|@45377|$7/Total|||$19",
    );
    let file = workbook(&[("Empty", Vec::new()), ("Sales", sales.clone())]);
    let found = loaded(&file, 100, &Options::default()).unwrap();
    assert_eq!(
        found["documents"][0],
        json!({"note": "a\nb", "lat": 52.521, "day": "2024-03-25T12:00:00", "price": 12, "zip": "01234"})
    );
    assert_eq!(
        found["types"],
        json!(["text", "double", "date", "double", "text"])
    );
    assert_eq!(
        found["skipped"],
        json!(["1: Title", "2: Blank", "3: Header", "6: Total"])
    );
    assert_eq!(load_with(&file, "--decimal comma").as_ref(), Ok(&found));

    let several = workbook(&[("About", rows("text")), ("Sales", sales)]);
    assert!(
        load(&several)
            .unwrap_err()
            .ends_with("--sheet About --sheet Sales")
    );
    assert_eq!(
        load_with(&several, "--sheet Sales").as_ref().map(stored),
        Ok(stored(&found))
    );
    assert!(
        load(&file[..file.len() / 2])
            .unwrap_err()
            .contains("damaged")
    );
}

#[test]
fn texts_of_a_sheet_stay_text_and_formulas_without_a_value_are_named() {
    let file = workbook(&[(
        "Sheet",
        rows("name|v|n|twice/x|1.10|#1.234|=C2*2/y|12.500|$2|=C3*2"),
    )]);
    let found = load(&file).unwrap();
    assert_eq!(
        found["documents"],
        json!([{"name": "x", "v": "1.10", "n": 1.234}, {"name": "y", "v": "12.500", "n": 2}])
    );
    for expected in [
        "2 in all, the first in line 2, column 4",
        "is text in the workbook, so the field stays text --type v=double",
    ] {
        assert!(found["warnings"].to_string().contains(expected), "{found}");
    }
    assert!(
        load_with(&file, "--type v=double")
            .unwrap_err()
            .contains("--decimal point --decimal comma")
    );
    assert_eq!(
        load_with(&file, "--type v=double --decimal point").unwrap()["documents"][1]["v"],
        12.5
    );
}

/// Loads a column of two numbers, each with its format, and returns the outcome.
fn load_formatted(cells: [(&str, &str); 2], words: &str) -> Value {
    let escaped = cells.map(|(_, format)| {
        format
            .replace('"', "&quot;")
            .replace('<', "&lt;")
            .replace('>', "&gt;")
    });
    let formats = format!(
        r#"<numFmt numFmtId="164" formatCode="{}"/><numFmt numFmtId="165" formatCode="{}"/>"#,
        escaped[0], escaped[1]
    );
    let styles = format!(
        r#"<numFmts>{formats}</numFmts><cellXfs><xf numFmtId="0"/><xf numFmtId="164"/><xf numFmtId="165"/></cellXfs>"#
    );
    let file = with_styles(
        &[(
            "Sheet",
            rows(&format!("a|b/x|@{}/y|${}", cells[0].0, cells[1].0)),
        )],
        &styles,
        "",
    );
    load_with(file, &format!("--header-line 1 {words}")).unwrap()
}

fn formatted(cells: [(&str, &str); 2]) -> Value {
    let found = load_formatted(cells, "");
    json!([found["documents"][0]["b"], found["documents"][1]["b"]])
}

#[test]
fn the_format_of_a_cell_tells_codes_durations_and_days_from_numbers() {
    for (format, [one, other], expected) in [
        (
            r"00000\-0000",
            ["21341234", "902101234"],
            json!(["02134-1234", "90210-1234"]),
        ),
        (
            r"000\-00\-0000",
            ["12345678", "987654321"],
            json!(["012-34-5678", "987-65-4321"]),
        ),
        (
            r###"0#" "##" "##"###,
            ["61234", "123456"],
            json!(["06 12 34", "12 34 56"]),
        ),
        ("00000;@", ["1067", "80331"], json!(["01067", "80331"])),
        (
            r"[<=99999]00000;00000\-0000",
            ["2134", "21341234"],
            json!(["02134", "02134-1234"]),
        ),
        (r##""0"#"##, ["612", "7"], json!(["0612", "07"])),
        (
            r"000\.000",
            ["123456", "654321"],
            json!(["123.456", "654.321"]),
        ),
        ("00.00", ["1.1", "12.2"], json!(["01.10", "12.20"])),
        (r"#\ ##0", ["1234", "5"], json!([1234, 5])),
        ("h:mm", ["1.25", "0.5"], json!(["30:00:00", "12:00:00"])),
        (r"0.0\%", ["12.5", "7"], json!(["12.5%", "7.0%"])),
        (r#""v"0.00"#, ["1.1", "2.25"], json!(["v1.10", "v2.25"])),
        (r"\-0.00", ["10", "20"], json!(["-10.00", "-20.00"])),
        (r#""yes";;"no""#, ["1", "0"], json!(["yes", "no"])),
        (r"\+0.0;[Red]\(0.0\)", ["1.5", "-2.5"], json!([1.5, -2.5])),
        (
            r#"d "days" hh:mm"#,
            ["1.5", "2"],
            json!(["36:00:00", "48:00:00"]),
        ),
        (
            "h:mm",
            ["45376.5", "45377.25"],
            json!(["2024-03-25T12:00:00", "2024-03-26T06:00:00"]),
        ),
        (
            "yyyy-mm-dd",
            ["-243", "1"],
            json!(["1899-05-01", "1900-01-01"]),
        ),
        (
            "yyyy-mm-dd",
            ["20240325", "20240326"],
            json!([20_240_325, 20_240_326]),
        ),
    ] {
        assert_eq!(
            formatted([(one, format), (other, format)]),
            expected,
            "{format}"
        );
    }
}

#[test]
fn a_column_keeps_the_units_of_its_formats_if_it_has_several() {
    for (one, other, expected) in [
        (r##""$"#,##0"##, r#"#,##0\ "€""#, json!(["$10", "20 €"])),
        ("[$CHF-807] 0", "[$SEK-41D] 0", json!(["CHF 10", "SEK 20"])),
        (r#"0 "kg""#, r#"0 "lb""#, json!(["10 kg", "20 lb"])),
        (r#""$"0_);\("$"0\)"#, "[$$-409]0", json!([10, 20])),
        (r#"0,"k""#, r#"0,,"M""#, json!([10, 20])),
    ] {
        assert_eq!(formatted([("10", one), ("20", other)]), expected, "{one}");
    }
}

#[test]
fn a_format_that_is_dropped_is_reported_and_the_type_of_the_field_decides() {
    let percent = [("0.07", "0.0%"), ("0.5", "0.0%")];
    let expected = "cell formats dropped in [b] (2), such as [0.07 as 0.0%] -> [0.07] in line 2; --type FIELD=text keeps them";
    assert_eq!(load_formatted(percent, "")["changes"], json!([expected]));
    assert_eq!(
        load_formatted(percent, "--type b=text")["documents"][0]["b"],
        "7.0%"
    );
    assert_eq!(
        load_formatted([("12.5", r"0.0\%"), ("7", r"0.0\%")], "--type b=double")["documents"][0]["b"],
        12.5
    );
}

#[test]
fn the_zero_of_a_formula_that_was_never_calculated_is_no_value() {
    let sheets = [("Sheet", rows("name|n|twice/x|#2|=B2*2→0/y|#3|=B3*2→6"))];
    let saved = load(workbook(&sheets)).unwrap();
    assert_eq!(
        saved["changes"],
        json!([
            "formulas replaced by their saved values in [twice] (2), such as [=…] -> [0] in line 2"
        ])
    );
    let styles = r#"<cellXfs><xf numFmtId="0"/></cellXfs>"#;
    let uncalculated = load(with_styles(
        &sheets,
        styles,
        r#"<calcPr fullCalcOnLoad="1"/>"#,
    ))
    .unwrap();
    assert_eq!(
        uncalculated["documents"],
        json!([{"name": "x", "n": 2}, {"name": "y", "n": 3, "twice": 6}])
    );
    assert!(
        uncalculated["warnings"]
            .to_string()
            .contains("without a saved value")
    );
}

#[test]
fn a_request_cannot_have_a_node_open_other_workbooks_than_xlsx() {
    let requested: Options = serde_json::from_value(json!({"is_of_command": true})).unwrap();
    for file in [b"\xd0\xcf\x11\xe0", b"PK\x03\x04"] {
        assert!(
            loaded(file, 100, &requested)
                .unwrap_err()
                .contains("the console reads only XLSX")
        );
        assert!(load(file).unwrap_err().contains("unpack it"));
    }
}

#[test]
fn a_hidden_row_is_loaded_and_reported() {
    // The text of a cell is not escaped, so it can end its row and begin a hidden one.
    let hiding = r#"</t></is></c></row><row hidden="1"><c t="inlineStr"><is><t>"#;
    let file = workbook(&[(
        "Sheet",
        vec![vec!["name".to_owned()], vec![format!("Ann{hiding}Bob")]],
    )]);
    let found = load_with(file, "--header-line 1").unwrap();
    assert_eq!(found["documents"][1]["name"], "Bob");
    assert_eq!(
        found["changes"],
        json!(["hidden rows are read like the others, 1 in all, the first is row 3"])
    );
}
