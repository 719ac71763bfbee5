//! Two clusters and a witness, the links between them, and what their clients have been promised.

use crate::group::synchronous;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::settings::catalogue::{DELETE_WITH_LEADER, MAY_HOLD_WRITES};
use tandem_common::{IndexUuid, NodeId, Result, SessionId, Settings};
use tandem_state::command::groups::GroupCommand;
use tandem_state::command::snapshots::SnapshotCommand;
use tandem_state::command::{Command, Facts, NodeJoined};
use tandem_state::groups::{Group, GroupOptions, Peer};
use tandem_state::snapshots::RepositoryMetadata;
use tandem_state::{ClusterState, DiscoveryNode, FEATURE_LEVEL, FollowRule, IndexMetadata};

/// The position of a cluster in [`World::sites`].
pub(super) type Site = usize;
pub(super) const PAIR: [Site; 2] = [0, 1];
pub(super) const WITNESS: Site = 2;
pub(super) const NAMES: [&str; 3] = ["east", "west", "witness"];
pub(super) const GROUP: &str = "standby";
pub(super) const ALIAS: &str = "current";
pub(super) const FALLBACK_TIMEOUT: Duration = Duration::from_secs(5);
/// The wall clock stands still.
pub(super) const NOW_MILLIS: i64 = 1_000;

pub(super) fn other(site: Site) -> Site {
    1 - site
}

pub(super) fn identity(site: Site) -> Peer {
    Peer {
        uuid: format!("{}-uuid", NAMES[site]),
        name: NAMES[site].to_owned(),
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Setup {
    pub(super) acknowledgement: Acknowledgement,
    pub(super) guard: Guard,
}

/// What stops a former leader, besides the writes that wait for its follower.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Guard {
    None,
    /// The option `refuse_writes_if_replaced`.
    AsksStandby,
    Witness,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Acknowledgement {
    Asynchronous,
    Strict,
    FallsBack,
    /// Strict, but for the index `b`.
    Mixed,
}

#[derive(Clone, Copy, Debug, PartialEq, Hash)]
pub(super) enum Network {
    Whole,
    /// The two clusters reach only the witness.
    Split,
    /// To the others, this is the same as being down.
    Isolated(Site),
}

/// A call that commits something in the other cluster.
#[derive(Clone, Debug)]
pub(super) enum Message {
    Commit(Box<GroupCommand>),
    GiveUp {
        leader_index: IndexUuid,
        follower_index: String,
    },
}

/// That a former leader acknowledges no write, because its follower was promoted while writes
/// waited for it without a limit.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Promise {
    Index {
        former: IndexUuid,
        promoted: IndexUuid,
    },
    /// Nor to an index that this site makes afterwards.
    Site(Site),
}

#[derive(Clone)]
pub(super) struct World {
    pub(super) sites: [ClusterState; 3],
    pub(super) network: Network,
    /// The epoch in which each cluster has a leader lease that has not expired.
    pub(super) leases: [Option<u64>; 2],
    /// The writes that each index has.
    pub(super) documents: BTreeMap<IndexUuid, BTreeSet<u32>>,
    /// The index name of each acknowledged write that nobody has deleted or agreed to lose, and the
    /// site that answers for it.
    pub(super) acknowledged: BTreeMap<u32, (String, Site)>,
    pub(super) writes: u32,
    pub(super) promises: BTreeSet<Promise>,
    /// Whether an operator has forced a second leader.
    pub(super) is_forced: bool,
    /// Whether only the network and the clients have acted, so that the pair has to heal by itself.
    pub(super) needs_no_operator: bool,
    pub(super) loses_next_message: bool,
    /// The lost message, which may still arrive, and its receiver.
    pub(super) late_message: Option<(Site, Message)>,
    /// The confirmation that each follower sends with its next poll.
    pub(super) confirmations: [Option<GroupCommand>; 2],
    /// How many indices of each name each site has made.
    pub(super) generations: BTreeMap<(Site, String), u32>,
    pub(super) is_settled: bool,
    /// What has gone wrong in the course of a step.
    pub(super) failure: Option<String>,
}

impl World {
    /// Returns a protected pair with the indices `a` and `b`, and an alias on `a`.
    pub(super) fn new(setup: Setup) -> Self {
        let mut world = World {
            sites: Default::default(),
            network: Network::Whole,
            leases: [None; 2],
            documents: BTreeMap::new(),
            acknowledged: BTreeMap::new(),
            writes: 0,
            promises: BTreeSet::new(),
            is_forced: false,
            needs_no_operator: true,
            loses_next_message: false,
            late_message: None,
            confirmations: [None, None],
            generations: BTreeMap::new(),
            is_settled: false,
            failure: None,
        };
        (0..NAMES.len()).for_each(|site| world.start(site));
        world.create_index(0, "a").unwrap();
        world.create_index(0, "b").unwrap();
        world.move_alias(0, "a").unwrap();
        if setup.acknowledgement == Acknowledgement::Mixed {
            world.let_index_fall_back(0, "b").unwrap();
        }
        world.write_everywhere();
        let synchronous = setup.acknowledgement != Acknowledgement::Asynchronous;
        let mut options = GroupOptions {
            synchronous,
            standby: true,
            forward_writes: true,
            forward_requests: true,
            ..Default::default()
        };
        options.refuse_writes_if_replaced = setup.guard == Guard::AsksStandby;
        options.takes_writes_if_replaced = !options.refuse_writes_if_replaced;
        if setup.acknowledgement == Acknowledgement::FallsBack {
            options.alone_after = options
                .alone_after
                .changed_to(Some(FALLBACK_TIMEOUT), NOW_MILLIS);
        }
        let rule = FollowRule {
            name: Group::rule_name(GROUP),
            pattern: "*".into(),
            saved_objects: true,
            ..FollowRule::default()
        };
        world
            .put_group(1, Group::new(GROUP.into(), rule, options))
            .unwrap();
        world.announce(1);
        if setup.guard == Guard::Witness {
            world.enable_failover();
        }
        world.settle();
        world
    }

    fn start(&mut self, site: Site) {
        let Peer { name, uuid } = identity(site);
        let node = DiscoveryNode {
            id: NodeId(name.clone()),
            name: name.clone(),
            session: SessionId(1),
            transport_address: "127.0.0.1:9300".into(),
            http_address: "127.0.0.1:9200".into(),
            roles: vec!["cluster_manager".into(), "data".into()],
            attributes: Default::default(),
            feature_level: FEATURE_LEVEL,
        };
        let joined = NodeJoined {
            node,
            cluster_name: name,
            cluster_uuid_if_new: uuid,
            full_restart: false,
            incarnation: None,
            new_identity: None,
        };
        self.commit(site, &Command::NodeJoined(joined)).unwrap();
        self.sites[site].persistent.set(MAY_HOLD_WRITES.key, "*");
        self.sites[site]
            .persistent
            .set(DELETE_WITH_LEADER.key, "true");
        let repository = RepositoryMetadata {
            kind: "fs".into(),
            settings: Settings::new(),
        };
        self.commit(
            site,
            &Command::Snapshot(Box::new(SnapshotCommand::PutRepository(
                "backups".into(),
                repository,
            ))),
        )
        .unwrap();
    }

    /// Applies a command as a batch of the Raft log does.
    pub(super) fn commit(&mut self, site: Site, command: &Command) -> Result<()> {
        let state = &mut self.sites[site];
        let before = state.clone();
        command.apply(
            state,
            &mut Facts::new(before.version * 3 + site as u64, NOW_MILLIS),
        )?;
        state.note_metadata_changes(&before);
        state.version += 1;
        Ok(())
    }

    pub(super) fn commit_group(&mut self, site: Site, command: GroupCommand) -> Option<()> {
        self.commit(site, &Command::Group(Box::new(command))).ok()
    }

    /// Commits what a task has decided from the current state. If that were refused, the task would
    /// be stuck.
    pub(super) fn commit_decision(&mut self, site: Site, command: &Command) -> Option<()> {
        self.commit(site, command)
            .map_err(|error| {
                self.failure = Some(format!("a task of {} is refused: {error}", NAMES[site]))
            })
            .ok()
    }

    pub(super) fn reaches(&self, from: Site, to: Site) -> bool {
        from == to
            || match self.network {
                Network::Whole => true,
                Network::Split => from == WITNESS || to == WITNESS,
                Network::Isolated(site) => from != site && to != site,
            }
    }

    pub(super) fn is_linked(&self) -> bool {
        self.reaches(0, 1)
    }

    /// Calls the other cluster. Returns `None` unless that has agreed.
    pub(super) fn send(&mut self, to: Site, message: Message) -> Option<()> {
        if !self.is_linked() {
            return None;
        }
        if std::mem::take(&mut self.loses_next_message) {
            self.late_message = Some((to, message));
            return None;
        }
        match message {
            Message::Commit(command) => self.commit_group(to, *command),
            Message::GiveUp {
                leader_index,
                follower_index,
            } => {
                let command = synchronous::modelled::give_up(
                    &self.sites[to],
                    &leader_index,
                    identity(other(to)),
                    follower_index,
                );
                self.commit_decision(to, &command)?;
                // The call returns when the voters know.
                while self.vote(to).is_some() {}
                Some(())
            }
        }
    }

    pub(super) fn group(&self, site: Site) -> Option<Arc<Group>> {
        self.sites[site].groups.get(GROUP).cloned()
    }

    pub(super) fn followed_group(&self, site: Site) -> Option<Arc<Group>> {
        self.group(site).filter(|group| group.is_followed())
    }

    /// Returns the indices of a site that are neither followers nor retired.
    pub(super) fn own_indices(&self, site: Site) -> Vec<Arc<IndexMetadata>> {
        let state = &self.sites[site];
        state
            .indices
            .values()
            .filter(|index| state.is_leader_index(index) && !state.is_retired(index))
            .cloned()
            .collect()
    }

    pub(super) fn new_uuid(&mut self, site: Site, name: &str) -> IndexUuid {
        let generation = self.generations.entry((site, name.to_owned())).or_default();
        *generation += 1;
        IndexUuid(format!("{}-{name}-{generation}", NAMES[site]))
    }

    pub(super) fn documents_in(&self, index: &IndexUuid) -> BTreeSet<u32> {
        self.documents.get(index).cloned().unwrap_or_default()
    }

    /// Returns the writes that the other cluster answers for and `site` lacks.
    pub(super) fn missing_writes(&self, site: Site) -> Vec<u32> {
        let has = |name: &String, write| {
            self.sites[site]
                .indices
                .get(name)
                .is_some_and(|index| self.documents_in(&index.uuid).contains(write))
        };
        self.acknowledged
            .iter()
            .filter(|(write, (name, owner))| *owner != site && !has(name, write))
            .map(|(write, _)| *write)
            .collect()
    }
}
