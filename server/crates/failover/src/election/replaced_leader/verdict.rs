//! Decides what a leader stores after it has asked its standby. Pure.

use crate::peers::calls::GroupView;
use tandem_common::planted;
use tandem_state::ClusterState;
use tandem_state::groups::{Group, PromotedStandby};

/// Whether a cluster with the identity of the standby calls as a follower, now that the standby's
/// address has said that it leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StandbyCalls {
    GoOn,
    /// Its last call may be from before the promotion.
    Unclear,
    Ended,
}

/// What follows from one question.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// Store this, which also ends the hold after a start.
    Store(Option<PromotedStandby>),
    /// Nothing is decided yet, and the next answer matters soon.
    AskAgain,
    Unchanged,
}

/// Whether an answer shows a later promotion of the whole group. A tie stops nobody, and neither
/// does a cluster that follows this one.
pub(crate) fn is_promoted(state: &ClusterState, group: &Group, view: &GroupView) -> bool {
    planted!(
        TieStopsLeader,
        return view.promotions >= group.promotions && view.leader.is_none()
    );
    view.promotions > group.promotions
        && view
            .leader
            .as_ref()
            .is_none_or(|leader| leader.uuid != state.cluster_uuid)
}

/// `view` is `None` without an answer. `is_hold_over` says that a cluster which has started has
/// waited for as long as it may.
pub(crate) fn decide(
    state: &ClusterState,
    group: &Group,
    view: Option<&GroupView>,
    calls: StandbyCalls,
    is_hold_over: bool,
) -> Verdict {
    let mut calls = calls;
    planted!(CloneStopsLeader, calls = StandbyCalls::Ended);
    let stored = group.promoted_standby();
    let is_holding = group.must_ask_standby();
    // A switchover has its own fence, and makes this cluster follow.
    let is_handing_over = state
        .operations
        .running()
        .any(|operation| operation.is_fence() && operation.scope.group() == Some(&group.name));

    let found = match view {
        _ if group.is_replaced() => return Verdict::Unchanged,
        None if is_holding && !is_hold_over => return Verdict::AskAgain,
        None => stored,
        Some(view) if !is_promoted(state, group, view) || is_handing_over => None,
        Some(_) => match calls {
            StandbyCalls::GoOn => Some(PromotedStandby::Clone),
            StandbyCalls::Ended => Some(PromotedStandby::Successor(None)),
            // The standby has called since the start, so it was following until very recently.
            StandbyCalls::Unclear if is_holding && is_hold_over => stored,
            StandbyCalls::Unclear => return Verdict::AskAgain,
        },
    };
    if found != stored || is_holding {
        Verdict::Store(found)
    } else {
        Verdict::Unchanged
    }
}
