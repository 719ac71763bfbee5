//! Collects the definitions of the cluster for a mark, and seals those that may hold secrets.

use super::files;
use crate::format::{Catalogue, Key, Sealed, Secrets, is_plain, names_webhook};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Result, blocking};
use tandem_state::ClusterState;
use tandem_state::definitions::{Definitions, Kind};
use tandem_state::standby::{OWN_ADMINISTRATOR, is_carried_setting};

/// How often the analysis files are read again. They change without a trace in the cluster state.
const FILES_INTERVAL: Duration = Duration::from_secs(60);

/// The definitions at one time.
#[derive(Clone)]
pub(super) struct Collected {
    pub(super) plain: Arc<Definitions>,
    pub(super) secrets: Arc<Secrets>,
    /// It changes only when `secrets` do, although each seal has another nonce.
    pub(super) sealed: Sealed,
}

/// Collects definitions, and again only if they may have changed.
pub(super) struct Collector {
    key: Key,
    timeline: String,
    /// The newest definitions, which no mark may have yet.
    newest: Option<Collected>,
    /// The state that they are of, and when they were collected.
    source: Option<(Arc<ClusterState>, Instant)>,
}

impl Collected {
    /// Opens those of a mark.
    pub(super) fn of(catalogue: &Catalogue, key: &Key, timeline: &str) -> Option<Self> {
        let sealed = catalogue.secrets.clone()?;
        Some(Self {
            plain: Arc::clone(&catalogue.definitions),
            secrets: Arc::new(key.open(timeline, &sealed).ok()?),
            sealed,
        })
    }

    pub(super) fn put_into(&self, catalogue: &mut Catalogue) {
        (catalogue.definitions, catalogue.secrets) =
            (Arc::clone(&self.plain), Some(self.sealed.clone()));
    }
}

impl Collector {
    pub(super) fn new(key: Key, timeline: String, newest: Option<Collected>) -> Self {
        Self {
            key,
            timeline,
            newest,
            source: None,
        }
    }

    #[tandem_common::boxed]
    pub(super) async fn collect(&mut self, state: &Arc<ClusterState>) -> Result<Collected> {
        if let (Some(newest), Some((source, at))) = (&self.newest, &mut self.source)
            && clock::now() < *at + FILES_INTERVAL
            && (Arc::ptr_eq(source, state)
                || (!Definitions::may_differ(source, state)
                    && files::paths(source) == files::paths(state)))
        {
            *source = Arc::clone(state);
            return Ok(newest.clone());
        }
        let owned = Arc::clone(state);
        let (plain, secrets) = blocking::run(move || Ok(split(&owned))).await?;
        let sealed = match self
            .newest
            .as_ref()
            .filter(|newest| *newest.secrets == secrets)
        {
            Some(newest) => newest.sealed.clone(),
            None => self.key.seal(&self.timeline, &secrets)?,
        };
        let same = self
            .newest
            .as_ref()
            .map(|newest| Arc::clone(&newest.plain))
            .filter(|known| **known == plain);
        let collected = Collected {
            plain: same.unwrap_or_else(|| Arc::new(plain)),
            secrets: Arc::new(secrets),
            sealed,
        };
        (self.newest, self.source) = (
            Some(collected.clone()),
            Some((Arc::clone(state), clock::now())),
        );
        Ok(collected)
    }
}

/// Returns the plain definitions, and the secrets. Blocking.
pub(crate) fn split(state: &ClusterState) -> (Definitions, Secrets) {
    let mut plain = Definitions::of_cluster(state);
    let mut definitions = plain.clone();
    definitions.retain_kinds(&|kind| !is_plain(kind) && kind != Kind::Archive.name());
    plain.retain_kinds(&is_plain);
    plain.set_files(files::read(state));
    let administrator = state
        .security
        .as_ref()
        .and_then(|document| document.users.get(OWN_ADMINISTRATOR));
    let own_settings = state
        .persistent
        .iter()
        .filter(|(key, _)| !is_carried_setting(key));
    let managed = state
        .lifecycle
        .managed
        .iter()
        .filter(|(_, one)| names_webhook(one));
    let secrets = Secrets {
        managed: managed
            .map(|(uuid, one)| (uuid.clone(), Arc::clone(one)))
            .collect(),
        definitions,
        administrator: administrator
            .and_then(|user| serde_json::to_string(user).ok())
            .map(Arc::from),
        own_settings: own_settings
            .map(|(key, value)| (key.to_owned(), value.clone()))
            .collect(),
    };
    (plain, secrets)
}
