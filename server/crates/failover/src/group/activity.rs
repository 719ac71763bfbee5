//! Tells whether anything was written in the cluster between two times, at a cost that does not
//! grow with the number of shards.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher, Hash};
use std::time::Duration;
use tandem_action::ask::ask;
use tandem_common::{Action, Context, Subject};
use tandem_following::CcrServices;
use tandem_state::ClusterState;

const ACTION: Action = Action("internal:replication/activity");
/// The timeout for asking a node. It is short, because callers can do without the answer.
const ASK_LIMIT: Duration = Duration::from_millis(200);

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// A fingerprint of the writes on the node.
    GetActivity -> u64, "Activity" => "Activity" {
        let session = services.cluster.local_node().session.0;
        Ok(fingerprint((session, services.indices.events().checkpoints(), services.history.confirmations.waits())))
    }
}

/// Returns a fingerprint of `state` and of the activity of its data nodes. Between two calls with
/// the same result, the cluster state was the same, no global checkpoint of a primary has advanced,
/// and no write has waited for a follower.
///
/// Returns `None` if a node does not answer.
#[tandem_common::boxed]
pub(crate) async fn of_cluster(services: &CcrServices, state: &ClusterState) -> Option<u64> {
    let context = Context::with_timeout(Subject::Node, ACTION, ASK_LIMIT);
    let asked = state
        .nodes
        .values()
        .filter(|node| node.is_data())
        .map(|node| ask(services, &context, &node.id, GetActivity, ASK_LIMIT));
    let of_nodes = futures::future::try_join_all(asked).await.ok()?;
    Some(fingerprint((state.version, of_nodes)))
}

fn fingerprint(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}
