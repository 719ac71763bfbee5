//! The request type that handlers receive, and the parsing that they share.

use super::body::{self, Read};
use super::params::{Params, decode};
use super::respond::Outcome;
use super::routes::RouteState;
use crate::guard::{self, GuardedRequest, Scope, Verdict};
use crate::security::requested_tenant;
use axum::extract::{FromRequest, OriginalUri, Request};
use bytes::Bytes;
use http::header::CONTENT_TYPE;
use serde_json::Value;
use std::collections::HashMap;
use std::time::Duration;
use tandem_action::admin::get_index::View;
use tandem_action::memory::Permit;
use tandem_action::{RefreshPolicy, tenants};
use tandem_common::context::{ACKNOWLEDGE_TIMEOUT, DEFAULT_TIMEOUT, FollowerWaits};
use tandem_common::env::clock;
use tandem_common::settings::split_list;
use tandem_common::{Context, Error, Result, Subject, json};
use tandem_mapping::field_types::date_math_names;
use tandem_query::SourceFilter;
use tandem_state::resolve::{IndexNames, IndicesOptions};

/// The cap on request timeouts. Clients send huge values to mean "forever".
pub(crate) const TIMEOUT_MAX: Duration = Duration::from_secs(24 * 3600);

/// Some editors put this at the start of a file.
const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// The parameters of every route that asks the cluster manager.
pub(crate) const CLUSTER_MANAGER: &[&str] =
    &["cluster_manager_timeout", "master_timeout", "timeout"];
/// The default for `cluster_manager_timeout`.
const CLUSTER_MANAGER_WAIT: Duration = Duration::from_secs(30);
/// The parameters of every route that names indices.
pub(crate) const INDICES: &[&str] = &[
    "ignore_unavailable",
    "allow_no_indices",
    "expand_wildcards",
    "ignore_throttled",
];
/// The parameters of every route that returns `_source`.
pub(crate) const SOURCE: &[&str] = &["_source", "_source_includes", "_source_excludes"];

/// Wildcards match open and closed indices.
pub(crate) const OPEN_AND_CLOSED: IndicesOptions = IndicesOptions {
    ignore_unavailable: false,
    allow_no_indices: true,
    expand_open: true,
    expand_closed: true,
    expand_hidden: false,
};
/// Like `OPEN_AND_CLOSED`, for updates: a wildcard that matches nothing is an error.
pub(crate) const OPEN_AND_CLOSED_TO_CHANGE: IndicesOptions = IndicesOptions {
    allow_no_indices: false,
    ..OPEN_AND_CLOSED
};

/// The minimum time allowed for a write, however short its `timeout`. That parameter only limits
/// the wait for active shards.
const WRITE_TIME_MIN: Duration = Duration::from_secs(1);

/// The actions whose `{index}` is only the default of their items. Their handlers take the items to
/// their tenant.
const WITH_ITEMS: [&str; 3] = [
    "indices:data/write/bulk",
    "indices:data/read/mget",
    "indices:data/read/msearch",
];

/// One request.
#[derive(Debug)]
pub(crate) struct Call {
    /// The named segments of its path.
    pub(crate) values: HashMap<&'static str, String>,
    /// Its parameters, already checked against the route.
    pub(crate) params: Params,
    /// Its body, decompressed; empty when there is none.
    pub(crate) body: Bytes,
    /// The subject, action and deadline.
    pub(crate) context: Context,
    /// The `Accept` header.
    pub(crate) accept: Option<String>,
    /// The memory reserved for the request while it is handled.
    pub(crate) permit: Permit,
    /// What the user may do with the indices of the path; `None` if the guard has nothing more to
    /// check.
    pub(crate) scope: Option<Scope>,
}

impl FromRequest<RouteState> for Call {
    type Rejection = Outcome;

    async fn from_request(request: Request, at: &RouteState) -> Result<Self, Outcome> {
        Self::read(request, at)
            .await
            .unwrap_or_else(|error| Err(Outcome(Err(error))))
    }
}

impl Call {
    /// Parses and validates a request to a route.
    ///
    /// # Errors
    /// The request is invalid or not permitted. The inner `Err` is a ready response for a rejection
    /// that has no `Error` variant.
    async fn read(request: Request, at: &RouteState) -> Result<Result<Self, Outcome>> {
        let (mut head, body) = request.into_parts();
        if head.headers.get_all(CONTENT_TYPE).iter().count() > 1 {
            return Err(Error::illegal_argument(
                "only one Content-Type header should be provided",
            ));
        }
        let extensions = &mut head.extensions;
        let (Some(params), Some(OriginalUri(uri)), Some(subject)) = (
            extensions.remove::<Params>(),
            extensions.remove(),
            extensions.remove::<Subject>(),
        ) else {
            return Err(Error::internal("a request came past the door"));
        };
        // Any route of a secured node also takes the guard's parameters.
        params.check(uri.path(), at.params).or_else(|_| {
            params.check(
                uri.path(),
                &[at.params, &[guard::params(at, &subject)]].concat(),
            )
        })?;
        if params.get("master_timeout").is_some() && params.get("cluster_manager_timeout").is_some()
        {
            return Err(Error::parse(
                "Please only use one of the request parameters [master_timeout, cluster_manager_timeout].",
            ));
        }
        let given = params
            .time("cluster_manager_timeout")?
            .or(params.time("master_timeout")?);
        if !at.app.services.cluster.has_joined() {
            wait_for_join(at, &subject, &params, given).await?;
        }
        let text = |name: &str| {
            head.headers
                .get(name)
                .and_then(|value| value.to_str().ok())
                .map(str::to_owned)
        };
        let usual = if at.params.contains(&CLUSTER_MANAGER) {
            ACKNOWLEDGE_TIMEOUT
        } else {
            DEFAULT_TIMEOUT
        };
        let timeout = params.time("timeout")?.unwrap_or(usual).min(TIMEOUT_MAX);
        let subject = match requested_tenant(&head.headers) {
            Some(tenant) if tenants::applies_to(at.action) => {
                tenants::with_tenant(subject, &tenant)
            }
            _ => subject,
        };
        let mut context = Context {
            opaque_id: text("x-opaque-id"),
            ..Context::with_timeout(subject, at.action, timeout)
        };
        context.followers = follower_waits(at, &params)?;
        let mut values = values(at.path, uri.path())?;
        let accept = text("accept");
        if tenants::applies_to(at.action)
            && !WITH_ITEMS
                .iter()
                .any(|action| at.action.0.starts_with(action))
        {
            tenants::redirect(&at.app.services, &context, values.get_mut("index"))?;
        }
        let index = values.get("index").map_or("", String::as_str);
        let scope = match guard::check(GuardedRequest {
            at,
            context: &context,
            params: &params,
            index,
            accept: accept.as_deref(),
        })? {
            Verdict::Pass(scope) => scope,
            Verdict::Answered(response) => return Ok(Err(Outcome(Ok(response)))),
        };
        let takes = |name| at.params.iter().any(|names| names.contains(&name));
        let reads = takes("local") && !params.bool("local", false)?;
        if reads || (given.is_some() && takes("cluster_manager_timeout") && !takes("local")) {
            at.app
                .services
                .cluster
                .wait_for_manager(given.unwrap_or(CLUSTER_MANAGER_WAIT).min(TIMEOUT_MAX))
                .await?;
        }
        let bytes_max = at.app.content_bytes_max;
        let mut permit = at.app.services.enter(at.action);
        let raw = body::receive(&head.headers, body, bytes_max, &mut permit).await?;
        let body = match body::read(&head.headers, raw, &params, bytes_max, &mut permit).await? {
            Read::Body(body) if body.starts_with(BYTE_ORDER_MARK) => {
                body.slice(BYTE_ORDER_MARK.len()..)
            }
            Read::Body(body) => body,
            Read::Refused(refusal) => return Ok(Err(Outcome(Ok(refusal)))),
        };
        let body = body::uncommented(body, at.action)?;
        super::unread_body::check(&head.method, at.path, uri.path(), &body)?;
        // The time that the body took to arrive does not count.
        context.deadline = clock::now()
            + if at.action.0.starts_with("indices:data/write/") {
                timeout.max(WRITE_TIME_MIN)
            } else {
                timeout
            };
        Ok(Ok(Self {
            values,
            params,
            body,
            context,
            accept,
            permit,
            scope,
        }))
    }

    /// A named segment of the path; empty when the path has none.
    pub(crate) fn value(&self, name: &str) -> &str {
        self.values.get(name).map_or("", String::as_str)
    }

    /// Returns the index expression of the path and its options. Request parameters override
    /// `defaults`. The wildcards of a read are narrowed to the indices that the user may read.
    pub(crate) fn indices(&self, defaults: IndicesOptions) -> Result<IndexNames> {
        let names = IndexNames {
            names: index_parts(self.value("index")),
            options: self.indices_options(defaults)?,
        };
        match &self.scope {
            Some(scope) => scope.apply(&self.context, names),
            None => Ok(names),
        }
    }

    fn indices_options(&self, defaults: IndicesOptions) -> Result<IndicesOptions> {
        let mut options = IndicesOptions {
            ignore_unavailable: self
                .params
                .bool("ignore_unavailable", defaults.ignore_unavailable)?,
            allow_no_indices: self
                .params
                .bool("allow_no_indices", defaults.allow_no_indices)?,
            ..defaults
        };
        if self.params.text("expand_wildcards").is_some() {
            (
                options.expand_open,
                options.expand_closed,
                options.expand_hidden,
            ) = (false, false, false);
            for kind in self.params.list("expand_wildcards") {
                match kind.as_str() {
                    "open" => options.expand_open = true,
                    "closed" => options.expand_closed = true,
                    "hidden" => options.expand_hidden = true,
                    "all" => {
                        (
                            options.expand_open,
                            options.expand_closed,
                            options.expand_hidden,
                        ) = (true, true, true)
                    }
                    "none" => {
                        (
                            options.expand_open,
                            options.expand_closed,
                            options.expand_hidden,
                        ) = (false, false, false)
                    }
                    other => {
                        return Err(Error::illegal_argument(format!(
                            "No valid expand wildcard value [{other}]"
                        )));
                    }
                }
            }
        }
        Ok(options)
    }

    /// The `wait_for_completion` of a change that by default goes on in the background. The audit
    /// log then says that it has only started.
    pub(crate) fn waits_for_completion(&self) -> Result<bool> {
        let waits = self.params.bool("wait_for_completion", false)?;
        if !waits {
            self.context.audit.mark_background();
        }
        Ok(waits)
    }

    /// The `refresh` parameter.
    pub(crate) fn refresh(&self) -> Result<RefreshPolicy> {
        match self.params.get("refresh") {
            None | Some("false") => Ok(RefreshPolicy::None),
            Some("" | "true") => Ok(RefreshPolicy::Immediate),
            Some("wait_for") => Ok(RefreshPolicy::WaitFor),
            Some(other) => Err(Error::illegal_argument(format!(
                "Unknown value for refresh: [{other}]."
            ))),
        }
    }

    /// Returns whose metadata a standby shows: with `local` its own.
    pub(crate) fn view(&self) -> Result<View> {
        Ok(if self.params.bool("local", false)? {
            View::Local
        } else {
            View::Pair
        })
    }

    /// Returns `wait_for_active_shards`: `all` or a number. It is validated here, before the
    /// request has any effect.
    pub(crate) fn active_shards(&self) -> Result<Option<String>> {
        let Some(text) = self.params.get("wait_for_active_shards") else {
            return Ok(None);
        };
        if text.parse::<i32>().is_ok_and(|count| count < 0) {
            return Err(Error::illegal_argument(
                "shard count cannot be a negative value",
            ));
        }
        if text != "all" && text.parse::<u32>().is_err() {
            return Err(Error::IllegalArgument {
                reason: format!("cannot parse ActiveShardCount[{text}]"),
                cause: Some(Box::new(Error::NumberFormat {
                    input: text.to_owned(),
                })),
            });
        }
        Ok(Some(text.to_owned()))
    }

    /// The body as JSON; `None` when there is none.
    pub(crate) fn json(&self) -> Result<Option<Value>> {
        if self.body.is_empty() {
            Ok(None)
        } else {
            json::parse(&self.body).map(Some)
        }
    }

    /// The body as a JSON object, for the requests that OpenSearch reads as a map; `None` when
    /// there is none.
    ///
    /// # Errors
    /// The body is not an object, or is not JSON (`parse_exception`).
    pub(crate) fn json_map(&self) -> Result<Option<Value>> {
        match self.json() {
            Ok(Some(body)) if !body.is_object() => Err(Error::NotXContent {
                reason: "Compressor detection can only be called on some xcontent bytes or compressed xcontent bytes".into(),
            }),
            Ok(body) => Ok(body),
            Err(error) => Err(Error::Parse { reason: "Failed to parse content to map".into(), cause: Some(Box::new(error)) }),
        }
    }

    /// Parses the body as JSON. A missing body is an error.
    pub(crate) fn required_json(&self) -> Result<Value> {
        self.json()?
            .ok_or_else(|| Error::parse("request body is required"))
    }

    /// Returns the body. A missing body is an error.
    pub(crate) fn required_body(&self) -> Result<Bytes> {
        if self.body.is_empty() {
            Err(Error::parse("request body is required"))
        } else {
            Ok(self.body.clone())
        }
    }

    /// Converts `_source`, `_source_includes` and `_source_excludes` to the `_source` value of a
    /// search body; `None` if none is given.
    pub(crate) fn source_parameters(&self) -> Option<Value> {
        let both = |mut filter: serde_json::Map<String, Value>, includes: Vec<String>| {
            filter.insert("includes".into(), includes.into());
            filter.insert(
                "excludes".into(),
                self.params.list("_source_excludes").into(),
            );
            Value::Object(filter)
        };
        let includes = self.params.list("_source_includes");
        match self.params.get("_source") {
            Some("true" | "")
                if includes.is_empty() && self.params.get("_source_excludes").is_none() =>
            {
                Some(Value::Bool(true))
            }
            Some("false") => Some(Value::Bool(false)),
            None | Some("true" | "")
                if !includes.is_empty() || self.params.get("_source_excludes").is_some() =>
            {
                Some(both(serde_json::Map::new(), includes))
            }
            Some(fields) => Some(both(
                serde_json::Map::new(),
                if includes.is_empty() {
                    split_list(fields)
                } else {
                    includes
                },
            )),
            None => None,
        }
    }

    /// Returns the `_source` parameters as a filter.
    pub(crate) fn source_filter(&self) -> Result<Option<SourceFilter>> {
        self.source_parameters()
            .map(|value| SourceFilter::parse(&value))
            .transpose()
    }
}

/// Splits the `{index}` of a path.
pub(crate) fn index_parts(expression: &str) -> Vec<String> {
    let mut names = split_list(expression);
    // An expression of only commas and spaces must not become the empty list, which means all
    // indices.
    if names.is_empty() && !expression.is_empty() {
        names.push(expression.to_owned());
    }
    names
}

/// Parses `wait_for_followers` and `consistency=replicated`, on the routes that take them.
fn follower_waits(at: &RouteState, params: &Params) -> Result<FollowerWaits> {
    let is_get = matches!(
        at.action.0,
        "indices:data/read/get" | "indices:data/read/mget"
    );
    let reads = match params.text("consistency") {
        None => false,
        Some("replicated") => true,
        Some("linearizable") if is_get => false,
        Some(other) => {
            let known = if is_get {
                "[linearizable] and [replicated] are"
            } else {
                "[replicated] is"
            };
            return Err(Error::illegal_argument(format!(
                "unknown consistency [{other}], only {known} known"
            )));
        }
    };
    let writes = params.list("wait_for_followers");
    if params.get("wait_for_followers").is_some() {
        if writes.is_empty() {
            return Err(Error::illegal_argument(
                "[wait_for_followers] must name a cluster",
            ));
        }
        tandem_state::settings::check_follower_names("wait_for_followers", &writes)?;
    }
    Ok(FollowerWaits { writes, reads })
}

/// Waits until this process has joined the cluster. Until then its cluster state may be stale, so
/// only requests about the node itself skip the wait. An isolated node fails at once, unless the
/// request asks to wait.
async fn wait_for_join(
    at: &RouteState,
    subject: &Subject,
    params: &Params,
    manager_timeout: Option<Duration>,
) -> Result<()> {
    const ABOUT_THIS_NODE: [&str; 5] = ["main", "nodes/", "prometheus/", "remote/", "task"];
    let monitors = at
        .action
        .0
        .strip_prefix("cluster:monitor/")
        .is_some_and(|what| ABOUT_THIS_NODE.iter().any(|own| what.starts_with(own)));
    if monitors
        || at.action == crate::doctor::ACTION
        || at.path.starts_with("/_health/")
        || params.bool("local", false)?
    {
        return Ok(());
    }
    let timeout = manager_timeout.or(params.time("timeout")?);
    let wants_to_wait = timeout.is_some()
        || ["wait_for_status", "wait_for_nodes"]
            .iter()
            .any(|name| params.get(name).is_some());
    let context = Context::with_timeout(
        subject.clone(),
        at.action,
        timeout.unwrap_or(CLUSTER_MANAGER_WAIT).min(TIMEOUT_MAX),
    );
    let cluster = &at.app.services.cluster;
    if wants_to_wait {
        cluster.joined(&context).await
    } else {
        cluster.joined_unless_isolated(&context).await
    }
}

#[cfg(test)]
impl Call {
    /// A call with this query and body, for tests of handlers.
    pub(crate) fn of(query: &str, body: &str) -> Self {
        let action = tandem_common::Action("test");
        let memory =
            tandem_action::memory::RequestMemory::new(&tandem_common::Settings::new()).unwrap();
        Self {
            values: HashMap::new(),
            params: Params::parse(query).unwrap(),
            body: Bytes::from(body.to_owned()),
            context: Context::with_timeout(Subject::Everyone, action, Duration::from_secs(1)),
            accept: None,
            permit: memory.enter(action, None),
            scope: None,
        }
    }
}

/// Returns the segments of `path` that match the `{name}` placeholders of `pattern`. They are
/// percent-decoded after splitting. Date math in `{index}` is resolved, and kept as it was written
/// under `provided_index`.
fn values(pattern: &'static str, path: &str) -> Result<HashMap<&'static str, String>> {
    let mut values = HashMap::new();
    for (name, segment) in pattern.split('/').zip(path.split('/')) {
        let Some(name) = name
            .strip_prefix('{')
            .and_then(|name| name.strip_suffix('}'))
        else {
            continue;
        };
        let mut value = decode(segment, false)?;
        if name == "index" && value.contains('<') {
            values.insert("provided_index", value.clone());
            value = date_math_names(value, clock::wall_millis)?;
        }
        values.insert(name, value);
    }
    Ok(values)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn named_segments_are_decoded_after_they_were_split() {
        let known = |pattern, path| values(pattern, path).unwrap();
        assert_eq!(
            known("/{index}/_doc/{id}", "/i/_doc/a%2Fb+c"),
            HashMap::from([("index", "i".to_owned()), ("id", "a/b+c".to_owned())])
        );
        assert_eq!(
            known("/_replication/{index}/_status", "/_replication//_status"),
            HashMap::from([("index", String::new())])
        );
        assert!(known("/_search", "/_search").is_empty());
    }
}
