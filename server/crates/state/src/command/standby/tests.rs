//! Tests that carry definitions from one cluster state to another.

use super::super::lifecycle::{Expected, LifecycleCommand};
use super::super::security::SecurityCommand;
use super::super::tests::{cluster_with, create, facts, following, joined_as};
use super::super::{
    Command, DeleteScript, PutSearchPipeline, StartReplication, UpdateClusterSettings,
};
use crate::definitions::{Definitions, Mismatch};
use crate::groups::{Group, GroupOptions, Peer};
use crate::security::{self, ActionGroup, InternalUser, Role, SecurityDocument};
use crate::{ClusterState, FollowRule, UseRoles};
use serde_json::{Value, json};
use std::sync::Arc;
use tandem_common::settings::catalogue::STANDBY_ALLOWED_CLUSTERS;
use tandem_common::{IndexUuid, Result, Settings};

fn group() -> Group {
    let roles = Some(UseRoles {
        leader: "reads".into(),
        follower: "writes".into(),
    });
    let rule = FollowRule {
        leader_alias: "east".into(),
        pattern: "shop-*".into(),
        saved_objects: true,
        roles,
        ..FollowRule::default()
    };
    let options = GroupOptions {
        standby: true,
        ..GroupOptions::default()
    };
    let peer = Peer {
        uuid: "e".into(),
        name: "east".into(),
    };
    Group {
        name: "shop".into(),
        rule: Arc::new(rule),
        options,
        peer,
        ..Group::default()
    }
}

fn users(names: &[&str], hash: &str) -> Option<Arc<SecurityDocument>> {
    let user = InternalUser {
        hash: hash.into(),
        ..InternalUser::default()
    };
    Some(Arc::new(SecurityDocument {
        users: names
            .iter()
            .map(|name| ((*name).to_owned(), user.clone()))
            .collect(),
        ..Default::default()
    }))
}

/// A leader and its standby, both with the index `shop-a`.
fn pair() -> (ClusterState, ClusterState) {
    let mut east = cluster_with(&[
        joined_as("n1", 1),
        Command::CreateIndex(create("shop-a", 1, 0)),
    ]);
    east.groups
        .insert("shop".into(), Arc::new(group().for_leader(Peer::default())));
    let mut index = create("shop-a", 1, 0);
    (index.uuid, index.creation_date) = (IndexUuid("follower".into()), 999);
    let start = StartReplication {
        leader_cluster: "e".into(),
        ..following(index, "shop-a", east.indices["shop-a"].uuid.clone())
    };
    let mut west = cluster_with(&[
        joined_as("n1", 1),
        Command::StartReplication(Box::new(start)),
    ]);
    west.groups.insert("shop".into(), Arc::new(group()));
    west.persistent.set(STANDBY_ALLOWED_CLUSTERS.key, "east");
    (east, west)
}

fn of(state: &ClusterState) -> Definitions {
    Definitions::of(state, &state.groups["shop"])
}

fn carry(there: &Definitions, west: &mut ClusterState) -> Result<()> {
    let changes: Vec<_> = there
        .differences(&of(west))
        .iter()
        .map(|one| there.change(&one.kind, &one.name))
        .collect();
    super::take(west, &mut facts(), "shop", &changes, false)
}

fn settings(persistent: &Value) -> Command {
    let persistent = Settings::from_json(persistent).unwrap();
    Command::UpdateClusterSettings(UpdateClusterSettings {
        persistent,
        transient: Settings::new(),
    })
}

#[test]
fn a_standby_gets_the_definitions_of_its_leader_and_loses_its_own() {
    let (mut east, mut west) = pair();
    let before = east.clone();
    assert!(!Definitions::may_differ(&east, &before));
    let policy = LifecycleCommand::PutPolicy {
        id: "p".into(),
        definition: json!({}),
        user: None,
        expected: Expected::Absent,
    };
    let attach = LifecycleCommand::Attach {
        indices: vec![east.indices["shop-a"].uuid.clone()],
        policy: "p".into(),
        user: None,
        is_inherited: false,
    };
    let pipeline = Command::PutSearchPipeline(PutSearchPipeline {
        id: "s".into(),
        definition: json!({}),
    });
    let some_settings =
        settings(&json!({"search.max_buckets": 7, "cluster.routing.allocation.enable": "none"}));
    for command in [
        Command::Lifecycle(Box::new(policy)),
        Command::Lifecycle(Box::new(attach)),
        pipeline,
        some_settings,
    ] {
        let before = east.clone();
        command.apply(&mut east, &mut facts()).unwrap();
        assert!(
            command.carried_definitions(&before).is_some()
                && Definitions::may_differ(&east, &before),
            "{command:?}"
        );
    }
    west.ingest_pipelines
        .insert("own".into(), Arc::new(json!({})));
    let differences = of(&east)
        .without_contents()
        .differences(&of(&west).without_contents());
    assert_eq!(
        differences
            .iter()
            .map(|one| (one.to_string(), one.mismatch))
            .collect::<Vec<_>>(),
        [
            (
                "index_lifecycle [shop-a/u-shop-a]".to_owned(),
                Mismatch::Changed
            ),
            ("ingest_pipeline [own]".to_owned(), Mismatch::Extra),
            ("policy [p]".to_owned(), Mismatch::Missing),
            ("search_pipeline [s]".to_owned(), Mismatch::Missing),
            ("setting [search.max_buckets]".to_owned(), Mismatch::Missing),
        ]
    );
    carry(&of(&east), &mut west).unwrap();
    assert_eq!(of(&west).digests(), of(&east).digests());
    assert_eq!(
        (
            west.indices["shop-a"].creation_date,
            west.lifecycle.next_seq_no
        ),
        (1, east.lifecycle.next_seq_no)
    );
    assert_eq!(
        west.persistent.text("cluster.routing.allocation.enable"),
        None
    );
}

#[test]
fn a_standby_keeps_its_administrator_and_the_roles_that_it_follows_under() {
    let (mut east, mut west) = pair();
    (east.security, west.security) = (
        users(&["admin", "app"], "secret-east"),
        users(&["admin", "local"], "secret-west"),
    );
    let document = Arc::make_mut(west.security.as_mut().unwrap());
    for (role, group) in [("writes", "needed"), ("other", "unneeded")] {
        document.roles.insert(
            role.into(),
            Role {
                cluster_permissions: vec![group.into()],
                ..Role::default()
            },
        );
        document
            .action_groups
            .insert(group.into(), ActionGroup::default());
    }
    let there = of(&east);
    assert!(
        !format!("{there:?}").contains("secret")
            && !serde_json::to_string(&there.clone().without_contents())
                .unwrap()
                .contains("secret")
    );
    carry(&there, &mut west).unwrap();
    let document = west.security.as_ref().unwrap();
    let hashes: Vec<_> = document
        .users
        .iter()
        .map(|(name, user)| (name.as_str(), user.hash.as_str()))
        .collect();
    assert_eq!(hashes, [("admin", "secret-west"), ("app", "secret-east")]);
    assert!(
        document.admits_own_administrator
            && document.users["admin"]
                .roles
                .contains(&"all_access".to_owned())
    );
    assert_eq!(
        Vec::from_iter(document.roles.keys().chain(document.action_groups.keys())),
        ["writes", "needed"]
    );
}

#[test]
fn a_standby_refuses_to_change_what_is_carried_and_nothing_else() {
    let (_, mut west) = pair();
    west.security = users(&["admin"], "h");
    west.persistent.set("search.max_buckets", "7");
    let user = |name: &str, entry| {
        let changes = vec![security::Change::User(name.into(), entry)];
        Command::Security(Box::new(SecurityCommand::Change {
            version: 0,
            changes,
        }))
    };
    for (command, status) in [
        (Command::DeleteScript(DeleteScript { id: "s".into() }), 403),
        (Command::CreateIndex(create(".kibana_1", 1, 0)), 403),
        (Command::CreateIndex(create("local", 1, 0)), 200),
        (
            Command::Lifecycle(Box::new(LifecycleCommand::Detach(vec![IndexUuid(
                "follower".into(),
            )]))),
            403,
        ),
        (settings(&json!({"search.*": null})), 403),
        (
            settings(&json!({"search.max_buckets": 7, "cluster.remote.east.seeds": "a:1"})),
            200,
        ),
        (user("app", Some(InternalUser::default())), 403),
        (user("admin", Some(InternalUser::default())), 200),
        (user("admin", None), 400),
    ] {
        assert_eq!(
            command
                .apply(&mut west.clone(), &mut facts())
                .map_or_else(|error| error.status(), |()| 200),
            status,
            "{command:?}"
        );
    }
}

#[test]
fn a_copy_of_a_file_stays_while_an_index_names_it_and_nothing_is_taken_without_consent() {
    let (east, mut west) = pair();
    let index = Arc::make_mut(west.indices.get_mut("shop-a").unwrap());
    Arc::make_mut(&mut index.settings).set("index.analysis.filter.f.synonyms_path", "named");
    let mut there = of(&east);
    there.set_files(
        ["named", "other"]
            .map(|path| (path.to_owned(), Arc::from("a, b")))
            .into(),
    );
    carry(&there, &mut west).unwrap();
    carry(&of(&east), &mut west).unwrap();
    assert_eq!(Vec::from_iter(west.analysis_files.copies.keys()), ["named"]);
    west.persistent.set(STANDBY_ALLOWED_CLUSTERS.key, "*");
    assert_eq!(carry(&there, &mut west).unwrap_err().status(), 403);
}
