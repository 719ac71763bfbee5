//! Small files that are easily misread.

use super::*;

/// Compares one part of the outcome of each file, loaded with its options, with some JSON.
pub(super) fn assert_all(part: &str, cases: &[(&str, &str, &str)]) {
    let wrong = cases.iter().filter_map(|(file, words, expected)| {
        let found = load_with(file, words).map(|outcome| outcome[part].clone());
        (found != Ok(serde_json::from_str(expected).unwrap()))
            .then(|| format!("{file:?} {words}: {found:?}\n"))
    });
    let wrong: String = wrong.collect();
    assert!(wrong.is_empty(), "{wrong}");
}

#[test]
fn a_value_changes_only_when_its_meaning_is_certain() {
    assert_all(
        "documents",
        &[
            ("day\n03.05.2024", "", r#"[{"day":"2024-05-03"}]"#),
            (
                "day\n03.05.2024",
                "--date-format day=MM.dd.yyyy",
                r#"[{"day":"2024-03-05"}]"#,
            ),
            (
                "day\n01/02/2024",
                "--date-format dd/MM/yyyy",
                r#"[{"day":"2024-02-01"}]"#,
            ),
            (
                "day\n24/02/01",
                "--date-format yy/MM/dd",
                r#"[{"day":"2024-02-01"}]"#,
            ),
            (
                "day\n2024-02-01",
                "--date-format day=yyyy-dd-MM",
                r#"[{"day":"2024-01-02T00:00:00Z"}]"#,
            ),
            (
                "from,to\n01/02/2024,13/02/2024",
                "",
                r#"[{"from":"2024-02-01","to":"2024-02-13"}]"#,
            ),
            (
                "docker,b,c,Datum\n20.10.17,2024.1.15,31-10-45,20.10.17",
                "",
                r#"[{"docker":"20.10.17","b":"2024.1.15","c":"31-10-45","Datum":"2017-10-20"}]"#,
            ),
            (r#"{"v":"20.10.17"}"#, "", r#"[{"v":"20.10.17"}]"#),
            (
                "a,b,version,c\n01.10,12E3,1.10,1.",
                "",
                r#"[{"a":"01.10","b":"12E3","version":"1.10","c":"1."}]"#,
            ),
            (
                "a,b\n1.1,5%\n1.10,7",
                "",
                r#"[{"a":"1.1","b":"5%"},{"a":"1.10","b":"7"}]"#,
            ),
            (
                "lat;price\n52.520;12,5",
                "--decimal lat=point",
                r#"[{"lat":52.52,"price":12.5}]"#,
            ),
            (
                "lat;price\n52.520;12,5",
                "--decimal point",
                r#"[{"lat":52.52,"price":"12,5"}]"#,
            ),
        ],
    );
}

#[test]
fn what_is_not_certain_is_asked_with_the_options_that_answer_it() {
    let lists = format!("id,tags\n{}", "1,a|b|c\n".repeat(30));
    for (file, expected) in [
        (lists.as_str(), "--delimiter , --delimiter |"),
        (
            "1,a|b|c\n2,d|e|f\n",
            "in line 1 may be one cell or several --delimiter | --delimiter ,",
        ),
        ("a;b;c,1\nd;e;f,2\n", "--delimiter ; --delimiter ,"),
        ("1|a,b,c\n2|d,e,f\n", "--delimiter , --delimiter |"),
        (
            "day,n\n01/02/2024,1\n03/04/2024,2\n",
            "[01/02/2024] in line 2 --date-format dd/MM/yyyy --date-format MM/dd/yyyy",
        ),
        ("a,date\nx,45376\n", "spreadsheet"),
        (
            "a,b\nx,1\ny,2\n\nc,d,e,f\nx,1,2,4\ny,3,5,7\nz,4,6,9\nw,1,5,8\n",
            "--header-line 1 --header-line 5",
        ),
        (
            "name,city\nAl,Rome\nBo,Oslo\nc,d,e,f\nx,1,2,4\ny,3,5,7\nz,4,6,9\nw,1,5,8\n",
            "--header-line 1 --header-line 4",
        ),
        (
            "Peru,2020\nChile,5\nCuba,7\n",
            "--header-line 1 --header-line 0",
        ),
        (
            "name,OK\nBo,OK\nCy,LATE\n",
            "--header-line 1 --header-line 0",
        ),
        (
            "Part 1,of us\nPart 2,of them\nPart 3,of all\n\nname,type\nx,y\n",
            "--header-line 5 --header-line 0",
        ),
        (
            "1#Elm St#Rome, NY\n2#Oak St#Troy, NY\n",
            "--delimiter # --delimiter ,",
        ),
        (
            r#"{"order":7,"customer":"Ann","data":[{"a":1},{"a":2}]}"#,
            "--records data --records .",
        ),
        (
            r#"{"country":"Peru","results":[{"a":1}]}"#,
            "--records results --records .",
        ),
        (
            r#"{"number":7,"status":"paid","total":30,"items":[{"a":1}]}"#,
            "--records items --records .",
        ),
        (
            r#"{"status":"paid","total":30,"items":[{"a":1}]}"#,
            "--records items --records .",
        ),
        ("\"a\" \"b\"\n\"1\" 5 7\n\"2\" 6 8\n", "--delimiter spaces"),
        (
            "Ann\nBo\nCy\nDi\nEd\nFay\n\nid,name,city\n1,Al,Rome\n",
            "--header-line 8 --delimiter none",
        ),
        (
            "Plan\nof us\nfor May\nand June\n\n--,--,--\nid,name,city\n\nThe end\n",
            "--header-line 7 --delimiter none",
        ),
        ("1,5\n2,25\n", "--delimiter , --delimiter none"),
        ("x  y\n1  2\n30 4\n", "--delimiter spaces"),
        (
            "town  n  price\nBonn  1  2,5\nKiel  3  4,5\n",
            "--delimiter spaces --delimiter ,",
        ),
        (
            "Prices\n\ntown  n  price\nBonn  1  2.5\nKiel  3  4.5\n",
            "--delimiter spaces --delimiter none",
        ),
        (
            "2024-03-05 10:15:01,123 INFO started, at last\n2024-03-05 10:15:02,004 WARN slow\n",
            "--format lines",
        ),
        (
            r#"{"order":1,"lines":[{"a":1}]}"#,
            "--records lines --records .",
        ),
        (r#"{"x":{"a":1},"y":{"a":2}}"#, "--records *"),
        (
            r#"{"majorDimension":"COLUMNS","values":[["a","x"],["b","y"]]}"#,
            "majorDimension=ROWS --records .",
        ),
        (
            r#"{"columns":["a"],"index":["x"],"data":[[1]]}"#,
            "without [index] --records data --records .",
        ),
        (
            r#"{"columns":["a"],"index":[0,1,"#,
            "without [index] --records data --records .",
        ),
    ] {
        let found = load(file);
        assert!(
            found
                .as_ref()
                .is_err_and(|question| question.contains(expected)),
            "{file:?}: {found:?}"
        );
    }
}

#[test]
fn a_second_delimiter_that_is_explained_stays_in_its_cell() {
    for (file, words, cell) in [
        ("1,a|b|c\n2,d|e|f\n", "--delimiter ,", "d|e|f"),
        ("1,\"a|b|c\"\n2,\"d|e|f\"\n", "", "d|e|f"),
        ("1|Lee, Ann\n2|Fox, Bo\n", "", "Fox, Bo"),
        ("1|Lee,Ann|5\n2|Fox,Bo|7\n", "", "Fox,Bo"),
        ("1|5|a,b\n2|7|c,d,e\n", "", "c,d,e"),
        ("id|tags\n1|a,b\n2|c,d\n", "", "c,d"),
        ("1\ta,b\n2\tc,d\n", "", "c,d"),
        ("1;size 1,5\n2;size 2,5\n", "", "size 2,5"),
    ] {
        let found = load_with(file, words).map(|outcome| outcome["documents"].to_string());
        assert!(
            found
                .as_ref()
                .is_ok_and(|documents| documents.contains(&format!(":\"{cell}\""))),
            "{file:?}: {found:?}"
        );
    }
}

#[test]
fn an_encoding_is_guessed_unless_it_is_an_ambiguous_latin_one() {
    use encoding_rs::{GBK, SHIFT_JIS, WINDOWS_1250, WINDOWS_1251, WINDOWS_1252, WINDOWS_1254};
    for (encoding, text, is_asked) in [
        (WINDOWS_1252, "Pens at £12.50", true),
        (WINDOWS_1252, "20°C – it’s 5 m³", true),
        (WINDOWS_1252, "Müller Straße", false),
        (WINDOWS_1252, "Tromsø", true),
        (WINDOWS_1252, "crème brûlée", false),
        (WINDOWS_1250, "Łukasz z Łodzi", true),
        (WINDOWS_1250, "Dvořák", true),
        (WINDOWS_1254, "Işık Yılmaz, İstanbul", true),
        (WINDOWS_1251, "Иван Петров из Москвы", false),
        (SHIFT_JIS, "東京都の人口です", false),
        (SHIFT_JIS, "リスク", false),
        (GBK, "北京", false),
    ] {
        let file = encoding.encode(&format!("a;n\n{text};1\n")).0.into_owned();
        let option = format!("--encoding {}", encoding.name());
        if is_asked {
            let question = load(&file).unwrap_err();
            assert!(
                question.contains(&option)
                    && question.contains(&format!("[{}]", text.split(',').next().unwrap())),
                "{question}"
            );
        } else {
            assert_eq!(load(&file).unwrap()["documents"][0]["a"], text);
        }
        assert_eq!(
            load_with(&file, &option).unwrap()["documents"][0]["a"],
            text
        );
    }
    assert_eq!(
        load_with(
            b"a;p\nx;12,50 \xa4\ny;3,00 \xa4\n",
            "--encoding ISO-8859-15"
        )
        .unwrap()["documents"][0]["p"],
        12.5
    );

    let unmarked: Vec<u8> = "a,n\nZoë,1\n"
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    assert!(load(&unmarked).unwrap_err().contains("--encoding utf-16le"));
    assert_eq!(
        load_with(&unmarked, "--encoding utf-16le").unwrap()["documents"][0]["a"],
        "Zoë"
    );
    assert_eq!(
        load_with(b"a,n\nM\x81ller \x9c5\xfd,1\n", "--encoding cp850").unwrap()["documents"][0]["a"],
        "Müller £5²"
    );
}

#[test]
fn a_guess_that_would_garble_the_file_is_a_question() {
    let damaged = [
        "a,n\n".as_bytes(),
        "Müller Köln,1\n".repeat(20).as_bytes(),
        b"M\xc3,2\n",
    ]
    .concat();
    let doses = [b"a,n\n".as_slice(), &b"5 \xb5g,1\n".repeat(300)].concat();
    let dos = b"a,n\nM\x81ller Gr\x94\xe1e,1\nK\x94ln,2\n".to_vec();
    for (file, encoding) in [(damaged, "UTF-8"), (doses, "windows-1252"), (dos, "")] {
        let question = load(&file).unwrap_err();
        assert!(
            question.contains(&format!("--encoding {encoding}")),
            "{question}"
        );
    }
}

#[test]
fn one_cell_does_not_cost_its_row() {
    let numbers = format!(
        "street,house,n\n{}Elm,12a,n.a.\nOak\n",
        "Ash,7,1\n".repeat(50)
    );
    let feature = r#"{"type":"FeatureCollection","features":[{"geometry":{"type":"Point","coordinates":[1,2]}}]}"#;
    let ragged = "1,a\n2,b\n3,\"c\n4,\"d\"\n5,e,late";
    assert_all(
        "refused",
        &[
            (&numbers, "", "[]"),
            (ragged, "", r#"["3: a quote is not closed"]"#),
        ],
    );
    assert_all(
        "types",
        &[
            (&numbers, "", r#"["text","text","long"]"#),
            ("price,n\n12.00,1\n7.00,2", "", r#"["double","long"]"#),
            (feature, "", r#"["geo_shape"]"#),
            (r#"[{"a":1},{"a":{"b":2}}]"#, "", r#"["not indexed"]"#),
        ],
    );
}

#[test]
fn exports_keep_their_ids_their_routing_and_their_digits() {
    for (file, words, action, source) in [
        (
            r#"{"_id":"a","_routing":"r","_source":{"n":12345678901234567890123}}"#,
            "",
            r#"{"_id":"a","routing":"r"}"#,
            r#"{"n":12345678901234567890123}"#,
        ),
        (
            r#"{"_id":{"k":1},"n":1.10,"d":["5 Mar 2024"]}"#,
            "",
            r#"{"_id":"{\"k\":1}"}"#,
            r#"{"n":1.10,"d":["2024-03-05"]}"#,
        ),
        (
            r#"{"_id":{"$oid":"a"},"n":1}"#,
            "",
            r#"{"_id":"a"}"#,
            r#"{"n":1}"#,
        ),
        (
            r#"{"x":{"a":1}}"#,
            "--records *",
            r#"{"_id":"x"}"#,
            r#"{"a":1}"#,
        ),
        (
            "_id,_index,_score,t\na,logs,-,\"Mar 5, 2024 @ 10:15:00.000\"",
            "",
            r#"{"_id":"a"}"#,
            r#"{"t":"2024-03-05T10:15:00"}"#,
        ),
    ] {
        assert_eq!(
            load_with(file, words).unwrap()["bulk"],
            format!("{{\"index\":{action}}}\n{source}\n")
        );
    }
}

#[test]
fn a_new_field_in_a_nested_object_leaves_it_nested() {
    let lines =
        json!({"type": "nested", "include_in_parent": true, "properties": {"a": {"type": "long"}}});
    let plan = plan_for(
        &json!({"lines": lines}),
        r#"[{"lines":[{"a":1,"b":2}]}]"#,
        "",
    );
    let expected =
        json!({"type": "nested", "include_in_parent": true, "properties": {"b": {"type": "long"}}});
    assert_eq!(plan.mappings["properties"], json!({"lines": expected}));
}

#[test]
fn a_value_that_does_not_fit_the_index_is_announced_and_kept_on_request() {
    let fields = json!({"house": {"type": "long", "store": true}, "day": {"type": "date"}, "paid": {"type": "boolean"}});
    let table = "house,day\n7,2024-03-25\n12a,2024-03-26\n";
    let documents = r#"[{"day":"25 Mar 2024"},{"day":"soon"}]"#;
    let converted = |file: &str, words: &str| {
        plan_for(&fields, file, words).conversions[0]
            .read(file.as_bytes(), true, &options(words))
            .unwrap()
    };
    for (file, words, kept) in [
        (table, "--ignore-malformed house", r#""house":"12a""#),
        (documents, "--ignore-malformed day", "soon"),
    ] {
        assert!(
            matches!(
                converted(file, "").refusals[..],
                [Refusal {
                    is_misfit: true,
                    ..
                }]
            ),
            "{file}"
        );
        assert!(
            converted(file, words).items[1].bulk.contains(kept),
            "{file}"
        );
    }
    let strict = plan_for(&fields, table, "");
    let lenient = plan_for(&fields, table, "--ignore-malformed house");
    assert!(strict.questions.is_empty() && lenient.warnings.is_empty());
    assert_eq!(
        strict.warnings[0].choices,
        [("ignore-malformed".to_owned(), "house".to_owned())]
    );
    assert_eq!(strict.mappings["properties"], json!({}));
    assert_eq!(
        lenient.mappings["properties"],
        json!({"house": {"type": "long", "store": true, "ignore_malformed": true}})
    );
    let boolean = plan_for(&fields, r#"[{"paid":"yes"}]"#, "--ignore-malformed paid");
    assert_eq!(
        boolean.warnings[0].text,
        "[paid] is boolean, which cannot ignore malformed values"
    );
}

#[test]
fn an_index_that_exists_decides_without_a_question() {
    let day = json!({"type": "date", "format": "yyyy/MM/dd"});
    let house = json!({"type": "long", "ignore_malformed": true});
    let mapping = json!({"properties": {"n": {"type": "long"}, "house": house, "lat": {"type": "double"}, "day": day, "results": {"properties": {}}}});
    for (file, words, expected) in [
        (
            "n;lat;price;new\n1.234;52.52;12,5;1.234",
            "",
            json!({"n": 1234, "lat": 52.52, "price": 12.5, "new": "1.234"}),
        ),
        (
            "n,day\n12.00,03.05.2024",
            "--date-format day=MM.dd.yyyy",
            json!({"n": 12, "day": "2024/03/05"}),
        ),
        ("n,house\n1,12a", "", json!({"n": 1, "house": "12a"})),
        (
            r#"{"results":[{"a":1}]}"#,
            "",
            json!({"results": [{"a": 1}]}),
        ),
    ] {
        assert_eq!(
            loaded_into(&mapping, file.as_bytes(), 1 << 20, &options(words)).unwrap()["documents"],
            json!([expected])
        );
    }
}
