//! What looks like a date or a time, and may be something else.

use super::values::second_column;
use super::*;

#[test]
fn what_follows_a_time_is_an_offset_only_if_it_can_be_nothing_else() {
    for (cell, instant) in [
        ("25/03/2024 18:00-19:30", None),
        ("March 25, 2024 9:00-17:00", None),
        ("2024-03-25 9:00-11", None),
        ("2024-03-25 8:00-10:00", None),
        ("2024-03-25 08:00-09:00", None),
        ("2024-03-25 8:00 am -10:00", None),
        ("2024-03-25T18:00-19:30", None),
        ("2024-03-25T09:00-10:15", None),
        ("2024-03-25 06:15+1", None),
        ("2024-03-25 3:1", None),
        ("2024-03-25T08:00-09:00", Some("17:00")),
        ("2024-03-25 08:00:00-09", Some("17:00")),
        ("25 Mar 2024 08:00 -0900", Some("17:00")),
        ("2024-03-25 08:00 GMT-9", Some("17:00")),
        ("2024-03-25 08:00+05:45", Some("02:15")),
    ] {
        let expected =
            instant.map_or_else(|| cell.to_owned(), |time| format!("2024-03-25T{time}:00Z"));
        assert_eq!(
            second_column(
                &Value::Null,
                &format!("a,slot\nx,\"{cell}\""),
                "--header-line 1 --delimiter ,"
            )
            .0[0],
            expected
        );
    }
}

#[test]
fn numbers_with_an_unusual_year_stay_text_unless_they_stand_for_always_or_never() {
    for (name, cells, field_type) in [
        ("part", ["10-12-4711", "25-03-2019"], "text"),
        ("part", ["4711/10/12", "8800/03/25"], "text"),
        ("part", ["4711-10-12", "1234-05-06"], "text"),
        ("part", ["4711-01-01", "4713-01-01"], "text"),
        ("date", ["25/12/2567", "13/01/2568"], "text"),
        ("date", ["1066-10-14", "1215-06-15"], "date"),
        ("b", ["14 Oct 1066", "15 Jun 1215"], "date"),
        ("b", ["9999-12-31", "0001-01-01"], "date"),
        ("b", ["25.03.2024", "31.12.2999"], "date"),
    ] {
        let file = Value::from_iter(cells.map(|cell| json!({name: cell}))).to_string();
        let found = load(&file).unwrap();
        let option = format!("--type {name}=date");
        assert_eq!(found["types"][0], field_type, "{file}");
        assert_eq!(
            found["warnings"].to_string().contains(&option),
            field_type == "text",
            "{file}"
        );
        assert_eq!(
            load_with(&file, &option).unwrap()["types"][0],
            "date",
            "{file}"
        );
    }
}

#[test]
fn only_a_date_that_is_written_alike_settles_the_order_of_another() {
    for (rows, is_settled) in [
        ("25/03/2024,04/05/2024", true),
        ("25/12/2024 10:00,4/5/2024", true),
        ("25.03.2024,04/05/2024", false),
        ("25-03-2024,04/05/2024", false),
        ("25/03/98,04/05/2024", false),
        ("25/03/2024,4/5/2024", false),
        ("25/03/4711,04/05/2024", false),
        (",04/05/2024\n,25/3/2024", true),
        (",04/05/2024\n,25.03.2024", false),
    ] {
        match load_with(
            format!("created,due\n{rows}"),
            "--header-line 1 --delimiter ,",
        ) {
            Ok(found) => assert!(
                is_settled && found["documents"][0]["due"] == "2024-05-04",
                "{rows:?}: {found}"
            ),
            Err(question) => assert!(
                !is_settled && question.contains("[due] has the ambiguous date"),
                "{rows:?}: {question}"
            ),
        }
    }
}

#[test]
fn times_that_a_zone_has_twice_or_never_are_counted() {
    for (cells, format) in [
        (
            [
                "2024-03-31 02:30",
                "2024-10-27 02:30",
                "2024-10-27T02:30+01:00",
            ],
            "",
        ),
        (
            ["202403310230", "202410270230", "202410270430"],
            "--date-format ts=yyyyMMddHHmm",
        ),
        (
            ["45382.1041667", "45592.1041667", "45592.5"],
            "--date-format ts=serial",
        ),
    ] {
        let file = format!("a,ts\nx,{}", cells.join("\nx,"));
        let (values, warnings) = second_column(
            &Value::Null,
            &file,
            &format!("--header-line 1 --time-zone Europe/Berlin {format}"),
        );
        assert!(
            values[0] == "2024-03-31T01:30:00Z" && values[1] == "2024-10-27T00:30:00Z",
            "{values}"
        );
        assert!(
            warnings.contains(&format!("2 in all, the first [{}] in line 2", cells[0])),
            "{warnings}"
        );
    }
    let plan = plan_for(
        &json!({"ts": {"type": "date", "format": "yyyy/MM/dd HH:mm"}}),
        r#"{"ts":"2024/03/25 10:00"}"#,
        "--time-zone Europe/Rome",
    );
    assert!(
        plan.warnings[0]
            .text
            .contains("--time-zone does not apply to [ts]")
    );
}
