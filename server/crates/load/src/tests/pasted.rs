//! Logs of load balancers, tables in Markdown fences, and times since 1970.

use super::*;

const AGENT: &str =
    "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko)";

#[test]
fn the_log_of_a_load_balancer_is_not_cut_at_its_user_agents() {
    for (head, line) in [
        (
            "",
            r#"https 2024-07-02T22:23:00.186641Z app/lb/50dc 192.168.1.39:2817 10.0.0.1:80 0.086 200 200 0 57 "GET https://a/ HTTP/1.1" "A" -"#,
        ),
        (
            "",
            r#"2015-05-13T23:39:43.945958Z lb 192.168.1.39:2817 10.0.0.1:80 0.000073 200 200 0 29 "GET http://a:80/ HTTP/1.1" "A" - -"#,
        ),
        (
            "",
            r#"10.0.1.2:33317 [06/Feb/2009:12:14:14.655] in static/srv1 10/0/30/69/109 200 2750 - - ---- 0/0 {A} "GET / HTTP/1.1""#,
        ),
        (
            "",
            r#"[2016-04-15T20:17:00.310Z] "POST /api HTTP/2" 204 - 154 0 226 100 "10.0.35.28" "A" "cc21d9b0""#,
        ),
        (
            "",
            r#"1286536309.586    921 192.168.0.68 TCP_MISS/200 507 GET http://a/ - DIRECT/10.0.0.1 text/xml "A""#,
        ),
        (
            "",
            r#"at=info method=GET path="/" host=a status=200 bytes=13 agent="A""#,
        ),
        (
            "#Version: 1.0\n#Fields: date time s-ip\n",
            "2024-01-01 10:00:00 10.0.0.1 GET /a - 80 - 10.0.0.2 A - 200",
        ),
    ] {
        let line = line
            .replace("\"A\"", &format!("\"{AGENT}\""))
            .replace("{A}", AGENT)
            .replace(" A ", &format!(" {AGENT} "));
        let file = format!("{head}{}", format!("{line}\n").repeat(9));
        assert!(
            load(&file)
                .unwrap_err()
                .contains("it is a log of no known format"),
            "{line}"
        );
        assert_eq!(
            load_with(&file, "--format lines").unwrap()["documents"][8],
            json!({"message": line})
        );
    }
}

#[test]
fn a_table_of_requests_stays_a_table() {
    for delimiter in [",", ";", "\t"] {
        let row = [
            "\"2024-07-02 22:23:00\"",
            "10.0.0.1",
            "GET",
            "/a",
            "200",
            "13",
            &format!("\"{AGENT}\""),
        ]
        .join(delimiter);
        assert_eq!(
            load(format!("{row}\n").repeat(9)).unwrap()["documents"][0]["column_7"],
            AGENT
        );
    }
}

#[test]
fn the_fences_of_markdown_are_no_rows() {
    for table in ["name,n\na,1\nb,2\n", "n\n1\n2\n", "{\"n\":1}\n{\"n\":2}\n"] {
        let clean = load(table).unwrap();
        for (above, below) in [("```csv\n", "```\n"), ("~~~\r\n", "~~~"), ("", "```\n\n")] {
            assert_eq!(
                stored(&load(format!("{above}{table}{below}")).unwrap()),
                stored(&clean),
                "{above}{table}"
            );
        }
    }
}

#[test]
fn numbers_that_are_named_like_times_get_a_hint_and_stay_numbers() {
    let file = "timestamp,created_at,order_id,response_time\n1709640000000,1709640000,1709640000,12\n1709640001000,1709640001,1709640001,7\n";
    let outcome = load(file).unwrap();
    assert_eq!(outcome["types"], json!(["long", "long", "long", "long"]));
    let [millis, seconds] = outcome["warnings"].as_array().unwrap().as_slice() else {
        panic!("{outcome}")
    };
    assert!(
        millis
            .as_str()
            .unwrap()
            .contains("--date-format timestamp=epoch_millis"),
        "{millis}"
    );
    assert!(
        seconds
            .as_str()
            .unwrap()
            .contains("--date-format created_at=epoch_second"),
        "{seconds}"
    );

    let settled = load_with(
        file,
        "--date-format timestamp=epoch_millis --type created_at=long",
    )
    .unwrap();
    assert_eq!(
        (&settled["types"][0], &settled["warnings"]),
        (&json!("date"), &json!([]))
    );
}
