//! LDAP servers that hang or are down. `scripts/check/ldap-check.sh` has the checks against a real
//! one.

use super::domains::configure;
use super::{NODE, api, audited, has, user, who};
use serde_json::json;
use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tandem_cluster_tests::process::TestNode;

/// A directory in which every name with `ann` is a user, and every password with `right` is right.
fn directory(is_down: &Arc<AtomicBool>) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let is_down = Arc::clone(is_down);
    let address = listener.local_addr().unwrap().to_string();
    std::thread::spawn(move || {
        for stream in listener
            .incoming()
            .map_while(Result::ok)
            .filter(|_| !is_down.load(Ordering::Relaxed))
        {
            std::thread::spawn(move || talk(stream));
        }
    });
    address
}

/// All messages are shorter than 128 bytes, so each length is one byte.
fn talk(mut stream: TcpStream) -> std::io::Result<()> {
    let tagged = |tag: u8, contents: &[u8]| {
        [&[tag, u8::try_from(contents.len()).unwrap()][..], contents].concat()
    };
    let result = |tag: u8, code: u8| tagged(tag, &[0x0a, 1, code, 4, 0, 4, 0]);
    loop {
        let mut head = [0; 2];
        stream.read_exact(&mut head)?;
        let mut message = vec![0; usize::from(head[1])];
        stream.read_exact(&mut message)?;
        let text = String::from_utf8_lossy(&message);
        let answers = match message[3] {
            0x60 => vec![result(0x61, if text.contains("right") { 0 } else { 49 })],
            0x63 if text.contains("ann") => vec![
                tagged(0x64, &[tagged(4, b"uid=ann"), tagged(0x30, &[])].concat()),
                result(0x65, 0),
            ],
            0x63 => vec![result(0x65, 0)],
            _ => return Ok(()),
        };
        for answer in answers {
            stream.write_all(&tagged(0x30, &[&message[..3], &answer[..]].concat()))?;
        }
    }
}

#[test]
fn ci_a_server_that_hangs_is_passed_over_and_an_outage_blocks_nobody() {
    let hanging = TcpListener::bind("127.0.0.1:0").unwrap();
    let is_down = Arc::new(AtomicBool::new(false));
    let node = TestNode::start_secured(NODE, "directory", &[]);
    let healthy = directory(&is_down);
    let configure = |hosts: &[&str], connect_timeout: u32| {
        let config = json!({"hosts": hosts, "bind_dn": "cn=s", "password": "right", "usersearch": "(uid={0})", "connect_timeout": connect_timeout});
        let backend = json!({"type": "ldap", "config": config});
        let domain = json!({"order": 5, "http_authenticator": {"type": "basic"}, "authentication_backend": backend});
        node.must(
            200,
            "PATCH",
            &api("securityconfig"),
            Some(&json!([{"op": "add", "path": "/config/dynamic/authc/ldap", "value": domain}])),
        );
    };
    configure(
        &[&hanging.local_addr().unwrap().to_string(), &healthy],
        1_500,
    );
    assert_eq!(
        [
            who(&node.client_as("ann", "right")),
            who(&node.client_as("anna", "right"))
        ],
        ["uid=ann"; 2]
    );
    hanging.set_nonblocking(true).unwrap();
    assert_eq!(
        hanging.incoming().map_while(Result::ok).count(),
        1,
        "the second sign-in does not wait for it again"
    );

    configure(&[&healthy], 5_000);
    let internal = user(&node, "ida", &[]);
    let limit = json!({"type": "username", "authentication_backend": "ldap", "allowed_tries": 2});
    node.must(200, "PUT", &api("authfailurelisteners/names"), Some(&limit));
    is_down.store(true, Ordering::Relaxed);
    for (name, password) in [("ann", "right"), ("ida", "wrong")].repeat(3) {
        assert_eq!(who(&node.client_as(name, password)), "401");
    }
    is_down.store(false, Ordering::Relaxed);
    assert_eq!(who(&node.client_as("ann", "right")), "uid=ann");
    assert_eq!(
        who(&internal),
        "401",
        "an outage gives no free guesses at an internal user"
    );
    assert!(audited(&node, "FAILED_LOGIN").iter().any(|event| {
        event
            .to_string()
            .contains("the LDAP directory cannot be asked")
    }));
    assert!(has(
        &audited(&node, "FAILED_LOGIN"),
        "audit_request_effective_user",
        "ida"
    ));
    assert_eq!(
        ["wrong", "wrong", "right"].map(|password| who(&node.client_as("anna", password))),
        ["401"; 3]
    );
}

#[test]
fn an_outage_does_not_lift_the_rules_that_a_group_may_give() {
    let is_down = Arc::new(AtomicBool::new(true));
    let node = TestNode::start_secured(NODE, "groups", &[]);
    let ann = user(&node, "ann", &["readall"]);
    let config = json!({"hosts": [directory(&is_down)], "usersearch": "(uid={0})", "rolesearch_enabled": false});
    configure(
        &node,
        200,
        "authz",
        json!({"groups": {"authorization_backend": {"type": "ldap", "config": config}}}),
    );
    assert_eq!(who(&ann), "ann", "no group restricts anybody");

    node.must(200, "PUT", "/staff", None);
    let shipping = json!({"index_patterns": ["logs"], "allowed_actions": ["crud"]});
    node.must(
        201,
        "PUT",
        &api("roles/shipping"),
        Some(&json!({"index_permissions": [shipping]})),
    );
    let shipper = user(&node, "shipper", &["shipping"]);
    let hidden =
        json!({"index_patterns": ["staff"], "allowed_actions": ["read"], "fls": ["~salary"]});
    node.must(
        201,
        "PUT",
        &api("roles/intern"),
        Some(&json!({"index_permissions": [hidden]})),
    );
    node.must(
        201,
        "PUT",
        &api("rolesmapping/intern"),
        Some(&json!({"backend_roles": ["interns"]})),
    );
    assert_eq!(who(&ann), "503");
    assert_eq!(
        who(&shipper),
        "shipper",
        "no rule could concern what it reads"
    );
    assert_eq!(who(&node.client()), "admin");

    let remote = json!({"index_patterns": ["west:*"], "allowed_actions": ["read"]});
    node.must(
        200,
        "PUT",
        &api("roles/shipping"),
        Some(&json!({"index_permissions": [remote]})),
    );
    assert_eq!(
        who(&shipper),
        "503",
        "a rule could concern an index of that cluster"
    );

    is_down.store(false, Ordering::Relaxed);
    node.must(200, "DELETE", &api("cache"), None);
    assert_eq!(who(&ann), "ann");
}
