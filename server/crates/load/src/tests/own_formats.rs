//! Date fields with a format of their own, and options without effect.

use super::*;

#[test]
fn a_date_is_indexed_as_it_is_meant_or_gets_a_question() {
    for (format, rows, stored, expected) in [
        (
            "MM/dd/yyyy",
            "a,01/02/2024,25/02/2024",
            "01/02/2024",
            "1 in all --date-format d=dd/MM/yyyy",
        ),
        ("MM/dd/yyyy", "a,01/02/2024,x", "01/02/2024", ""),
        (
            "MM/dd/yyyy",
            "a,01/02/2024,x\nb,25/02/2024,x",
            "02/01/2024",
            "",
        ),
        (
            "dd/MM/yy",
            "a,25/03/85,x",
            "25/03/85",
            "indexed as 2085-03-25",
        ),
        ("dd/MM/yy||yyyy.MM.dd", "a,1985-03-25,x", "1985.03.25", ""),
        (
            "yyyy-dd-MM",
            "a,2024-03-05,x",
            "2024-03-05",
            "indexed as 2024-05-03",
        ),
        (
            "yyyy-MM-dd hh:mm",
            "a,2024-03-25 09:30,x\nb,2024-03-25 12:30,x",
            "2024-03-25 09:30",
            "[2024-03-25 12:30] in line 3",
        ),
        ("epoch_second", "a,2024-03-05,x", "1709596800", ""),
    ] {
        let mapping = json!({"properties": {"d": {"type": "date", "format": format}}});
        let load = |words: &str| {
            loaded_into(
                &mapping,
                format!("n,d,e\n{rows}\n").as_bytes(),
                1 << 20,
                &options(words),
            )
        };
        let question = load("--header-line 1").err().unwrap_or_default();
        assert!(
            question.contains(expected) && question.is_empty() == expected.is_empty(),
            "{format}: {question}"
        );

        let found = load("--header-line 1 --type d=date").unwrap();
        assert_eq!(found["documents"][0]["d"], stored, "{format}: {found}");
        let warnings = found["warnings"].to_string();
        assert!(
            warnings.contains(expected) && (warnings == "[]") == expected.is_empty(),
            "{format}: {warnings}"
        );
    }
}

#[test]
fn an_idle_option_a_borrowed_order_and_an_upper_header_get_a_warning() {
    for (file, words, expected) in [
        (
            "name,d\na,2024-03-25\n",
            "--time-zone Asia/Tokyo",
            "--time-zone has no effect",
        ),
        (r#"{"v":1.5}"#, "--decimal comma", "--decimal has no effect"),
        (
            "name,created,due\na,25/03/2024,04/05/2024\n",
            "",
            "only another column or file",
        ),
        (
            ",x,,y,\nname,min,max,min,max\na,1,2,3,4\nb,5,6,7,8\n",
            "",
            "upper row of the header",
        ),
    ] {
        let warnings = load_with(file, words).unwrap()["warnings"].to_string();
        assert!(warnings.contains(expected), "{file}: {warnings}");
    }
}
