//! Whole files, from their bytes to their documents.

mod cases;
mod changes;
mod dumps;
mod exports;
mod headers;
mod meanings;
mod misreadings;
mod other_workbooks;
mod own_formats;
mod pasted;
mod round_trip;
mod times;
mod values;
mod workbooks;

use super::*;
use clap::Parser;
use serde_json::{Value, json};

const CLEAN: &str =
    "name,amount,day,paid\n\"Müller, Zoë\",1234.5,2024-03-25,true\nSão Tomé,7,2024-04-01,false\n";

/// Reads options as the command does.
fn options(words: &str) -> Options {
    #[derive(Parser)]
    struct Command {
        #[command(flatten)]
        options: Options,
    }
    Command::try_parse_from(["load"].into_iter().chain(words.split_whitespace()))
        .unwrap()
        .options
}

/// Passes a value through JSON, as the console does between its requests.
fn resumed<T: Serialize + serde::de::DeserializeOwned>(state: &T) -> T {
    serde_json::from_str(&serde_json::to_string(state).unwrap()).unwrap()
}

fn with_answers(Question { text, choices }: &Question) -> String {
    choices.iter().fold(text.clone(), |text, (option, value)| {
        format!("{text} --{option} {value}")
    })
}

/// What becomes of a file that arrives in chunks of `size` bytes after its first, or its first
/// question with the answers. The index exists unless its `mapping` is null.
fn loaded_into(
    mapping: &Value,
    file: &[u8],
    size: usize,
    options: &Options,
) -> Result<Value, String> {
    let (head, rest) = file.split_at(file.len().min(size.max(16)));
    let chunks = || {
        [head]
            .into_iter()
            .chain(rest.chunks(size))
            .map(|chunk| (chunk, false))
            .chain([(&[][..], true)])
    };
    let mut survey = Survey::new("f".into(), mapping);
    chunks()
        .try_for_each(|(chunk, is_last)| survey.read(chunk, is_last, options))
        .map_err(|error| error.to_string())?;
    let destination = Destination {
        mapping,
        exists: !mapping.is_null(),
    };
    let plan =
        Plan::new(&[resumed(&survey)], options, destination).map_err(|error| error.to_string())?;
    if let Some(question) = plan.questions.first() {
        return Err(with_answers(question));
    }
    let warnings: Vec<String> = plan.warnings.iter().map(with_answers).collect();
    let mut conversion = resumed(&plan.conversions[0]);
    let mut bulks = Vec::new();
    let mut refused = Vec::new();
    for (chunk, is_last) in chunks() {
        let batch = conversion.read(chunk, is_last, options).unwrap();
        bulks.extend(batch.items.into_iter().map(|item| item.bulk));
        refused.extend(
            batch
                .refusals
                .iter()
                .map(|refusal| format!("{}: {}", refusal.line, refusal.reason)),
        );
    }
    let file = &plan.files[0];
    assert_eq!(file.rows, (bulks.len() + refused.len()) as u64);
    for stored in file
        .preview
        .iter()
        .filter_map(|preview| preview.stored.as_ref())
    {
        assert!(bulks.iter().any(|bulk| bulk.contains(stored)), "{stored}");
    }
    let documents: Vec<Value> = bulks
        .iter()
        .map(|bulk| serde_json::from_str(bulk.lines().last().unwrap()).unwrap())
        .collect();
    let types: Vec<&str> = plan
        .fields
        .iter()
        .map(|field| field.field_type.as_str())
        .collect();
    let skipped: Vec<String> = file
        .skipped
        .iter()
        .flat_map(|all| {
            all.first
                .iter()
                .map(|(line, _)| format!("{line}: {:?}", all.kind))
        })
        .collect();
    Ok(
        json!({"types": types, "documents": documents, "refused": refused, "skipped": skipped, "bulk": bulks.concat(), "warnings": warnings,
 "changes": file.changes_in_words}),
    )
}

fn loaded(file: &[u8], size: usize, options: &Options) -> Result<Value, String> {
    loaded_into(&Value::Null, file, size, options)
}

fn load_with(file: impl AsRef<[u8]>, words: &str) -> Result<Value, String> {
    loaded(file.as_ref(), 1 << 20, &options(words))
}

fn load(file: impl AsRef<[u8]>) -> Result<Value, String> {
    load_with(file, "")
}

/// What loading a file into an index with these fields would do.
fn plan_for(properties: &Value, file: &str, words: &str) -> Plan {
    let mapping = json!({"properties": properties});
    let options = options(words);
    let mut survey = Survey::new("f".into(), &mapping);
    survey.read(file.as_bytes(), true, &options).unwrap();
    Plan::new(
        &[survey],
        &options,
        Destination {
            mapping: &mapping,
            exists: true,
        },
    )
    .unwrap()
}

/// The part of an outcome that the index shows.
fn stored(outcome: &Value) -> [&Value; 3] {
    ["types", "documents", "refused"].map(|part| &outcome[part])
}

#[test]
fn files_as_people_save_them_give_the_documents_of_a_clean_one() {
    let clean = load(CLEAN).unwrap();
    assert_eq!(clean["types"], json!(["text", "double", "date", "boolean"]));
    assert_eq!(
        clean["documents"][0],
        json!({"name": "Müller, Zoë", "amount": 1234.5, "day": "2024-03-25", "paid": true})
    );
    let german = "name;amount;day;paid\r\nMüller, Zoë;1.234,50 €;25.03.2024;TRUE\r\nSão Tomé;7,00 €;01.04.2024;FALSE\r\n;;;\r\n";
    let wide = "\u{feff}name\tamount\tday\tpaid\rMüller, Zoë\t1,234.5\t3/25/24\tTrue\rSão Tomé\t7\t4/1/24\tFalse";
    for file in [
        encoding_rs::WINDOWS_1252.encode(german).0.into_owned(),
        format!("\u{feff}sep=;\n{german}").into_bytes(),
        wide.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        format!("Orders,,,\nExported on,2024-05-01,,\n,,,\n{CLEAN}\n   \n").into_bytes(),
        "name , amount, day, paid,\n \"Müller, Zoë\", 1.2345E+3, 25 Mar 2024, true,\nSão Tomé, 7.0, \"April 1, 2024\", false,\n".into(),
        "name,amount,day,paid\n,EUR,,\n\"Müller, Zoë\",\"$1,234.50\",25/03/2024,true\nSão Tomé,$7.00,01/04/2024,false\n".into(),
        serde_json::to_vec_pretty(&clean["documents"]).unwrap(),
        format!("{}\r\n\r\n{}", clean["documents"][0], clean["documents"][1]).into_bytes(),
        format!("{{\"index\":{{\"_type\":\"t\"}}}}\n{}\n{{\"create\":{{}}}}\n{}", clean["documents"][0], clean["documents"][1])
            .into_bytes(),
    ] {
        assert_eq!(load(&file).as_ref().map(stored), Ok(stored(&clean)), "{}", String::from_utf8_lossy(&file));
    }
}

#[test]
fn ci_the_size_of_chunks_changes_nothing() {
    let padding = "x".repeat(300 << 10);
    let table = format!(
        "a,b\r\n{padding},0\r\n{}",
        "\"é\"\"\r\n😀\",1\r\nx,2,long\r\n".repeat(20)
    );
    let array = format!(
        "[{{\"a\":\"{padding}\"}},\r\n{}7]",
        "{\"a\": \"é\\\"}😀\"},\r\n".repeat(20)
    );
    for file in [
        format!("\u{feff}{table}")
            .encode_utf16()
            .flat_map(u16::to_be_bytes)
            .collect(),
        table.into_bytes(),
        array.into_bytes(),
    ] {
        let whole = load(&file).unwrap();
        assert_eq!(whole["documents"].as_array().unwrap().len(), 21);
        for size in (file.len() - 40..file.len()).step_by(3) {
            assert!(
                loaded(&file, size, &Options::default()).unwrap() == whole,
                "{size}"
            );
        }
    }
}

#[test]
fn rows_without_ids_get_those_of_their_file_and_their_place() {
    let ids = |file: &str, words: &str| -> Vec<Value> {
        let found = load_with(file, words).unwrap();
        let lines = found["bulk"]
            .as_str()
            .unwrap()
            .lines()
            .step_by(2)
            .map(|line| serde_json::from_str::<Value>(line).unwrap());
        lines
            .map(|line| line.as_object().unwrap().values().next().unwrap()["_id"].clone())
            .collect()
    };
    let array = r#"[{"a":1},{"a":1,"_routing":"r"},{"_id":"own"}]"#;
    assert_eq!(
        ids(array, ""),
        ["92bdd25d15a88234-1", "92bdd25d15a88234-1-1", "own"]
    );
    assert_eq!(
        ids(array, "--again"),
        [Value::Null, Value::Null, "own".into()]
    );
    assert_ne!(ids("a,b\nx,1\n", "")[0], ids("a,b\nx,1\ny,2\n", "")[0]);
    assert_eq!(
        ids("a,b\nx,1\ny,z\nw,2\n", "--type b=long")[1],
        ids("a,b\nx,1\ny,z\nw,2\n", "")[2]
    );
    let parts = r#"{"x":[{"a":1}],"y":[{"a":1}]}"#;
    assert_ne!(ids(parts, "--records x"), ids(parts, "--records y"));
    assert!(ids("{\"index\":{\"_id\":null}}\n{\"a\":1}\n", "")[0].is_string());
}

#[test]
fn a_bad_row_costs_only_itself() {
    let file = format!(
        "a,n,zip\nx,1,2,3\n\"open,2,3\n{}y,many,1\n",
        "\"z\",1,01234\n".repeat(40)
    );
    let found = load_with(file, "--type n=long").unwrap();
    assert_eq!(
        (
            &found["types"],
            found["documents"].as_array().unwrap().len()
        ),
        (&json!(["text", "long", "text"]), 40)
    );
    let reasons = [
        "2: the table has 3 columns, but the row 4",
        "3: a quote is not closed",
        "44: [many] in [n] is not a whole number",
    ];
    assert_eq!(found["refused"], json!(reasons));
    assert_eq!(
        load("[{\"a\":1},\n{\"a\":2}").unwrap()["refused"],
        json!(["2: the array is not closed, so the file may be cut off"])
    );
}

#[test]
fn a_row_counts_as_replaced_only_by_a_row_of_the_same_load() {
    let mut replacements = Replacements::default();
    for (line, id, result) in [
        (2, "old", "updated"),
        (3, "a", "created"),
        (4, "a", "updated"),
    ] {
        replacements.add(
            &Item {
                line,
                row: String::new(),
                bulk: String::new(),
                id: Some(id.into()),
                row_id: None,
            },
            result,
        );
    }
    assert_eq!(
        (
            replacements.rows,
            replacements.documents,
            replacements.first
        ),
        (1, 1, vec![("[a]".into(), 3, 4)])
    );
}
