//! Tests of a cluster service on one node.

use super::*;
use std::path::Path;
use std::time::Duration;
use tandem_common::SessionId;
use tandem_common::env::net;
use tandem_state::FEATURE_LEVEL;
use tandem_state::command::{Command, NodeJoined, UpdateClusterSettings};

fn config(folder: &Path) -> ClusterConfig {
    let node = DiscoveryNode {
        id: NodeId("n1".into()),
        name: "one".into(),
        session: SessionId::random(),
        transport_address: "127.0.0.1:9300".into(),
        http_address: "127.0.0.1:9200".into(),
        roles: vec!["cluster_manager".into(), "data".into()],
        attributes: Default::default(),
        feature_level: FEATURE_LEVEL,
    };
    let discovery = DiscoveryConfig {
        alone: true,
        ..DiscoveryConfig::default()
    };
    ClusterConfig {
        cluster_name: "c".into(),
        node,
        folder: folder.to_owned(),
        discovery,
        settings: Settings::new(),
    }
}

fn set(key: &str, value: &str) -> Command {
    let mut persistent = Settings::new();
    persistent.set(key, value);
    Command::UpdateClusterSettings(UpdateClusterSettings {
        persistent,
        transient: Settings::new(),
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restart_keeps_every_committed_change() {
    let folder = tempfile::tempdir().unwrap();
    let tasks = Tasks::new();
    let service = ClusterService::start(config(folder.path()), &tasks)
        .await
        .unwrap();
    let context = Context::background(Action("t"));
    for n in 0..50 {
        service
            .submit(&context, set("a.b", &n.to_string()))
            .await
            .unwrap();
    }
    let uuid = service.state().cluster_uuid.clone();
    service.stop().await;
    tasks.stop(Duration::from_secs(5)).await;

    let tasks = Tasks::new();
    let service = ClusterService::start(config(folder.path()), &tasks)
        .await
        .unwrap();
    assert_eq!(service.state().persistent.text("a.b"), Some("49"));
    assert_eq!(service.state().cluster_uuid, uuid);
    service.stop().await;
    tasks.stop(Duration::from_secs(5)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_is_too_old_is_refused_with_the_way_out() {
    let folder = tempfile::tempdir().unwrap();
    let tasks = Tasks::new();
    let service = ClusterService::start(config(folder.path()), &tasks)
        .await
        .unwrap();
    let context = Context::background(Action("t"));
    let cluster_uuid = service.state().cluster_uuid.clone();
    let old = DiscoveryNode {
        id: NodeId("n2".into()),
        feature_level: 12,
        ..service.local_node().clone()
    };
    let join = wire::JoinRequest {
        node: to_bytes(&old).unwrap(),
        ..service.join_request().unwrap()
    };
    let append = wire::RaftRequest {
        target: service.node.id.raft_id(),
        cluster_uuid,
        feature_level: 12,
        ..Default::default()
    };
    for refusal in [
        service.answer_join(&context, join).await.unwrap_err(),
        service.answer_raft(&context, append).await.unwrap_err(),
    ] {
        assert!(refusal.to_string().contains("to 0.13 first"), "{refusal}");
    }
    service.stop().await;
    tasks.stop(Duration::from_secs(5)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_old_stored_level_is_raised_before_a_node_is_a_member_even_if_another_stays_away() {
    let folder = tempfile::tempdir().unwrap();
    let tasks = Tasks::new();
    let mut old = config(folder.path());
    old.node.feature_level = 10;
    let service = ClusterService::open(old.clone(), &tasks).await.unwrap();
    // Fault detection waits long for a node that accepts connections, so this one stays in the
    // stored state.
    let silent = net::listen(([127, 0, 0, 1], 0).into()).await.unwrap();
    let transport_address = silent.local_addr().unwrap().to_string();
    let absent = DiscoveryNode {
        id: NodeId("n2".into()),
        transport_address,
        ..old.node.clone()
    };
    for node in [old.node, absent] {
        let cluster_name = "c".to_owned();
        let cluster_uuid_if_new = "u".to_owned();
        let joined = NodeJoined {
            node,
            cluster_name,
            cluster_uuid_if_new,
            full_restart: false,
            incarnation: None,
            new_identity: None,
        };
        service
            .submit(
                &Context::background(Action("t")),
                Command::NodeJoined(joined),
            )
            .await
            .unwrap();
    }
    assert_eq!(
        (service.state().feature_level, service.is_member()),
        (10, false)
    );
    service.stop().await;
    tasks.stop(Duration::from_secs(5)).await;
    drop(silent);

    let tasks = Tasks::new();
    let service = ClusterService::start(config(folder.path()), &tasks)
        .await
        .unwrap();
    assert_eq!(
        (service.state().feature_level, service.state().nodes.len()),
        (FEATURE_LEVEL, 1)
    );
    service.stop().await;
    tasks.stop(Duration::from_secs(5)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_replaces_the_log_entries_that_it_covers() {
    let folder = tempfile::tempdir().unwrap();
    let tasks = Tasks::new();
    let service = ClusterService::start(config(folder.path()), &tasks)
        .await
        .unwrap();
    let context = Context::background(Action("t"));
    for n in 0..1_300 {
        service
            .submit(&context, set("a.b", &n.to_string()))
            .await
            .unwrap();
    }
    service.stop().await;
    tasks.stop(Duration::from_secs(5)).await;
    assert!(tandem_common::env::fs::exists(
        &folder.path().join("snapshot.json")
    ));

    let tasks = Tasks::new();
    let service = ClusterService::start(config(folder.path()), &tasks)
        .await
        .unwrap();
    assert_eq!(service.state().persistent.text("a.b"), Some("1299"));
    service.stop().await;
    tasks.stop(Duration::from_secs(5)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_state_can_be_read_while_a_publication_waits_for_a_watcher() {
    let folder = tempfile::tempdir().unwrap();
    let tasks = Tasks::new();
    let service = ClusterService::start(config(folder.path()), &tasks)
        .await
        .unwrap();
    let reader = service.clone();
    let states = service.watch();
    let (borrowed, is_borrowed) = tokio::sync::oneshot::channel();
    let (read, has_read) = std::sync::mpsc::channel();
    let watcher = tandem_common::blocking::run(move || {
        let _held = states.borrow();
        borrowed.send(()).unwrap();
        Ok(has_read.recv_timeout(Duration::from_secs(20)).is_ok())
    });
    let reads = move || {
        // Nothing shows that the publication has begun to wait, so the reads last far longer than a
        // commit.
        let end = clock::now() + Duration::from_secs(1);
        while clock::now() < end {
            drop(reader.state());
        }
        Ok(read.send(()).is_ok())
    };
    let others = async {
        is_borrowed.await.unwrap();
        let context = Context::background(Action("t"));
        tokio::join!(biased; tandem_common::blocking::run(reads), service.submit(&context, set("a.b", "1"))).1
    };
    let (has_read, changed) = tokio::join!(watcher, others);
    assert!(has_read.unwrap() && changed.is_ok());
    service.stop().await;
    tasks.stop(Duration::from_secs(5)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_managers_configuration_applies_unless_a_cluster_setting_overrides_it() {
    const KEY: &str = "cluster.routing.allocation.enable";
    let folder = tempfile::tempdir().unwrap();
    let tasks = Tasks::new();
    let mut config = config(folder.path());
    config.settings.set(KEY, "primaries");
    config.settings.set("path.data", "elsewhere");
    let service = ClusterService::start(config.clone(), &tasks).await.unwrap();
    let context = Context::with_timeout(
        tandem_common::Subject::Node,
        Action("t"),
        Duration::from_secs(30),
    );
    let is = |value: &'static str| {
        move |state: &ClusterState| {
            (state.effective_settings().text(KEY) == Some(value)).then_some(())
        }
    };
    service.wait_for(&context, is("primaries")).await.unwrap();
    assert_eq!(service.state().configured.iter().count(), 1);
    service.submit(&context, set(KEY, "none")).await.unwrap();
    service.wait_for(&context, is("none")).await.unwrap();
    service.stop().await;
    tasks.stop(Duration::from_secs(5)).await;

    config.settings.set(KEY, "never");
    assert!(matches!(
        ClusterService::open(config, &Tasks::new()).await,
        Err(Error::Settings { .. } | Error::IllegalArgument { .. })
    ));
}
