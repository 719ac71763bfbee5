//! A change is undone here while the request that carries it is on its way to the old cluster.

use super::old::Old;
use super::{LIMIT, create, moved, status_of};
use serde_json::{Value, json};
use std::sync::{Mutex, mpsc};
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::process::{TestNode, eventually};

/// A method, a target and a body.
type Call = (&'static str, &'static str, Option<Value>);

/// Makes a change, and undoes it when the old cluster has taken the same request. That is answered
/// with `status`.
fn undo_meanwhile(
    old: &Old,
    node: &TestNode,
    (method, target, body): Call,
    undo: Call,
    status: u16,
) {
    let urls = [old.node.url(), node.url()];
    let (done, undone) = mpsc::channel();
    old.intercept(move |request| {
        (request.method == method && request.target.split('?').next() == Some(target)).then(|| {
            let [there, here] = urls.each_ref().map(|url| Client::new(url).unwrap());
            let taken = there.send(request).unwrap().status;
            let _ = done.send([taken, here.json(undo.0, undo.1, undo.2.as_ref()).unwrap().0]);
            (status, json!({"acknowledged": true}))
        })
    });
    node.must(200, method, target, body.as_ref());
    assert_eq!(undone.recv_timeout(LIMIT).unwrap(), [200, 200]);
    old.intercept(|_| None);
}

#[test]
fn ci_the_old_cluster_keeps_no_setting_or_template_that_is_undone_while_it_is_sent() {
    let (old, node) = moved("", |old| create(old, "moved", 1, 0));
    let set = json!({"max_result_window": 20_000});
    let reset = json!({"max_result_window": null});
    let creation = json!({"settings": {"max_result_window": 20_000, "number_of_replicas": 0}});
    for (target, body, settings, status) in [
        ("/answered", &creation, "/answered/_settings", 200),
        ("/unanswered", &creation, "/unanswered/_settings", 504),
        ("/moved/_settings", &set, "/moved/_settings", 504),
    ] {
        undo_meanwhile(
            &old,
            &node,
            ("PUT", target, Some(body.clone())),
            ("PUT", settings, Some(reset.clone())),
            status,
        );
        eventually(LIMIT, settings, || {
            !old.node
                .must(200, "GET", settings, None)
                .to_string()
                .contains("max_result_window")
        });
    }
    let template = "/_index_template/t";
    undo_meanwhile(
        &old,
        &node,
        ("PUT", template, Some(json!({"index_patterns": ["t*"]}))),
        ("DELETE", template, None),
        504,
    );
    eventually(LIMIT, template, || {
        status_of(&old.node, "GET", template) == 404
    });
}

#[test]
fn ci_the_old_cluster_keeps_no_setting_or_template_that_is_undone_after_a_kill() {
    let (old, mut node) = moved("", |old| create(old, "moved", 1, 0));
    let set = json!({"max_result_window": 20_000});
    let reset = json!({"max_result_window": null});
    for (target, body, trace, undo, undo_body) in [
        (
            "/moved/_settings",
            set,
            "max_result_window",
            "PUT",
            Some(reset),
        ),
        (
            "/_index_template/t",
            json!({"index_patterns": ["t*"]}),
            "index_patterns",
            "DELETE",
            None,
        ),
    ] {
        let is_there = || {
            old.node
                .client()
                .json("GET", target, None)
                .unwrap()
                .1
                .to_string()
                .contains(trace)
        };
        let url = old.node.url();
        let (kill, killed) = mpsc::channel::<()>();
        let killed = Mutex::new(killed);
        old.intercept(move |request| {
            (request.method == "PUT" && request.target.split('?').next() == Some(target)).then(
                || {
                    Client::new(&url).unwrap().send(request).unwrap();
                    let _ = killed.lock().unwrap().recv_timeout(LIMIT);
                    (504, Value::Null)
                },
            )
        });
        node.must(200, "PUT", target, Some(&body));
        eventually(LIMIT, "the change has arrived", is_there);
        node.kill();
        drop(kill);
        old.intercept(|_| Some((503, Value::Null)));
        node.restart();
        node.must(200, undo, target, undo_body.as_ref());
        old.intercept(|_| None);
        eventually(LIMIT, target, || !is_there());
    }
}
