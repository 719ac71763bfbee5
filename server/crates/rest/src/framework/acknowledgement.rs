//! Delays the response to a change of metadata until the other nodes know of it, because the
//! client's next request may go to any of them.

use crate::{App, Call};
use std::time::Duration;
use tandem_action::admin::publish::await_applied;
use tandem_common::Context;
use tandem_common::env::clock;

/// The other nodes get the rest of the request's timeout, and at least this long.
const APPLY_WAIT_MIN: Duration = Duration::from_secs(1);

/// What the names of the actions begin with. Refreshes and flushes change no metadata, and
/// replication has waits of its own.
const FAMILIES: [&str; 4] = [
    "indices:admin/",
    "cluster:admin/indices/",
    "cluster:admin/ingest/",
    "cluster:admin/settings/",
];
const EXCEPT: [&str; 3] = [
    "indices:admin/refresh",
    "indices:admin/flush",
    "indices:admin/plugins/",
];

/// A request that may change metadata.
pub(super) struct MetadataChange {
    app: App,
    context: Context,
    version_before: u64,
}

impl MetadataChange {
    /// Returns `None` for a request of another kind.
    pub(super) fn begin(app: &App, call: &Call) -> Option<Box<Self>> {
        let is_among = |prefixes: &[&str]| {
            prefixes
                .iter()
                .any(|prefix| call.context.action.0.starts_with(prefix))
        };
        (is_among(&FAMILIES) && !is_among(&EXCEPT)).then(|| {
            Box::new(Self {
                app: app.clone(),
                context: call.context.clone(),
                version_before: app.services.cluster.state().version,
            })
        })
    }

    /// Waits until every node has applied what this one has, if that has changed meanwhile. Returns
    /// `false` if one has not in time.
    #[tandem_common::boxed]
    pub(super) async fn await_other_nodes(&self) -> bool {
        let state = self.app.services.cluster.state();
        if state.version == self.version_before || state.nodes.len() <= 1 {
            return true;
        }
        let deadline = self.context.deadline.max(clock::now() + APPLY_WAIT_MIN);
        await_applied(
            &self.app.services,
            &Context {
                deadline,
                ..self.context.clone()
            },
            &state,
        )
        .await
    }
}
