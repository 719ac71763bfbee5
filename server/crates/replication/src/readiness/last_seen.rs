//! What this node last saw of other clusters, for the metrics. A scrape neither calls them nor adds to the calls that hang.
//!
//! One task looks at a fixed pace, and only while the node is being scraped, so that an unwatched node costs its leaders nothing.

use super::{Survey, digests, leaders_of, survey};
use crate::CcrServices;
use crate::operations::ACTION;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::monitor::remote_info::{self, RemoteInfo};
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Context, Error, Result};
use tandem_security::access;
use tokio::sync::watch;

/// The pause between two looks.
const INTERVAL: Duration = Duration::from_secs(5);
/// After a look that takes this long, nothing counts as known.
const LOOK_LIMIT: Duration = Duration::from_secs(30);
/// How long after a scrape the task goes on.
const WANTED_FOR: Duration = Duration::from_secs(600);
/// How long a scrape waits for the first look of the task.
const FIRST_LOOK_WAIT: Duration = Duration::from_secs(2);

/// What the scrapes and the task tell each other.
#[derive(Default)]
pub(crate) struct LastSeen {
    scraped_at: watch::Sender<Option<Instant>>,
    /// `None` while the task rests, and until its first look has ended.
    seen: watch::Sender<Option<Arc<Seen>>>,
}

#[derive(Default)]
struct Seen {
    remotes: Vec<RemoteInfo>,
    /// By the alias of the leader.
    surveys: BTreeMap<String, Result<Survey>>,
}

/// Starts the task that looks at other clusters for the metrics.
pub fn start(services: &CcrServices) {
    let services = services.clone();
    services.tasks.clone().spawn("last-seen", async move {
        let mut scrapes = services.last_seen.scraped_at.subscribe();
        loop {
            let scraped_at: Option<Instant> = *scrapes.borrow_and_update();
            if scraped_at.is_some_and(|at| clock::now() < at + WANTED_FOR) {
                let seen = clock::timeout(LOOK_LIMIT, look(&services)).await.unwrap_or_default();
                services.last_seen.seen.send_replace(Some(Arc::new(seen)));
                clock::sleep(INTERVAL).await;
            } else {
                services.last_seen.seen.send_replace(None);
                if scrapes.changed().await.is_err() {
                    return;
                }
            }
        }
    });
}

#[tandem_common::boxed]
async fn look(services: &CcrServices) -> Seen {
    let (state, context) = (services.cluster.state(), Context::background(ACTION));
    let (mut aliases, mut asked) = (Vec::new(), Vec::new());
    for (alias, use_roles) in leaders_of(&state) {
        aliases.push(alias.clone());
        asked.push(survey(services, &context, alias, use_roles));
    }
    let (remotes, surveys) = tokio::join!(remote_info::execute(services, &context), tandem_common::join_all(asked));
    Seen { remotes: remotes.unwrap_or_default(), surveys: aliases.into_iter().zip(surveys).collect() }
}

/// Notes a scrape, and returns the other clusters as they were last seen.
#[tandem_common::boxed]
pub async fn remotes_as_last_seen(services: &CcrServices) -> Vec<RemoteInfo> {
    services.last_seen.scraped_at.send_replace(Some(clock::now()));
    let mut looks = services.last_seen.seen.subscribe();
    let has_looked = async { looks.wait_for(Option::is_some).await.is_ok() };
    clock::timeout(FIRST_LOOK_WAIT, has_looked).await;
    latest(services).map(|seen| seen.remotes.clone()).unwrap_or_default()
}

/// Returns what a leader last answered, as far as the caller may see it.
pub(super) fn last_survey(services: &CcrServices, context: &Context, alias: &str) -> Result<Survey> {
    let known = latest(services).and_then(|seen| seen.surveys.get(alias).cloned());
    let mut found = known.unwrap_or_else(|| Err(Error::unreachable(format!("[{alias}] has not answered yet"))))?;
    if !access::is_unlimited(&services.access, context) {
        found.differences.iter_mut().for_each(digests::withhold_security);
    }
    Ok(found)
}

fn latest(services: &CcrServices) -> Option<Arc<Seen>> {
    Option::clone(&services.last_seen.seen.borrow())
}
