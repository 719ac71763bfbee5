use super::*;

fn reason(source: &str) -> String {
    parse(source.as_bytes()).unwrap_err().to_string()
}

#[test]
fn a_tree_has_the_same_values_as_in_serde() {
    let source =
        r#" {"a": [1, -2.50, "x\u00e9\n\ud83d\ude00", null, true], "b": {}, "c": "plain"} "#;
    let node = parse(source.as_bytes()).unwrap();
    assert_eq!(
        node.preview(),
        "{a=[1, -2.5, xé\n😀, null, true], b={}, c=plain}"
    );
}

#[test]
fn errors_report_line_and_column() {
    assert!(reason(r#"{"a":1,"a":2}"#).starts_with("Duplicate field 'a'\n at "));
    assert!(reason(r#"{"a":1,"a":2}"#).ends_with("line: 1, column: 11]"));
    assert!(
        reason(r#"{"a":}"#).starts_with("Unexpected character ('}' (code 125)): expected a value")
    );
    assert!(reason(r#"{"a":}"#).ends_with("line: 1, column: 6]"));
    assert!(reason(r#"{"a":1"#).starts_with(
        "Unexpected end-of-input: expected close marker for Object (start marker at "
    ));
    let (_, extra) = parse_with_breaks(br#"{"a":1}{"b":2}"#);
    assert_eq!(
        extra.unwrap().to_string(),
        "Malformed content, found extra data after parsing: START_OBJECT"
    );
    assert!(reason(r#"{"f":NaN}"#).ends_with("line: 1, column: 9]"));
}

#[test]
fn invalid_json_is_parsed_up_to_the_syntax_error() {
    for text in [
        r#"{"a":1,"b":[2,{"c":"#,
        r#"{"a":1,"b":[2,{"c":tru"#,
        r#"{"a":1,"b":[2,{"c":3 5"#,
    ] {
        let (root, extra) = parse_partial(text.as_bytes());
        assert!(extra.is_none());
        let fields: Vec<_> = root.fields().collect::<Result<_>>().unwrap();
        assert_eq!(
            fields.iter().map(|(key, _)| *key).collect::<Vec<_>>(),
            ["a", "b"]
        );
        let items: Vec<_> = fields[1].1.items().collect::<Result<_>>().unwrap();
        assert!(items[1].fields().any(|field| field.is_err()), "{text}");
        assert_eq!(
            root.to_value().unwrap_err(),
            parse(text.as_bytes()).unwrap_err()
        );
    }
    assert!(
        parse_partial(b"{\"a\":1,")
            .0
            .fields()
            .nth(1)
            .unwrap()
            .is_err()
    );
    assert!(parse_partial(b"{} x").1.unwrap().unbroken().is_err());
    assert_eq!(parse_partial(b"{} []").1.unwrap().location, (1, 4));
}

#[test]
fn values_and_keys_have_locations() {
    let root = parse(b" {\"a\": 5,\n  \"b\" : [1,\n2 ]}").unwrap();
    let positions: Vec<_> = root
        .fields()
        .map(|field| field.unwrap().1)
        .map(|node| (node.key_location, node.location, node.close))
        .collect();
    assert_eq!(
        positions,
        [((1, 3), (1, 8), (1, 8)), ((2, 3), (2, 9), (3, 3))]
    );
    assert_eq!((root.location, root.close), ((1, 2), (3, 4)));
}

#[test]
fn duplicate_keys_are_found_in_large_objects() {
    let fields: String = (0..40).map(|number| format!("\"k{number}\":1,")).collect();
    assert!(parse(format!("{{{fields}\"z\":1}}").as_bytes()).is_ok());
    assert!(reason(&format!("{{{fields}\"k39\":1}}")).starts_with("Duplicate field 'k39'"));
    assert!(reason(&format!("{{{fields}\"\\u006b0\":1}}")).starts_with("Duplicate field 'k0'"));
}

#[test]
fn depth_is_bounded_without_overflow() {
    assert!(matches!(
        parse("[".repeat(5_000).as_bytes()),
        Err(Error::StreamConstraints { .. })
    ));
}

#[test]
fn the_shortcut_for_numbers_gives_the_same_trees_and_errors() {
    for text in [
        "[1, -2.5e3, 0, null, 4,\n5, [6, 7], 8 ]",
        "[1, 2, 03]",
        "[1, -]",
        "[1, 2x]",
        "[1, 2, ]",
        "[1, 2, ",
        "[1, 2",
    ] {
        // The shortcut takes no tabs.
        let with_tabs = text.replace(' ', "\t");
        assert_eq!(
            parse_with_breaks(text.as_bytes()),
            parse_with_breaks(with_tabs.as_bytes()),
            "{text}"
        );
    }
}
