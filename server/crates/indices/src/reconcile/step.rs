//! Picks the next step for one shard copy, from what the cluster state wants and what the node has.

use crate::Role;
use crate::delay::Limits;
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::{AllocationId, HistoryId, PrimaryTerm, SessionId};
use tandem_state::IndexMetadata;

/// A copy that should be on this node.
#[derive(Clone, Debug)]
pub(super) struct Desired {
    pub(super) index: Arc<IndexMetadata>,
    pub(super) shard: u32,
    pub(super) allocation_id: AllocationId,
    /// The session (one opening of the store) that was reported as started, if any.
    pub(super) session: Option<SessionId>,
    pub(super) role: Role,
    /// The other copies that are in sync.
    pub(super) others_in_sync: BTreeSet<AllocationId>,
    /// Whether an operator has allocated it as an empty primary.
    pub(super) forced_empty: bool,
    /// The limits that delayed replication puts on this copy.
    pub(super) limits: Limits,
}

/// What a copy needs next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Nothing,
    /// Open, create or copy its store.
    Open,
    /// Tell the cluster that the store is open.
    Report,
    /// Serve under this term.
    Activate {
        primary_term: PrimaryTerm,
        role: Role,
        /// The history that the shard has in the cluster state.
        history: HistoryId,
    },
    /// Close its store.
    Close,
    /// Close a copy that failed while serving, and report the failure.
    Fail,
}

/// The fields of a slot that `next_step` needs.
pub(super) struct SlotView<'a> {
    pub(super) allocation_id: &'a AllocationId,
    pub(super) session: SessionId,
    pub(super) open: bool,
    pub(super) active: Option<(PrimaryTerm, Role)>,
    pub(super) failed: bool,
    pub(super) must_reopen: bool,
}

/// Decides the next step of a copy. Pure.
pub(super) fn next_step(desired: Option<&Desired>, slot: Option<&SlotView<'_>>) -> Step {
    let (desired, slot) = match (desired, slot) {
        (None, None) => return Step::Nothing,
        (None, Some(_)) => return Step::Close,
        (Some(_), None) => return Step::Open,
        (Some(desired), Some(slot)) => (desired, slot),
    };
    if desired.allocation_id != *slot.allocation_id {
        return Step::Close;
    }
    if slot.must_reopen {
        return Step::Close;
    }
    if !slot.open {
        return Step::Open;
    }
    if slot.failed {
        return Step::Fail;
    }
    let role = desired.role;
    // A replica is reported by its primary, once it is in sync.
    if role.is_primary() && desired.session != Some(slot.session) {
        return Step::Report;
    }
    let Some(shard) = desired.index.shards.get(desired.shard as usize) else {
        return Step::Nothing;
    };
    match slot.active {
        Some((primary_term, active)) if primary_term >= shard.primary_term && active == role => {
            Step::Nothing
        }
        _ => Step::Activate {
            primary_term: shard.primary_term,
            role,
            history: shard.history.clone(),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;
    use tandem_common::IndexUuid;
    use tandem_state::{IndexOrigin, IndexState, ShardMetadata};

    fn desired(primary_term: u64, session: Option<u64>, role: Role) -> Desired {
        let shard = ShardMetadata {
            primary_term: PrimaryTerm(primary_term),
            in_sync: BTreeSet::new(),
            history: HistoryId("h".into()),
        };
        let index = IndexMetadata {
            name: "i".into(),
            uuid: IndexUuid("u".into()),
            creation_date: 0,
            state: IndexState::Open,
            settings: Arc::default(),
            settings_version: 1,
            mapping: Arc::default(),
            aliases: BTreeMap::new(),
            aliases_version: 1,
            origin: IndexOrigin::Empty,
            shards: vec![shard],
            rollover_info: BTreeMap::new(),
            own_filters: Vec::new(),
            shared_settings: Default::default(),
            overridden_values: Default::default(),
            stays_replicated: false,
        };
        let index = Arc::new(index);
        let allocation_id = AllocationId("a".into());
        let session = session.map(SessionId);
        Desired {
            index,
            shard: 0,
            allocation_id,
            session,
            role,
            others_in_sync: BTreeSet::new(),
            forced_empty: false,
            limits: Limits::default(),
        }
    }

    fn activate(primary_term: u64, role: Role) -> Step {
        Step::Activate {
            primary_term: PrimaryTerm(primary_term),
            role,
            history: HistoryId("h".into()),
        }
    }

    #[test]
    fn a_copy_goes_from_open_to_reported_to_active_and_never_skips_a_step() {
        let id = AllocationId("a".into());
        let slot = |open, active| SlotView {
            allocation_id: &id,
            session: SessionId(7),
            open,
            active,
            failed: false,
            must_reopen: false,
        };
        let primary = |primary_term| Some((PrimaryTerm(primary_term), Role::Primary));
        let cases = [
            (Some(desired(1, None, Role::Primary)), None, Step::Open),
            (
                Some(desired(1, None, Role::Primary)),
                Some(slot(false, None)),
                Step::Open,
            ),
            (
                Some(desired(1, None, Role::Primary)),
                Some(slot(true, None)),
                Step::Report,
            ),
            (
                Some(desired(1, Some(6), Role::Primary)),
                Some(slot(true, None)),
                Step::Report,
            ),
            (
                Some(desired(1, Some(7), Role::Primary)),
                Some(slot(true, None)),
                activate(1, Role::Primary),
            ),
            (
                Some(desired(1, Some(7), Role::Primary)),
                Some(slot(true, primary(1))),
                Step::Nothing,
            ),
            (
                Some(desired(2, Some(7), Role::Primary)),
                Some(slot(true, primary(1))),
                activate(2, Role::Primary),
            ),
            (
                Some(desired(1, Some(7), Role::Follower)),
                Some(slot(true, None)),
                activate(1, Role::Follower),
            ),
            (
                Some(desired(9, Some(7), Role::Primary)),
                Some(slot(true, Some((PrimaryTerm(1), Role::Follower)))),
                activate(9, Role::Primary),
            ),
            (
                Some(desired(3, None, Role::Replica)),
                Some(slot(true, None)),
                activate(3, Role::Replica),
            ),
            (
                Some(desired(3, Some(7), Role::Replica)),
                Some(slot(true, Some((PrimaryTerm(3), Role::Replica)))),
                Step::Nothing,
            ),
            (
                Some(desired(4, Some(7), Role::Primary)),
                Some(slot(true, Some((PrimaryTerm(3), Role::Replica)))),
                activate(4, Role::Primary),
            ),
            (
                Some(desired(4, None, Role::Primary)),
                Some(slot(true, Some((PrimaryTerm(3), Role::Replica)))),
                Step::Report,
            ),
            (None, Some(slot(true, primary(1))), Step::Close),
            (
                Some(desired(1, None, Role::Primary)),
                Some(SlotView {
                    must_reopen: true,
                    ..slot(true, primary(1))
                }),
                Step::Close,
            ),
            (None, None, Step::Nothing),
        ];
        for (number, (desired, slot, expected)) in cases.into_iter().enumerate() {
            assert_eq!(
                next_step(desired.as_ref(), slot.as_ref()),
                expected,
                "case {number}"
            );
        }
    }

    #[test]
    fn the_data_of_another_copy_is_closed_first() {
        let other = AllocationId("b".into());
        let slot = SlotView {
            allocation_id: &other,
            session: SessionId(7),
            open: true,
            active: None,
            failed: false,
            must_reopen: false,
        };
        assert_eq!(
            next_step(Some(&desired(1, Some(7), Role::Primary)), Some(&slot)),
            Step::Close
        );
    }
}
