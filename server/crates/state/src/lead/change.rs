//! The transitions of the stored failover state. Each may be applied late or twice, so it is either
//! monotonic or conditional on a version.

use super::{
    Acquaintance, Assurance, Known, Lead, Leads, Mode, Phase, Record, Terms, Version, Vote,
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::{Error, Result};

/// The maximum number of groups that a cluster votes on.
pub const VOTES_MAX: usize = 1024;

/// How many epochs a forced promotion skips, so that it outranks the elections that its cluster has
/// missed.
const FORCED_EPOCHS: u64 = 1000;

/// A change to the stored state of one record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// Stores a record, unless a newer one is known. Of the known version, only the incarnations
    /// are taken.
    Learn(Arc<Record>),
    /// Votes for a candidate in an epoch, unless a vote in that or a later epoch is stored.
    Promise(u64, String),
    /// Makes this cluster a candidate.
    Join(Arc<Record>),
    /// Stores this cluster's own next record, in place of the given version.
    Propose(Version, Arc<Record>),
    /// Records that a quorum has stored this version.
    Settle(Version),
    /// Asks the holder for a configuration.
    Want(Terms),
    /// Makes the holder of this epoch stop taking writes, and then release the leader lease.
    Yield(u64),
    /// Records whether a `_promote` request is waiting for the leader lease.
    Claim(bool),
    /// Takes the leader lease without a quorum, for a manual promotion.
    Force,
    /// Switches failover off without a quorum.
    ForceOff,
    /// Makes this cluster stop being a candidate. It remains a voter.
    Leave,
    /// Stores which incarnation of a candidate this voter listens to, in place of the entry with
    /// the previous serial.
    Know(String, Box<Known>),
    /// Records that this cluster was rolled back: a candidate has known it at a point that it has
    /// not passed.
    Doubt,
    /// Records that this voter lacks no vote.
    Assure(Assurance),
    /// An operator chooses this cluster over its copies. It concerns all records.
    Keep,
}

impl Leads {
    /// Applies a change to the record `id` in the cluster `me`. On error, nothing has changed.
    ///
    /// # Errors
    /// The state is not the one that the change expects; too many votes.
    pub fn apply(&mut self, me: &str, id: &str, change: &Change) -> Result<()> {
        match change {
            Change::Learn(record) => self.learn(me, record)?,
            Change::Promise(epoch, candidate) => {
                let vote = self.votes.get_mut(id).ok_or_else(changed)?;
                if *epoch > vote.epoch {
                    (vote.epoch, vote.candidate) = (*epoch, candidate.clone());
                }
            }
            Change::Join(record) => self.join(me, record)?,
            Change::Propose(replaces, record) => self.propose(me, *replaces, record)?,
            Change::Settle(version) => {
                let (vote, lead) = self.contending(id, |vote| {
                    vote.record.holder == me && vote.record.version() == *version
                })?;
                let is_wanted = lead
                    .wanted
                    .as_ref()
                    .is_some_and(|wanted| wanted.mode == Mode::Automatic);
                lead.is_enforced &=
                    vote.record.is_automatic() || is_wanted || vote.record.phase != Phase::Open;
                (lead.settled, lead.is_forced) = (Some(Arc::clone(&vote.record)), false);
            }
            Change::Want(terms) => {
                let (_, lead) = self.contending(id, |vote| {
                    vote.record.holder == me && vote.record.terms.lease <= terms.lease
                })?;
                if terms.mode == Mode::Automatic && !lead.is_enforced {
                    (lead.is_enforced, lead.fence) = (true, lead.fence + 1);
                }
                lead.wanted = Some(terms.clone());
            }
            Change::Yield(epoch) => {
                let is_open = |record: &Record| {
                    record.holder == me && record.phase == Phase::Open && record.is_automatic()
                };
                let (_, lead) = self.contending(id, |vote| {
                    vote.record.epoch == *epoch && is_open(&vote.record)
                })?;
                if !lead.is_yielding {
                    (lead.is_yielding, lead.fence) = (true, lead.fence + 1);
                }
            }
            Change::Claim(is_claimed) => self.contending(id, |_| true)?.1.is_claimed = *is_claimed,
            Change::Force => {
                let (vote, lead) = self.contending(id, |_| true)?;
                vote.store(Arc::new(Record {
                    phase: Phase::TakenByHand,
                    ..forced(me, vote)
                }));
                let settled = Some(Arc::clone(&vote.record));
                (
                    lead.settled,
                    lead.wanted,
                    lead.is_yielding,
                    lead.is_forced,
                    lead.is_claimed,
                ) = (settled, None, false, true, true);
                lead.is_unvalidated = false;
            }
            Change::ForceOff => {
                let (vote, _) = self.contending(id, |_| true)?;
                let mut record = Record {
                    phase: Phase::Open,
                    ..forced(me, vote)
                };
                record.terms.mode = Mode::Off;
                vote.store(Arc::new(record));
                self.groups.retain(|_, lead| lead.id != id);
            }
            Change::Leave => self.groups.retain(|_, lead| lead.id != id),
            Change::Know(contender, known) => {
                let contenders = &mut self.acquaintance(id)?.contenders;
                if contenders.get(contender).map_or(0, |before| before.serial) + 1 != known.serial {
                    return Err(changed());
                }
                contenders.insert(contender.clone(), Known::clone(known));
            }
            Change::Doubt => self.acquaintance(id)?.doubts += 1,
            Change::Assure(assurance) => {
                let assured = &mut self.acquaintance(id)?.assured;
                (assured.incarnation, assured.doubts) = (
                    assured.incarnation.max(assurance.incarnation),
                    assured.doubts.max(assurance.doubts),
                );
            }
            // The choice is stored with the incarnations.
            Change::Keep => {}
        }
        Ok(())
    }

    fn acquaintance(&mut self, id: &str) -> Result<&mut Acquaintance> {
        Ok(&mut self.votes.get_mut(id).ok_or_else(changed)?.acquaintance)
    }

    /// Returns the state of a candidate for modification, if its vote is as expected.
    fn contending(
        &mut self,
        id: &str,
        is_expected: impl FnOnce(&Vote) -> bool,
    ) -> Result<(&mut Vote, &mut Lead)> {
        let vote = self
            .votes
            .get_mut(id)
            .filter(|vote| is_expected(vote))
            .ok_or_else(changed)?;
        let lead = self
            .groups
            .get_mut(&vote.record.group)
            .filter(|lead| lead.id == id)
            .ok_or_else(changed)?;
        Ok((vote, Arc::make_mut(lead)))
    }

    fn learn(&mut self, me: &str, record: &Arc<Record>) -> Result<()> {
        match self.votes.get_mut(&record.id) {
            Some(vote) if !record.continues(&vote.record) => return Err(changed()),
            Some(vote) if record.amends(&vote.record) => {
                vote.record = Arc::clone(record);
                return Ok(());
            }
            Some(vote) if vote.record.version() >= record.version() => return Ok(()),
            Some(vote) => {
                let next = keeping_incarnations(record, &vote.record);
                vote.store(next);
            }
            None => {
                self.make_room()?;
                let candidate = record.holder.clone();
                let acquaintance = Acquaintance::default();
                let vote = Vote {
                    epoch: record.epoch,
                    candidate,
                    record: Arc::clone(record),
                    acquaintance,
                    was_forced_off: false,
                };
                self.votes.insert(record.id.clone(), vote);
            }
        }
        if let Ok((_, lead)) = self.contending(&record.id, |vote| vote.record.holder != me) {
            (lead.settled, lead.wanted, lead.is_yielding, lead.is_forced) =
                (None, None, false, false);
            lead.is_unvalidated = false;
            lead.is_enforced |= record.is_automatic();
        }
        Ok(())
    }

    /// At the limit, drops the record of a group whose failover is off.
    fn make_room(&mut self) -> Result<()> {
        if self.votes.len() < VOTES_MAX {
            return Ok(());
        }
        let used: BTreeSet<&String> = self.groups.values().map(|lead| &lead.id).collect();
        let spare = self
            .votes
            .iter()
            .find(|(id, vote)| vote.record.terms.mode == Mode::Off && !used.contains(id));
        let full = || {
            Error::illegal_argument(format!(
                "this cluster already votes on [{VOTES_MAX}] replication groups, which is the limit"
            ))
        };
        let id = spare.map(|(id, _)| id.clone()).ok_or_else(full)?;
        self.votes.remove(&id);
        Ok(())
    }

    fn join(&mut self, me: &str, record: &Arc<Record>) -> Result<()> {
        match self.groups.get(&record.group) {
            Some(lead) if lead.id == record.id => return self.learn(me, record),
            // If two requests switch failover on concurrently, the first one wins.
            Some(_) if record.holder == me => return Err(changed()),
            _ => self.learn(me, record)?,
        }
        let newest = &self.votes.get(&record.id).ok_or_else(changed)?.record;
        let settled = (newest.holder == me).then(|| Arc::clone(newest));
        let lead = Lead {
            id: record.id.clone(),
            settled,
            is_enforced: newest.is_automatic(),
            ..Lead::default()
        };
        self.groups.insert(record.group.clone(), Arc::new(lead));
        Ok(())
    }

    fn propose(&mut self, me: &str, replaces: Version, record: &Arc<Record>) -> Result<()> {
        let is_own = |vote: &Vote| vote.epoch == record.epoch && vote.candidate == me;
        let (vote, lead) = self.contending(&record.id, |vote| {
            vote.record.version() == replaces && is_own(vote)
        })?;
        if record.phase != Phase::Open {
            (lead.settled, lead.is_yielding) = (None, false);
        } else {
            lead.is_claimed = false;
        }
        if lead.is_forced {
            lead.settled = Some(Arc::clone(record));
        }
        lead.is_enforced |= record.is_automatic();
        vote.store(Arc::clone(record));
        Ok(())
    }
}

impl Vote {
    /// A record proves that its holder has won its epoch, so it replaces a vote in that epoch.
    fn store(&mut self, record: Arc<Record>) {
        if record.epoch >= self.epoch {
            (self.epoch, self.candidate) = (record.epoch, record.holder.clone());
        }
        self.record = record;
    }
}

/// A holder that has incarnations writes no record without them, so a voter below feature level 11
/// has dropped them on the way. Those of `stored` stand in until the holder is heard.
fn keeping_incarnations(record: &Arc<Record>, stored: &Record) -> Arc<Record> {
    let mut record = Arc::clone(record);
    if record.incarnations.is_empty()
        && (record.epoch == stored.epoch || stored.incarnations.contains_key(&record.holder))
    {
        Arc::make_mut(&mut record)
            .incarnations
            .clone_from(&stored.incarnations);
    }
    record
}

fn forced(me: &str, vote: &Vote) -> Record {
    let in_sync = BTreeSet::from([me.to_owned()]);
    let mut record = Record {
        epoch: vote.epoch + FORCED_EPOCHS,
        revision: 0,
        holder: me.to_owned(),
        in_sync,
        ..Record::clone(&vote.record)
    };
    record.incarnations.remove(me);
    record
}

fn changed() -> Error {
    Error::IllegalState {
        reason: "the leader lease of the replication group has changed meanwhile".into(),
    }
}
