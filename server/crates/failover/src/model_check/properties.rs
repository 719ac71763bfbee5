//! What must hold in every world. A claim of the status is checked by letting its case happen in a
//! copy of the world.

use super::world::{ALIAS, NAMES, Network, PAIR, Promise, Site, World, identity, other};
use std::sync::Arc;
use tandem_api::problem::ProblemKind;
use tandem_api::protection::{DataLoss, LossExtent, ProtectionState, ProtectionStatus};
use tandem_state::{IndexMetadata, index_names};

type Verdict = Result<(), String>;

fn require(holds: bool, violation: &str) -> Verdict {
    if holds {
        Ok(())
    } else {
        Err(violation.to_owned())
    }
}

pub(super) fn assert_protected(world: &World) {
    let status = world
        .status(0, &PAIR.map(|site| world.site_report(site)))
        .unwrap();
    assert_eq!(
        status.state,
        ProtectionState::Protected,
        "{:?} {status:#?}",
        world.failure
    );
}

pub(super) fn check(world: &World) -> Verdict {
    world.failure.clone().map_or(Ok(()), Err)?;
    let writable = [writable_indices(world, 0)?, writable_indices(world, 1)?];
    fences_hold(world, &writable)?;
    let reports = PAIR.map(|site| world.site_report(site));
    let statuses = PAIR.map(|site| world.status(site, &reports));
    for site in PAIR {
        let Some((report, status)) = reports[site].as_ref().zip(statuses[site].as_ref()) else {
            continue;
        };
        let follows = world.followed_group(site).is_some();
        let standby = if follows { site } else { other(site) };
        loss_is_true(world, standby, &report.data_loss)?;
        loss_is_true(world, standby, &status.data_loss)?;
        let members = writable[site]
            .iter()
            .filter(|index| world.sites[site].group_of_leader(index).is_some());
        require(
            report.takes_writes || members.count() == 0,
            "a cluster acknowledges a write, and says that it takes none",
        )?;
        if follows && world.is_settled && report.is_ready {
            promotion_gives_everything(world, site)?;
        }
        if follows && world.is_settled && status.failover.would_happen == Some(true) {
            failover_happens(world, site)?;
        }
        state_is_true(world, status, &writable)?;
        story_is_true(world, status, &writable)?;
    }
    if let [Some(east), Some(west)] = &statuses
        && world.is_linked()
    {
        let agree = (east.state, &east.leader, east.data_loss.extent)
            == (west.state, &west.leader, west.data_loss.extent);
        require(
            agree,
            &format!(
                "the clusters disagree: {} / {}",
                east.headline, west.headline
            ),
        )?;
    }
    Ok(())
}

fn writable_indices(world: &World, site: Site) -> Result<Vec<Arc<IndexMetadata>>, String> {
    let mut indices = world.own_indices(site);
    let mut probe = world.clone();
    indices.retain(|index| probe.write(site, index).is_some());
    probe.failure.map_or(Ok(indices), Err)
}

fn fences_hold(world: &World, writable: &[Vec<Arc<IndexMetadata>>; 2]) -> Verdict {
    let is_writable = |uuid: &tandem_common::IndexUuid| {
        writable.iter().flatten().any(|index| index.uuid == *uuid)
    };
    for promise in &world.promises {
        let holds = match promise {
            Promise::Index { former, promoted } => !(is_writable(former) && is_writable(promoted)),
            Promise::Site(site) => writable[*site].is_empty(),
        };
        require(
            holds,
            &format!("a strict leader acknowledges a write after a promotion: {promise:?}"),
        )?;
    }
    let has_voters = world.record(0).is_some() && !world.is_forced;
    require(
        !has_voters || writable.iter().any(Vec::is_empty),
        "both clusters acknowledge writes in spite of their witness",
    )
}

fn loss_is_true(world: &World, standby: Site, claimed: &DataLoss) -> Verdict {
    let is_covered = |write: &&u32| {
        PAIR.iter()
            .filter_map(|site| world.group(*site))
            .all(|group| group.covers_name(&world.acknowledged[write].0))
    };
    let missing = world
        .missing_writes(standby)
        .iter()
        .filter(is_covered)
        .count() as u64;
    let is_true =
        claimed.extent > LossExtent::Bounded || missing <= claimed.operations.unwrap_or(0);
    require(
        is_true,
        &format!(
            "{} lacks {missing} acknowledged writes, and the loss is said to be {}",
            NAMES[standby], claimed.description
        ),
    )
}

fn promotion_gives_everything(world: &World, standby: Site) -> Verdict {
    let mut after = world.clone();
    let group = world.group(standby).ok_or("a ready cluster has no group")?;
    after
        .promote(standby, None)
        .ok_or("a ready standby cannot be promoted")?;
    for index in world
        .own_indices(other(standby))
        .iter()
        .filter(|index| group.covers(index))
    {
        let documents = after
            .own_uuid(standby, &index.name)
            .map(|uuid| after.documents_in(&uuid));
        require(
            documents == Some(world.documents_in(&index.uuid)),
            "a ready standby lacks an index or a document",
        )?;
        if index.aliases.contains_key(ALIAS) && group.rule.excludes.is_empty() {
            let target =
                index_names::write_index(&after.sites[standby], ALIAS).map(|target| &target.name);
            require(
                target == Ok(&index.name),
                "the alias of a ready standby would not write to the leader's write index",
            )?;
        }
    }
    Ok(())
}

fn failover_happens(world: &World, standby: Site) -> Verdict {
    let mut after = world.clone();
    after.network = Network::Isolated(other(standby));
    after.settle();
    let takes_writes = after.followed_group(standby).is_none()
        && writable_indices(&after, standby)?.len() == after.own_indices(standby).len();
    require(
        takes_writes,
        "the standby says that it would take over, and does not",
    )
}

fn state_is_true(
    world: &World,
    status: &ProtectionStatus,
    writable: &[Vec<Arc<IndexMetadata>>; 2],
) -> Verdict {
    let leader = usize::from(status.leader.name == NAMES[1]);
    if status.state == ProtectionState::Protected && world.is_settled {
        let members = world
            .group(leader)
            .map(|group| world.sites[leader].members_of(&group))
            .unwrap_or_default();
        require(
            members.iter().all(|index| writable[leader].contains(index)),
            "a protected leader refuses a write",
        )?;
    }
    let both_lead = PAIR.iter().all(|site| {
        writable[*site]
            .iter()
            .any(|index| world.sites[*site].group_of_leader(index).is_some())
    });
    require(
        !(both_lead && world.is_linked()) || status.state == ProtectionState::SplitBrain,
        "a split brain is not reported",
    )?;
    let has_to_heal =
        world.is_settled && world.needs_no_operator && world.network == Network::Whole;
    require(
        !has_to_heal || status.state == ProtectionState::Protected,
        &format!("the pair does not heal: {}", status.headline),
    )
}

fn story_is_true(
    world: &World,
    status: &ProtectionStatus,
    writable: &[Vec<Arc<IndexMetadata>>; 2],
) -> Verdict {
    if let Some(standby) = status
        .standby
        .as_ref()
        .filter(|site| site.reachable == Some(false) && site.takes_writes == Some(false))
    {
        let site = usize::from(standby.name == NAMES[1]);
        let is_forced = world.sites[site]
            .leads
            .groups
            .values()
            .any(|lead| lead.is_forced);
        // The old holder cannot know of a forced promotion before its next renewal, even if the
        // witness has stored it.
        let is_news = world.is_forced
            && !world.is_settled
            && world.record(site).map(|own| own.epoch)
                > world.record(other(site)).map(|old| old.epoch);
        require(
            is_forced || is_news || writable[site].is_empty(),
            "a silent cluster that is called fenced takes writes",
        )?;
    }

    // No time passes in the model, so the other cluster has never been silent for long.
    let has_ended = status.problems.iter().any(|problem| {
        matches!(
            problem.kind,
            ProblemKind::NotPaired | ProblemKind::RemovalUnfinished
        )
    });
    // To stop waiting for a standby forces no leader.
    let problems = status
        .problems
        .iter()
        .filter(|problem| problem.kind != ProblemKind::SynchronousMissing);
    let remedies = format!(
        "{:?}",
        problems.map(|problem| &problem.remedy).collect::<Vec<_>>()
    );
    let gives_up = ["dr remove", "lead-alone", "--accept-two-leaders"]
        .iter()
        .any(|words| remedies.contains(words));
    require(
        has_ended || !gives_up,
        &format!("advice gives up a cluster at once: {remedies}"),
    )
}

impl World {
    /// Returns what the manual promises to an operator who promotes these members of `site` now.
    pub(super) fn promises_of_promotion(
        &self,
        site: Site,
        members: &[Arc<IndexMetadata>],
        is_whole: bool,
    ) -> Vec<Promise> {
        let leader = &self.sites[other(site)];
        let me = identity(site).uuid;
        let is_strict = |site| {
            self.group(site).is_some_and(|group| {
                group.options.synchronous && group.options.alone_after.limit.is_none()
            })
        };
        // A request whose outcome is unknown may still end the wait. With voters, the lease is the
        // fence.
        if !PAIR.into_iter().all(is_strict)
            || self.late_message.is_some()
            || self.record(site).is_some()
        {
            return Vec::new();
        }
        let mut promises = Vec::new();
        for member in members {
            if let Some(former) =
                leader.live_index(&self.sites[site].replications[&member.name].leader_uuid)
                && leader.is_follower_complete(former, &me)
                && leader.alone_after(former, &me).is_none()
            {
                promises.push(Promise::Index {
                    former: former.uuid.clone(),
                    promoted: member.uuid.clone(),
                });
            }
        }
        if is_whole
            && promises.len() == self.own_indices(other(site)).len()
            && leader.may_hold_writes(&me, NAMES[site])
        {
            promises.push(Promise::Site(other(site)));
        }
        promises
    }
}
