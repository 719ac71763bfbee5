//! Every setting of the catalogue is obeyed, refused, or declared to have no effect.

use crate::test_door::{Got, TestDoor};
use crate::tidy::{server, sources};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use tandem_common::settings::{Definition, Effect, SettingKind, SettingScope, catalogue};

/// A value of the setting's type that is not its default, if there is one.
fn other_value(setting: &Definition) -> String {
    let candidates = match setting.kind {
        SettingKind::Int { min, max } => [min, max].map(|number| number.to_string()),
        SettingKind::TimeWithin(min, max) | SettingKind::BytesWithin(min, max) => {
            [min, max].map(String::from)
        }
        SettingKind::OneOf(&[first, second, ..]) => [first, second].map(String::from),
        SettingKind::Bool => ["true", "false"].map(String::from),
        // These values are valid both for ratio settings and for burst settings.
        SettingKind::Float => ["1", "1.0"].map(String::from),
        SettingKind::Time => ["7s", "8s"].map(String::from),
        SettingKind::Bytes | SettingKind::Memory => ["7mb", "8mb"].map(String::from),
        _ => ["7", "8"].map(String::from),
    };
    candidates
        .into_iter()
        .find(|value| value != setting.default)
        .unwrap_or_else(|| setting.default.into())
}

fn warnings(got: &Got) -> Vec<&str> {
    got.headers
        .get_all("warning")
        .iter()
        .map(|value| value.to_str().unwrap())
        .collect()
}

#[test]
fn every_obeyed_setting_has_a_reader() {
    let files = sources(&server());
    let is_below = |path: &std::path::Path, part: &str| {
        path.strip_prefix(server())
            .unwrap()
            .to_string_lossy()
            .contains(part)
    };
    let (definitions, others): (Vec<_>, Vec<_>) = files
        .iter()
        .partition(|(path, _)| is_below(path, "settings/catalogue"));
    let product = others
        .iter()
        .filter(|(path, _)| !is_below(path, "tests") && !is_below(path, "time_bounds"));
    let code = product.filter_map(|(_, text)| text.split("mod tests {").next());
    let used: BTreeSet<&str> = code
        .flat_map(|code| code.split(|letter: char| !letter.is_alphanumeric() && letter != '_'))
        .collect();
    for setting in catalogue::all().filter(|setting| setting.effect == Effect::Obeyed) {
        // A definition reads `NAME: Type = "key",`.
        let (before, _) = definitions
            .iter()
            .find_map(|(_, text)| text.split_once(&format!("{:?},", setting.key)))
            .unwrap();
        let name = before
            .rsplit_once(": ")
            .and_then(|(before, _)| before.rsplit(' ').next())
            .unwrap();
        assert!(
            used.contains(name),
            "nothing reads {name} ({})",
            setting.key
        );
    }
}

#[tokio::test]
async fn every_other_setting_is_refused_or_stored_as_its_definition_says() {
    let door = TestDoor::open().await;
    // Remote cluster settings are valid only together with an address. The remote cluster scenarios
    // cover them.
    let stands_alone = |setting: &&Definition| {
        setting.scope != SettingScope::Node && !setting.key.starts_with("cluster.remote.")
    };
    for setting in catalogue::all()
        .filter(|setting| setting.effect != Effect::Obeyed)
        .filter(stands_alone)
    {
        let key = setting.key_for("any");
        let settings = json!({&key: other_value(setting)});
        let got = match setting.scope.is_index() {
            true => {
                door.with(
                    "PUT",
                    "/_template/t",
                    json!({"index_patterns": ["t"], "settings": settings}),
                )
                .await
            }
            false => {
                door.with("PUT", "/_cluster/settings", json!({"transient": settings}))
                    .await
            }
        };
        let expected = match setting.effect {
            Effect::Refused => (400, 0),
            Effect::Warned => (200, 1),
            Effect::NoEffect | Effect::Obeyed => (200, 0),
        };
        assert_eq!(
            (got.status, warnings(&got).len()),
            expected,
            "{key}: {}",
            got.text()
        );
    }
    door.node.stop().await;
}

#[tokio::test]
async fn each_way_to_set_a_limit_warns_that_it_is_not_enforced() {
    let door = TestDoor::open().await;
    let settings = json!({"query.max_nested_depth": 5});
    let expected = "299 OpenSearch-3.1.0-unknown \"setting [index.query.max_nested_depth] has no effect. This limit is not enforced.\"";
    for (path, body) in [
        ("/a", json!({"settings": settings})),
        ("/a/_settings", settings.clone()),
        (
            "/_component_template/c",
            json!({"template": {"settings": settings}}),
        ),
        (
            "/_index_template/t",
            json!({"index_patterns": ["b"], "template": {"settings": settings}}),
        ),
        ("/b/_doc/1", json!({})),
    ] {
        assert_eq!(
            warnings(&door.with("PUT", path, body).await),
            [expected],
            "{path}"
        );
    }
    for reset in [Value::Null, json!("20")] {
        let got = door
            .with(
                "PUT",
                "/a/_settings",
                json!({"query.max_nested_depth": reset}),
            )
            .await;
        assert_eq!((got.status, warnings(&got).len()), (200, 0));
    }
    door.node.stop().await;
}

#[tokio::test]
async fn a_cluster_setting_in_the_configuration_holds_until_the_cluster_overrides_it() {
    let door = TestDoor::configured(&[
        ("action.destructive_requires_name", "true"),
        ("search.max_buckets", "1"),
    ])
    .await;
    door.with("PUT", "/a/_doc/1?refresh=true", json!({"n": [1, 2]}))
        .await;
    let search = json!({"aggs": {"n": {"terms": {"field": "n"}}}});
    assert!(
        door.with("POST", "/a/_search", search.clone())
            .await
            .text()
            .contains("too_many_buckets_exception")
    );
    assert_eq!(door.send("DELETE", "/*", "", &[]).await.status, 400);
    let overrides = json!({"action.destructive_requires_name": false, "search.max_buckets": 2});
    door.with("PUT", "/_cluster/settings", json!({"transient": overrides}))
        .await;
    assert_eq!(door.with("POST", "/a/_search", search).await.status, 200);
    assert_eq!(door.send("DELETE", "/*", "", &[]).await.status, 200);
    door.node.stop().await;
}

#[tokio::test]
async fn an_index_can_make_query_strings_lenient() {
    let door = TestDoor::open().await;
    for (lenient, status) in [(false, 400), (true, 200)] {
        let index = json!({"settings": {"query_string.lenient": lenient}, "mappings": {"properties": {"n": {"type": "long"}}}});
        assert_eq!(
            door.with("PUT", &format!("/{lenient}"), index).await.status,
            200
        );
        assert_eq!(
            door.get(&format!("/{lenient}/_search?q=word&df=n"))
                .await
                .status,
            status
        );
    }
    door.node.stop().await;
}
