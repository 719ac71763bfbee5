//! Files that are valid in one reading, but were meant in another.

use super::*;

#[test]
fn quotes_that_join_rows_get_a_warning() {
    for (file, is_doubtful) in [
        (
            "name,city,qty\nAnn,Leeds,1\nBob,\",2\nCarl,\",3\nDan,York,4\n",
            true,
        ),
        (
            "name\tcity\tqty\nAnn\tLeeds\t1\nBob\t\"Hello\t2\nCarl\t27\"\t3\nDan\tYork\t4\n",
            true,
        ),
        (
            "name,city,qty,note\nAnn,Leeds,1,new\nBob,\",2\nCarl,\",3\nDan,York,4\n",
            true,
        ),
        (
            "name,city,qty\nAnn,Leeds,1\n\",Hull\n\",York\nDan,York,4\n",
            true,
        ),
        (
            "name,city,qty\nAnn,Leeds,1\n\"Bob,\njunior\",Hull,2\n",
            false,
        ),
        (
            "name,city,qty\nAnn,Leeds,1\nBob,\"Hull,\nEngland\",2\nDan,York,4\n",
            false,
        ),
    ] {
        let warnings = load_with(file, "--header-line 1").unwrap()["warnings"].to_string();
        assert_eq!(
            warnings.contains("from line 3 to 4"),
            is_doubtful,
            "{file:?}: {warnings}"
        );
    }
}

#[test]
fn a_header_that_may_go_on_in_the_next_line_gets_a_warning() {
    for (file, is_doubtful) in [
        (",v,v\n,sum,mean\ng,,\na,3,1.5\nb,3,3.0\n", true),
        ("name,v,v\na,3,1.5\nb,4,3.0\n", false),
    ] {
        let warnings = load(file).unwrap()["warnings"].to_string();
        assert_eq!(
            warnings.contains("lower row of the header, whose names repeat --header-line 2"),
            is_doubtful,
            "{file:?}: {warnings}"
        );
    }
}

#[test]
fn a_header_that_recurs_or_names_times_is_not_doubted() {
    for file in [
        "\u{feff}name,city\nAnn,Rome\n\u{feff}name,city\nBob,Oslo\n",
        "\u{feff}who,where\nAnn,Rome\n\u{feff}who,where\nBob,Oslo\n",
        "name,city\nAnn,Rome\nname,city\nBob,Oslo\n",
        "ev,at\na,03/25/2024 12:05 AM EST\nb,03/26/2024 12:05 PM EST\n",
    ] {
        let found = load(file).unwrap();
        assert_eq!(
            found["documents"].as_array().unwrap().len(),
            2,
            "{file:?}: {found}"
        );
        assert!(
            !found["warnings"].to_string().contains("--header-line"),
            "{file:?}: {found}"
        );
    }
}

#[test]
fn lines_of_utf_8_among_those_of_another_encoding_show_in_the_guess() {
    let western = encoding_rs::WINDOWS_1252
        .encode("Müller,Zürich,3\nSchäfer,Lübeck,4\nGroß,Düren,5\n")
        .0;
    let header = "name,city,n\n".as_bytes();
    let unicode = "Zoë,Köln,1\n".as_bytes();
    for file in [
        [header, unicode, &western[..]].concat(),
        [header, &western[..], unicode].concat(),
    ] {
        let said =
            load(&file).map_or_else(|question| question, |found| found["changes"].to_string());
        assert!(said.contains("--encoding"), "{said}");
        let found = load_with(&file, "--encoding UTF-8 --header-line 1 --all-rows").unwrap();
        assert_eq!(
            found["documents"],
            json!([{"name": "Zoë", "city": "Köln", "n": 1}])
        );
    }
}

#[test]
fn a_bare_exponent_is_a_number_only_beside_fractions() {
    for (other, expected) in [("7654321", "text"), ("0.5", "double")] {
        assert_eq!(
            load_with(format!("n,commit\na,1234e56\nb,{other}"), "--header-line 1").unwrap()["types"]
                [1],
            expected
        );
    }
}

#[test]
fn a_source_that_is_not_that_of_a_hit_gets_a_warning() {
    for (file, is_reshaped) in [
        (r#"{"_source":"web","title":"x"}"#, true),
        (r#"{"_source":{"name":"feed"},"title":"x"}"#, true),
        (r#"{"_id":"1","_source":{"name":"feed"},"sort":[1]}"#, false),
    ] {
        assert_eq!(
            load(file).unwrap()["warnings"]
                .to_string()
                .contains("[_source] in line 1"),
            is_reshaped,
            "{file}"
        );
    }
}

#[test]
fn the_code_pages_of_dos_and_mac_os_can_be_named() {
    for (city, encoding, expected) in [
        (&b"\x9d\xa2d\xab"[..], "ibm852", "Łódź"),
        (&b"Pozna\xe4"[..], "ibm852", "Poznań"),
        (&b"Mu\xa7la"[..], "ibm857", "Muğla"),
        (&b"Malm\x94"[..], "ibm850", "Malmö"),
        (&b"K\x9aln"[..], "macintosh", "Köln"),
    ] {
        let file = [&b"city,n\n"[..], city, &b",1\n"[..]].concat();
        let option = format!("--encoding {encoding}");
        assert_eq!(
            load_with(&file, &option).unwrap()["documents"][0]["city"],
            expected
        );
    }
}

#[test]
fn what_a_value_or_a_hit_would_lose_gets_a_warning() {
    for (file, warning) in [
        (r#"{"build":"2024.03.05"}"#, "may be a version"),
        (r#"{"path":"2024/03/05"}"#, "may be a path"),
        ("name,city,qty\nAnn,Leeds,1\n\",\",2\n", "from line 3 to 3"),
        ("name,ext\na,+44\nb,+1\nc,+353\n", "whose plus may count"),
        (
            r#"{"_id":"1","_source":{"a":1},"fields":{"b":[77]}}"#,
            "[fields] is left out",
        ),
    ] {
        let warnings = load(file).unwrap()["warnings"].to_string();
        assert!(warnings.contains(warning), "{file}: {warnings}");
    }
}

#[test]
fn what_json_has_beside_its_records_is_named_wherever_it_stands() {
    let long =
        json!({"data": vec![json!({"a": "x".repeat(1 << 10)}); 300], "included": [{"b": 1}]})
            .to_string();
    let sheet = r#"{"majorDimension":"ROWS","values":[["Ann","12"],["Bob","13"]]}"#;
    for (file, warning) in [
        (long.as_str(), "[included] has objects too"),
        (sheet, "begins with [Ann] is taken for the names"),
    ] {
        let warnings =
            loaded(file.as_bytes(), 280 << 10, &options("")).unwrap()["warnings"].to_string();
        assert!(warnings.contains(warning), "{warnings}");
    }
    let pages = format!(
        "{}{{\"error\":\"too many\"}}",
        "{\"next\":1,\"results\":[{\"a\":1}]}\n".repeat(30)
    );
    assert_eq!(
        load_with(pages, "--records results").unwrap()["skipped"],
        json!(["1: Envelope", "31: Envelope"])
    );
}
