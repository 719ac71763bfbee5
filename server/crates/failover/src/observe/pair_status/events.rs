//! The events of a pair that no change of the cluster state shows: a lost leader that nothing
//! replaces, and the return of protection. The cluster manager polls the status for them, while
//! events have a channel.

use super::{ReportPurpose, collect, combine};
use crate::observe::readiness;
use serde_json::Value;
use std::time::Duration;
use tandem_action::notifications::events::Event;
use tandem_api::protection::{ProtectionState, ProtectionStatus};
use tandem_common::env::clock::{self, Instant};
use tandem_common::settings::catalogue::EVENT_CHANNELS;
use tandem_following::CcrServices;
use tandem_protection::observations::Observed;
use tandem_protection::pair::Reader;
use tandem_state::groups::Group;

const POLL_INTERVAL_MIN: Duration = Duration::from_secs(2);
/// How long a leader is silent, beyond its lease, before it counts as not replaced.
const REPLACEMENT_TIMEOUT: Duration = Duration::from_secs(20);

/// What this cluster manager has seen of the pair.
#[derive(Default)]
struct Watcher {
    /// Whether the return of protection is news.
    was_unprotected: bool,
    leader_silent_since: Option<Instant>,
    has_told_of_silence: bool,
    /// How many promotions the pair had at the last poll.
    promotions: Option<u64>,
}

pub(crate) fn start(services: &CcrServices) {
    let services = services.clone();
    services.tasks.clone().spawn("pair-events", async move {
        let mut watcher = Watcher::default();
        let mut states = services.cluster.watch();
        loop {
            states.mark_unchanged();
            let has_channel = !EVENT_CHANNELS.get(&services.cluster_settings()).is_empty();
            let has_pair = services.cluster.state().standby_group().is_some();
            if !has_channel || !has_pair || !services.cluster.is_manager() {
                watcher = Watcher::default();
                if states.changed().await.is_err() {
                    return;
                }
                continue;
            }

            watcher.poll(&services).await;
            let indices = services.cluster.state().indices.len();
            clock::sleep(readiness::poll_interval(indices).max(POLL_INTERVAL_MIN)).await;
        }
    });
}

impl Watcher {
    #[tandem_common::boxed]
    async fn poll(&mut self, services: &CcrServices) {
        let reports = Observed::just_now(collect(services, ReportPurpose::Metrics).await);
        let state = services.cluster.state();
        // A channel is read by more people than the administrators.
        let (Some(pair), Some(status)) = (
            state.standby_group(),
            combine(services, &reports, Reader::Limited),
        ) else {
            return;
        };

        let lease = state
            .leads
            .record(&pair.name)
            .map_or(Duration::ZERO, |record| record.terms.lease);
        let events = [
            self.protected_again(pair, &status),
            self.not_replaced(pair, &status, lease),
        ];
        for event in events.into_iter().flatten() {
            event.publish(services);
        }
    }

    /// Both clusters see it, and the leader tells.
    fn protected_again(&mut self, pair: &Group, status: &ProtectionStatus) -> Option<Event> {
        let has_new_leader = self
            .promotions
            .replace(pair.promotions)
            .is_some_and(|before| before != pair.promotions);
        let is_unprotected = matches!(
            status.state,
            ProtectionState::Unprotected | ProtectionState::SplitBrain
        );
        self.was_unprotected |= has_new_leader || is_unprotected;
        if status.state != ProtectionState::Protected {
            return None;
        }

        let is_news = std::mem::take(&mut self.was_unprotected);
        if !is_news || pair.is_followed() {
            return None;
        }
        Some(event("protected", "The pair is protected again", status))
    }

    fn not_replaced(
        &mut self,
        pair: &Group,
        status: &ProtectionStatus,
        lease: Duration,
    ) -> Option<Event> {
        if !pair.is_followed() || status.leader.reachable != Some(false) {
            self.leader_silent_since = None;
            self.has_told_of_silence = false;
            return None;
        }

        let since = *self.leader_silent_since.get_or_insert_with(clock::now);
        if self.has_told_of_silence || clock::now() < since + lease + REPLACEMENT_TIMEOUT {
            return None;
        }
        self.has_told_of_silence = true;

        let mut event = event(
            "leader_not_replaced",
            "The leader is silent, and was not replaced",
            status,
        );
        event.text += " Run tandem dr status.";
        Some(event)
    }
}

fn event(kind: &'static str, title: &'static str, status: &ProtectionStatus) -> Event {
    let standby = status.standby.as_ref().map(|site| site.name.as_str());
    Event {
        kind,
        title,
        text: format!("{}.", status.headline.trim_end_matches('.')),
        details: Value::from_iter([
            ("leader", Value::from(status.leader.name.as_str())),
            ("standby", Value::from(standby)),
        ]),
    }
}
