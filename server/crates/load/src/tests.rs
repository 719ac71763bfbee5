use super::*;
use serde_json::{Value, json};

const CLEAN: &str = "name,amount,day,paid\n\"Müller, Zoë\",1234.5,2024-03-25,true\nSão Tomé,7,2024-04-01,false\n";

/// The types, the documents, the refusals and the questions of a file that arrives in chunks of `size` bytes after its first.
fn loaded(file: &[u8], size: usize, options: &Options) -> Result<Value, String> {
    let (head, rest) = file.split_at(file.len().min(size.max(16)));
    let chunks = || [head].into_iter().chain(rest.chunks(size)).map(|chunk| (chunk, false)).chain([(&[][..], true)]);
    let mut survey = Survey::new("f".into());
    chunks().try_for_each(|(chunk, is_last)| survey.read(chunk, is_last, options)).map_err(|error| error.to_string())?;
    let mut plan = Plan::new(&[survey], options, &Value::Null).map_err(|error| error.to_string())?;
    if let Some(question) = plan.questions.first() {
        return Err(question.text.clone());
    }
    let (mut documents, mut refused) = (Vec::<Value>::new(), Vec::new());
    for (chunk, is_last) in chunks() {
        let batch = plan.conversions[0].read(chunk, is_last, options).unwrap();
        documents.extend(batch.items.iter().map(|item| serde_json::from_str::<Value>(item.bulk.lines().last().unwrap()).unwrap()));
        refused.extend(batch.refusals.iter().map(|refusal| format!("{}: {}", refusal.line, refusal.reason)));
    }
    let types: Vec<&str> = plan.fields.iter().map(|field| field.field_type.as_str()).collect();
    Ok(json!({"types": types, "documents": documents, "refused": refused}))
}

fn load(file: impl AsRef<[u8]>) -> Result<Value, String> {
    loaded(file.as_ref(), 1 << 20, &Options::default())
}

#[test]
fn files_as_people_save_them_give_the_documents_of_a_clean_one() {
    let clean = load(CLEAN).unwrap();
    assert_eq!(clean["types"], json!(["text", "double", "date", "boolean"]));
    assert_eq!(clean["documents"][0], json!({"name": "Müller, Zoë", "amount": 1234.5, "day": "2024-03-25", "paid": true}));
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
        assert_eq!(load(&file).as_ref(), Ok(&clean), "{}", String::from_utf8_lossy(&file));
    }
}

#[test]
fn the_size_of_chunks_changes_nothing() {
    let padding = "x".repeat(300 << 10);
    let table = format!("a,b\r\n{padding},0\r\n{}", "\"é\"\"\r\n😀\",1\r\nshort\r\n".repeat(20));
    let array = format!("[{{\"a\":\"{padding}\"}},\r\n{}7]", "{\"a\": \"é\\\"}😀\"},\r\n".repeat(20));
    for file in [table.encode_utf16().flat_map(u16::to_be_bytes).collect(), table.into_bytes(), array.into_bytes()] {
        let whole = load(&file).unwrap();
        assert_eq!(whole["documents"].as_array().unwrap().len(), 21);
        for size in (file.len() - 40..file.len()).step_by(3) {
            assert!(loaded(&file, size, &Options::default()).unwrap() == whole, "{size}");
        }
    }
}

#[test]
fn what_is_ambiguous_is_asked() {
    let dates = "day,n\n01/02/2024,1\n03/04/2024,2\n";
    assert_eq!(load(dates), Err("f: [day] has the ambiguous date [01/02/2024] in line 2".into()));
    for (format, day) in [("dd/MM/yyyy", "2024-02-01"), ("day=MM/dd/yyyy", "2024-01-02")] {
        let options = Options { date_formats: vec![format.into()], ..Options::default() };
        assert_eq!(loaded(dates.as_bytes(), 99, &options).unwrap()["documents"][0]["day"], day);
    }
    assert_eq!(load("from,to\n01/02/2024,13/02/2024\n").unwrap()["documents"][0]["from"], "2024-02-01");
    assert!(load("a;n\nx;1.234\n").unwrap_err().contains("[1.234] in line 2"));
    assert!(load("a,date\nx,45376\n").unwrap_err().contains("spreadsheet"));
    assert!(load(b"PK\x03\x04....").unwrap_err().contains("save it as CSV"));
}

#[test]
fn a_bad_row_costs_only_itself() {
    let file = format!("a,n,zip\nx,1\n\"open,2,3\n{}y,many,1\nTotal,40,\n", "\"z\",1,01234\n".repeat(40));
    let found = load(file).unwrap();
    assert_eq!((&found["types"], found["documents"].as_array().unwrap().len()), (&json!(["text", "long", "text"]), 40));
    let reasons = [
        "2: the table has 3 columns, but the row 2",
        "3: a quote is not closed",
        "44: [many] in [n] is not a whole number",
        "45: it is a row of totals",
    ];
    assert_eq!(found["refused"], json!(reasons));
    assert_eq!(load("[{\"a\":1},\n{\"a\":2}").unwrap()["refused"], json!(["2: the array is not closed, so the file may be cut off"]));
}
