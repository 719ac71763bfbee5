//! The `geoip` processor, on databases that the test writes.

use crate::NODE;
use serde_json::{Value, json};
use std::fs;
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, eventually, make_hung_file};

/// Encodes a value for the data section of a MaxMind database. Nothing in it may be longer than 28.
fn encoded(value: &Value) -> Vec<u8> {
    match value {
        Value::String(text) => [&[0x40 | text.len() as u8], text.as_bytes()].concat(),
        Value::Array(items) => [items.len() as u8, 4]
            .into_iter()
            .chain(items.iter().flat_map(encoded))
            .collect(),
        Value::Object(fields) => {
            let entries = fields
                .iter()
                .flat_map(|(key, value)| [encoded(&json!(key)), encoded_as(key, value)].concat());
            [0xe0 | fields.len() as u8]
                .into_iter()
                .chain(entries)
                .collect()
        }
        _ if value.is_f64() => [&[0x68], &value.as_f64().unwrap().to_be_bytes()[..]].concat(),
        _ => vec![0xa1, value.as_u64().unwrap() as u8],
    }
}

/// Numbers have 16 bits, except for these.
fn encoded_as(key: &str, value: &Value) -> Vec<u8> {
    match key {
        "node_count" | "autonomous_system_number" => vec![0xc1, value.as_u64().unwrap() as u8],
        "build_epoch" => vec![1, 2, value.as_u64().unwrap() as u8],
        _ => encoded(value),
    }
}

/// A database with one node: the addresses from 128.0.0.0 on have `record`, and the others nothing.
pub(crate) fn database(kind: &str, record: &Value) -> Vec<u8> {
    let metadata = json!({
        "binary_format_major_version": 2, "binary_format_minor_version": 0, "build_epoch": 1, "database_type": kind,
        "description": {"en": "test"}, "ip_version": 4, "languages": ["en"], "node_count": 1, "record_size": 24,
    });
    let tree = [0, 0, 1, 0, 0, 17];
    [
        &tree[..],
        &[0; 16],
        &encoded(record),
        b"\xab\xcd\xefMaxMind.com",
        &encoded(&metadata),
    ]
    .concat()
}

#[test]
fn ci_addresses_are_looked_up_in_the_file_that_the_node_has_now() {
    let home = tempfile::tempdir().unwrap();
    let folder = home.path().join("ingest-geoip");
    fs::create_dir(&folder).unwrap();
    fs::write(home.path().join("opensearch.yml"), "").unwrap();
    let mut node = TestNode::new(NODE, "geoip", "geoip", Vec::new());
    node.set_variable(
        "TANDEM_CONFIG",
        home.path().join("opensearch.yml").to_str().unwrap(),
    );
    node.restart();
    let put = |status, options: Value| {
        node.must(
            status,
            "PUT",
            "/_ingest/pipeline/p",
            Some(&json!({"processors": [{"geoip": options}]})),
        )
    };
    let run = |ip: Value| {
        node.must(
            200,
            "POST",
            "/_ingest/pipeline/p/_simulate",
            Some(&json!({"docs": [{"_source": {"ip": ip}}]})),
        )["docs"][0]
            .take()
    };
    let place = |ip: Value| run(ip)["doc"]["_source"]["geoip"].take();

    put(200, json!({"field": "ip"}));
    assert!(
        run(json!("192.0.2.1"))["error"]["reason"]
            .as_str()
            .unwrap()
            .contains("[GeoLite2-City.mmdb] doesn't exist")
    );
    let city = |name: &str| {
        let record = json!({
            "city": {"names": {"en": name}}, "country": {"iso_code": "NO", "names": {"en": "Norway"}},
            "subdivisions": [{"iso_code": "55"}], "location": {"latitude": 69.5, "longitude": 18.5},
        });
        fs::write(
            folder.join("GeoLite2-City.mmdb"),
            database("GeoLite2-City", &record),
        )
        .unwrap();
    };
    city("Tromsø");
    let expected = json!({
        "country_iso_code": "NO", "country_name": "Norway", "region_iso_code": "NO-55", "city_name": "Tromsø",
        "location": {"lat": 69.5, "lon": 18.5},
    });
    assert_eq!(
        place(json!(["10.0.0.1", "2001:db8::1", "::ffff:192.0.2.1"])),
        expected
    );
    assert_eq!(
        run(json!("10.0.0.1"))["doc"]["_source"],
        json!({"ip": "10.0.0.1"})
    );
    assert_eq!(
        run(json!("example.org"))["error"]["reason"],
        "'example.org' is not an IP string literal."
    );
    city("Harstad, Troms");
    eventually(Duration::from_secs(30), "the new file is read", || {
        place(json!("192.0.2.1"))["city_name"] == "Harstad, Troms"
    });
    make_hung_file(&folder.join("hung"));
    fs::rename(folder.join("hung"), folder.join("GeoLite2-City.mmdb")).unwrap();
    eventually(
        Duration::from_secs(30),
        "the node gives up on the file",
        || {
            assert_eq!(place(json!("192.0.2.1"))["city_name"], "Harstad, Troms");
            node.log().contains("a file does not answer")
        },
    );

    fs::write(
        folder.join("networks.mmdb"),
        database("GeoLite2-ASN", &json!({"autonomous_system_number": 7})),
    )
    .unwrap();
    put(
        200,
        json!({"field": "ip", "database_file": "networks.mmdb", "first_only": false}),
    );
    assert_eq!(
        place(json!(["10.0.0.1", "192.0.2.1"])),
        json!([null, {"ip": "192.0.2.1", "asn": 7, "network": "128.0.0.0/1"}])
    );
    put(
        400,
        json!({"field": "ip", "database_file": "networks.mmdb", "properties": ["city_name"]}),
    );
    put(
        400,
        json!({"field": "ip", "database_file": "../ingest-geoip/networks.mmdb"}),
    );
}
