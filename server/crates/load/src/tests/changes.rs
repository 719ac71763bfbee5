//! The account of what is not stored as it is written.

use super::*;

#[test]
fn a_value_that_is_stored_in_another_spelling_is_reported_unless_that_is_harmless() {
    for (written, words, expected) in [
        ("-12", "", None),
        ("0.5", "", None),
        ("TRUE", "", None),
        ("2024-03-25 10:00", "", None),
        ("2024-03-25T10:00:00.000Z", "", None),
        ("1.234,5", "--type b=text", None),
        (
            "1.234,5",
            "",
            Some(("decimal or grouping marks changed", "1234.5")),
        ),
        (
            "1.234",
            "--decimal comma",
            Some(("decimal or grouping marks changed", "1234")),
        ),
        ("$12", "", Some(("currencies dropped", "12"))),
        ("12%", "", Some(("percentages divided by 100", "0.12"))),
        ("(12.5)", "", Some(("signs rewritten", "-12.5"))),
        ("1.2E+3", "", Some(("exponents written out", "1200"))),
        (
            "1.0",
            "",
            Some(("zeros at the ends of numbers changed", "1")),
        ),
        (
            "007",
            "--type b=long",
            Some(("zeros at the ends of numbers changed", "7")),
        ),
        (
            "03/25/2024",
            "",
            Some(("dates read with the month first", "2024-03-25")),
        ),
        ("25 Mar 2024", "", Some(("dates rewritten", "2024-03-25"))),
        (
            "45376",
            "--date-format b=serial",
            Some(("dates rewritten", "2024-03-25")),
        ),
        (
            "2024-03-25 10:00",
            "--time-zone Europe/Rome",
            Some(("times converted to UTC", "2024-03-25T09:00:00Z")),
        ),
    ] {
        let found = load_with(
            format!("a;b\nx;{written}"),
            &format!("--header-line 1 --delimiter ; {words}"),
        )
        .unwrap();
        let expected = expected
            .map(|(kind, stored)| format!("{kind} in [b] (1), such as [{written}] -> [{stored}] in line 2; --type FIELD=text keeps them"));
        assert_eq!(found["changes"], Value::from_iter(expected), "{written}");
    }
}

#[test]
fn changes_far_down_a_file_are_counted_and_the_fields_of_one_kind_share_a_line() {
    let file = format!("name,n,m\n{}y,NA,-\nz,3,n/a\n", "x,1,2\n".repeat(500));
    let expected = "marks for a missing value left out in [n] (1), [m] (2), such as [NA] -> nothing in line 502; --type FIELD=text keeps them";
    assert_eq!(load(file).unwrap()["changes"], json!([expected]));
}

#[test]
fn rewritten_json_renamed_columns_and_a_guessed_encoding_are_reported() {
    for (file, expected) in [
        (
            &br#"{"a":{"day":"5 Mar 2024"}}"#[..],
            "dates rewritten in [a.day] (1), such as [5 Mar 2024] -> [2024-03-05]",
        ),
        (&b"name,n,n\nx,1,2"[..], "columns renamed: [n] -> [n_2]"),
        (
            &b"name;n\nM\xfcller Stra\xdfe;1\n"[..],
            "the encoding is guessed: windows-1252 gives [Müller], [Straße]",
        ),
    ] {
        let changes = load_with(file, "").unwrap()["changes"].to_string();
        assert!(changes.contains(expected), "{changes}");
    }
}

#[test]
fn a_changed_value_is_counted_once_among_others_that_look_like_it() {
    let signs = |bits: u32| {
        ".-+:/%"
            .chars()
            .zip(0..6_u32)
            .filter(|(_, bit)| (bits >> *bit) & 1 == 1)
            .map(|(sign, _)| sign)
            .collect::<String>()
    };
    let junk: String = (1..64)
        .map(|bits| format!("x;9{}x\n", signs(bits)))
        .collect();
    for (above, [usual, changed], words) in [
        ("", ["2024-03-25T10:00:00", "2024-03-25T10:00:00-05:00"], ""),
        (
            "",
            ["2024-03-25 10:00:00.1234", "2024-03-25 10:00:00.1234567891"],
            "",
        ),
        ("", ["5", "-0"], ""),
        ("", ["1.50", "2.00"], "--type b=long"),
        ("", ["12x3", "12e3"], "--type b=long --ignore-malformed b"),
        ("", ["31/02/2024", "25/03/2024"], "--type b=date"),
        ("", ["20241399", "20240325"], "--date-format b=yyyyMMdd"),
        ("", ["1", "45376"], "--date-format b=serial"),
        (junk.as_str(), ["12x", "$12"], "--type b=double"),
    ] {
        let file = format!("a;b\n{above}x;{usual}\nx;{changed}\nx;{usual}\n");
        let changes =
            load_with(file, &format!("--header-line 1 --delimiter ; {words}")).unwrap()["changes"]
                .to_string();
        assert!(
            changes.contains(&format!(" in [b] (1), such as [{changed}]")),
            "{changed}: {changes}"
        );
    }
}

#[test]
fn quotes_that_are_not_plain_are_reported() {
    for (written, stored, is_reported) in [
        (r#"="007""#, "007", true),
        (r#""=""007""""#, "007", true),
        (r#""say \"hi\"""#, r#"say "hi""#, true),
        (r#""a \"b\", c""#, r#"a "b", c"#, true),
        (r#""x=""1"" in C:\""#, r#"x="1" in C:\"#, false),
    ] {
        let found = load_with(
            format!("a,b,c\nx,{written},1\n"),
            "--header-line 1 --delimiter ,",
        )
        .unwrap();
        let expected = format!(
            "equals signs or backslashes before quotes dropped in [b] (1), such as [{written}] -> [{stored}] in line 2"
        );
        assert_eq!(found["documents"], json!([{"a": "x", "b": stored, "c": 1}]));
        assert_eq!(
            found["changes"],
            Value::from_iter(is_reported.then_some(expected)),
            "{written}"
        );
    }
}
