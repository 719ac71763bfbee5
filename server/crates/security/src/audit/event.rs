//! An audit event: its fields, the filter of the audit configuration, and its log line.

use super::{IMPERSONATED_BY, RequestLine};
use parking_lot::Mutex;
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::io::Write as _;
use std::net::IpAddr;
use tandem_common::env::clock;
use tandem_common::security::{User, UserKind};
use tandem_common::{pattern, units};
use tandem_state::ClusterState;
use tandem_state::security::SecurityDocument;

pub(super) const USER: &str = "audit_request_effective_user";
const PATH: &str = "audit_rest_request_path";

/// The maximum lines per second in each category. Changes are not limited.
const LINES_PER_SECOND_MAX: u32 = 200;
/// Longer strings are truncated, because clients control them.
const TEXT_CHARS_MAX: usize = 512;
/// Longer lists are truncated.
pub(super) const LIST_ITEMS_MAX: usize = 32;

static BUDGETS: Mutex<BTreeMap<Category, Budget>> = Mutex::new(BTreeMap::new());

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Category {
    FailedLogin,
    MissingPrivileges,
    BadHeaders,
    SslException,
    Authenticated,
    SecurityRequest,
    SecurityRead,
    SecurityWrite,
    ClusterSettings,
    IndexSettings,
    Replication,
    IndexEvent,
    ClusterEvent,
    ChangeRefused,
    DocumentRead,
}

impl Category {
    fn name(self) -> &'static str {
        match self {
            Category::FailedLogin => "FAILED_LOGIN",
            Category::MissingPrivileges => "MISSING_PRIVILEGES",
            Category::BadHeaders => "BAD_HEADERS",
            Category::SslException => "SSL_EXCEPTION",
            Category::Authenticated => "AUTHENTICATED",
            Category::SecurityRequest => "GRANTED_PRIVILEGES",
            Category::SecurityRead => "COMPLIANCE_INTERNAL_CONFIG_READ",
            Category::SecurityWrite => "COMPLIANCE_INTERNAL_CONFIG_WRITE",
            Category::ClusterSettings => "CLUSTER_SETTINGS_CHANGED",
            Category::IndexSettings => "INDEX_SETTINGS_CHANGED",
            Category::Replication => "REPLICATION_CHANGED",
            Category::IndexEvent => "INDEX_EVENT",
            Category::ClusterEvent => "CLUSTER_EVENT",
            Category::ChangeRefused => "CHANGE_REFUSED",
            Category::DocumentRead => "COMPLIANCE_DOC_READ",
        }
    }

    /// Whether the category is rate-limited, because a client without permissions can cause any
    /// number of its events.
    fn is_limited(self) -> bool {
        matches!(
            self,
            Self::FailedLogin
                | Self::MissingPrivileges
                | Self::BadHeaders
                | Self::SslException
                | Self::Authenticated
                | Self::ChangeRefused
        )
    }
}

/// An event builder.
#[derive(Clone)]
pub(super) struct Event {
    category: Category,
    fields: Map<String, Value>,
}

impl Event {
    pub(super) fn new(category: Category) -> Self {
        Self {
            category,
            fields: Map::new(),
        }
    }

    pub(super) fn text(mut self, name: &str, text: &str) -> Self {
        self.fields.insert(name.to_owned(), truncated(text));
        self
    }

    pub(super) fn value(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.fields.insert(name.to_owned(), value.into());
        self
    }

    /// An empty list is left out.
    pub(super) fn list(mut self, name: &str, items: &[String]) -> Self {
        if !items.is_empty() {
            self.fields.insert(
                name.to_owned(),
                items
                    .iter()
                    .take(LIST_ITEMS_MAX)
                    .map(|item| truncated(item))
                    .collect(),
            );
        }
        self
    }

    pub(super) fn request(self, line: RequestLine<'_>) -> Self {
        self.text("audit_rest_request_method", line.method)
            .text(PATH, line.path)
    }

    pub(super) fn address(self, address: Option<IpAddr>) -> Self {
        match address {
            Some(address) => self.text("audit_request_remote_address", &address.to_string()),
            None => self,
        }
    }

    pub(super) fn user(self, user: &User) -> Self {
        let mut event = self.text(USER, &user.name).address(user.address);
        event.fields.insert(
            "audit_request_effective_user_is_admin".into(),
            Value::Bool(user.kind == UserKind::Admin),
        );
        match user.attributes.get(IMPERSONATED_BY) {
            Some(name) => event.text("audit_request_initiating_user", name),
            None => event,
        }
    }

    /// Writes the event if security is enabled and the audit configuration includes the event.
    pub(super) fn record(self, state: &ClusterState) {
        if let Some(document) = &state.security {
            self.record_under(document);
        }
    }

    /// Writes the event if the audit configuration of `document` includes it.
    pub(super) fn record_under(self, document: &SecurityDocument) {
        if self.is_wanted(&document.audit) {
            self.write();
        }
    }

    /// Writes the event, unless its category has reached the rate limit.
    pub(super) fn write(self) {
        let now = clock::wall_millis();
        let left_out = if self.category.is_limited() {
            BUDGETS
                .lock()
                .entry(self.category)
                .or_default()
                .take(now / 1000)
        } else {
            Some(0)
        };
        let Some(left_out) = left_out else { return };
        let time = units::iso_time(now);
        let layer = if self.is_rest() { "REST" } else { "TRANSPORT" };
        let head = [
            ("@timestamp", time.as_str()),
            ("level", "INFO"),
            ("target", "audit"),
            ("audit_category", self.category.name()),
            ("audit_request_layer", layer),
        ];
        let mut line: Map<String, Value> = head
            .into_iter()
            .map(|(name, text)| (name.to_owned(), Value::from(text)))
            .collect();
        line.extend(self.fields);
        if left_out > 0 {
            line.insert("audit_events_left_out".into(), left_out.into());
        }
        // Use a single write, so that the line is not interleaved with others.
        let _ = std::io::stderr()
            .lock()
            .write_all(format!("{}\n", Value::Object(line)).as_bytes());
    }

    fn is_rest(&self) -> bool {
        self.fields.contains_key(PATH)
    }

    fn is_wanted(&self, config: &Value) -> bool {
        let listed = |patterns: &Value, field: &str| {
            let Some(text) = self.fields.get(field).and_then(Value::as_str) else {
                return false;
            };
            texts(patterns).any(|one| pattern::matches(one, text))
        };
        if config["enabled"] == false {
            return false;
        }
        if self.category == Category::DocumentRead {
            return config["compliance"]["enabled"] != false
                && !listed(&config["compliance"]["read_ignore_users"], USER);
        }
        if matches!(
            self.category,
            Category::SecurityRead | Category::SecurityWrite
        ) {
            let compliance = &config["compliance"];
            let ignored = if self.category == Category::SecurityRead {
                "read_ignore_users"
            } else {
                "write_ignore_users"
            };
            return compliance["enabled"] != false
                && compliance["internal_config"] != false
                && !listed(&compliance[ignored], USER);
        }
        let audit = &config["audit"];
        let (enabled, disabled) = if self.is_rest() {
            ("enable_rest", "disabled_rest_categories")
        } else {
            ("enable_transport", "disabled_transport_categories")
        };
        audit[enabled] != false
            && !texts(&audit[disabled]).any(|name| name.eq_ignore_ascii_case(self.category.name()))
            // The user name of a failed sign-in is unverified, so claiming an ignored name must not
            // hide the attempt.
            && (self.category == Category::FailedLogin || !listed(&audit["ignore_users"], USER))
            && ![PATH, "audit_request_privilege"].iter().any(|field| listed(&audit["ignore_requests"], field))
    }
}

pub(super) fn texts(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array()
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
}

fn truncated(text: &str) -> Value {
    Value::String(text.chars().take(TEXT_CHARS_MAX).collect())
}

/// The lines of one category in the current second.
#[derive(Default)]
struct Budget {
    second: i64,
    written: u32,
    left_out: u64,
}

impl Budget {
    /// Returns how many events were suppressed since the last line, or `None` if this one is
    /// suppressed too.
    fn take(&mut self, second: i64) -> Option<u64> {
        if second != self.second {
            (self.second, self.written) = (second, 0);
        }
        if self.written == LINES_PER_SECOND_MAX {
            self.left_out += 1;
            return None;
        }
        self.written += 1;
        Some(std::mem::take(&mut self.left_out))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_flood_is_counted_instead_of_written() {
        let mut budget = Budget::default();
        assert_eq!((0..1000).filter_map(|_| budget.take(1)).count(), 200);
        assert_eq!((budget.take(2), budget.take(2)), (Some(800), Some(0)));
    }

    #[test]
    fn the_configuration_chooses_the_events() {
        for (category, config, wanted) in [
            (Category::Authenticated, json!(null), true),
            (Category::Authenticated, json!({"enabled": false}), false),
            (
                Category::Authenticated,
                json!({"audit": {"disabled_rest_categories": ["AUTHENTICATED"]}}),
                false,
            ),
            (
                Category::Authenticated,
                json!({"audit": {"disabled_transport_categories": ["AUTHENTICATED"]}}),
                true,
            ),
            (
                Category::Authenticated,
                json!({"audit": {"ignore_users": ["kibana*"]}}),
                false,
            ),
            (
                Category::FailedLogin,
                json!({"audit": {"ignore_users": ["kibana*"]}}),
                true,
            ),
            (
                Category::FailedLogin,
                json!({"audit": {"ignore_requests": ["/_cat/*"]}}),
                false,
            ),
            (
                Category::SecurityWrite,
                json!({"audit": {"enable_rest": false}}),
                true,
            ),
            (
                Category::SecurityWrite,
                json!({"compliance": {"internal_config": false}}),
                false,
            ),
        ] {
            let event = Event::new(category)
                .request(RequestLine {
                    method: "GET",
                    path: "/_cat/nodes",
                })
                .text(USER, "kibanaserver");
            assert_eq!(event.is_wanted(&config), wanted, "{category:?} {config}");
        }
    }
}
