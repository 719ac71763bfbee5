//! Sends tasks to the other cluster of the pair.

use crate::peers;
use crate::peers::calls::{self, OperatePair};
use crate::peers::pair::{PairCall, PairTask};
use serde::de::DeserializeOwned;
use std::time::Duration;
use tandem_common::{Context, Error, Result, Subject};
use tandem_following::CcrServices;
use tandem_state::groups::Peer;

/// How long the other cluster may take to say who it is.
const IDENTIFY_TIMEOUT: Duration = Duration::from_secs(4);
/// The timeout of every task but a failover, which may wait for the longest lease.
const TASK_TIMEOUT: Duration = Duration::from_secs(90);

/// The other cluster, which has just answered.
pub(super) struct ReachedPeer<'a> {
    services: &'a CcrServices,
    peer: &'a Peer,
    alias: String,
}

impl<'a> ReachedPeer<'a> {
    pub(super) async fn connect(services: &'a CcrServices, peer: &'a Peer) -> Result<Self> {
        let remote = peers::reach(services, peer, IDENTIFY_TIMEOUT).await?;
        Ok(Self {
            services,
            peer,
            alias: remote.alias().to_owned(),
        })
    }

    /// Runs a task there as the user of `context`.
    pub(super) async fn run<T: DeserializeOwned>(
        &self,
        context: &Context,
        task: PairTask,
    ) -> Result<T> {
        let name = &self.peer.name;
        let timeout = if matches!(task, PairTask::Failover(..)) {
            context.remaining()
        } else {
            TASK_TIMEOUT
        };
        let user = if let Subject::User(user) = &context.subject {
            Some(peers::forwarded_user(self.services, user))
        } else {
            None
        };
        let reply = calls::call(
            self.services,
            (&self.alias, self.peer),
            OperatePair(Box::new(PairCall { user, task })),
            timeout,
        )
        .await?;
        serde_json::from_value(reply)
            .map_err(|_| Error::internal(format!("the reply of cluster [{name}] cannot be read")))
    }
}
