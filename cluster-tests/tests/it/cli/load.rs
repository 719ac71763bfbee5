//! `tandem load`.

use super::{LIMIT, at, command, in_shell, run};
use crate::NODE;
use flate2::{Compression, write::GzEncoder};
use serde_json::{Value, json};
use std::fs;
use std::io::Write as _;
use std::process::{Command, Stdio};
use tandem_cluster_tests::process::{TestNode, eventually};

#[test]
fn ci_files_are_loaded_after_their_questions_and_refused_rows_are_kept() {
    let node = TestNode::start(NODE, "load");
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).display().to_string();
    let rows: String = (0..50)
        .map(|n| format!("{n};{n},5;01/02/2024;10.0.0.{n}\r\n"))
        .collect();
    let mut packer = GzEncoder::new(Vec::new(), Compression::fast());
    write!(packer, "n;total;day;from\r\n{rows}50;1;01/02/2024;10.0.0.1;nowhere\r\n51;1\r\n51;n.a.\r\nSource: us\r\n").unwrap();
    fs::write(path("a.csv.gz"), packer.finish().unwrap()).unwrap();
    fs::write(
        path("b.json"),
        r#"[{"n": 60, "total": 2, "day": "2024-05-06", "note": "x"}]"#,
    )
    .unwrap();
    let load = format!(
        "load orders {} {} --id n --refused {}",
        path("a.csv.gz"),
        path("b.json"),
        path("refused")
    );

    at(&node, &load).ends_with(1).says(&[
        "ambiguous date [01/02/2024] in line 2",
        "--date-format dd/MM/yyyy or",
    ]);
    at(&node, &format!("{load} --date-format dd/MM/yyyy --dry-run"))
        .ends_with(0)
        .says(&["CSV with semicolons", "double"]);
    node.must(404, "GET", "/orders", None);
    let result = at(&node, &format!("{load} --date-format dd/MM/yyyy --json"))
        .ends_with(1)
        .json();
    assert_eq!(
        ["loaded", "refused", "replaced", "skipped"].map(|count| result[count].as_u64()),
        [52, 1, 1, 2].map(Some)
    );
    assert_eq!(
        node.must(200, "GET", "/orders/_source/7", None),
        json!({"n": 7, "total": 7.5, "day": "2024-02-01", "from": "10.0.0.7"})
    );
    assert_eq!(
        node.must(200, "GET", "/orders/_count?q=from:10.0.0.9", None)["count"],
        1
    );
    let refused: Vec<Value> = fs::read_to_string(path("refused"))
        .unwrap()
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    assert_eq!(
        (&refused[0]["line"], &refused[0]["row"]),
        (&json!(52), &json!("50;1;01/02/2024;10.0.0.1;nowhere"))
    );

    // The index settles what a new one would be asked.
    fs::write(path("d.csv"), "n;total\n1.234;5\n").unwrap();
    at(&node, &format!("load orders {} --id n", path("d.csv")))
        .ends_with(0)
        .says(&["1 row loaded", "1 header skipped", "1 warning, as"]);
    assert_eq!(
        node.must(200, "GET", "/orders/_source/1.234", None),
        json!({"n": 1234, "total": 5})
    );

    // The command refuses the cell, and the server the value of JSON.
    fs::write(path("f.csv"), "n,total\n80,1\n12a,2\n").unwrap();
    fs::write(path("g.json"), r#"[{"n": "12b"}]"#).unwrap();
    let odd = format!(
        "load orders {} {} --refused {}",
        path("f.csv"),
        path("g.json"),
        path("refused")
    );
    at(&node, &odd).ends_with(1).says(&[
        "say --ignore-malformed n",
        "2 rows refused for a value",
        "with --ignore-malformed FIELD",
    ]);
    at(&node, &format!("{odd} --ignore-malformed n"))
        .ends_with(0)
        .says(&[
            "2 rows loaded",
            "1 row already there",
            "2 documents with a malformed",
        ]);
    assert_eq!(
        node.must(200, "GET", "/orders/_count?q=_ignored:n", None)["count"],
        2
    );

    node.must(
        200,
        "PUT",
        "/_ingest/pipeline/bin",
        Some(&json!({"processors": [{"drop": {}}]})),
    );
    at(
        &node,
        &format!("load orders {} --pipeline bin", path("b.json")),
    )
    .ends_with(0)
    .says(&["0 rows loaded", "1 row dropped"]);

    let place = json!({"_id": "a", "_routing": "r", "geometry": {"type": "Point", "coordinates": [13.4, 52.5]}, "mixed": 1});
    fs::write(
        path("e.json"),
        json!({"features": [place, {"mixed": {"a": 1}}]}).to_string(),
    )
    .unwrap();
    at(&node, &format!("load places {}", path("e.json")))
        .ends_with(0)
        .says(&["geo_shape", "2 rows loaded"]);
    assert_eq!(
        node.must(200, "GET", "/places/_doc/a?routing=r", None)["_routing"],
        "r"
    );

    // The second action would have its whole bulk request refused.
    fs::write(path("c"), "{\"delete\":{\"_index\":\"old\",\"_id\":\"7\"}}\n{\"index\":{\"x\":1}}\n{}\n{\"index\":{}}\n{\"n\":70}").unwrap();
    at(
        &node,
        &format!("load orders {} --refused {}", path("c"), path("refused")),
    )
    .ends_with(1)
    .says(&["2 rows loaded", "line 2"]);
    node.must(404, "GET", "/orders/_doc/7", None);
}

#[test]
fn a_load_into_an_existing_index_asks_what_the_mapping_does_not_answer() {
    let node = TestNode::start(NODE, "existing");
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("rows");
    let load = |rows: &str, options: &str| {
        fs::write(&file, rows).unwrap();
        let refused = folder.path().join("refused");
        at(
            &node,
            format!(
                "load sales {} --id id --refused {} {options}",
                file.display(),
                refused.display()
            )
            .trim_end(),
        )
    };
    let properties =
        json!({"total": {"type": "double"}, "items": {"type": "long"}, "day": {"type": "date"}});
    node.must(
        200,
        "PUT",
        "/sales",
        Some(&json!({"mappings": {"properties": properties}})),
    );

    load("id;total\n1;12.400\n", "")
        .ends_with(1)
        .says(&["[12.400]", "--decimal"]);
    load("id;items\n1;12.000\n", "")
        .ends_with(1)
        .says(&["[12.000]", "--decimal"]);
    load("id;day\n1;24/03/05\n", "")
        .ends_with(1)
        .says(&["--date-format"]);
    load("id;day\n1;20240305\n", "")
        .ends_with(1)
        .says(&["since 1970", "--date-format day=yyyyMMdd"]);
    load(r#"{"id": 1, "items": 0.99}"#, "")
        .ends_with(1)
        .says(&["without their fractions", "--type items=long"]);
    node.must(404, "GET", "/sales/_doc/1", None);

    load(r#"{"id": 1, "items": 0.99}"#, "--type items=long").ends_with(0);
    load("id;total\n1;12.400\n", "--decimal comma").ends_with(0);
    load("id;items\n2;12.400\n", "").ends_with(0);
    assert_eq!(
        node.must(200, "GET", "/sales/_source/1", None)["total"],
        12_400
    );
    assert_eq!(
        node.must(200, "GET", "/sales/_source/2", None)["items"],
        12_400
    );
}

#[test]
fn a_field_that_a_dynamic_template_makes_a_number_is_read_like_a_mapped_one() {
    let node = TestNode::start(NODE, "templated");
    let folder = tempfile::tempdir().unwrap();
    let load = |rows: &str, options: &str| {
        fs::write(folder.path().join("rows"), rows).unwrap();
        run(command(&format!("load sales rows --id id {options}"))
            .env("TANDEM_URL", node.url())
            .current_dir(folder.path()))
    };
    let templates = json!([
        {"amounts": {"match": "*_eur", "mapping": {"type": "double"}}},
        {"counts": {"match": "*_count", "mapping": {"type": "long"}}},
        {"written": {"match": "*_kg", "match_mapping_type": "string", "mapping": {"type": "double"}}},
    ]);
    node.must(
        200,
        "PUT",
        "/sales",
        Some(&json!({"mappings": {"dynamic_templates": templates}})),
    );

    load("id;net_eur\n1;12.400\n", "")
        .ends_with(1)
        .says(&["[12.400]", "--decimal"]);
    load("id;net_kg\n1;12.400\n", "")
        .ends_with(1)
        .says(&["[12.400]", "--decimal"]);
    load(r#"{"id": 1, "box_count": 0.5}"#, "")
        .ends_with(1)
        .says(&["without their fractions"]);
    node.must(404, "GET", "/sales/_doc/1", None);

    load("id;net_eur\n1;12.400\n", "--decimal comma").ends_with(0);
    load("id;box_count\n2;12.400\n", "").ends_with(0);
    node.must(200, "POST", "/sales/_refresh", None);
    assert_eq!(
        node.must(
            200,
            "GET",
            "/sales/_count?q=net_eur:12400+OR+box_count:12400",
            None
        )["count"],
        2
    );
}

#[test]
fn a_load_overwrites_no_file_doubles_no_row_and_can_be_undone() {
    let node = TestNode::start(NODE, "repeat");
    let folder = tempfile::tempdir().unwrap();
    let here = |words: &str| {
        run(command(words)
            .env("TANDEM_URL", node.url())
            .current_dir(folder.path()))
    };
    let write = |name: &str, text: &str| fs::write(folder.path().join(name), text).unwrap();
    let count =
        |index: &str| node.must(200, "GET", &format!("/{index}/_count"), None)["count"].clone();
    write("jan.csv", "item,cost\nRent,\"12,5\"\nRent,\"12,5\"\n");
    write("feb.csv", "item,cost\nPens,3\n");
    here("load feb.csv jan.csv")
        .ends_with(1)
        .says(&["[feb.csv] is a file"]);
    here("load costs jan.csv --refused ./jan.csv")
        .ends_with(1)
        .says(&["is to be loaded"]);
    here("load costs jan.csv --refused feb.csv")
        .ends_with(1)
        .says(&["other than refused rows"]);
    here("load costs jan.csv").ends_with(0).says(&[
        "read     Rent,\"12,5\"",
        r#"stored   {"item":"Rent","cost":12.5}"#,
        "2 rows loaded",
    ]);
    here("load costs jan.csv --dry-run")
        .ends_with(0)
        .says(&["marks changed in [cost] (2), such as [12,5] -> [12.5] in line 2"]);
    here("load costs jan.csv --once")
        .ends_with(0)
        .says(&["0 rows loaded", "2 rows already there"]);
    here("load costs jan.csv --again")
        .ends_with(0)
        .says(&["costs has 2 documents already", "2 rows loaded"]);
    here("load costs jan.csv")
        .ends_with(0)
        .says(&["0 rows loaded", "2 rows already there"]);
    assert_eq!(count("costs"), 4);

    node.must(
        200,
        "PUT",
        "/rolled-000001",
        Some(&json!({"aliases": {"rolled": {"is_write_index": true}}})),
    );
    here("load rolled jan.csv").ends_with(0);
    node.must(200, "POST", "/rolled/_rollover", None);
    here("load rolled jan.csv feb.csv")
        .ends_with(0)
        .says(&["1 row loaded", "2 rows already there"]);

    // The pipeline sends the last row to an index that takes no writes, which ends the load.
    let block = |is_blocked: bool| {
        node.must(
            200,
            "PUT",
            "/costs/_settings",
            Some(&json!({"index.blocks.write": is_blocked})),
        )
    };
    let divert =
        json!({"processors": [{"set": {"if": "ctx.n == 3", "field": "_index", "value": "costs"}}]});
    node.must(200, "PUT", "/_ingest/pipeline/divert", Some(&divert));
    block(true);
    write(
        "n.json",
        "{\"n\":0,\"_id\":\"a\",\"_routing\":\"r\"}\n{\"n\":1}\n{\"n\":2}\n{\"n\":3}\n",
    );
    let load = "load numbers n.json --pipeline divert";
    let journals = || {
        tandem_common::env::fs::list(folder.path())
            .unwrap()
            .into_iter()
            .find(|name| name.ends_with(".undo"))
    };
    for _ in 0..2 {
        here(load).ends_with(1).says(&[
            "ended after 3 rows",
            "To undo it: tandem load numbers --undo numbers-",
        ]);
    }
    let undo = format!("load numbers --undo {}", journals().unwrap());
    here(&undo).ends_with(4).says(&["Delete the 3 documents"]);
    here(&format!("{undo} --yes"))
        .ends_with(0)
        .says(&["3 documents deleted", "numbers is deleted"]);
    node.must(404, "GET", "/numbers", None);
    here(load).ends_with(1);
    block(false);
    here(load).ends_with(0).says(&["2 rows already there"]);
    assert_eq!((count("numbers"), journals()), (json!(3), None));
}

#[test]
fn ci_a_load_ends_at_ctrl_c_with_the_answer_to_its_last_request_and_can_go_on() {
    let node = TestNode::start(NODE, "interrupt");
    interrupt(
        &node,
        "a.json b.json",
        "stopped before line 1 of b.json",
        "1 row loaded",
    );
    node.must(200, "DELETE", "/stuck", None);
    interrupt(&node, "a.json", "all rows had been sent", "0 rows loaded");
}

/// Interrupts the first request of a load of `files`, which must then tell its `end`, and goes on
/// to load the `rest`.
fn interrupt(node: &TestNode, files: &str, end: &str, rest: &str) {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name);
    let load = || {
        let mut load = command(&format!("load stuck {files}"));
        load.env("TANDEM_URL", node.url())
            .current_dir(folder.path());
        load
    };
    let has = |name: &str, text: &str| fs::read_to_string(path(name)).unwrap().contains(text);
    fs::write(path("a.json"), r#"[{"n": 1}]"#).unwrap();
    fs::write(path("b.json"), r#"[{"n": 2}]"#).unwrap();

    // The first request waits until the index has a primary.
    let index = json!({"settings": {"routing.allocation.require._name": "none"}, "mappings": {"properties": {"n": {"type": "long"}}}});
    node.must(200, "PUT", "/stuck?wait_for_active_shards=0", Some(&index));
    let mut running = load()
        .stdout(Stdio::null())
        .stderr(fs::File::create(path("errors")).unwrap())
        .spawn()
        .unwrap();
    eventually(LIMIT, "the journal names the first request", || {
        tandem_common::env::fs::list(folder.path())
            .unwrap()
            .iter()
            .any(|name| name.ends_with(".undo") && has(name, "sending"))
    });
    assert!(
        Command::new("sh")
            .args(["-c", &format!("kill -INT {}", running.id())])
            .status()
            .unwrap()
            .success()
    );
    eventually(LIMIT, "the command has noticed the signal", || {
        has("errors", "waiting for the answer")
    });
    node.must(
        200,
        "PUT",
        "/stuck/_settings",
        Some(&json!({"index.routing.allocation.require._name": null})),
    );
    assert_eq!(running.wait().unwrap().code(), Some(130));
    assert!(
        has("errors", "ended after 1 row")
            && has("errors", "--undo")
            && has("errors", end)
            && !has("errors", "may be loaded")
    );
    run(&mut load())
        .ends_with(0)
        .says(&[rest, "1 row already there"]);
}

#[test]
fn ci_a_load_stops_at_its_limits_and_names_the_way_out() {
    let node = TestNode::start(NODE, "limits");
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("file").display().to_string();
    // It has two cells, which are 80,000 rows and 1,000 columns apart.
    fs::write(&file, include_bytes!("far-cell.ods")).unwrap();
    at(&node, &format!("load far {file}"))
        .ends_with(1)
        .says(&["of memory, so nothing was loaded", "--max-memory"]);
    node.must(404, "GET", "/far", None);

    let document: Value = (0..1_001).map(|number| (format!("f{number}"), 1)).collect();
    fs::write(&file, format!("{document}\n{document}\n")).unwrap();
    node.must(200, "PUT", "/old", None);
    for index in ["new", "old"] {
        let load = format!("load {index} {file}");
        let refused = at(&node, &load).ends_with(1);
        refused.says(&["Limit of total fields", "load again: tandem req PUT"]);
        in_shell(&node, refused.errors.split_once("load again: ").unwrap().1).ends_with(0);
        at(&node, &load).ends_with(0).says(&["2 rows loaded"]);
    }
}
