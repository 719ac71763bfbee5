//! Tells worlds apart. Versions, epochs and random ids count only by how they compare, so that
//! different orders of events meet.

use super::world::{GROUP, PAIR, Site, World, other};
use std::hash::{DefaultHasher, Hash, Hasher};

impl World {
    pub(super) fn fingerprint(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        (
            self.network,
            self.leases,
            &self.promises,
            self.is_forced,
            self.needs_no_operator,
            self.is_settled,
        )
            .hash(&mut hasher);
        format!("{:?}", self.late_message).hash(&mut hasher);
        for site in 0..self.sites.len() {
            let Some(record) = self.record(site) else {
                continue;
            };
            let order = PAIR.map(|peer| {
                self.record(peer)
                    .map(|known| known.version().cmp(&record.version()))
            });
            (
                order,
                record.epoch,
                &record.holder,
                record.phase as u8,
                &record.in_sync,
                record.terms.maintenance_until_millis,
            )
                .hash(&mut hasher);
        }
        for site in PAIR {
            self.hash_group(site, &mut hasher);
            self.hash_indices(site, &mut hasher);
            let mut missing: Vec<&String> = self
                .missing_writes(site)
                .iter()
                .map(|write| &self.acknowledged[write].0)
                .collect();
            missing.sort();
            missing.dedup();
            missing.hash(&mut hasher);
        }
        hasher.finish()
    }

    fn hash_group(&self, site: Site, hasher: &mut DefaultHasher) {
        let state = &self.sites[site];
        (
            state.may_hold_writes("", ""),
            self.confirmations[site].is_some(),
            state.promotions.history.len(),
        )
            .hash(hasher);
        if let Some(candidacy) = state.candidacy(GROUP) {
            let lead = candidacy.lead;
            let is_changing = lead
                .wanted
                .as_ref()
                .is_some_and(|wanted| *wanted != candidacy.record().terms);
            (
                candidacy.is_settled(),
                candidacy.other_may_be_in_sync(),
                lead.is_yielding,
                lead.is_claimed,
                lead.is_forced,
                is_changing,
            )
                .hash(hasher);
        }
        let Some(group) = self.group(site) else {
            return;
        };
        let fallback = group.options.alone_after;
        let order = self.group(other(site)).map(|peer| {
            peer.options
                .alone_after
                .set_millis
                .cmp(&fallback.set_millis)
        });
        (
            group.is_followed(),
            group.is_paused(),
            group.promotions,
            &group.rule.excludes,
            group.options.synchronous,
            fallback.limit,
            order,
        )
            .hash(hasher);
        (
            group.follow_errors(),
            Vec::from_iter(group.replacements.keys()),
            group.is_unsettled(),
            group.is_replaced(),
        )
            .hash(hasher);
        group
            .awaited_metadata()
            .map(|part| {
                (
                    part.is_awaited(),
                    part.has_confirmed(part.last_change()),
                    part.refused_indices(),
                )
            })
            .hash(hasher);
    }

    fn hash_indices(&self, site: Site, hasher: &mut DefaultHasher) {
        let state = &self.sites[site];
        let there = &self.sites[other(site)];
        for index in state.indices.values() {
            let has_own_limit = state.alone_after(index, "").is_some();
            (
                &index.name,
                &index.uuid,
                index.aliases.len(),
                index.is_restored(),
                has_own_limit,
                self.documents_in(&index.uuid).is_empty(),
            )
                .hash(hasher);
            (
                state.awaits_first_write(&index.uuid),
                self.group(site)
                    .map(|group| state.is_unwritten(&group, index)),
            )
                .hash(hasher);
            for (_, part) in state.synchronous.parts_of(&index.uuid) {
                (part.state as u8, &part.follower.index_uuid).hash(hasher);
            }
            let Some(entry) = state.replications.get(&index.name) else {
                continue;
            };
            format!(
                "{:?} {:?}",
                state.follower_phase(entry),
                state.cached_sync(&index.name)
            )
            .hash(hasher);
            (
                &entry.leader_uuid,
                self.documents_in(&entry.leader_uuid) == self.documents_in(&index.uuid),
            )
                .hash(hasher);
            if let Some((leader, taken)) = there
                .live_index(&entry.leader_uuid)
                .zip(entry.taken.as_ref())
            {
                (
                    taken.digest == there.metadata_digest(leader),
                    taken.history.as_ref() == Some(&leader.shards[0].history),
                )
                    .hash(hasher);
            }
        }
    }
}
