//! What an old cluster has besides indices, definitions and settings: the catalogue of the requests
//! that list it.

use super::left_behind::LeftBehind;
use crate::translate::{Product, ServerVersion};
use crate::{Connection, Method};
use Answer::{Counter, Hits, Keys, List};
use Offered::{Elasticsearch, Everywhere, OpenDistro, OpenSearch};
use serde_json::Value;
use tandem_common::{ErrorClass, join_in_batches};
use tandem_state::definitions::Kind;

/// How many requests are sent at once.
const AT_ONCE: usize = 8;
/// The search for the objects of a plugin. Those beyond its size are only counted.
const SEARCH: &str = r#"{"size": 1000, "query": {"match_all": {}}}"#;

/// The kind of the policies below `/_opendistro`. They move if the server shows them below
/// `/_plugins` too.
pub(super) const OPEN_DISTRO_POLICIES: &str = "open_distro_policies";

const LACKING: &str = "Tandem lacks the feature; they go on in the old cluster, whose indices get no new documents after [finish]";
const SECURITY: &str = "export them as YAML files, and run [tandem security import]";
const AGAIN: &str = "create them here, by the same API";
const REPOSITORY: &str = "register others here; Tandem does not open these snapshots";

/// Which servers may have an API.
#[derive(Clone, Copy)]
enum Offered {
    Everywhere,
    /// Its path is below `/_plugins`.
    OpenSearch,
    /// The same, and below `/_opendistro` in Elasticsearch.
    OpenDistro,
    Elasticsearch,
}

/// The shape of an answer. The texts are JSON pointers.
#[derive(Clone, Copy)]
enum Answer {
    /// An object by name.
    Keys,
    /// An array, the name in one of its items, and the number of all items; the last is empty if
    /// the array has them all.
    List(&'static str, &'static str, &'static str),
    /// The answer to [`SEARCH`].
    Hits,
    /// A number of requests since a node has started.
    Counter(&'static str),
}

/// A kind, who offers it, its path, its answer, and the advice.
type Listing = (&'static str, Offered, &'static str, Answer, &'static str);

#[rustfmt::skip]
const CATALOGUE: [Listing; 26] = [
    ("repositories", Everywhere, "/_snapshot", Keys, REPOSITORY),
    ("snapshot_policies", OpenSearch, "/_sm/policies?size=1000", List("/policies", "/sm_policy/name", "/total_policies"), AGAIN),
    ("snapshot_policies", Elasticsearch, "/_slm/policy", Keys, "write policies of snapshot management"),
    ("ilm_policies", Elasticsearch, "/_ilm/policy", Keys, "write policies of index state management"),
    (OPEN_DISTRO_POLICIES, Elasticsearch, "/_opendistro/_ism/policies?size=1000", List("/policies", "/_id", "/total_policies"), AGAIN),
    ("users", OpenDistro, "/_security/api/internalusers", Keys, SECURITY),
    ("roles", OpenDistro, "/_security/api/roles", Keys, SECURITY),
    ("role_mappings", OpenDistro, "/_security/api/rolesmapping", Keys, SECURITY),
    ("tenants", OpenDistro, "/_security/api/tenants", Keys, SECURITY),
    ("users", Elasticsearch, "/_security/user", Keys, "create them here"),
    ("roles", Elasticsearch, "/_security/role", Keys, "create them here"),
    ("notification_channels", OpenSearch, "/_notifications/configs?max_items=1000", List("/config_list", "/config/name", "/total_hits"),
        "create webhooks and chats here, by the same API; Tandem sends no email"),
    ("replication_rules", OpenSearch, "/_replication/autofollow_stats", List("/autofollow_stats", "/name", ""), AGAIN),
    ("monitors", OpenDistro, "/_alerting/monitors/_search", Hits, LACKING),
    ("anomaly_detectors", OpenDistro, "/_anomaly_detection/detectors/_search", Hits, LACKING),
    ("threat_detectors", OpenSearch, "/_security_analytics/detectors/_search", Hits, LACKING),
    ("models", OpenSearch, "/_ml/models/_search", Hits, "Tandem runs no model; clients must send the vectors"),
    ("rollups", OpenDistro, "/_rollup/jobs?size=1000", List("/rollups", "/_id", "/total_rollups"), LACKING),
    ("transforms", OpenSearch, "/_transform?size=1000", List("/transforms", "/_id", "/total_transforms"), LACKING),
    ("reports", OpenSearch, "/_reports/definitions", List("/reportDefinitionDetailsList", "/reportDefinition/name", "/totalHits"), LACKING),
    ("sql_requests", OpenDistro, "/_sql/stats", Counter("/request_total"), "Tandem has no SQL; find their clients"),
    ("ppl_requests", OpenSearch, "/_ppl/stats", Counter("/ppl_request_total"), "Tandem has no PPL; find their clients"),
    ("watches", Elasticsearch, "/_watcher/_query/watches", List("/watches", "/_id", "/count"), LACKING),
    ("transforms", Elasticsearch, "/_transform?size=1000", List("/transforms", "/id", "/count"), LACKING),
    ("rollups", Elasticsearch, "/_rollup/job/_all", List("/jobs", "/config/id", ""), LACKING),
    ("anomaly_detectors", Elasticsearch, "/_ml/anomaly_detectors", List("/jobs", "/job_id", "/count"), LACKING),
];

/// Whether a server may be without the API that lists a kind of definition; `None` stands for ILM
/// policies. Pure.
pub(super) fn may_lack(version: ServerVersion, kind: Option<Kind>) -> bool {
    let is_elasticsearch = version.product == Product::Elasticsearch;
    match kind {
        Some(Kind::SearchPipeline) => !version.is_at_least(Product::OpenSearch, (2, 9)),
        Some(Kind::ComponentTemplate | Kind::IndexTemplate) => {
            is_elasticsearch && (version.major, version.minor) < (7, 8)
        }
        Some(Kind::Policy) => is_elasticsearch,
        other => other.is_none(),
    }
}

/// Returns the kinds of which the old cluster has something, or which it does not list.
#[tandem_common::boxed]
pub(super) async fn list(connection: &Connection, version: ServerVersion) -> Vec<LeftBehind> {
    let mut asked = Vec::new();
    for (kind, offered, path, answer, advice) in CATALOGUE {
        let prefix = match (offered, version.product) {
            (Everywhere, _) | (Elasticsearch, Product::Elasticsearch) => "",
            (OpenSearch | OpenDistro, Product::OpenSearch) => "/_plugins",
            (OpenDistro, Product::Elasticsearch) => "/_opendistro",
            // OpenSearch 1 and 2 may call themselves so.
            (OpenSearch, _) if (version.major, version.minor) == (7, 10) => "/_plugins",
            (OpenSearch, Product::Elasticsearch) | (Elasticsearch, Product::OpenSearch) => continue,
        };
        asked.push(ask(
            connection,
            kind,
            format!("{prefix}{path}"),
            answer,
            advice,
        ));
    }
    join_in_batches(AT_ONCE, asked)
        .await
        .into_iter()
        .flatten()
        .collect()
}

#[tandem_common::boxed]
async fn ask(
    connection: &Connection,
    kind: &'static str,
    path: String,
    shape: Answer,
    advice: &'static str,
) -> Option<LeftBehind> {
    let body: Option<Value> = if matches!(shape, Hits) {
        serde_json::from_str(SEARCH).ok()
    } else {
        None
    };
    let method = if body.is_some() {
        Method::POST
    } else {
        Method::GET
    };
    match connection.json(method, &path, body.as_ref()).await {
        Ok(answer) => {
            let (names, count) = read(shape, &answer);
            (count > 0).then(|| LeftBehind {
                kind,
                count: Some(count),
                names,
                advice: advice.to_owned(),
            })
        }
        // There are none, or the server lacks the API. Amazon's service says so with 401.
        Err(error)
            if matches!(
                error.class(),
                ErrorClass::Invalid
                    | ErrorClass::Unauthenticated
                    | ErrorClass::NotFound
                    | ErrorClass::Unsupported
            ) =>
        {
            None
        }
        Err(error) => Some(LeftBehind::unlisted(kind, &error)),
    }
}

/// Returns the names in an answer, but for those that come with the server, and the number of all.
/// Pure.
fn read(shape: Answer, answer: &Value) -> (Vec<String>, u64) {
    let items = |list: &str, name: &[&str]| -> Vec<String> {
        let named = |item: &Value| {
            name.iter()
                .find_map(|name| item.pointer(name)?.as_str().map(str::to_owned))
        };
        answer
            .pointer(list)
            .and_then(Value::as_array)
            .into_iter()
            .flatten()
            .map(|item| named(item).unwrap_or_default())
            .collect()
    };
    let (names, total) = match shape {
        Keys => {
            let flags = [
                "/reserved",
                "/static",
                "/metadata/_reserved",
                "/policy/_meta/managed",
            ];
            let is_own = |body: &Value| {
                body.is_object()
                    && !flags
                        .iter()
                        .any(|flag| body.pointer(flag) == Some(&Value::Bool(true)))
            };
            (
                answer
                    .as_object()
                    .into_iter()
                    .flatten()
                    .filter(|(_, body)| is_own(body))
                    .map(|(name, _)| name.clone())
                    .collect(),
                "",
            )
        }
        List(list, name, total) => (items(list, &[name]), total),
        Hits => (
            items(
                "/hits/hits",
                &["/_source/name", "/_source/monitor/name", "/_id"],
            ),
            "/hits/total/value",
        ),
        Counter(total) => (Vec::new(), total),
    };
    let count = answer
        .pointer(total)
        .and_then(Value::as_u64)
        .unwrap_or(0)
        .max(names.len() as u64);
    (names, count)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn each_shape_gives_its_names_and_counts_those_beyond_its_page() {
        let hits = json!({"hits": {"total": {"value": 300}, "hits": [{"_id": "1", "_source": {"name": "disk"}}, {"_id": "2"}]}});
        for (shape, answer, names, count) in [
            (
                Keys,
                json!({"admin": {"reserved": true}, "ann": {"reserved": false}}),
                &["ann"][..],
                1,
            ),
            (
                List("/jobs", "/config/id", ""),
                json!({"jobs": [{"config": {"id": "daily"}}]}),
                &["daily"][..],
                1,
            ),
            (Hits, hits, &["disk", "2"][..], 300),
            (
                Counter("/request_total"),
                json!({"request_total": 7}),
                &[][..],
                7,
            ),
            (Hits, Value::Null, &[][..], 0),
        ] {
            let found = read(shape, &answer);
            assert!(found.0 == names && found.1 == count, "{answer}: {found:?}");
        }
    }
}
