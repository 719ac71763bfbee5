//! Dumps: comments above them, ids that their indices share, and many fields.

use super::*;

fn hit(index: &str, id: u32) -> String {
    format!(
        "{}\n",
        json!({"_index": index, "_id": id, "_source": {"n": 1}})
    )
}

#[test]
fn json_under_comments_is_json() {
    for comment in [
        "# dump, of today\n",
        "\u{feff}// a\r\n\r\n// b\r\n// c\r\n// d\r\n",
        "/* a,\n b */ ",
        "-- dump\n  ",
    ] {
        for body in [
            "[{\"n\": 1},\n{\"n\": 2}]",
            "{\n \"n\": 1\n}\n{\n \"n\": 2\n}",
            "{\"n\": 1}\n{\"n\": 2}",
            "{\"results\": [{\"n\": 1}, {\"n\": 2}]}",
            "{\"index\": {}}\n{\"n\": 1}\n{\"index\": {}}\n{\"n\": 2}",
        ] {
            let found = load(format!("{comment}{body}")).unwrap();
            assert_eq!(
                found["documents"],
                json!([{"n": 1}, {"n": 2}]),
                "{comment}{body}"
            );
            assert_eq!(found["refused"], json!([]), "{comment}{body}");
            assert_eq!(found["skipped"][0], "1: Title");
        }
    }
    assert!(
        load("# a\n# b\n{\"n\": 1}\n{\"n\"").unwrap()["refused"][0]
            .as_str()
            .unwrap()
            .starts_with("4: ")
    );
    assert_eq!(comments::length_above_json("#tags,n\n[\"a\"],1\n"), 0);
}

#[test]
fn an_id_of_two_indices_is_a_question() {
    for file in [
        hit("a", 1) + &hit("b", 1),
        "_index,_id,n\na,1,1\nb,1,2\n".to_owned(),
    ] {
        let question = load(&file).unwrap_err();
        assert!(
            question.contains("the id [1] in line")
                && question.ends_with("--id _index:_id --id _id"),
            "{question}"
        );
        let found = load_with(&file, "--id _index:_id").unwrap();
        assert!(
            [r#""_id":"a:1""#, r#""_id":"b:1""#]
                .iter()
                .all(|id| found["bulk"].as_str().unwrap().contains(id)),
            "{found}"
        );
        assert!(load_with(&file, "--id _id").is_ok());
    }
    assert!(load(hit("a", 1) + &hit("a", 1) + &hit("b", 2)).is_ok());
}

#[test]
fn ids_are_compared_across_files_or_else_asked_about() {
    let options = options("");
    for (id, is_continued, questions) in [(1, true, 1), (2, true, 0), (2, false, 1)] {
        let mut first = Survey::new("a".into(), &Value::Null);
        first.read(hit("a", 1).as_bytes(), true, &options).unwrap();
        let mut second = Survey::new("b".into(), &Value::Null);
        if is_continued {
            second.continue_after(&mut first);
        }
        second
            .read(
                format!(
                    "{}\n{{\"n\": 1}}\n",
                    json!({"index": {"_index": "b", "_id": id}})
                )
                .as_bytes(),
                true,
                &options,
            )
            .unwrap();
        let plan = Plan::new(
            &[first, second],
            &options,
            Destination {
                mapping: &Value::Null,
                exists: true,
            },
        )
        .unwrap();
        assert_eq!(plan.questions.len(), questions, "{id} {is_continued}");
    }
}

#[test]
fn a_plan_warns_of_the_field_limit() {
    for (fields, warns) in [(500, false), (501, true)] {
        let document: Value = (0..fields)
            .map(|number| (format!("f{number}"), "text"))
            .collect();
        let found = load(format!("{document}\n{document}\n")).unwrap();
        assert_eq!(
            found["warnings"]
                .to_string()
                .contains("index.mapping.total_fields.limit to 2000"),
            warns,
            "{fields}"
        );
    }
}
