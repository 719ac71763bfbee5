//! Tests that take a delayed group through consistent points, releases and promotions.

use super::super::groups::{GroupCommand, NewPoint, NotePoint, OpenedIndex, PromoteGroup};
use super::super::tests::{cluster_with, create, facts, following, joined_as, start_all};
use super::super::{Command, CreateIndex, StartReplication};
use super::*;
use crate::delay::LeaderFork;
use crate::groups::{Group, GroupOptions, IndexPosition};
use crate::{
    AliasMetadata, FollowRule, IndexMetadata, IndexOrigin, LeaderVersions, ReplicationState,
};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::{HistoryId, PrimaryTerm, SeqNo};
use tandem_mapping::{Mapping, MappingRules};

/// The follower of group "g", with a delay of 2 s.
struct West(ClusterState);

fn uuid(text: &str) -> IndexUuid {
    IndexUuid(text.into())
}

impl West {
    /// Follows the leader index "shop" with UUID "l1", and stores consistent point 1 at sequence
    /// number 3.
    fn new() -> West {
        let mut west = West(cluster_with(&[joined_as("n1", 1)]));
        let rule = FollowRule {
            leader_alias: "east".into(),
            pattern: "shop*".into(),
            ..FollowRule::default()
        };
        let options = GroupOptions {
            apply_delay: Duration::from_secs(2),
            ..GroupOptions::default()
        };
        west.0.groups.insert(
            "g".into(),
            Arc::new(Group {
                name: "g".into(),
                rule: Arc::new(rule),
                options,
                ..Group::default()
            }),
        );
        west.follow("shop", "l1");
        west.note(&[("l1", 3, 1)], &[]);
        west
    }

    fn apply(&mut self, command: Command) -> Result<()> {
        command.apply(&mut self.0, &mut facts())
    }

    fn follow(&mut self, name: &str, leader: &str) {
        let origin = IndexOrigin::Leader {
            alias: "east".into(),
            index: "shop".into(),
            uuid: uuid(leader),
        };
        let mut index = CreateIndex {
            origin,
            ..create(name, 1, 0)
        };
        index.settings.set("index.provided_name", "shop");
        index.mapping.version = 1;
        index.aliases.insert("a1".into(), AliasMetadata::default());
        let taken_over = LeaderVersions {
            settings: 1,
            aliases: 1,
        };
        let start = StartReplication {
            leader_cluster: "east".into(),
            taken_over,
            ..following(index, "shop", uuid(leader))
        };
        self.apply(Command::StartReplication(Box::new(start)))
            .unwrap();
        start_all(&mut self.0, name);
    }

    /// Returns leader metadata whose mapping, settings and aliases all have this version.
    fn leader(&self, leader: &str, version: u64) -> Arc<IndexMetadata> {
        let mut index = IndexMetadata::clone(self.0.indices.values().next().unwrap());
        let mut mapping = Mapping::default();
        mapping.version = version;
        (
            index.uuid,
            index.mapping,
            index.settings_version,
            index.aliases_version,
        ) = (uuid(leader), Arc::new(mapping), version, version);
        Arc::make_mut(&mut index.settings).set("index.priority", version.to_string());
        index.aliases = [(format!("a{version}"), AliasMetadata::default())].into();
        Arc::new(index)
    }

    /// Stores a common consistent point one second after the previous one. `changed` has (leader
    /// UUID, sequence number, metadata version).
    fn note(&mut self, changed: &[(&str, i64, u64)], gone: &[&str]) {
        let mut point = NewPoint {
            elapsed_millis: 1000,
            gone: gone.iter().map(|leader| uuid(leader)).collect(),
            ..NewPoint::default()
        };
        for (leader, seq_no, version) in changed.iter().copied() {
            let versions = LeaderVersions {
                settings: version,
                aliases: version,
            };
            let position = IndexPosition {
                name: "shop".into(),
                checkpoints: vec![SeqNo(seq_no)],
                versions,
                mapping_version: version,
                ..Default::default()
            };
            point.changed.insert(uuid(leader), position);
            point.metadata.push(self.leader(leader, version));
        }
        let epoch = self.0.groups["g"].epoch;
        let after = self.0.groups["g"].points.last_id;
        let note = NotePoint {
            group: "g".into(),
            epoch,
            after,
            point: Some(point),
            common: Some(after + 1),
            ..NotePoint::default()
        };
        self.apply(Command::Group(Box::new(GroupCommand::NotePoint(note))))
            .unwrap();
    }

    fn release(&mut self, point: Option<u64>, deleted: &[&str]) -> Result<()> {
        let deleted = deleted.iter().map(|follower| uuid(follower)).collect();
        let release = ReleasePoint {
            group: "g".into(),
            epoch: self.0.groups["g"].epoch,
            point,
            deleted,
            highest_op_terms: Default::default(),
        };
        self.apply(Command::Delay(Box::new(DelayCommand::ReleasePoint(
            release,
        ))))
    }

    fn promote(&mut self, followers: &[&str], way_back: Option<PromotionTarget>) -> Result<()> {
        let indices = followers
            .iter()
            .map(|follower| OpenedIndex {
                uuid: uuid(follower),
                highest_op_term: PrimaryTerm(1),
            })
            .collect();
        let epoch = self.0.groups["g"].epoch;
        let promote = PromoteGroup {
            removed: Vec::new(),
            cost: None,
            group: "g".into(),
            epoch,
            indices,
            whole: true,
            way_back,
        };
        self.apply(Command::Group(Box::new(GroupCommand::Promote(promote))))
    }

    /// Returns the ceiling, the mapping version and the aliases of an index.
    fn shows(&self, name: &str) -> (Option<i64>, u64, Vec<&str>) {
        let index = &self.0.indices[name];
        (
            self.0.ceiling(index, 0).map(|ceiling| ceiling.0),
            index.mapping.version,
            index.aliases.keys().map(String::as_str).collect(),
        )
    }
}

fn back_to(point: u64, follower: &str, seq_no: i64) -> Option<PromotionTarget> {
    Some(PromotionTarget {
        point: Some(point),
        partial: false,
        cut_points: [(uuid(follower), vec![Some(SeqNo(seq_no))])].into(),
    })
}

#[test]
fn a_point_is_released_with_its_metadata_and_not_before_it_is_due() {
    let mut west = West::new();
    west.note(&[("l1", 5, 2)], &[]);
    west.note(&[("l1", 9, 3)], &[]);
    assert_eq!(west.shows("shop"), (Some(-1), 1, vec!["a1"]));
    assert_eq!(
        west.0.received_versions(&west.0.replications["shop"]),
        (
            3,
            LeaderVersions {
                settings: 3,
                aliases: 3
            }
        )
    );
    assert!(west.release(Some(2), &[]).is_err() && west.release(None, &[]).is_err());
    west.note(&[], &[]);
    west.release(Some(2), &[]).unwrap();
    assert_eq!(west.shows("shop"), (Some(5), 2, vec!["a2"]));
    assert_eq!(
        west.0.indices["shop"].settings.text("index.priority"),
        Some("2")
    );
    assert!(west.release(Some(2), &[]).is_err());
}

#[test]
fn a_paused_group_releases_nothing_even_if_it_is_due() {
    let mut west = West::new();
    west.note(&[], &[]);
    west.note(&[], &[]);
    Arc::make_mut(&mut west.0.group_mut("g").unwrap().rule).paused = true;
    assert!(west.release(Some(1), &[]).is_err());
    Arc::make_mut(&mut west.0.group_mut("g").unwrap().rule).paused = false;
    west.release(Some(1), &[]).unwrap();
}

#[test]
fn a_journal_keeps_only_the_versions_of_points_and_the_newest() {
    let mut west = West::new();
    for version in 2..50 {
        let note = NoteMetadata {
            follower: uuid("u-shop"),
            leader: west.leader("l1", version),
        };
        west.apply(Command::Delay(Box::new(DelayCommand::NoteMetadata(note))))
            .unwrap();
    }
    west.note(&[("l1", 5, 20)], &[]);
    let versions: Vec<u64> = west.0.delays.journals[&uuid("u-shop")]
        .metadata
        .iter()
        .map(|leader| leader.mapping.version)
        .collect();
    assert_eq!(versions, [1, 20, 49]);
}

#[test]
fn without_a_delay_everything_is_released() {
    let mut west = West::new();
    west.note(&[("l1", 5, 2)], &[]);
    west.0.group_mut("g").unwrap().options.apply_delay = Duration::ZERO;
    assert_eq!(
        west.shows("shop").0,
        Some(-1),
        "not before the mapping is applied"
    );
    west.release(None, &[]).unwrap();
    assert_eq!(west.shows("shop"), (None, 2, vec!["a2"]));
}

/// Returns a follower whose leader index was deleted and recreated in consistent point 2.
fn recreated() -> West {
    let mut west = West::new();
    west.note(&[("l2", 0, 1)], &["l1"]);
    west.follow(".held-l2", "l2");
    west.note(&[], &[]);
    assert!(west.0.indices[".held-l2"].is_hidden());
    assert_eq!(west.shows(".held-l2"), (Some(-1), 1, vec![]));
    west
}

#[test]
fn a_recreated_index_gets_its_name_when_the_deletion_is_released() {
    let mut west = recreated();
    west.note(&[], &[]);
    west.release(Some(2), &["u-shop"]).unwrap();
    let index = &west.0.indices["shop"];
    assert!(
        index.uuid == uuid("u-.held-l2")
            && !index.is_hidden()
            && west.0.routing[&index.uuid].index == "shop"
    );
    assert_eq!(west.shows("shop"), (Some(0), 1, vec!["a1"]));
    assert_eq!(
        (
            west.0.indices.len(),
            west.0.replications.len(),
            west.0.delays.journals.len()
        ),
        (1, 1, 1)
    );
}

#[test]
fn a_promotion_to_a_point_records_the_cut_and_leaves_later_indices_paused() {
    let mut west = recreated();
    west.promote(&["u-shop"], back_to(1, "u-shop", 3)).unwrap();
    assert_eq!(
        west.0.cut(&west.0.indices["shop"], 0).map(|cut| cut.seq_no),
        Some(SeqNo(3))
    );
    assert_eq!(west.shows("shop"), (None, 1, vec!["a1"]));
    assert_eq!(
        (
            west.0.replications[".held-l2"].state,
            west.shows(".held-l2").0
        ),
        (ReplicationState::Paused, Some(-1))
    );
}

#[test]
fn a_promotion_without_a_target_gives_the_name_to_the_newer_index_and_deletes_nothing() {
    let mut west = recreated();
    west.promote(&["u-shop", "u-.held-l2"], None).unwrap();
    assert_eq!(
        (
            &west.0.indices["shop"].uuid,
            &west.0.indices[".held-l1"].uuid
        ),
        (&uuid("u-.held-l2"), &uuid("u-shop"))
    );
    assert_eq!(
        (west.shows("shop"), west.shows(".held-l1")),
        ((None, 1, vec!["a1"]), (None, 1, vec![]))
    );
    assert!(west.0.delays.journals.is_empty() && west.0.delays.cuts.is_empty());
}

#[test]
fn a_new_identity_gives_the_name_to_the_newer_index_and_deletes_nothing() {
    let mut west = recreated();
    super::super::identity::take_identity(&mut west.0, "copy", &mut facts());
    assert_eq!(
        (
            &west.0.indices["shop"].uuid,
            &west.0.indices[".held-l1"].uuid
        ),
        (&uuid("u-.held-l2"), &uuid("u-shop"))
    );
    assert_eq!(
        (west.shows("shop"), west.shows(".held-l1")),
        ((None, 1, vec!["a1"]), (None, 1, vec![]))
    );
    assert!(!west.0.indices["shop"].is_hidden() && west.0.delays.journals.is_empty());
}

#[test]
fn a_promotion_has_the_metadata_of_its_point_and_fails_once_a_release_has_passed_it() {
    let mut west = West::new();
    for (seq_no, version) in [(5, 2), (7, 3), (9, 4)] {
        west.note(&[("l1", seq_no, version)], &[]);
    }
    west.release(Some(2), &[]).unwrap();
    assert!(west.promote(&["u-shop"], back_to(1, "u-shop", 3)).is_err());
    assert!(west.promote(&["u-shop"], back_to(3, "u-shop", 4)).is_err());
    west.promote(&["u-shop"], back_to(3, "u-shop", 7)).unwrap();
    assert_eq!(west.shows("shop"), (None, 3, vec!["a3"]));
}

/// Returns the command by which "shop" follows a fork after `position`.
fn cross(west: &West, position: i64, leader: Arc<IndexMetadata>) -> Command {
    let left = HistoryId("old".into());
    let history = HistoryId("new".into());
    let fork = LeaderFork {
        shard: 0,
        seq_no: SeqNo(position),
        parents: vec![(left.clone(), SeqNo(position))],
        left,
        history,
    };
    let command = CrossFork {
        follower: uuid("u-shop"),
        epoch: west.0.replications["shop"].epoch,
        fork,
        leader,
    };
    Command::Delay(Box::new(DelayCommand::CrossFork(command)))
}

fn kept(west: &West) -> Vec<(u64, bool)> {
    west.0.groups["g"]
        .points
        .kept
        .iter()
        .map(|point| (point.id, point.gap_from_millis.is_some()))
        .collect()
}

#[test]
fn a_fork_drops_the_points_beyond_it_and_is_refused_once_one_of_them_is_released() {
    let mut west = West::new();
    for seq_no in [5, 7, 9] {
        west.note(&[("l1", seq_no, 1)], &[]);
    }
    west.release(Some(2), &[]).unwrap();
    let before = west.0.clone();
    assert!(west.apply(cross(&west, 4, west.leader("l1", 2))).is_err());
    assert_eq!(west.0, before);
    west.apply(cross(&west, 8, west.leader("l1", 2))).unwrap();
    assert_eq!(
        (kept(&west), west.0.groups["g"].points.common),
        (vec![(2, false), (3, true)], Some(3))
    );
    assert_eq!(
        (
            west.shows("shop").0,
            west.0
                .leader_fork(&uuid("u-shop"), 0)
                .map(|fork| fork.seq_no)
        ),
        (Some(5), Some(SeqNo(8)))
    );
    assert!(
        west.0.indices["shop"].shards[0].primary_term
            > before.indices["shop"].shards[0].primary_term
    );
    assert!(west.0.groups["g"].epoch > before.groups["g"].epoch);
}

#[test]
fn a_fork_drops_the_mappings_that_the_leader_gave_up_whatever_their_version() {
    let with_field = |west: &West, field_type: &str, settings_version| {
        let body = serde_json::json!({"properties": {"price": {"type": field_type}}});
        let mapping = Arc::new(
            west.leader("l1", 1)
                .mapping
                .merge(&body, &MappingRules::default())
                .unwrap(),
        );
        Arc::new(IndexMetadata {
            mapping,
            settings_version,
            ..IndexMetadata::clone(&west.leader("l1", 2))
        })
    };
    let held = |west: &West| {
        west.0.delays.journals[&uuid("u-shop")]
            .metadata
            .last()
            .unwrap()
            .mapping
            .clone()
    };
    for is_released in [false, true] {
        let mut west = West::new();
        let abandoned = with_field(&west, "long", 2);
        let forked = with_field(&west, "float", 3);
        west.apply(Command::Delay(Box::new(DelayCommand::NoteMetadata(
            NoteMetadata {
                follower: uuid("u-shop"),
                leader: abandoned,
            },
        ))))
        .unwrap();
        (0..3).for_each(|_| west.note(&[("l1", 3, 2)], &[]));
        if is_released {
            west.release(Some(2), &[]).unwrap();
            assert!(west.apply(cross(&west, 3, forked)).is_err());
            continue;
        }
        west.apply(cross(&west, 3, Arc::clone(&forked))).unwrap();
        assert_eq!(
            (kept(&west), held(&west)),
            (vec![(1, true)], Arc::clone(&forked.mapping))
        );
        assert_eq!(west.0.delays.journals[&uuid("u-shop")].metadata.len(), 2);
    }
}
