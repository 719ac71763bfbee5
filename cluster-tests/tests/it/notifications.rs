//! Notifications, as a receiver on loopback gets them.

use crate::NODE;
use serde_json::{Value, json};
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, eventually, follow, level};

const LIMIT: Duration = Duration::from_secs(60);
const CONFIGS: &str = "/_plugins/_notifications/configs";
const OFTEN: &str = "plugins.index_state_management.check_interval=100ms";

/// The head of a request in lower case, and its body.
type Received = (String, String);

/// Records requests. It redirects `/moved?URL` to that URL, fails the first request to `/flaky`,
/// and takes all others.
pub(crate) struct Receiver {
    address: String,
    received: Arc<Mutex<Vec<Received>>>,
}

impl Receiver {
    pub(crate) fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let receiver = Self {
            address: listener.local_addr().unwrap().to_string(),
            received: Arc::default(),
        };
        let received = Arc::clone(&receiver.received);
        std::thread::spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                answer(&stream, &received);
            }
        });
        receiver
    }

    pub(crate) fn url(&self, path: &str) -> String {
        format!("http://{}{path}", self.address)
    }

    pub(crate) fn allowed(&self) -> String {
        format!("notifications.webhook.allowlist={}", self.address)
    }

    /// Waits for a request to `path` whose body contains `part`.
    #[track_caller]
    fn gets(&self, path: &str, part: &str) -> Received {
        let find = || {
            self.received
                .lock()
                .unwrap()
                .iter()
                .find(|(head, body)| head.contains(&format!(" {path} ")) && body.contains(part))
                .cloned()
        };
        eventually(LIMIT, &format!("{path} gets {part}"), || find().is_some());
        find().unwrap()
    }

    pub(crate) fn gets_json(&self, path: &str, part: &str) -> Value {
        serde_json::from_str(&self.gets(path, part).1).unwrap()
    }

    pub(crate) fn count(&self, path: &str) -> usize {
        self.received
            .lock()
            .unwrap()
            .iter()
            .filter(|(head, _)| head.contains(path))
            .count()
    }
}

fn answer(mut stream: &TcpStream, received: &Mutex<Vec<Received>>) -> Option<()> {
    let mut reader = BufReader::new(stream);
    let lines = reader
        .by_ref()
        .lines()
        .map_while(Result::ok)
        .take_while(|line| !line.is_empty());
    let head = lines.collect::<Vec<_>>().join("\n").to_lowercase();
    let mut body = vec![
        0;
        head.lines()
            .find_map(|line| line.strip_prefix("content-length: ")?.parse().ok())
            .unwrap_or(0)
    ];
    reader.read_exact(&mut body).ok()?;
    let mut received = received.lock().unwrap();
    let target = head.split(' ').nth(1)?;
    let status = match target.strip_prefix("/moved?") {
        Some(url) => format!("307 X\r\nlocation: {url}"),
        None if target == "/flaky" && !received.iter().any(|(head, _)| head.contains("/flaky")) => {
            "503 X".to_owned()
        }
        None => "200 OK".to_owned(),
    };
    received.push((head, String::from_utf8(body).ok()?));
    write!(
        stream,
        "HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: 2\r\n\r\nok"
    )
    .ok()
}

pub(crate) fn channel(node: &TestNode, id: &str, kind: &str, definition: &Value) {
    node.must(200, "POST", CONFIGS, Some(&json!({"config_id": id, "config": {"name": id, "config_type": kind, kind: definition}})));
}

fn test_message(node: &TestNode, status: u16, id: &str) -> String {
    node.must(
        status,
        "POST",
        &format!("/_plugins/_notifications/feature/test/{id}"),
        None,
    )
    .to_string()
}

#[test]
fn ci_a_message_has_the_form_of_its_channel_and_goes_only_where_the_node_allows() {
    let receiver = Receiver::start();
    let unlisted = Receiver::start();
    let mut node = TestNode::start_with(NODE, "channels", &[&receiver.allowed()]);
    for (kind, key) in [
        ("slack", "text"),
        ("chime", "Content"),
        ("microsoft_teams", "text"),
    ] {
        channel(
            &node,
            kind,
            kind,
            &json!({"url": receiver.url(&format!("/{kind}"))}),
        );
        test_message(&node, 200, kind);
        assert!(
            receiver.gets_json(&format!("/{kind}"), kind)[key]
                .as_str()
                .unwrap()
                .starts_with("Test Message Title")
        );
    }
    let message = receiver.gets_json("/microsoft_teams", "");
    let card = &message["attachments"][0];
    assert_eq!(
        (&message["type"], &card["contentType"]),
        (
            &json!("message"),
            &json!("application/vnd.microsoft.card.adaptive")
        )
    );
    assert!(
        card["content"]["body"][0]["inlines"][0]["text"]
            .as_str()
            .unwrap()
            .starts_with("Test Message Title"),
        "{card}"
    );
    channel(
        &node,
        "hook",
        "webhook",
        &json!({"url": receiver.url("/hook"), "method": "PUT", "header_params": {"X-Key": "k"}}),
    );
    node.kill();
    node.restart();
    test_message(&node, 200, "hook");
    let (head, _) = receiver.gets("/hook", "config id hook");
    assert!(
        head.starts_with("put ") && head.contains("\nx-key: k"),
        "{head}"
    );

    channel(
        &node,
        "unlisted",
        "webhook",
        &json!({"url": unlisted.url("/marker")}),
    );
    channel(
        &node,
        "disguised",
        "webhook",
        &json!({"url": format!("http://{}@{}/marker", receiver.address, unlisted.address)}),
    );
    channel(
        &node,
        "moved",
        "webhook",
        &json!({"url": receiver.url(&format!("/moved?{}", unlisted.url("/marker")))}),
    );
    for (id, status, part) in [
        ("unlisted", 400, "allowlist"),
        ("disguised", 400, "allowlist"),
        ("moved", 424, "307"),
    ] {
        let answer = test_message(&node, status, id);
        assert!(
            answer.contains(part) && !answer.contains("marker"),
            "{answer}"
        );
    }
    assert_eq!(unlisted.count("/"), 0);
    assert!(!node.log().contains("marker"));
}

#[test]
fn ci_a_lifecycle_policy_sends_its_message_once_and_tells_of_its_failure() {
    let receiver = Receiver::start();
    let node = TestNode::start_with(NODE, "notifying", &[&receiver.allowed(), OFTEN]);
    channel(
        &node,
        "hook",
        "webhook",
        &json!({"url": receiver.url("/hook")}),
    );
    let (host, port) = receiver.address.split_once(':').unwrap();
    let parts = json!({"scheme": "http", "host": host, "port": port.parse::<u16>().unwrap(), "path": "parts", "query_params": {"a": "b&c"}});
    let state = "\"<!here>\r\nx: y";
    let retry = json!({"count": 1, "delay": "10ms"});
    let to = |destination: Value| json!({"destination": destination, "message_template": {"source": "{{ctx.index}} in {{ctx.state.name}}"}});
    let actions = json!([
        {"notification": {"channel": {"id": "hook"}, "message_template": {"source": r#"{"state": "{{ctx.state.name}}"}"#}}},
        {"notification": to(json!({"slack": {"url": receiver.url("/slack")}}))},
        {"notification": to(json!({"custom_webhook": parts}))},
        {"retry": retry, "notification": to(json!({"chime": {"url": receiver.url("/flaky")}}))},
        {"retry": retry, "rollover": {}},
    ]);
    let policy = json!({
        "description": "", "default_state": state, "states": [{"name": state, "actions": actions}], "ism_template": {"index_patterns": ["logs"]},
        "error_notification": {"channel": {"id": "hook"}, "message_template": {"source": "{{ctx.policy_id}} failed: {{ctx.info.message}}"}},
    });
    node.must(
        201,
        "PUT",
        "/_plugins/_ism/policies/p",
        Some(&json!({"policy": policy})),
    );
    node.must(200, "PUT", "/logs", None);

    receiver.gets("/hook", "p failed: Missing rollover_alias");
    assert_eq!(
        receiver.gets_json("/hook", "state"),
        json!({"state": state})
    );
    assert_eq!(
        receiver.gets_json("/slack", "logs"),
        json!({"text": "logs in \"&lt;!here&gt;\r\nx: y"})
    );
    assert!(!receiver.gets("/parts?a=b%26c", "logs").0.contains("x: y"));
    assert_eq!(
        ["/hook", "/slack", "/parts", "/flaky"].map(|path| receiver.count(path)),
        [2, 1, 1, 2]
    );
}

#[test]
fn ci_the_channels_of_events_hear_of_a_paused_follower_a_takeover_and_a_failed_snapshot() {
    let receiver = Receiver::start();
    let folder = tempfile::tempdir().unwrap();
    let leader = TestNode::start(NODE, "events-leader");
    let node = TestNode::start_with(
        NODE,
        "events",
        &[
            &receiver.allowed(),
            &format!("path.repo={}", folder.path().display()),
        ],
    );
    channel(
        &node,
        "hook",
        "webhook",
        &json!({"url": receiver.url("/flaky")}),
    );
    channel(
        &node,
        "chat",
        "slack",
        &json!({"url": receiver.url("/chat")}),
    );
    node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"notifications.events.channels": ["hook", "chat"]}})),
    );
    for index in ["lost", "taken"] {
        leader.must(201, "PUT", &format!("/{index}/_doc/1"), Some(&json!({})));
        follow(&leader, &node, index, index);
        level(&node, index, 0);
    }

    leader.must(200, "DELETE", "/lost", None);
    assert_eq!(
        receiver.gets_json("/flaky", "follower_paused")["details"]["indices"],
        json!(["lost"])
    );
    receiver.gets("/chat", "Replication of [lost] is paused");
    eventually(LIMIT, "the refused message is sent again", || {
        receiver.count("/flaky") == 2
    });
    node.must(
        200,
        "POST",
        "/_plugins/_replication/_promote",
        Some(&json!({"pattern": "taken"})),
    );
    assert_eq!(
        receiver.gets_json("/flaky", "takeover")["details"]["indices"],
        json!(["taken"])
    );
    assert_eq!(
        receiver.gets_json("/flaky", "two_leaders")["details"]["indices"],
        json!(["taken"])
    );

    let nowhere = json!({"settings": {"index.routing.allocation.require._name": "nowhere"}});
    node.must(
        200,
        "PUT",
        "/unassigned?wait_for_active_shards=0",
        Some(&nowhere),
    );
    node.must(
        200,
        "PUT",
        "/_snapshot/r",
        Some(&json!({"type": "fs", "settings": {"location": folder.path()}})),
    );
    node.must(
        200,
        "PUT",
        "/_snapshot/r/s",
        Some(&json!({"indices": "unassigned", "partial": true})),
    );
    assert_eq!(
        receiver.gets_json("/flaky", "snapshot_failed")["details"]["snapshot"],
        "s"
    );
    let policy = json!({
        "creation": {"schedule": {"interval": {"period": 1, "unit": "Seconds"}}},
        "snapshot_config": {"repository": "r", "indices": "taken"},
        "notification": {"channel": {"id": "hook"}},
    });
    node.must(201, "POST", "/_plugins/_sm/policies/often", Some(&policy));
    assert_eq!(
        receiver.gets_json("/flaky", "snapshot_policy_creation")["details"]["policy"],
        "often"
    );
}

#[test]
fn the_channels_of_events_hear_of_a_paused_push() {
    let receiver = Receiver::start();
    let old = TestNode::start(NODE, "events-target");
    let node = TestNode::start_with(
        NODE,
        "events-push",
        &[
            &receiver.allowed(),
            &format!("cluster.remote.old.url={}", old.url()),
        ],
    );
    channel(
        &node,
        "hook",
        "webhook",
        &json!({"url": receiver.url("/hook")}),
    );
    node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"notifications.events.channels": ["hook"]}})),
    );
    old.must(
        200,
        "PUT",
        "/a",
        Some(&json!({"mappings": {"properties": {"code": {"type": "long"}}}})),
    );
    node.must(
        201,
        "PUT",
        "/a/_doc/odd",
        Some(&json!({"code": "no number"})),
    );
    node.must(
        200,
        "PUT",
        "/_plugins/_replication/a/_push",
        Some(&json!({"target_alias": "old"})),
    );
    let details = receiver.gets_json("/hook", "push_paused")["details"].take();
    assert!(
        details["indices"] == json!(["a"]) && details["reason"].to_string().contains("[odd]"),
        "{details}"
    );
}

#[test]
fn an_event_that_its_channel_has_not_taken_outlives_a_restart() {
    // The receiver takes connections, and answers only the later ones.
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let receiver = Receiver {
        address: listener.local_addr().unwrap().to_string(),
        received: Arc::default(),
    };
    let leader = TestNode::start(NODE, "unsent-leader");
    let mut node = TestNode::start_with(NODE, "unsent", &[&receiver.allowed()]);
    channel(
        &node,
        "hook",
        "webhook",
        &json!({"url": receiver.url("/hook")}),
    );
    node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"notifications.events.channels": ["hook"]}})),
    );
    leader.must(201, "PUT", "/orders/_doc/1", Some(&json!({})));
    follow(&leader, &node, "orders", "orders");
    level(&node, "orders", 0);
    node.must(
        200,
        "POST",
        "/_plugins/_replication/orders/_pause",
        Some(&json!({})),
    );

    let unanswered = listener.accept().unwrap();
    node.kill();
    drop(unanswered);
    let received = Arc::clone(&receiver.received);
    std::thread::spawn(move || {
        for stream in listener.incoming().map_while(Result::ok) {
            answer(&stream, &received);
        }
    });
    node.restart();
    assert_eq!(
        receiver.gets_json("/hook", "follower_paused")["details"]["indices"],
        json!(["orders"])
    );
}
