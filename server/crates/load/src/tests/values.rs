//! Columns whose values can be read in several ways.

use super::*;

/// Returns the values of the second column, and the warnings.
pub(super) fn second_column(mapping: &Value, file: &str, words: &str) -> (Value, String) {
    let name = file.split([',', ';', '\t', '\n']).nth(1).unwrap();
    let found = loaded_into(mapping, file.as_bytes(), 1 << 20, &options(words))
        .unwrap_or_else(|question| panic!("{file:?}: {question}"));
    (
        found["documents"]
            .as_array()
            .unwrap()
            .iter()
            .map(|document| document[name].clone())
            .collect(),
        found["warnings"].to_string(),
    )
}

#[test]
fn a_doubtful_column_stays_text_and_the_warning_names_the_option_that_converts_it() {
    let depths = format!("a;depth;price\n{}y;52;5,5", "x;52.520;12,5\n".repeat(5));
    for (file, option, text, converted) in [
        (
            depths.as_str(),
            "--decimal depth=point",
            "52.520",
            json!(52.52),
        ),
        (
            "a;price;litres\nx;1.759 €;12,5",
            "--decimal price=point",
            "1.759 €",
            json!(1.759),
        ),
        ("a;n\nx;1.234", "--decimal comma", "1.234", json!(1234)),
        (
            "a,color_temperature\nx,\"2,700\"\ny,\"6,500\"",
            "--decimal point",
            "2,700",
            json!(2700),
        ),
        (
            "a,temp\nx,\"1,200\"\ny,950",
            "--decimal point",
            "1,200",
            json!(1200),
        ),
        (
            "a;growth_percent\nx;1.200\ny;35",
            "--decimal comma",
            "1.200",
            json!(1200),
        ),
        (
            "a,sales\nx,\"1,250\"",
            "--decimal comma",
            "1,250",
            json!(1.25),
        ),
        (
            "a;latitude;price\nx;52.520;12,5",
            "--decimal latitude=point",
            "52.520",
            json!(52.52),
        ),
        (
            "stadt,einwohner\nA,78.745\nB,12.300\nC,950",
            "--decimal comma",
            "78.745",
            json!(78745),
        ),
        (
            "item,kg\na,\"1,250\"\nb,\"2,500\"\nc,3",
            "--decimal comma",
            "1,250",
            json!(1.25),
        ),
        (
            "Pos;Menge\n1.1;1.200\n1.2;850\n2.1;12.000",
            "--decimal Menge=comma",
            "1.200",
            json!(1200),
        ),
        (
            "share,people\n0.5,1.200\n0.25,850",
            "--decimal people=comma",
            "1.200",
            json!(1200),
        ),
        (
            "item\tkg\tshare\na\t1,250\t0.5\nb\t2,500\t0.25",
            "--decimal kg=comma",
            "1,250",
            json!(1.25),
        ),
        (
            "a,period\nx,2023.10\ny,2023.11",
            "--type period=double",
            "2023.10",
            json!(2023.1),
        ),
        (
            "a,grade\nx,1-\ny,2.5",
            "--type grade=double",
            "1-",
            json!(-1),
        ),
        (
            "a,python\nx,3.10\ny,3.9\nz,3.11",
            "--type python=double",
            "3.10",
            json!(3.1),
        ),
        (
            "a,kernel\nx,1.10\ny,1.12\nz,2.20",
            "--type kernel=double",
            "1.10",
            json!(1.1),
        ),
        (
            "a,image\nx,22.10\ny,22.04",
            "--type image=double",
            "22.10",
            json!(22.1),
        ),
        (
            "a,answers\nx,\"1,3\"\ny,\"2,4\"\nz,2",
            "--type answers=double",
            "1,3",
            json!(1.3),
        ),
        (
            "a,groups\nx,\"104,207\"\ny,\"311,415,520\"",
            "--type groups=long",
            "104,207",
            json!(104_207),
        ),
        (
            "a,diagnosis\nx,250.00\ny,250.0\nz,401.9",
            "--type diagnosis=double",
            "250.00",
            json!(250),
        ),
        ("a,age\nx,18-\ny,65-", "--type age=long", "18-", json!(-18)),
        (
            "a,remark\nx,(1)\ny,(2)",
            "--type remark=long",
            "(1)",
            json!(-1),
        ),
        (
            "a,day\nx,24/03/05\ny,24/03/06\nz,23/12/01",
            "--date-format yy/MM/dd",
            "24/03/05",
            json!("2024-03-05"),
        ),
        (
            "a,day\nx,24.03.05\ny,24.03.06",
            "--date-format day=yy.MM.dd",
            "24.03.05",
            json!("2024-03-05"),
        ),
        (
            "a,expiry\nx,21/06/31\ny,17/01/32",
            "--type expiry=date",
            "21/06/31",
            json!("1931-06-21"),
        ),
        (
            "a,ratio\nx,10/20/30\ny,12/18/70",
            "--date-format ratio=MM/dd/yyyy",
            "10/20/30",
            json!("1930-10-20"),
        ),
    ] {
        let (values, warnings) = second_column(&Value::Null, file, "");
        assert!(
            values[0] == text && warnings.contains(option),
            "{file:?}: {values} {warnings}"
        );
        assert_eq!(
            second_column(&Value::Null, file, option).0[0],
            converted,
            "{file:?}"
        );
    }
}

#[test]
fn the_cells_of_a_file_and_the_name_of_a_field_settle_what_they_can() {
    for (file, expected) in [
        ("name,price\na,1.234\nb,0.5", json!(1.234)),
        ("a,depth,share\nx,1.234,0.5", json!(1.234)),
        ("a,people,share\nx,\"1,234\",0.5", json!(1234)),
        ("a,pay\nx,\"$1,234\"", json!(1234)),
        ("_index,n\nlogs,\"1,234\"\nlogs,5", json!(1234)),
        ("a,price\nx,12.50\ny,3.5", json!(12.5)),
        ("a,amount\nx,18-\ny,2.50", json!(-18)),
        ("a,conversion_value\nx,12.50", json!(12.5)),
        ("a,appversion\nx,12.50", json!("12.50")),
        ("a,firmware\nx,1.10\ny,1.12", json!("1.10")),
        ("a,Release price\nx,12.50", json!(12.5)),
        ("a,price\nx,1.10\ny,1.12", json!(1.1)),
        ("a,price\nx,2.1\ny,2.10", json!(2.1)),
        ("a,b\nx,\"1,3\"\ny,\"4,2\"", json!(1.3)),
        ("a,b\nx,\"₹12,50,000\"", json!(1_250_000)),
        ("a,b\nx,\"12,50,000\"", json!("12,50,000")),
        ("a,ean\nx,4.00638E+12", json!("4.00638E+12")),
        ("a,order_id\nx,1.23457E+15", json!("1.23457E+15")),
        ("a,account\nx,123 456 789", json!("123 456 789")),
        ("a,Mobile\nx,+4791234", json!("+4791234")),
        ("a,Mobile\nx,4791234", json!(4_791_234)),
        ("a,Joined\nx,3/15/24", json!("2024-03-15")),
        ("a,Phone\nx,25.50", json!(25.5)),
        ("a,Phone\nx,555.1230", json!("555.1230")),
        ("a,lat,lon\nx,52.520,13.4", json!(52.52)),
        ("a,Debit\nx,700.00\ny,0.0", json!(700)),
        ("a,b\nx,$3.50\ny, $-  ", json!(3.5)),
        ("a,n\nx,(12)\ny,30", json!(-12)),
        (
            "a,b\nx,13/03/24\nx,14/03/24\nx,18/03/24\nx,21/03/24\nx,25/03/24",
            json!("2024-03-13"),
        ),
        ("a,born\nx,12/25/98", json!("1998-12-25")),
        ("a,releaseDate\nx,20.10.17", json!("2017-10-20")),
        ("a,birthdate\nx,20.10.17", json!("2017-10-20")),
        ("a,Buchungstag\nx,20.10.17", json!("2017-10-20")),
        ("a,release_candidate\nx,20.10.17", json!("20.10.17")),
        ("a,imagetag\nx,20.10.17", json!("20.10.17")),
        ("a,metadata\nx,20.10.17", json!("20.10.17")),
    ] {
        assert_eq!(
            second_column(&Value::Null, file, "").0[0],
            expected,
            "{file:?}"
        );
    }
}

#[test]
fn a_cell_keeps_its_value_and_all_its_digits_or_stays_text() {
    for (cell, number) in [
        ("1e-400", None),
        ("-2.5E-400", None),
        ("1e-323%", None),
        ("1e+400", None),
        ("0e-400", Some("0")),
        ("-1.5e-3", Some("-0.0015")),
        ("0.05e+1", Some("0.5")),
        ("1.25e+1", Some("12.5")),
        ("1.2E+3", Some("1200")),
        ("100%", Some("1")),
        ("9.007199254740993e+15", Some("9007199254740993")),
        ("12.3456789012345678901%", Some("0.123456789012345678901")),
        ("3.141 592", None),
        ("1 234.567", Some("1234.567")),
        ("+49 151 234 567", None),
        ("０１２３", None),
        ("2024-03-05 10:15.30", None),
    ] {
        let found = load_with(format!("a,b\nx,{cell}"), "--header-line 1").unwrap();
        let stored = number.map_or_else(|| format!("\"{cell}\""), str::to_owned);
        assert_eq!(
            found["bulk"].as_str().unwrap().lines().last().unwrap(),
            format!("{{\"a\":\"x\",\"b\":{stored}}}")
        );
    }
}

#[test]
fn a_number_that_loses_its_last_zero_gets_a_warning_unless_something_shows_an_amount() {
    let varied: String = (0..10).map(|digit| format!("x,4.{digit}0\n")).collect();
    for (name, rows, words, is_doubtful) in [
        ("b", "x,12.50\ny,7.25", "", true),
        ("b", "x,12.50\ny,7.00", "", false),
        ("departs", "x,9.30\ny,10.05\nz,11.50", "", true),
        ("shelf", "x,823.914\ny,500.20", "", true),
        ("b", "x,12.50\ny,7.25", "--type b=double", false),
        ("cost", "x,12.50\ny,7.25", "", false),
        ("b", "x,12.50\ny,-7.25", "", false),
        ("b", "x,$1.10\ny,$1.12", "", false),
        ("b", "x,1.11\ny,1.12", "", false),
        ("b", &varied, "", false),
    ] {
        let (values, warnings) = second_column(&Value::Null, &format!("a,{name}\n{rows}"), words);
        assert!(
            values[0].is_number()
                && warnings.contains(&format!("--type {name}=text")) == is_doubtful,
            "{rows:?}: {values} {warnings}"
        );
    }
}

#[test]
fn an_index_that_exists_gets_a_question_unless_its_mapping_has_the_answer() {
    let mapping = |field_type: &str| json!({"properties": {"n": {"type": field_type}}});
    let (values, warnings) = second_column(&mapping("long"), "a,n\nx,1.234", "");
    assert!(
        values[0] == 1234 && warnings.contains("a decimal comma"),
        "{values} {warnings}"
    );

    for (field_type, cell, answer, expected) in [
        ("long", "12.000", "--decimal comma", json!(12000)),
        ("long", "\"12,000\"", "--decimal point", json!(12000)),
        ("double", "1.234", "--decimal point", json!(1.234)),
        ("double", "\"52,520\"", "--decimal comma", json!(52.52)),
        (
            "date",
            "24/03/05",
            "--date-format dd/MM/yyyy",
            json!("2005-03-24"),
        ),
    ] {
        let file = format!("a,n\nx,{cell}");
        let question =
            loaded_into(&mapping(field_type), file.as_bytes(), 1 << 20, &options("")).unwrap_err();
        assert!(
            question.contains(answer) && !question.contains("--type"),
            "{cell}: {question}"
        );
        assert_eq!(
            second_column(&mapping(field_type), &file, answer).0[0],
            expected,
            "{cell}"
        );
    }
}

#[test]
fn a_century_that_may_be_wrong_gets_a_warning() {
    for (file, is_doubtful) in [
        ("a,day\nx,15-Jun-35", true),
        ("a,DOB\nx,14-Mar-28", true),
        ("a,DOB\nx,14-Mar-45", false),
        ("a,day\nx,15-Jun-24", false),
        ("a,day\nx,15-Jun-1935", false),
    ] {
        let (_, warnings) = second_column(&Value::Null, file, "");
        assert_eq!(
            warnings.contains("names no century"),
            is_doubtful,
            "{file:?}: {warnings}"
        );
    }
}
