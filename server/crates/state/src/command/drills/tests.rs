//! A branch stays apart from real indices, and gives way to them.

use super::*;
use crate::command::tests::{cluster_with, create, facts, following, joined_as};
use crate::command::{AliasChange, Command, CreateIndex, UpdateAliases, UpdateDisks};
use crate::groups::Group;
use crate::resolve::{self, IndexNames, IndicesOptions, Purpose};
use crate::{DiskLevel, DiskPressure, FollowRule, IndexOrigin};
use tandem_common::settings::catalogue::MAX_SHARDS_PER_NODE;
use tandem_common::{IndexUuid, NodeId, PrimaryTerm, SeqNo};

fn run(state: &mut ClusterState, command: DrillCommand) -> Result<()> {
    Command::Drill(Box::new(command)).apply(state, &mut facts())
}

fn terms(prefix: &str) -> Terms {
    Terms {
        prefix: prefix.into(),
        pattern: "*".into(),
        ..Terms::default()
    }
}

fn new_index(state: &mut ClusterState, name: &str) -> Result<()> {
    Command::CreateIndex(create(name, 1, 0)).apply(state, &mut facts())
}

/// Returns a cluster with the index `orders`, which follows a group of all names.
fn follower() -> ClusterState {
    let mut state = cluster_with(&[
        joined_as("n1", 1),
        Command::CreateIndex(create("orders", 1, 0)),
    ]);
    let rule = Arc::new(FollowRule {
        pattern: "*".into(),
        ..FollowRule::default()
    });
    state.groups.insert(
        "all".into(),
        Arc::new(Group {
            name: "all".into(),
            rule,
            ..Group::default()
        }),
    );
    state
}

/// As [`follower`], with the branch `drill-orders`.
fn drilling() -> ClusterState {
    let mut state = follower();
    run(
        &mut state,
        DrillCommand::Begin("r".into(), "all".into(), terms("drill-")),
    )
    .unwrap();
    let uuid = IndexUuid("u-orders".into());
    let shards = vec![(NodeId("n1".into()), SeqNo(3))];
    let index = CreateIndex {
        origin: IndexOrigin::Branch {
            drill: "r".into(),
            uuid,
            shards,
        },
        ..create("drill-orders", 1, 0)
    };
    let branch = Branch {
        id: "r".into(),
        indices: vec![index],
        highest_op_term: PrimaryTerm(7),
        contents: Default::default(),
    };
    run(&mut state, DrillCommand::Branch(branch)).unwrap();
    run(&mut state, DrillCommand::Open("r".into())).unwrap();
    state
}

#[track_caller]
fn assert_ended(state: &ClusterState, ending: Ending) {
    assert_eq!(state.drills.all[0].phase, Phase::Ended(ending));
    assert!(!state.indices.values().any(|index| index.is_branch()));
}

#[test]
fn a_prefix_must_be_valid_and_free() {
    for prefix in ["", "ord", "orders", ".drill", "Drill-", "a*", "_a"] {
        assert!(
            run(
                &mut follower(),
                DrillCommand::Begin("r".into(), "all".into(), terms(prefix))
            )
            .is_err(),
            "{prefix}"
        );
    }
    assert!(
        run(
            &mut drilling(),
            DrillCommand::Begin("s".into(), "all".into(), terms("other-"))
        )
        .is_err()
    );
}

#[test]
fn only_a_wildcard_with_the_prefix_reaches_a_branch_and_no_group_covers_it() {
    let mut state = drilling();
    new_index(&mut state, "drill-new").unwrap();
    let options = IndicesOptions {
        expand_hidden: true,
        ..IndicesOptions::default()
    };
    for (pattern, count) in [
        ("*", 1),
        ("_all", 1),
        ("*orders", 1),
        ("d*", 0),
        ("drill-*", 2),
        ("drill-o*", 1),
        ("drill-new", 1),
    ] {
        let found = resolve::indices(
            &state,
            &IndexNames {
                names: vec![pattern.into()],
                options,
            },
            Purpose::Metadata,
        )
        .unwrap();
        assert_eq!(found.len(), count, "{pattern}");
    }
    assert_eq!(
        state
            .indices
            .values()
            .filter(|index| state.groups["all"].covers(index))
            .count(),
        1
    );
}

#[test]
fn neither_an_alias_nor_a_redirected_write_crosses_the_edge_of_a_branch() {
    let state = drilling();
    for (index, alias, is_allowed) in [
        ("drill-orders", "drill-a", true),
        ("drill-orders", "a", false),
        ("orders", "drill-a", false),
    ] {
        let add = AliasChange::Add {
            uuid: state.indices[index].uuid.clone(),
            alias: alias.into(),
            metadata: Default::default(),
        };
        let outcome = Command::UpdateAliases(UpdateAliases { changes: vec![add] })
            .apply(&mut state.clone(), &mut facts());
        assert_eq!(outcome.is_ok(), is_allowed, "{index} {alias}");
    }
    for (from, to, reached) in [
        ("drill-orders", "audit", Some("drill-audit")),
        ("drill-orders", "drill-audit", Some("drill-audit")),
        (
            "drill-orders",
            ".ds-logs-000001",
            Some(".ds-drill-logs-000001"),
        ),
        ("orders", "audit", Some("audit")),
        ("orders", "drill-orders", None),
    ] {
        assert_eq!(
            state.confine_write(from, to.into()).ok().as_deref(),
            reached,
            "{from} {to}"
        );
    }
}

#[test]
fn a_prefix_stays_reserved_until_its_report_is_deleted() {
    let mut state = drilling();
    assert!(run(&mut state, DrillCommand::Forget("r".into())).is_err());
    let ended = DrillCommand::End {
        id: "r".into(),
        ending: Ending::Ttl,
        detail: String::new(),
        observed: Observed::default(),
    };
    run(&mut state, ended).unwrap();
    assert_ended(&state, Ending::Ttl);
    assert!(
        new_index(&mut state, "drill-orders").is_err()
            && state
                .confine_write("drill-orders", "orders".into())
                .is_err()
    );
    run(&mut state, DrillCommand::Forget("r".into())).unwrap();
    new_index(&mut state, "drill-orders").unwrap();
    assert!(state.has_real_index("drill-orders"));
}

#[test]
fn a_follower_forwards_no_write_under_a_prefix_of_its_leader_unless_real_names_use_it() {
    let mut state = follower();
    Arc::make_mut(state.groups.get_mut("all").unwrap())
        .options
        .forward_writes = true;
    let note = |prefixes: &[&str]| {
        DrillCommand::NoteLeader(
            "all".into(),
            prefixes.iter().map(|one| (*one).to_owned()).collect(),
        )
    };
    run(&mut state, note(&["drill-", "ord"])).unwrap();
    for (name, is_taken) in [
        ("drill-orders", false),
        ("drill-new", false),
        (".ds-drill-a-000001", false),
        ("orders", true),
        ("ordeal", true),
    ] {
        assert_eq!(
            state.confine_write(name, "audit".into()).is_ok(),
            is_taken,
            "{name}"
        );
    }
    run(&mut state, note(&[])).unwrap();
    assert!(state.drills.is_empty() && state.refuse_former_branch("drill-new").is_ok());
}

#[test]
fn a_branch_gives_way_to_a_follower_of_its_name_to_a_full_disk_and_to_the_shard_limit() {
    let mut state = drilling();
    let index = CreateIndex {
        uuid: IndexUuid("real".into()),
        ..create("drill-orders", 1, 0)
    };
    Command::StartReplication(Box::new(following(
        index,
        "drill-orders",
        IndexUuid("l".into()),
    )))
    .apply(&mut state, &mut facts())
    .unwrap();
    assert_ended(&state, Ending::Collision);
    assert!(state.has_real_index("drill-orders"));
    // As after a promotion. The test application changes nothing until a person has deleted the
    // report.
    state.replications.clear();
    let delete = Command::DeleteIndex(DeleteIndex {
        uuids: vec![IndexUuid("real".into())],
    });
    let allowed = |mut state: ClusterState| {
        let written = state.refuse_former_branch("drill-orders");
        [
            written,
            new_index(&mut state, "drill-tomorrow"),
            delete.apply(&mut state, &mut facts()),
        ]
        .map(|outcome| outcome.is_ok())
    };
    assert_eq!(allowed(state.clone()), [false; 3]);
    run(&mut state, DrillCommand::Forget("r".into())).unwrap();
    assert_eq!(allowed(state), [true; 3]);

    let mut state = drilling();
    let disks = [(
        NodeId("n1".into()),
        DiskPressure {
            level: DiskLevel::High,
            free_per_mille: 80,
        },
    )]
    .into();
    Command::UpdateDisks(UpdateDisks { disks })
        .apply(&mut state, &mut facts())
        .unwrap();
    assert_ended(&state, Ending::Disk);

    let mut state = drilling();
    state.persistent.set(MAX_SHARDS_PER_NODE.key, "2");
    assert!(new_index(&mut state, "drill-new").is_err());
    new_index(&mut state, "users").unwrap();
    assert_ended(&state, Ending::ShardLimit);
}

#[test]
fn a_schedule_reports_its_obstacles_and_the_reports_are_bounded() {
    let mut state = follower();
    let schedule = Schedule {
        definition: serde_json::Value::Null,
        next_millis: 0,
        terms: terms("drill-"),
    };
    run(
        &mut state,
        DrillCommand::Schedule("all".into(), Some(schedule)),
    )
    .unwrap();
    Arc::make_mut(&mut state.drills)
        .schedules
        .get_mut("all")
        .unwrap()
        .terms
        .pattern = "narrower-*".into();
    for due_millis in 0..110 {
        let due = DrillCommand::Due {
            group: "all".into(),
            id: due_millis.to_string(),
            due_millis,
            next_millis: due_millis + 1,
        };
        run(&mut state, due).unwrap();
    }
    assert_ended(&state, Ending::Failure);
    assert_eq!(
        (state.drills.all.len(), state.drills.all[0].id.as_str()),
        (REPORTS_MAX, "10")
    );
}
