//! A candidate's side of [the screening](super::screen): what it tells each voter about itself, and
//! what the voters have answered.

use super::{Caller, Clones, Objection, Remarks, Reply};
use std::collections::BTreeMap;
use tandem_state::incarnation::{Mark, Presence};

/// What a candidate has told and heard since its cluster manager was elected.
#[derive(Debug, Default)]
pub(super) struct Introduction {
    /// `None` below feature level 11.
    pub(super) own: Option<Presence>,
    /// By the UUID of the voter.
    links: BTreeMap<String, Link>,
}

#[derive(Debug, Default)]
struct Link {
    nonce: Option<u64>,
    mark: Option<Mark>,
    /// Those of the reply to the last request, if there was one.
    remarks: Option<Remarks>,
}

impl Introduction {
    /// Returns what goes with a request to `voter`.
    pub(super) fn caller(&self, voter: &str, stands_as_in_sync: bool) -> Option<Box<Caller>> {
        let (nonce, voter) = self
            .links
            .get(voter)
            .map_or((None, None), |link| (link.nonce, link.mark));
        Some(Box::new(Caller {
            presence: self.own.clone()?,
            nonce,
            voter,
            stands_as_in_sync,
            ..Caller::default()
        }))
    }

    /// Records the outcome of a request.
    pub(super) fn hear(&mut self, voter: &str, reply: Option<&Reply>) {
        let link = self.links.entry(voter.to_owned()).or_default();
        link.remarks = reply.map(|reply| reply.remarks.clone());
        if let Some(remarks) = &link.remarks {
            (link.nonce, link.mark) = (Some(remarks.nonce), remarks.mark);
        }
    }

    /// Whether this cluster has incarnations, and the voter has not shown that it has none.
    pub(super) fn may_name(&self, voter: &str) -> bool {
        self.own.is_some()
            && self
                .links
                .get(voter)
                .is_none_or(|link| link.nonce.is_none() || link.mark.is_some())
    }

    /// Whether the voter's last reply has shown its record, and the voter trusts that itself.
    pub(super) fn has_told_all(&self, voter: &str) -> bool {
        let is_open = |remarks: &Remarks| {
            !matches!(
                remarks.objection,
                Some(Objection::Waiting | Objection::Barred | Objection::Unsure)
            )
        };
        self.remarks(voter).is_some_and(is_open)
    }

    /// Returns why the voter has refused the last request, if that was because of a copy.
    pub(super) fn objection(&self, voter: &str) -> Option<Objection> {
        self.remarks(voter)?.objection
    }

    /// Returns the clones that the voter has reported last.
    pub(super) fn clones(&self, voter: &str) -> &[Clones] {
        self.remarks(voter)
            .map(|remarks| remarks.clones.as_slice())
            .unwrap_or_default()
    }

    fn remarks(&self, voter: &str) -> Option<&Remarks> {
        self.links.get(voter)?.remarks.as_ref()
    }
}
