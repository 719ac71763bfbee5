//! What this node last saw of other clusters, for the metrics. A scrape neither calls them nor adds
//! to the calls that hang.
//!
//! One task looks at a fixed pace, and only while the node is being scraped, so that an unwatched
//! node costs its leaders nothing. The cluster manager also looks for the last readiness, through
//! [`look_now`].

use super::{
    ACTION, LeaderReadiness, Survey, digests, leaders_of, of_cluster_as_last_heard, survey,
};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_action::monitor::remote_info::{self, RemoteInfo};
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Context, Error, Result};
use tandem_following::CcrServices;
use tandem_protection::observations::Observed;
use tandem_security::access;
use tandem_state::UseRoles;
use tokio::sync::watch;

/// The pause between two looks.
const INTERVAL: Duration = Duration::from_secs(5);
/// After a call that takes this long, its last answer no longer counts.
const LOOK_LIMIT: Duration = Duration::from_secs(30);
/// How long after a scrape the task goes on.
const WANTED_FOR: Duration = Duration::from_secs(600);
/// How long a scrape waits for the first look of the task.
const FIRST_LOOK_WAIT: Duration = Duration::from_secs(2);

/// What the scrapes and the task tell each other.
#[derive(Default)]
pub(crate) struct LastSeen {
    scraped_at: watch::Sender<Option<Instant>>,
    /// Empty while the task rests. Each answer is entered when it comes, so that a silent leader
    /// hides no other.
    seen: watch::Sender<Seen>,
}

#[derive(Default)]
struct Seen {
    /// Whether the first look has ended.
    has_looked: bool,
    remotes: Vec<RemoteInfo>,
    /// By the alias of the leader, each with the time of the question.
    surveys: BTreeMap<String, (Instant, Result<Survey>)>,
}

/// Starts the task that looks at other clusters for the metrics.
pub fn start(services: &CcrServices) {
    let services = services.clone();
    services.tasks.clone().spawn("last-seen", async move {
        loop {
            until_scraped(&services, || {
                drop(
                    services
                        .memory::<LastSeen>()
                        .seen
                        .send_replace(Seen::default()),
                )
            })
            .await;
            look(&services).await;
            clock::sleep(INTERVAL).await;
        }
    });
}

/// Returns at once if this node was scraped recently. Otherwise it calls `forget`, and waits for
/// the next scrape.
pub(crate) async fn until_scraped(services: &CcrServices, forget: impl FnOnce()) {
    let mut scrapes = services.memory::<LastSeen>().scraped_at.subscribe();
    let scraped_at: Option<Instant> = *scrapes.borrow_and_update();
    if scraped_at.is_none_or(|at| clock::now() >= at + WANTED_FOR) {
        forget();
        // `services` holds the sender, so the channel stays open.
        _ = scrapes.changed().await;
    }
}

#[tandem_common::boxed]
async fn look(services: &CcrServices) {
    let state = services.cluster.state();
    let context = Context::background(ACTION);
    let leaders = leaders_of(&state);
    services
        .memory::<LastSeen>()
        .seen
        .send_modify(|seen| seen.surveys.retain(|alias, _| leaders.contains_key(alias)));
    let asked = leaders
        .into_iter()
        .map(|(alias, use_roles)| look_at_leader(services, &context, alias, use_roles));
    tokio::join!(
        look_at_remotes(services, &context),
        tandem_common::join_all(asked)
    );
    services
        .memory::<LastSeen>()
        .seen
        .send_modify(|seen| seen.has_looked = true);
}

/// Asks the leaders, and returns the readiness for each without a call for every shard. Those
/// behind REST connections are spared.
#[tandem_common::boxed]
pub(super) async fn look_now(services: &CcrServices) -> Vec<LeaderReadiness> {
    let state = services.cluster.state();
    let context = Context::background(ACTION);
    let mut leaders = leaders_of(&state);
    leaders.retain(|alias, _| services.source(alias).takes_part_in_groups());
    tandem_common::join_all(
        leaders
            .into_iter()
            .map(|(alias, use_roles)| look_at_leader(services, &context, alias, use_roles)),
    )
    .await;
    of_cluster_as_last_heard(services, &context).await
}

#[tandem_common::boxed]
async fn look_at_leader(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    use_roles: Option<&UseRoles>,
) {
    let asked = clock::now();
    let found = clock::timeout(LOOK_LIMIT, survey(services, context, alias, use_roles)).await;
    let found = found.unwrap_or_else(|| {
        Err(Error::unreachable(format!(
            "[{alias}] does not answer in time"
        )))
    });
    services.memory::<LastSeen>().seen.send_modify(|seen| {
        seen.surveys.insert(alias.to_owned(), (asked, found));
    });
}

#[tandem_common::boxed]
async fn look_at_remotes(services: &CcrServices, context: &Context) {
    let remotes = clock::timeout(LOOK_LIMIT, remote_info::execute(services, context))
        .await
        .and_then(Result::ok);
    services
        .memory::<LastSeen>()
        .seen
        .send_modify(|seen| seen.remotes = remotes.unwrap_or_default());
}

/// Notes a scrape, and returns the other clusters as they were last seen.
#[tandem_common::boxed]
pub async fn remotes_as_last_seen(services: &CcrServices) -> Vec<RemoteInfo> {
    services
        .memory::<LastSeen>()
        .scraped_at
        .send_replace(Some(clock::now()));
    let mut looks = services.memory::<LastSeen>().seen.subscribe();
    let has_looked = async { looks.wait_for(|seen| seen.has_looked).await.is_ok() };
    clock::timeout(FIRST_LOOK_WAIT, has_looked).await;
    services.memory::<LastSeen>().seen.borrow().remotes.clone()
}

/// Returns what a leader last answered, as far as the caller may see it.
pub(super) fn last_survey(
    services: &CcrServices,
    context: &Context,
    alias: &str,
) -> Observed<Survey> {
    let known = services
        .memory::<LastSeen>()
        .seen
        .borrow()
        .surveys
        .get(alias)
        .cloned();
    let (asked, mut outcome) = known.unwrap_or_else(|| {
        (
            clock::now(),
            Err(Error::unreachable(format!(
                "[{alias}] has not answered yet"
            ))),
        )
    });
    if !access::is_unlimited(&services.access, context) {
        outcome
            .iter_mut()
            .flat_map(|survey| &mut survey.differences)
            .for_each(digests::withhold_security);
    }
    Observed {
        outcome,
        age: clock::now().saturating_duration_since(asked),
    }
}
