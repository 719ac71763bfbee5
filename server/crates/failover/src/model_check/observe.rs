//! What a status request would observe in a world.

use super::world::{GROUP, NOW_MILLIS, Site, WITNESS, World, identity, other};
use crate::election::situation::from_state;
use std::time::Duration;
use tandem_api::protection::ProtectionStatus;
use tandem_cluster::lead::{Situation, Standing, may_serve};
use tandem_common::env::clock;
use tandem_following::status::Lag;
use tandem_protection::election::Report;
use tandem_protection::observations::{NodeLease, Observations, Observed, Stream, Survey};
use tandem_protection::pair::{self, PeerAnswer, Reports};
use tandem_protection::site::{self, ArchiveReport, SiteReport};
use tandem_proto::history::WatchedIndex;
use tandem_state::lead::Blocked;

impl World {
    pub(super) fn observe(&self, site: Site) -> Observations<'static> {
        let state = &self.sites[site];
        let lease = state
            .candidacy(GROUP)
            .map_or(Err(Blocked::Opening), |candidacy| {
                may_serve(candidacy, self.held_lease(site), clock::now())
            });
        let mut seen = Observations::new(
            NOW_MILLIS,
            NodeLease {
                has_cluster_manager: true,
                leader_lease: lease.map(|_| Duration::from_secs(1)),
                is_cut_off_from_holder: false,
            },
        );
        seen.election = self.election_report(site).unwrap_or_default();
        if self.followed_group(site).is_none() {
            for index in self.own_indices(site) {
                let Some(part) = state
                    .synchronous
                    .part(&index.uuid, &identity(other(site)).uuid)
                else {
                    continue;
                };
                let is_connected = self.link(site, &index.uuid).is_some_and(|link| {
                    !part.state.holds_writes() || link.follower.is(&part.follower)
                });
                if is_connected {
                    &mut seen.links.connected
                } else {
                    &mut seen.links.disconnected
                }
                .insert(index.name.clone());
            }
            return seen;
        }
        seen.preflight = Ok(Default::default());
        if self.is_linked() {
            let listing = Survey::from_listing(identity(other(site)), self.list(other(site)));
            seen.leader = Observed::just_now(Ok(Survey {
                differences: Ok(Default::default()),
                ..listing
            }));
        }
        for (name, entry) in &state.replications {
            let source = self.source(site, entry);
            let missing = source.map_or(0, |leader| {
                self.documents_in(&leader.uuid)
                    .difference(&self.documents_in(&entry.follower_uuid))
                    .count()
            });
            let lag = Some(Lag {
                operations: missing as i64,
                ..Lag::default()
            });
            seen.streams.insert(
                name.clone(),
                Stream {
                    shards: 1,
                    is_disconnected: source.is_none(),
                    lag,
                    ..Stream::default()
                },
            );
        }
        seen
    }

    fn list(&self, site: Site) -> Vec<WatchedIndex> {
        let state = &self.sites[site];
        let live = state
            .indices
            .values()
            .filter(|index| !state.is_retired(index));
        live.map(|index| WatchedIndex {
            name: index.name.clone(),
            uuid: index.uuid.to_string(),
            leader_cluster: state
                .replications
                .get(&index.name)
                .map(|entry| entry.leader_cluster.clone())
                .unwrap_or_default(),
            aliases: index.aliases.keys().cloned().collect(),
            ..WatchedIndex::default()
        })
        .collect()
    }

    fn election_report(&self, site: Site) -> Option<Report> {
        let state = &self.sites[site];
        let candidacy = state.candidacy(GROUP)?;
        let standing = Standing::of(
            candidacy,
            &from_state(
                state,
                GROUP,
                NOW_MILLIS,
                Situation {
                    lag: Some(Duration::ZERO),
                    ..Situation::default()
                },
            ),
        );
        let mut report = Report {
            standing: Some(standing),
            ..Report::default()
        };
        for voter in 0..self.sites.len() {
            // Only without its leader does a follower wait for a new answer of the witness.
            let is_outdated = voter == WITNESS
                && !self.is_linked()
                && self.record(voter)?.version() > candidacy.record().version();
            report.voters.insert(
                identity(voter).uuid,
                (is_outdated || !self.reaches(site, voter)).then(|| "silent".to_owned()),
            );
        }
        Some(report)
    }

    pub(super) fn site_report(&self, site: Site) -> Option<SiteReport> {
        Some(site::report(
            &self.sites[site],
            &*self.group(site)?,
            &self.observe(site),
            ArchiveReport::default(),
        ))
    }

    pub(super) fn status(
        &self,
        site: Site,
        reports: &[Option<SiteReport>; 2],
    ) -> Option<ProtectionStatus> {
        let peer = match reports[other(site)].clone() {
            _ if !self.is_linked() => PeerAnswer::Unreachable("silent".into()),
            Some(report) => PeerAnswer::Report(Box::new(report)),
            None => PeerAnswer::NotPaired,
        };
        let reports = Observed::just_now(Ok(Reports {
            own: reports[site].clone()?,
            peer,
        }));
        Some(pair::combine(
            &self.sites[site],
            &*self.group(site)?,
            &reports,
            pair::Reader::Administrator,
            NOW_MILLIS,
        ))
    }
}
