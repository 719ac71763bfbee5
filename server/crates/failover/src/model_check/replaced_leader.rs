//! Searches the histories of a pair without a witness, in which clusters restart, are restored from
//! copies of their disks, and are cloned.
//!
//! The commands, the answer of the standby and the verdict are the product's. Asking is an event of
//! its own, so every order is tried.

use super::world::{
    Acknowledgement, GROUP, Guard, NAMES, Network, PAIR, Setup, Site, World, identity, other,
};
use crate::election::replaced_leader::note;
use crate::election::replaced_leader::verdict::{StandbyCalls, Verdict, decide};
use crate::switchover::rebuilt;
use stateright::{Checker, HasDiscoveries, Model, Property};
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use tandem_api::protection::ProtectionState;
use tandem_common::planted::{self, Bug};
use tandem_state::ClusterState;
use tandem_state::command::groups::{GroupCommand, RemovePair};
use tandem_state::command::{Command, FenceRelease, NewIncarnation, NodeJoined};
use tandem_state::groups::PromotedStandby;
use tandem_state::pair_removal::PairRemoval;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Event {
    CutOrHeal,
    /// With a silent standby, it asks until the hold after a start is over.
    Ask(Site),
    Promote(Site),
    Rejoin(Site),
    Restart(Site),
    /// Takes only this cluster out of the pair.
    Remove(Site),
    KeepCopy(Site),
    /// A cluster starts on the copy of its disks.
    PutBack,
    /// A copy of the standby is promoted, and answers at its address. The standby goes on calling
    /// its leader.
    StartClone(Site),
    DropClone,
}

#[derive(Clone)]
struct Scene {
    world: World,
    copy: Option<(Site, Arc<ClusterState>)>,
    clone: Option<(Site, Arc<ClusterState>)>,
    has_put_back: bool,
    events_left: usize,
    violation: Option<String>,
}

impl World {
    /// The background task of a leader that reaches its standby.
    pub(super) fn ask_standby(&mut self, site: Site) -> Option<()> {
        self.sites[site].groups_that_ask_standby().next()?;
        let standby = self.sites[other(site)].clone();
        self.is_linked().then(|| self.ask(site, Some(&standby)))?
    }

    /// Asks once. `answering` is the cluster at the address of the standby. Returns `None` if
    /// nothing is stored.
    fn ask(&mut self, site: Site, answering: Option<&ClusterState>) -> Option<()> {
        let state = &self.sites[site];
        let group = state.groups_that_ask_standby().next()?;
        let view = answering.map(|answering| rebuilt::view(answering, &identity(site), GROUP));
        let is_called = self.is_linked() && self.followed_group(other(site)).is_some();
        let calls = if is_called {
            StandbyCalls::GoOn
        } else {
            StandbyCalls::Ended
        };

        let Verdict::Store(promoted) = decide(state, group, view.as_ref(), calls, true) else {
            return None;
        };
        let command = Command::Group(Box::new(note(state, group, promoted)));
        self.commit_decision(site, &command)
    }

    fn restart(&mut self, site: Site) -> Option<()> {
        let state = &self.sites[site];
        let Some(node) = state.nodes.values().next().cloned() else {
            unreachable!("every site has a node")
        };
        let incarnation = Some(NewIncarnation {
            id: state.incarnations.current().id + state.version,
            is_copied: false,
            is_restart_of_one: false,
        });
        let cluster_name = state.cluster_name.clone();
        let cluster_uuid_if_new = state.cluster_uuid.clone();
        let joined = NodeJoined {
            node,
            cluster_name,
            cluster_uuid_if_new,
            full_restart: true,
            incarnation,
            new_identity: None,
        };
        self.commit_decision(site, &Command::NodeJoined(joined))
    }

    fn takes_writes(&self, site: Site) -> bool {
        self.own_uuid(site, "a").is_some() && self.has_lease_for(site, "a")
    }

    fn is_replaced(&self, site: Site) -> bool {
        self.group(site).is_some_and(|group| group.is_replaced())
    }

    fn promotions(&self, site: Site) -> Option<u64> {
        self.group(site).map(|group| group.promotions)
    }
}

impl Scene {
    fn happen(&mut self, event: Event) -> Option<()> {
        let world = &mut self.world;
        match event {
            Event::CutOrHeal => {
                world.network = if world.is_linked() {
                    Network::Split
                } else {
                    Network::Whole
                }
            }
            Event::Ask(site) => self.ask(site)?,
            Event::Promote(site) => {
                // While its clone runs, the standby cannot be told from the clone.
                self.clone.is_none().then(|| world.promote(site, None))??;
            }
            Event::Rejoin(site) => {
                (self.clone.is_none() && world.followed_group(site).is_none())
                    .then(|| world.rejoin(site))??;
                world.announce(site);
                world.settle();
            }
            Event::Restart(site) => world.restart(site)?,
            Event::Remove(site) => self.remove(site)?,
            Event::KeepCopy(site) => self.copy = Some((site, Arc::new(world.sites[site].clone()))),
            Event::PutBack => {
                let (site, copy) = self.copy.take()?;
                if self.clone.is_some() {
                    return None;
                }
                world.sites[site] = ClusterState::clone(&copy);
                self.has_put_back = true;
                world.restart(site)?;
            }
            Event::StartClone(site) => {
                let mut elsewhere = world.clone();
                elsewhere.promote(site, None)?;
                self.clone = Some((site, Arc::new(elsewhere.sites[site].clone())));
            }
            Event::DropClone => {
                self.clone.take()?;
            }
        }
        Some(())
    }

    fn ask(&mut self, site: Site) -> Option<()> {
        let standby = other(site);
        let clone = self.clone.as_ref().filter(|(cloned, _)| *cloned == standby);
        let answering = clone.map_or_else(
            || self.world.sites[standby].clone(),
            |(_, clone)| ClusterState::clone(clone),
        );
        let before = self.world.sites[site].clone();
        let was_replaced = self.world.is_replaced(site);
        let reached = self.world.is_linked().then_some(&answering);
        self.world.ask(site, reached)?;

        let world = &self.world;
        let is_superseded = world.followed_group(standby).is_none()
            && world.promotions(standby) > world.promotions(site);
        if world.is_replaced(site) && !was_replaced && !is_superseded {
            self.violation = Some(format!(
                "{} stops, although its standby has not replaced it",
                NAMES[site]
            ));
        }
        if world.sites[site].indices != before.indices || world.followed_group(site).is_some() {
            self.violation = Some(format!(
                "{} has rejoined or dropped something by itself",
                NAMES[site]
            ));
        }
        Some(())
    }

    fn remove(&mut self, site: Site) -> Option<()> {
        self.world
            .group(site)
            .filter(|group| !group.is_followed())?;
        let removal = PairRemoval {
            peer: identity(other(site)),
            ..PairRemoval::default()
        };
        let detach = RemovePair::Detach {
            op_terms: Default::default(),
            release: Some(FenceRelease::DataLossAccepted),
        };
        for step in [RemovePair::Record(Some(Arc::new(removal))), detach] {
            self.world.commit_decision(
                site,
                &Command::Group(Box::new(GroupCommand::RemovePair(step))),
            );
        }
        Some(())
    }

    fn check(&self, before: &Self, event: Event) -> Result<(), String> {
        let require = |holds: bool, violation: &str| {
            if holds {
                Ok(())
            } else {
                Err(violation.to_owned())
            }
        };
        self.violation
            .clone()
            .or_else(|| self.world.failure.clone())
            .map_or(Ok(()), Err)?;

        for site in PAIR {
            let is_leader = self
                .world
                .group(site)
                .is_some_and(|group| !group.is_followed());
            let has_started = event == Event::Restart(site)
                || (event == Event::PutBack
                    && before.copy.as_ref().is_some_and(|copy| copy.0 == site));
            require(
                !(has_started && is_leader && self.world.takes_writes(site)),
                "a leader that has started takes a write before it has asked",
            )?;

            let may_end = matches!(event, Event::Rejoin(_) | Event::Remove(_) | Event::PutBack);
            require(
                may_end || !before.world.is_replaced(site) || self.world.is_replaced(site),
                "a refusal ends by itself",
            )?;
            require(
                self.world.group(site).is_some() || self.world.takes_writes(site),
                "a cluster that has left its pair refuses writes",
            )?;
        }

        // What holds once both have asked.
        let mut after = self.clone();
        for site in PAIR {
            after.ask(site);
        }
        after.violation.clone().map_or(Ok(()), Err)?;
        after.check_at_rest()
    }

    fn check_at_rest(&self) -> Result<(), String> {
        let require = |holds: bool, violation: &str| {
            if holds {
                Ok(())
            } else {
                Err(violation.to_owned())
            }
        };
        let world = &self.world;
        let [Some(east), Some(west)] = PAIR.map(|site| world.group(site)) else {
            return Ok(());
        };
        for (site, group) in [(0, &east), (1, &west)] {
            require(
                group.is_followed() || group.is_replaced() || world.takes_writes(site),
                "a leader holds its writes after it has asked",
            )?;
        }
        require(
            self.has_put_back || PAIR.into_iter().any(|site| world.takes_writes(site)),
            "no cluster takes writes",
        )?;
        if !world.is_linked() {
            return Ok(());
        }

        if let Some((cloned, clone)) = &self.clone {
            let leader = world
                .group(other(*cloned))
                .filter(|group| !group.is_followed() && !group.is_replaced());
            let is_ahead = leader
                .as_ref()
                .is_some_and(|leader| clone.groups[GROUP].promotions > leader.promotions);
            let is_reported = leader
                .is_some_and(|leader| leader.promoted_standby() == Some(PromotedStandby::Clone));
            return require(is_reported == is_ahead, "a clone is not reported");
        }
        let both_lead = PAIR.into_iter().all(|site| world.takes_writes(site));
        require(
            !both_lead || east.promotions == west.promotions,
            "both clusters take writes, although they reach each other",
        )?;

        let reports = PAIR.map(|site| world.site_report(site));
        let Some(former) = PAIR
            .into_iter()
            .find(|site| world.is_replaced(*site) && world.takes_writes(other(*site)))
        else {
            return Ok(());
        };
        for status in PAIR
            .into_iter()
            .filter_map(|site| world.status(site, &reports))
        {
            let mut commands = status
                .problems
                .iter()
                .take(1)
                .flat_map(|problem| &problem.remedy.commands);
            let advises_rejoin = commands.any(|command| {
                command.command.contains("rejoin")
                    && command.cluster.as_deref() == Some(NAMES[former])
            });
            require(
                status.state == ProtectionState::Unprotected && advises_rejoin,
                &format!("the status misleads: {}", status.headline),
            )?;
        }
        Ok(())
    }

    fn summary(&self) -> String {
        let of = |state: &ClusterState| {
            let group = state.groups.get(GROUP)?;
            Some((
                group.is_followed(),
                group.promotions,
                group.promoted_standby(),
                group.must_ask_standby(),
            ))
        };
        let [copy, clone] = [&self.copy, &self.clone]
            .map(|copy| copy.as_ref().map(|(site, state)| (*site, of(state))));
        let sites = PAIR.map(|site| of(&self.world.sites[site]));
        format!(
            "{sites:?} {copy:?} {clone:?} {:?} {} {:?}",
            self.world.network, self.has_put_back, self.violation
        )
    }
}

/// The search is breadth-first, so a scene is first reached with the most events left.
impl Hash for Scene {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.summary().hash(hasher);
    }
}

impl PartialEq for Scene {
    fn eq(&self, other: &Self) -> bool {
        self.summary() == other.summary()
    }
}

#[derive(Clone, Copy)]
struct Search {
    events: usize,
    bug: Option<Bug>,
}

impl Model for Search {
    type State = Scene;
    type Action = Event;

    fn init_states(&self) -> Vec<Scene> {
        let world = World::new(Setup {
            acknowledgement: Acknowledgement::Asynchronous,
            guard: Guard::AsksStandby,
        });
        vec![Scene {
            world,
            copy: None,
            clone: None,
            has_put_back: false,
            events_left: self.events,
            violation: None,
        }]
    }

    fn actions(&self, scene: &Scene, actions: &mut Vec<Event>) {
        if scene.events_left == 0 {
            return;
        }
        actions.extend([Event::CutOrHeal, Event::PutBack, Event::DropClone]);
        for at_site in [
            Event::Ask,
            Event::Promote,
            Event::Rejoin,
            Event::Restart,
            Event::Remove,
            Event::KeepCopy,
            Event::StartClone,
        ] {
            actions.extend(PAIR.map(at_site));
        }
    }

    fn next_state(&self, scene: &Scene, event: Event) -> Option<Scene> {
        let step = || {
            let mut next = Scene {
                events_left: scene.events_left - 1,
                ..scene.clone()
            };
            next.happen(event)?;
            next.violation = next.check(scene, event).err();
            Some(next)
        };
        match self.bug {
            Some(bug) => planted::with(bug, step),
            None => step(),
        }
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("safe", |_, scene: &Scene| {
            scene.violation.is_none()
        })]
    }
}

impl Search {
    /// Returns a shortest history that violates a property.
    fn run(self) -> Option<String> {
        let checker = self
            .checker()
            .finish_when(HasDiscoveries::AnyFailures)
            .spawn_bfs()
            .join();
        eprintln!(
            "{} events: {} states",
            self.events,
            checker.unique_state_count()
        );
        let path = checker.discovery("safe")?;
        let violation = path.last_state().violation.clone()?;
        Some(format!("{violation}: {:?}", path.into_actions()))
    }
}

#[test]
fn only_a_leader_that_was_replaced_refuses_writes_after_any_four_events() {
    assert_eq!(
        Search {
            events: 4,
            bug: None
        }
        .run(),
        None
    );
}

#[test]
fn nightly_only_a_leader_that_was_replaced_refuses_writes_after_any_eight_events() {
    assert_eq!(
        Search {
            events: 8,
            bug: None
        }
        .run(),
        None
    );
}

#[test]
fn the_search_finds_a_leader_that_is_stopped_by_a_tie_or_by_a_clone() {
    for bug in [Bug::TieStopsLeader, Bug::CloneStopsLeader] {
        let found = Search {
            events: 6,
            bug: Some(bug),
        }
        .run();
        assert!(
            found
                .as_ref()
                .is_some_and(|found| found.contains("has not replaced it")),
            "{bug:?}: {found:?}"
        );
    }
}
