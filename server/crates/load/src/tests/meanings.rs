//! What is loaded as it is written, but may not mean the same in the index.

use super::*;

/// What the type of a field is known for. The load does not stop for it.
const ONLY_WARNED_OF: [&str; 5] = [
    "fewer digits",
    "scaling factor",
    "only its subfield",
    "enabled to false",
    "above 3 characters",
];

/// Returns the warnings about a file, once its questions are answered by confirming the type.
fn warnings_for(definition: &Value, file: &str, is_asked: bool) -> String {
    let properties = json!({"a": {"type": "text"}, "v": definition, "lonlat": definition});
    let mut plan = plan_for(&properties, file, "");
    assert_eq!(
        plan.questions.len(),
        usize::from(is_asked),
        "{definition} {file}"
    );

    if let Some(question) = plan.questions.first() {
        let (option, value) = question.choices.last().unwrap();
        plan = plan_for(&properties, file, &format!("--{option} {value}"));
        assert!(plan.questions.is_empty(), "{definition} {file}");
    }
    plan.warnings.iter().map(with_answers).collect()
}

#[test]
fn a_value_that_its_type_indexes_with_another_meaning_gets_a_question_or_a_warning() {
    let of = |field_type: &str| json!({"type": field_type});
    let scaled = json!({"type": "scaled_float", "scaling_factor": 100.0});
    for (definition, file, expected) in [
        (
            of("date"),
            "a,v\nx,20240305\ny,20240306\n",
            "(1970-01-01T05:37:20.305Z), 2 in all --date-format v=yyyyMMdd",
        ),
        (of("date_nanos"), r#"{"v":1709632800}"#, "v=epoch_second"),
        (
            of("date"),
            r#"[{"v":"2024-03-05"},{"v":45356}]"#,
            "v=serial",
        ),
        (
            json!({"type": "date", "format": "epoch_second"}),
            r#"{"v":20240305}"#,
            "as seconds since 1970",
        ),
        (of("date"), r#"{"v":1709632800000}"#, ""),
        (
            json!({"type": "date", "format": "yyyyMMdd||epoch_millis"}),
            "a,v\nx,20240305\n",
            "",
        ),
        (
            of("long"),
            r#"[{"v":0.99},{"v":"1.5"},{"v":3.0}]"#,
            "[0.99] in line 1 are indexed without their fractions, 2 in all",
        ),
        (
            of("integer_range"),
            r#"[{"v":{"gte":0.5}}]"#,
            "without their fractions",
        ),
        (
            of("unsigned_long"),
            "a,v\nx,1.5\n",
            "without their fractions",
        ),
        (json!({"type": "long", "index": false}), r#"{"v":0.99}"#, ""),
        (of("float"), "a,v\nx,1234567.89\n", "with fewer digits"),
        (of("float"), "a,v\nx,12.34\n", ""),
        (of("half_float"), "a,v\nx,2049\n", "with fewer digits"),
        (
            of("half_float"),
            "a,v\nx,0.004\ny,0\nz,0.00000001\n",
            "[0.00000001] in line 4 are indexed with fewer digits, 1 in all",
        ),
        (of("half_float"), "a,v\nx,0.0000001\n", "with fewer digits"),
        (
            json!({"type": "scaled_float", "scaling_factor": 0.01}),
            "a,v\nx,5\n",
            "scaling factor 0.01",
        ),
        (
            of("long"),
            "a,v\nx,100%\ny,200%\n",
            "[100%] in line 2 are divided by 100, 2 in all",
        ),
        (
            of("double"),
            r#"{"v":18446744073709551615}"#,
            "with fewer digits",
        ),
        (
            of("double"),
            r#"{"v":12345678901234567890123}"#,
            "[12345678901234567890123] in line 1 are indexed with fewer digits",
        ),
        (
            json!({"type": "double", "fields": {"n": of("long")}}),
            r#"{"v":0.5}"#,
            "only its subfield [n]",
        ),
        (
            of("long"),
            "{\"update\":{\"_id\":\"1\"}}\n{\"doc\":{\"v\":0.5}}\n",
            "without their fractions",
        ),
        (
            of("long"),
            "{\"tandem_export\":{}}\n{\"_source\":{\"v\":0.5}}\n",
            "without their fractions",
        ),
        (
            json!({"type": "object", "enabled": false}),
            r#"{"v":{"x":1}}"#,
            "enabled to false: [v.x]",
        ),
        (
            of("double"),
            "a,v\nx,9007199254740993\n",
            "with fewer digits",
        ),
        (scaled.clone(), r#"{"v":0.004}"#, "scaling factor 100"),
        (scaled, r#"{"v":0.04}"#, ""),
        (of("boolean"), r#"{"v":""}"#, "as false"),
        (of("geo_point"), r#"{"v":"52,5"}"#, "not as one number"),
        (of("geo_point"), r#"{"v":"denver"}"#, "as geohashes"),
        (
            of("geo_point"),
            r#"{"lonlat":"13.4,52.5"}"#,
            "the latitude first",
        ),
        (of("geo_point"), r#"{"v":"52.5,13.4"}"#, ""),
        (
            json!({"type": "keyword", "ignore_above": 3}),
            r#"{"v":"four"}"#,
            "above 3 characters",
        ),
    ] {
        let is_asked =
            !expected.is_empty() && !ONLY_WARNED_OF.iter().any(|known| expected.contains(known));
        let warnings = warnings_for(&definition, file, is_asked);
        assert!(
            warnings.contains(expected) && warnings.is_empty() == expected.is_empty(),
            "{definition} {file}: {warnings}"
        );
    }
}

#[test]
fn a_type_that_is_given_or_left_to_dynamic_templates_is_checked_too() {
    assert!(
        load_with(r#"{"v":12.75}"#, "--type v=long").unwrap()["warnings"]
            .to_string()
            .contains("without their fractions")
    );
    let mapping = json!({"dynamic_templates": [{"words": {"match_mapping_type": "string", "mapping": {"type": "keyword"}}}]});
    let question = loaded_into(
        &mapping,
        b"name,price\nx,12.00\ny,0.99\n",
        100,
        &options(""),
    )
    .unwrap_err();
    assert!(question.contains("--type price=double"), "{question}");
}

#[test]
fn a_date_format_without_a_field_is_applied_to_dates_or_gets_a_warning() {
    let file = "name,d\na,20240305\n";
    let found = load_with(file, "--date-format yyyyMMdd --type d=date").unwrap();
    assert_eq!(
        (&found["documents"][0]["d"], &found["warnings"]),
        (&json!("2024-03-05T00:00:00Z"), &json!([]))
    );
    for (format, expected) in [
        ("yyyyMMdd", "but is long --date-format d=yyyyMMdd"),
        ("dd/MM/yyyy", "is applied to no field"),
    ] {
        let warnings =
            load_with(file, &format!("--date-format {format}")).unwrap()["warnings"].to_string();
        assert!(warnings.contains(expected), "{warnings}");
    }
}

#[test]
fn what_a_file_leaves_open_is_said() {
    for (file, part, expected) in [
        (
            "name,n,m\nAnn,1,2\nBob,3\nCy,4\nDi,5,6\n",
            "changes",
            "2 in all, the first in line 3",
        ),
        (
            "name,n,m\nAnn,1,2\nBob,3",
            "warnings",
            "line 3 lacks cells and a line end",
        ),
        (
            r#"{"_field_names":1}"#,
            "warnings",
            "[_field_names] -> [field_names_]",
        ),
        (
            "land;people\na;1.100.200.100\nb;2.200.100.150\n",
            "warnings",
            "--type people=long",
        ),
        (
            "land;client_ip\na;1.100.200.100\nb;2.200.100.150\n",
            "types",
            r#"["text","ip"]"#,
        ),
        ("name,n\nNull,1\nNone,2\n", "types", r#"["text","long"]"#),
        (r#"[{"price":12,"n":1}]"#, "types", "double"),
        ("player,overs\na,10.3\nb,4.5\n", "warnings", "[]"),
        ("bowler,overs\na,10.3\nb,4.5\n", "warnings", "[]"),
    ] {
        let found = load(file).unwrap();
        assert!(
            found[part].to_string().contains(expected),
            "{file}: {found}"
        );
    }
}

#[test]
fn a_table_by_columns_gets_the_advice_to_save_it_by_rows() {
    for file in [
        r#"{"k":{"0":"a","1":"b"},"v":{"0":1,"1":2}}"#,
        r#"{"k":["a","b"],"v":[1,2]}"#,
    ] {
        assert!(
            load(file).unwrap_err().contains("orient=\"records\""),
            "{file}"
        );
        assert_eq!(
            load_with(file, "--records .").unwrap()["documents"]
                .as_array()
                .unwrap()
                .len(),
            1
        );
    }
    assert!(load(r#"{"tags":["a","b"],"sizes":[1,2,3]}"#).is_ok());
}

#[test]
fn files_in_different_currencies_make_text_and_a_tar_archive_is_refused() {
    let surveys = ["name,cost\nx,$5\n", "name,cost\ny,£7\n"].map(|file| {
        let mut survey = Survey::new("f".into(), &Value::Null);
        survey.read(file.as_bytes(), true, &options("")).unwrap();
        survey
    });
    let plan = Plan::new(
        &surveys,
        &options(""),
        Destination {
            mapping: &Value::Null,
            exists: false,
        },
    )
    .unwrap();
    assert_eq!(plan.fields[1].field_type, "text");
    assert!(
        load(format!("{:257}ustar  \0name,n\nx,1\n", "a.csv"))
            .unwrap_err()
            .contains("tar archive")
    );
}

#[test]
fn what_an_index_does_not_keep_whole_is_said() {
    let long = format!("name,n\n{},1\n", "x".repeat(257));
    for (mapping, file, part, expected) in [
        (
            json!({"dynamic": "false"}),
            r#"{"a":1}"#,
            "warnings",
            "enabled to false: [a]",
        ),
        (
            json!({"_source": {"excludes": ["b*"]}}),
            r#"{"a":1,"b":{"c":2}}"#,
            "warnings",
            "out of _source: [b.c]",
        ),
        (
            json!({"dynamic_templates": [{}]}),
            r#"{"a":1234567.89}"#,
            "warnings",
            "may take float",
        ),
        (
            Value::Null,
            r#"{"at":"2024-03-05T10:15:30.123456Z"}"#,
            "changes",
            "below a millisecond",
        ),
        (
            Value::Null,
            r#"{"at":"2024-03-05T10:15:30.123000Z"}"#,
            "changes",
            "[]",
        ),
        (
            Value::Null,
            long.as_str(),
            "changes",
            "above 256 characters in [name]",
        ),
    ] {
        let found = loaded_into(&mapping, file.as_bytes(), 1 << 20, &options("")).unwrap();
        assert!(
            found[part].to_string().contains(expected),
            "{file}: {found}"
        );
    }
}
