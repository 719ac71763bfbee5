//! The scroll API of a remote server, in the dialect of its version.

use super::super::source::{Found, Page};
use super::Remote;
use super::client::Client;
use crate::Services;
use crate::read::search::SearchRequest;
use bytes::Bytes;
use reqwest::{Method, RequestBuilder};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::error::ShardFailure;
use tandem_common::{Action, Error, ErrorClass, Result, blocking};

/// How long a task waits for the server to free a scroll.
const CLOSE_WAIT: Duration = Duration::from_secs(5);

/// How often a server that has never answered is asked, if it breaks the connection. It may speak
/// another protocol.
const GREETINGS_MAX: u32 = 3;

/// A scroll on a remote server.
pub(in crate::reindex) struct RemoteScroll {
    client: Client,
    indices: String,
    body: Map<String, Value>,
    /// Known once the server has answered.
    dialect: Option<Dialect>,
    scroll_id: Option<String>,
    /// The number of documents not yet received, out of the total that the first page reported.
    outstanding: u64,
    /// Whether the scroll is read to its end, where a lost page shows in `outstanding`.
    notices_loss: bool,
    /// How often the server was asked for its version.
    greetings: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Dialect {
    /// Elasticsearch 1: a scroll id is the whole body, routing is a field, and there is no `_doc`
    /// order.
    Elasticsearch1,
    /// Elasticsearch from 2 on, and OpenSearch.
    Current,
    /// Elasticsearch from 9.2 on, which leaves vectors out of `_source` unless it is asked for
    /// them.
    WithoutVectors,
    /// A server that does not show its version. It is asked for vectors, and counts as
    /// [`Self::Current`] if it refuses that.
    Unknown,
}

#[derive(Deserialize)]
struct Response {
    #[serde(rename = "_scroll_id")]
    scroll_id: Option<String>,
    #[serde(default)]
    timed_out: bool,
    #[serde(default, rename = "_shards")]
    shards: Value,
    hits: Hits,
}

#[derive(Deserialize)]
struct Hits {
    #[serde(default)]
    total: Value,
    hits: Vec<Hit>,
}

#[derive(Deserialize)]
struct Hit {
    #[serde(rename = "_index")]
    index: String,
    #[serde(rename = "_id")]
    id: String,
    #[serde(rename = "_version")]
    version: Option<i64>,
    #[serde(rename = "_routing")]
    routing: Option<String>,
    #[serde(rename = "_source")]
    source: Option<Box<RawValue>>,
    #[serde(default)]
    fields: Value,
}

impl RemoteScroll {
    pub(in crate::reindex) async fn new(
        services: &Services,
        remote: &Remote,
        search: &SearchRequest,
        max_docs: Option<u64>,
    ) -> Result<Self> {
        let mut body = remote.search.clone();
        body.insert("size".into(), search.source.size().into());
        body.insert("version".into(), search.source.version.into());
        let client = Client::new(services, remote).await?;
        let indices = search.indices.names.join(",");
        let notices_loss = max_docs.is_none() && !body.contains_key("terminate_after");
        Ok(Self {
            client,
            indices,
            body,
            dialect: None,
            scroll_id: None,
            outstanding: 0,
            notices_loss,
            greetings: 0,
        })
    }

    /// Whether to send a request again after this error of the server or the network.
    pub(in crate::reindex) fn may_repeat(&self, error: &Error) -> bool {
        // The server may have moved on to the next page although its answer did not arrive.
        let is_safe = self.scroll_id.is_none() || self.notices_loss;
        match error {
            Error::Connect { .. } => self.dialect.is_some(),
            Error::Io { .. } => {
                is_safe && (self.dialect.is_some() || self.greetings < GREETINGS_MAX)
            }
            _ => {
                is_safe
                    && matches!(
                        error.class(),
                        ErrorClass::Unanswered | ErrorClass::Unavailable
                    )
            }
        }
    }

    pub(in crate::reindex) async fn next(
        &mut self,
        services: &Services,
        keep_alive: Duration,
    ) -> Result<Page> {
        let mut permit = services.enter(Action(super::super::permissions::SCROLL));
        if self.dialect.is_none() {
            self.greetings += 1;
            self.dialect = Some(
                match self
                    .client
                    .send(
                        self.client.request(Method::GET, &[""], None),
                        Some(&mut permit),
                    )
                    .await
                {
                    Ok(root) => dialect(&serde_json::from_slice(&root).unwrap_or_default()),
                    // A user may be allowed only to search. Only recent servers have roles.
                    Err(error) if error.class() == ErrorClass::Forbidden => Dialect::Unknown,
                    Err(error) => return Err(error),
                },
            );
        }
        let body = match self
            .client
            .send(self.page_request(keep_alive), Some(&mut permit))
            .await
        {
            Err(error)
                if error.class() == ErrorClass::Invalid
                    && self.dialect == Some(Dialect::Unknown)
                    && self.scroll_id.is_none() =>
            {
                self.dialect = Some(Dialect::Current);
                self.client
                    .send(self.page_request(keep_alive), Some(&mut permit))
                    .await?
            }
            sent => sent?,
        };
        let response = blocking::run(move || {
            serde_json::from_slice::<Response>(&body).map_err(|_| not_a_search_response())
        })
        .await?;
        let total = response
            .hits
            .total
            .get("value")
            .unwrap_or(&response.hits.total)
            .as_u64()
            .unwrap_or(0);
        if self.scroll_id.is_none() && !self.body.contains_key("terminate_after") {
            self.outstanding = total;
        }
        self.scroll_id = response.scroll_id.or(self.scroll_id.take());
        let hits = response.hits.hits;
        let failures = self.failures(&response.shards);
        self.outstanding = self.outstanding.saturating_sub(hits.len() as u64);
        if !hits.is_empty() && self.scroll_id.is_none() {
            return Err(not_a_search_response());
        }
        if hits.is_empty() && self.outstanding > 0 && failures.is_empty() && !response.timed_out {
            let reason = format!(
                "the remote scroll ended with [{}] documents missing",
                self.outstanding
            );
            return Err(Error::IllegalState { reason });
        }
        Ok(Page {
            documents: hits.into_iter().map(found).collect(),
            total,
            timed_out: response.timed_out,
            failures,
        })
    }

    fn page_request(&self, keep_alive: Duration) -> RequestBuilder {
        let query = format!("scroll={}s", keep_alive.as_secs().saturating_add(1));
        let is_old = self.dialect == Some(Dialect::Elasticsearch1);
        if let Some(id) = &self.scroll_id {
            let request = self
                .client
                .request(Method::POST, &["_search", "scroll"], Some(&query));
            return if is_old {
                request.body(id.clone())
            } else {
                with_json(request, &json!({"scroll_id": id}))
            };
        }
        let mut body = self.body.clone();
        // Unless it is asked for the whole source, OpenSearch may leave the vectors out.
        body.entry("_source").or_insert(true.into());
        if is_old {
            body.insert("fields".into(), json!(["_routing", "_parent"]));
        } else {
            body.entry("sort").or_insert_with(|| json!(["_doc"]));
        }
        if matches!(
            self.dialect,
            Some(Dialect::WithoutVectors | Dialect::Unknown)
        ) {
            ask_for_vectors(body.entry("_source").or_insert(true.into()));
        }
        with_json(
            self.client
                .request(Method::POST, &[&self.indices, "_search"], Some(&query)),
            &body.into(),
        )
    }

    fn failures(&self, shards: &Value) -> Vec<ShardFailure> {
        let failure = |failure: &Value| {
            let reason = &failure["reason"];
            let text = |value: &Value| value.as_str().map(|text| self.client.without_secrets(text));
            let name = text(&reason["type"]).unwrap_or_else(|| "exception".to_owned());
            ShardFailure {
                shard: failure["shard"]
                    .as_u64()
                    .and_then(|shard| u32::try_from(shard).ok())
                    .unwrap_or(0),
                index: text(&failure["index"]).unwrap_or_else(|| self.indices.clone()),
                node: text(&failure["node"]),
                reason: Box::new(Error::named(
                    &name,
                    500,
                    text(reason)
                        .or_else(|| text(&reason["reason"]))
                        .unwrap_or_default(),
                )),
            }
        };
        let mut failures: Vec<ShardFailure> = shards["failures"]
            .as_array()
            .into_iter()
            .flatten()
            .map(failure)
            .collect();
        // A shard with no available copy has no entry in the failures.
        if failures.is_empty() && shards["successful"].as_u64() < shards["total"].as_u64() {
            failures.push(failure(
                &json!({"reason": "not all shards of the remote index answered"}),
            ));
        }
        failures
    }

    pub(in crate::reindex) async fn close(&self) -> Result<()> {
        let Some(id) = &self.scroll_id else {
            return Ok(());
        };
        let request = self
            .client
            .request(Method::DELETE, &["_search", "scroll"], None);
        let is_old = self.dialect == Some(Dialect::Elasticsearch1);
        let request = if is_old {
            request.body(id.clone())
        } else {
            with_json(request, &json!({"scroll_id": [id]}))
        };
        clock::timeout(CLOSE_WAIT, self.client.send(request, None))
            .await
            .transpose()?;
        Ok(())
    }
}

fn ask_for_vectors(source: &mut Value) {
    match source {
        Value::Object(filter) => drop(filter.entry("exclude_vectors").or_insert(false.into())),
        Value::String(_) | Value::Array(_) => {
            *source = json!({"includes": source.take(), "exclude_vectors": false})
        }
        Value::Bool(true) => *source = json!({"exclude_vectors": false}),
        _ => {}
    }
}

fn with_json(request: RequestBuilder, body: &Value) -> RequestBuilder {
    request
        .header("content-type", "application/json")
        .body(body.to_string())
}

fn not_a_search_response() -> Error {
    Error::named(
        "exception",
        500,
        "Error parsing the response, remote is likely not an OpenSearch instance",
    )
}

/// Reads the response to `GET /`.
fn dialect(root: &Value) -> Dialect {
    let version = &root["version"];
    let mut numbers = version["number"]
        .as_str()
        .unwrap_or_default()
        .split('.')
        .map(|number| number.parse::<u32>().ok());
    match (numbers.next().flatten(), numbers.next().flatten()) {
        _ if !version["distribution"].is_null() => Dialect::Current,
        // Its version number is a constant.
        _ if version["build_flavor"] == "serverless" => Dialect::WithoutVectors,
        (Some(1), _) => Dialect::Elasticsearch1,
        (Some(9), Some(2..)) | (Some(10..), _) => Dialect::WithoutVectors,
        _ => Dialect::Current,
    }
}

fn found(hit: Hit) -> Found {
    let field = |name: &str| hit.fields[name].as_str().map(str::to_owned);
    let routing = hit
        .routing
        .clone()
        .or_else(|| field("_routing"))
        .or_else(|| field("_parent"));
    let source = hit
        .source
        .map(|source| Bytes::copy_from_slice(source.get().as_bytes()));
    Found {
        index: hit.index,
        id: hit.id,
        routing,
        version: hit.version,
        position: None,
        source,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn opensearch_1_is_not_elasticsearch_1() {
        assert_eq!(
            dialect(&json!({"version": {"number": "1.7.6"}})),
            Dialect::Elasticsearch1
        );
        assert_eq!(
            dialect(&json!({"version": {"number": "1.3.0", "distribution": "opensearch"}})),
            Dialect::Current
        );
        assert_eq!(dialect(&Value::Null), Dialect::Current);
    }
}
