//! What a standby carries besides indices.

use super::steps::Call;
use crate::random::Random;
use serde_json::{Value, json};

/// The password of every user.
pub(super) const PASSWORD: &str = "a-password-for-the-Model-1";
pub(super) const USERS: &str = "/_plugins/_security/api/internalusers/";
pub(super) const PIPELINES: &str = "/_ingest/pipeline/";

/// One named object.
#[derive(Clone, Debug)]
pub(super) struct Definition {
    /// The target that shows it, without what differs between two clusters.
    pub(super) read: String,
    pub(super) put: Call,
    pub(super) delete: Call,
}

/// Draws one of two names of any kind. `number` goes into the content, so that each version
/// differs.
pub(super) fn draw(random: &mut Random, number: usize, is_secured: bool) -> Definition {
    let which = random.below(2);
    let at = |folder: &str, filter: &str, body: Value| {
        let path = format!("{folder}app{which}");
        Definition {
            read: format!("{path}{filter}"),
            put: Call::with("PUT", &path, body),
            delete: Call::new("DELETE", &path),
        }
    };
    let settings = json!({"index.max_rescore_window": 100 + number});
    let states = json!([{"name": "hot", "actions": [], "transitions": []}]);
    let buckets = |value: Value| {
        Call::with(
            "PUT",
            "/_cluster/settings",
            json!({"persistent": {"search.max_buckets": value}}),
        )
    };
    let (first, second) = if which == 0 {
        ("shop-a", "shop-c")
    } else {
        ("shop-b", "shop-d")
    };
    let mut all = vec![
        at(
            PIPELINES,
            "",
            json!({"processors": [{"set": {"field": "n", "value": number}}]}),
        ),
        at(
            "/_search/pipeline/",
            "",
            json!({"request_processors": [{"filter_query": {"query": {"term": {"n": number}}}}]}),
        ),
        at(
            "/_index_template/",
            "",
            json!({"index_patterns": [first], "template": {"settings": settings}}),
        ),
        at(
            "/_template/",
            "",
            json!({"index_patterns": [second], "settings": settings}),
        ),
        at(
            "/_component_template/",
            "",
            json!({"template": {"settings": settings}}),
        ),
        at(
            "/_scripts/",
            "",
            json!({"script": {"lang": "painless", "source": format!("ctx._source.n = {number}")}}),
        ),
        at(
            "/_plugins/_ism/policies/",
            "?filter_path=policy.description",
            json!({"policy": {"description": number.to_string(), "default_state": "hot", "states": states}}),
        ),
        at(
            "/_snapshot/",
            "?filter_path=*.type,*.settings.location",
            json!({"type": "fs", "settings": {"location": format!("app-{number}")}}),
        ),
        Definition {
            read: "/_cluster/settings?filter_path=persistent.search".to_owned(),
            put: buckets(json!(1_000 + number)),
            delete: buckets(Value::Null),
        },
    ];
    if is_secured {
        let user = at(
            USERS,
            "?filter_path=*.attributes",
            json!({"password": PASSWORD, "attributes": {"n": number.to_string()}}),
        );
        all.extend(vec![user; 6]);
        let permissions =
            json!([{"index_patterns": [format!("shop-{number}")], "allowed_actions": ["read"]}]);
        all.extend(vec![
            at(
                "/_plugins/_security/api/roles/",
                "",
                json!({"index_permissions": permissions})
            );
            3
        ]);
    }
    random.pick(&all).clone()
}
