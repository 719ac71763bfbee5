//! What a restore from an archive brings besides documents, whom its plan names, and its command
//! behind a load balancer.

use super::to_a_time::{
    ARCHIVE, KEY, PASSWORD, RESTORE, archived, as_copy, node_with_repository, restored,
    start_archive,
};
use super::{LIMIT, Store, create_index, snapshot, write};
use crate::NODE;
use crate::cli::{at, command, run};
use crate::sign_in::files::BCRYPT_HASH;
use serde_json::{Value, json};
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::{fs, io, thread};
use tandem_cluster_tests::process::{TestNode, eventually};
use tandem_common::units::iso_time;

const SECURITY: &str = "/_plugins/_security/api";
const AUTHINFO: &str = "/_plugins/_security/authinfo";

fn assert_warns(node: &TestNode, body: &Value, parts: &[&str]) {
    let warnings =
        node.must(200, "POST", &format!("{RESTORE}?dry_run=true"), Some(body))["plan"]["warnings"]
            .to_string();
    for part in parts {
        assert!(warnings.contains(part), "[{part}] is not in {warnings}");
    }
}

#[test]
fn ci_an_index_comes_back_with_its_synonyms_dictionary_and_decompounder_files() {
    let store = Store::new();
    let config = tempfile::tempdir().unwrap();
    fs::create_dir_all(config.path().join("hunspell/de")).unwrap();
    let files: [(&str, &[u8]); 6] = [
        ("opensearch.yml", b""),
        ("synonyms.txt", b"sofa => couch"),
        ("words.txt", b"zeit"),
        ("de.xml", b"<hyphenation-info><classes>a b e i r s t z</classes><patterns>1b 1z</patterns></hyphenation-info>"),
        ("hunspell/de/de.aff", b"SET ISO8859-1\nSFX S Y 1\nSFX S 0 en .\n"),
        ("hunspell/de/de.dic", b"1\nt\xfcr/S\n"),
    ];
    for (name, bytes) in files {
        fs::write(config.path().join(name), bytes).unwrap();
    }
    let mut original = TestNode::new(NODE, "files", "files", store.node_settings());
    original.set_variable(
        "TANDEM_CONFIG",
        config.path().join("opensearch.yml").to_str().unwrap(),
    );
    original.restart();
    store.register(&original, json!({}));
    let analysis = json!({
        "filter.same": {"type": "synonym", "synonyms_path": "synonyms.txt"},
        "filter.parts": {"type": "hyphenation_decompounder", "hyphenation_patterns_path": "de.xml", "word_list_path": "words.txt"},
        "filter.stems": {"type": "hunspell", "locale": "de"},
        "analyzer.default": {"tokenizer": "whitespace", "filter": ["same", "parts", "stems"]},
    });
    original.must(
        200,
        "PUT",
        "/shop",
        Some(&json!({"settings": {"analysis": analysis}})),
    );
    original.must(
        201,
        "PUT",
        "/shop/_doc/1",
        Some(&json!({"name": "sofa arbeitszeit türen"})),
    );
    start_archive(&original);
    let then = archived(&original);

    let single =
        json!({"at": "latest", "indices": "shop", "index_settings": {"number_of_replicas": 0}});
    for (name, body) in [
        ("single", single),
        ("whole", json!({"at": "latest", "key": KEY})),
    ] {
        let node = node_with_repository(&store, name);
        restored(&node, "done", &body);
        node.must(200, "POST", "/shop/_refresh", None);
        for word in ["couch", "zeit", "tür"] {
            assert_eq!(
                node.must(
                    200,
                    "POST",
                    "/shop/_count",
                    Some(&json!({"query": {"term": {"name": word}}}))
                )["count"],
                1,
                "{name}: {word}"
            );
        }
    }
    fs::write(config.path().join("synonyms.txt"), "sofa => settee").unwrap();
    assert_warns(
        &original,
        &as_copy(then, "shop", "copy"),
        &["[synonyms.txt], which differs"],
    );
}

#[test]
fn ci_a_plan_names_who_gets_back_in_and_a_whole_cluster_disables_them() {
    let store = Store::new();
    let settings = store.node_settings();
    let [original, empty] = ["original", "empty"].map(|name| {
        let node = TestNode::start_secured(
            NODE,
            name,
            &settings.iter().map(String::as_str).collect::<Vec<_>>(),
        );
        store.register(&node, json!({}));
        node
    });
    let put = |status: u16, path: &str, body: Value| {
        original.must(status, "PUT", &format!("{SECURITY}/{path}"), Some(&body))
    };
    let masked = json!({"index_patterns": ["books"], "allowed_actions": ["read"], "masked_fields": ["noise"]});
    put(201, "roles/masked", json!({"index_permissions": [masked]}));
    put(
        201,
        "roles/reader",
        json!({"index_permissions": [{"index_patterns": ["*"], "allowed_actions": ["read"]}]}),
    );
    put(201, "rolesmapping/masked", json!({"users": ["ann"]}));
    put(
        201,
        "rolesmapping/reader",
        json!({"users": ["ann"], "backend_roles": ["interns"]}),
    );
    for user in ["ann", "eve"] {
        put(
            201,
            &format!("internalusers/{user}"),
            json!({"password": PASSWORD}),
        );
    }
    put(201, "internalusers/imported", json!({"hash": BCRYPT_HASH}));
    let (_, token) = original
        .client()
        .json(
            "POST",
            &format!("{SECURITY}/apitokens"),
            Some(&json!({"name": "shipper", "cluster_permissions": ["cluster_monitor"]})),
        )
        .unwrap();
    create_index(&original, "books", 1, 0);
    write(&original, "books", 0..3, 16);
    start_archive(&original);
    let then = archived(&original);
    // A sign-in replaces a bcrypt hash, which is no change of the password.
    original
        .client_as("imported", "old password")
        .must(200, "GET", AUTHINFO, None);
    let export = || original.must(200, "POST", &format!("{SECURITY}/export"), None);
    eventually(LIMIT, "the hash is replaced", || {
        export()["internalusers"]["imported"]["hash"] != BCRYPT_HASH
    });
    put(
        200,
        "internalusers/ann",
        json!({"password": "blue-Tulip-47-river"}),
    );
    put(200, "rolesmapping/reader", json!({"users": ["ann"]}));
    original.must(
        200,
        "DELETE",
        &format!("{SECURITY}/internalusers/eve"),
        None,
    );
    original.must(
        200,
        "DELETE",
        &format!("{SECURITY}/apitokens/{}", token["id"].as_str().unwrap()),
        None,
    );
    original.must(200, "POST", "/books/_refresh", None);
    original.must(200, "POST", "/books/_delete_by_query?q=id:1", None);
    archived(&original);

    let regained = [
        "sign in again: [eve]",
        "earlier password: [ann]",
        "work again: [shipper]",
        "[backend role interns as reader]",
    ];
    assert_warns(
        &original,
        &json!({"at": then, "definitions": ["user/*", "api_token/*", "role_mapping/*"], "overwrite": true}),
        &regained,
    );
    let mut renamed = as_copy(then, "books", "copy");
    renamed["at"] = "before_deletion".into();
    assert_warns(
        &original,
        &renamed,
        &["will stay under", "[masked]", "on [books] by [admin]"],
    );
    snapshot(&original, "monday", "books");
    at(&original, "snapshot restore r monday --prefix old-")
        .ends_with(0)
        .says(&["will stay under", "[masked]"]);

    put(
        201,
        "internalusers/oncall",
        json!({"password": PASSWORD, "opendistro_security_roles": ["tandem_restore"]}),
    );
    let plan = original
        .client_as("oncall", PASSWORD)
        .must(
            200,
            "POST",
            &format!("{RESTORE}?dry_run=true"),
            Some(&renamed),
        )
        .to_string();
    assert!(
        plan.contains("1 in all") && !plan.contains("[ann]") && !plan.contains("[masked]"),
        "{plan}"
    );

    let whole = json!({"at": then, "key": KEY});
    let disabled = [
        "deleted later: [eve]",
        "changed later: [ann]",
        "revoked later: [shipper]",
        "[backend role interns as reader]",
    ];
    assert_warns(&empty, &whole, &disabled);
    restored(&empty, "done", &whole);
    for (name, password) in [
        ("eve", PASSWORD),
        ("ann", PASSWORD),
        ("ann", "blue-Tulip-47-river"),
    ] {
        empty
            .client_as(name, password)
            .must(401, "GET", AUTHINFO, None);
    }
    let shipper = empty.anonymous().with_header(
        "authorization",
        &format!("ApiKey {}", token["token"].as_str().unwrap()),
    );
    shipper.must(401, "GET", "/", None);
    empty
        .client_as("imported", "old password")
        .must(200, "GET", AUTHINFO, None);

    let enable = json!([{"op": "add", "path": "/attributes/enabled", "value": "true"}]);
    empty.must(
        200,
        "PATCH",
        &format!("{SECURITY}/internalusers/ann"),
        Some(&enable),
    );
    empty
        .client_as("ann", PASSWORD)
        .must(200, "GET", AUTHINFO, None);
}

/// Starts a proxy that passes every request on, but answers one that waits for a restore with 504.
/// Returns its URL.
fn impatient_balancer(node: &TestNode) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let address = node.url().replace("http://", "");
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let address = address.clone();
            thread::spawn(move || relay(client, &address));
        }
    });
    url
}

fn relay(mut client: TcpStream, address: &str) -> io::Result<()> {
    let mut request = BufReader::new(client.try_clone()?);
    let mut line = String::new();
    request.read_line(&mut line)?;
    let mut node = TcpStream::connect(address)?;
    node.write_all(line.as_bytes())?;
    let mut upstream = node.try_clone()?;
    thread::spawn(move || io::copy(&mut request, &mut upstream));
    if line.contains("wait_for_completion=true") {
        io::copy(&mut node, &mut io::sink())?;
        client.write_all(b"HTTP/1.1 504 Gateway Timeout\r\ncontent-length: 0\r\n\r\n")?;
    } else {
        io::copy(&mut node, &mut client)?;
    }
    client.shutdown(Shutdown::Write)
}

#[test]
fn ci_the_command_works_behind_a_load_balancer_takes_typed_times_and_ignores_later_objects() {
    let store = Store::folder();
    let original = node_with_repository(&store, "original");
    create_index(&original, "books", 1, 0);
    write(&original, "books", 0..5, 16);
    start_archive(&original);
    // The time of a file is coarser than the clock, so a round passes on either side.
    let [_, then, _] = [(); 3].map(|()| archived(&original));
    write(&original, "books", 5..9, 16);
    original.must(200, "DELETE", ARCHIVE, None);

    let copy = node_with_repository(&store, "copy");
    let url = impatient_balancer(&copy);
    let restore = |options: &str, time: &str| {
        run(command(&format!("archive restore r --yes --url {url} {options}")).arg(time))
            .ends_with(0)
    };
    let typed = |millis: i64| iso_time(millis).replace('T', " ").replace('Z', "");
    restore("--without-key --at latest --ignore-after", &typed(then)).says(&[
        "is read as UTC",
        "is ignored",
        "Restored to",
    ]);
    restore(
        "--indices books --prefix old- --at",
        &format!("{}+02", typed(then + 2 * 3_600_000)),
    )
    .says(&["Restored to"]);
    restore("--indices books --prefix new- --at", "latest");
    assert_eq!(
        ["books", "old-books", "new-books"].map(|index| copy.documents(index).len()),
        [5, 5, 9]
    );
}
