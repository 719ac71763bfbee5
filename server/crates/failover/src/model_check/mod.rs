//! Searches all short histories of two clusters and a witness, with stateright.
//!
//! The cluster states, their commands, the guard of write fences, the comparison of metadata, the
//! decisions about synchronous followers, the voting protocol and the assessment are the product's.
//! The model supplies what lies between them: documents, links and scheduling.
//!
//! A step is one [`Event`], after which the background tasks run until they are idle. A bounded
//! number of steps are *races* instead: the tasks stop after a few changes, or the message to the
//! other cluster is lost. Restarts and copies of disks have a search of their own, in
//! `replaced_leader`. Races between the nodes of one cluster, and clocks, are left to the
//! simulations.

mod background;
mod clients;
mod events;
mod fingerprint;
mod observe;
mod properties;
mod replaced_leader;
mod votes;
mod world;

use events::Event;
use stateright::{Checker, HasDiscoveries, Model, Property};
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use tandem_common::planted::{self, Bug};
use world::{Acknowledgement, Guard, Setup, World};

/// The pairs that `tandem protect` makes, and a strict one in which one index may fall back.
const SETUPS: [Setup; 8] = [
    Setup {
        acknowledgement: Acknowledgement::Strict,
        guard: Guard::None,
    },
    Setup {
        acknowledgement: Acknowledgement::Mixed,
        guard: Guard::None,
    },
    Setup {
        acknowledgement: Acknowledgement::FallsBack,
        guard: Guard::None,
    },
    Setup {
        acknowledgement: Acknowledgement::Asynchronous,
        guard: Guard::None,
    },
    Setup {
        acknowledgement: Acknowledgement::Asynchronous,
        guard: Guard::AsksStandby,
    },
    Setup {
        acknowledgement: Acknowledgement::Strict,
        guard: Guard::Witness,
    },
    Setup {
        acknowledgement: Acknowledgement::FallsBack,
        guard: Guard::Witness,
    },
    Setup {
        acknowledgement: Acknowledgement::Asynchronous,
        guard: Guard::Witness,
    },
];
/// A race stops the background tasks after at most this many changes.
const RACE_CHANGES_MAX: usize = 3;

/// What follows an event.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Schedule {
    Settle,
    StopAfter(usize),
    /// Its message to the other cluster does not arrive, or not yet.
    MessageLost,
}

#[derive(Clone, Copy)]
struct Search {
    setup: Setup,
    events: usize,
    races: usize,
    bug: Option<Bug>,
}

#[derive(Clone)]
struct Node {
    /// `None` at the bound, where only the verdict is needed.
    world: Option<Arc<World>>,
    fingerprint: u64,
    events_left: usize,
    races_left: usize,
    violation: Option<String>,
}

/// The search is breadth-first, so a world is first reached with the most events left.
impl Hash for Node {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (self.fingerprint, self.races_left, self.violation.is_some()).hash(hasher);
    }
}

impl PartialEq for Node {
    fn eq(&self, other: &Self) -> bool {
        (self.fingerprint, self.races_left, &self.violation)
            == (other.fingerprint, other.races_left, &other.violation)
    }
}

impl Node {
    fn new(world: World, events_left: usize, races_left: usize) -> Self {
        let violation = properties::check(&world).err();
        Self {
            fingerprint: world.fingerprint(),
            world: (events_left > 0).then(|| Arc::new(world)),
            events_left,
            races_left,
            violation,
        }
    }

    fn after(&self, event: Event, schedule: Schedule) -> Option<Self> {
        let mut world = World::clone(self.world.as_ref()?);
        world.loses_next_message = schedule == Schedule::MessageLost;
        event.happen(&mut world)?;
        match schedule {
            Schedule::MessageLost if world.loses_next_message => return None,
            Schedule::Settle | Schedule::MessageLost => world.settle(),
            Schedule::StopAfter(changes) => world.run_background(changes)?,
        }
        Some(Self::new(
            world,
            self.events_left - 1,
            self.races_left - usize::from(schedule != Schedule::Settle),
        ))
    }
}

impl Model for Search {
    type State = Node;
    type Action = (Event, Schedule);

    fn init_states(&self) -> Vec<Node> {
        let world = World::new(self.setup);
        properties::assert_protected(&world);
        vec![Node::new(world, self.events, self.races)]
    }

    fn actions(&self, node: &Node, actions: &mut Vec<Self::Action>) {
        let Some(world) = &node.world else { return };
        for event in Event::possible_in(world) {
            actions.push((event, Schedule::Settle));
            if node.races_left > 0 {
                actions.push((event, Schedule::MessageLost));
                actions.extend(
                    (0..=RACE_CHANGES_MAX).map(|changes| (event, Schedule::StopAfter(changes))),
                );
            }
        }
    }

    fn next_state(&self, node: &Node, (event, schedule): Self::Action) -> Option<Node> {
        match self.bug {
            Some(bug) => planted::with(bug, || node.after(event, schedule)),
            None => node.after(event, schedule),
        }
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("safe", |_, node: &Node| {
            node.violation.is_none()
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
            "{:?}, {} events, {} races: {} states",
            self.setup,
            self.events,
            self.races,
            checker.unique_state_count()
        );
        let path = checker.discovery("safe")?;
        let violation = path.last_state().violation.clone()?;
        Some(format!(
            "{violation}\n  {:?}: {:?}",
            self.setup,
            path.into_actions()
        ))
    }
}

fn assert_safe(events: usize, races: usize) {
    let violations: Vec<String> = SETUPS
        .into_iter()
        .filter_map(|setup| {
            Search {
                setup,
                events,
                races,
                bug: None,
            }
            .run()
        })
        .collect();
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[test]
fn the_status_is_true_and_the_fences_hold_after_any_two_events() {
    assert_safe(2, 0);
    assert_safe(1, 1);
}

#[test]
fn nightly_the_status_is_true_and_the_fences_hold_in_longer_histories() {
    let bound =
        |name, default| std::env::var(name).map_or(default, |text: String| text.parse().unwrap());
    assert_safe(
        bound("TANDEM_MODEL_EVENTS", 2),
        bound("TANDEM_MODEL_RACES", 1),
    );
}

#[test]
fn nightly_the_status_is_true_and_the_fences_hold_after_any_three_events() {
    assert_safe(3, 0);
}

#[test]
fn nightly_the_search_finds_each_planted_bug() {
    for bug in [
        Bug::NewIndexFenceUnguarded,
        Bug::FencesClearedTogether,
        Bug::GroupDeletedAfterPromotion,
        Bug::RestoreEndsWait,
        Bug::FallbackAfterPromotion,
        Bug::SplitAliasUnnoticed,
        Bug::CachedSyncStateTrusted,
    ] {
        let found = SETUPS.into_iter().find_map(|setup| {
            Search {
                setup,
                events: 3,
                races: 0,
                bug: Some(bug),
            }
            .run()
        });
        eprintln!(
            "{bug:?}: {}",
            found.unwrap_or_else(|| panic!("{bug:?} was not found"))
        );
    }
}
