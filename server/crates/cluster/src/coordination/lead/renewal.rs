//! The holder's lease renewals. At most one request is in flight per voter, and the grants of a
//! quorum form the lease.

use super::{Ask, Held, Objection, Reply, Request};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::env::clock::Instant;
use tandem_common::planted;
use tandem_state::lead::{Record, Version};

/// The renewals of one holder, by the UUID of the voter.
#[derive(Debug, Default)]
pub(super) struct Renewals(BTreeMap<String, Link>);

#[derive(Debug, Default)]
struct Link {
    is_waiting: bool,
    ticket: u64,
    /// The version that was last sent, and when to send it again.
    next: Option<(Version, Instant)>,
    /// The version that was last granted, and when that grant expires.
    grant: Option<(Version, Instant)>,
    /// If the last reply has barred this cluster: the time of the last `_keep` that the request
    /// told of.
    barred: Option<i64>,
}

impl Renewals {
    /// Returns the requests that are due. A new version is sent at once.
    pub(super) fn due(&mut self, record: &Arc<Record>, now: Instant) -> Vec<Request> {
        let mut requests = Vec::new();
        for voter in record.voters() {
            if self
                .0
                .get(&voter.uuid)
                .is_some_and(|link| !link.is_due(record.version(), now))
            {
                continue;
            }
            let link = self.0.entry(voter.uuid.clone()).or_default();
            (link.is_waiting, link.next) = (
                true,
                Some((record.version(), now + record.terms.heartbeat())),
            );
            requests.push(Request {
                to: voter.uuid.clone(),
                record: Arc::clone(record),
                ask: Ask::Renew(link.ticket),
                caller: None,
            });
        }
        requests
    }

    /// Records the outcome of a request that was sent at `sent`.
    pub(super) fn hear(
        &mut self,
        request: &Request,
        reply: Option<&Reply>,
        sent: Instant,
        now: Instant,
    ) {
        let Some(link) = self.0.get_mut(&request.to) else {
            return;
        };
        link.is_waiting = false;
        let kept = request
            .caller
            .as_ref()
            .map_or(0, |caller| caller.presence.incarnations.kept_millis);
        link.barred = match reply {
            Some(reply) => (reply.remarks.objection == Some(Objection::Barred)).then_some(kept),
            // Only an operator overrules a voter that has gone silent.
            None => link.barred.filter(|before| *before == kept),
        };
        let Some(reply) = reply else {
            link.next = link
                .next
                .map(|(version, at)| (version, at.min(now + request.record.terms.retry_pause())));
            return;
        };
        if reply.is_granted {
            let mut from = sent;
            planted!(LeadCountedFromAnswer, from = now);
            link.grant = Some((request.record.version(), from + request.record.terms.lease));
        } else if reply.ticket != link.ticket {
            link.next = None;
        } else if reply.remarks.objection == Some(Objection::Waiting) {
            link.next = link
                .next
                .map(|(version, at)| (version, at.min(now + request.record.terms.retry_pause())));
        }
        link.ticket = reply.ticket;
    }

    /// Whether a quorum has stored the record.
    pub(super) fn have_stored(&self, record: &Record) -> bool {
        record.is_quorum(&|voter| {
            self.grant(record, voter)
                .is_some_and(|(version, _)| version == record.version())
        })
    }

    /// Whether a request is in flight.
    pub(super) fn are_waiting(&self) -> bool {
        self.0.values().any(|link| link.is_waiting)
    }

    /// Returns the lease in the record's epoch. It lasts as long as a quorum of grants is
    /// unexpired.
    pub(super) fn lease(&self, record: &Record) -> Option<Held> {
        let until = |voter: &str| {
            self.grant(record, voter)
                .filter(|(version, _)| version.0 == record.epoch)
                .map(|(_, until)| until)
        };
        let ends = record.voters().filter_map(|voter| until(&voter.uuid));
        let until = ends
            .filter(|end| record.is_quorum(&|voter| until(voter) >= Some(*end)))
            .max()?;
        Some(Held {
            epoch: record.epoch,
            until,
        })
    }

    /// Each copy of the holder has its own vote, so that does not count once a voter listens to
    /// another copy.
    fn grant(&self, record: &Record, voter: &str) -> Option<(Version, Instant)> {
        if voter == record.holder
            && record.voters().any(|one| {
                self.0
                    .get(&one.uuid)
                    .is_some_and(|link| link.barred.is_some())
            })
        {
            return None;
        }
        self.0.get(voter)?.grant
    }
}

impl Link {
    fn is_due(&self, version: Version, now: Instant) -> bool {
        !self.is_waiting
            && self
                .next
                .is_none_or(|(sent, at)| sent != version || now >= at)
    }
}
