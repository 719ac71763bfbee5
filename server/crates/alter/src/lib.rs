//! Online reindex: copies an index into a new shape while it takes writes, and switches in one
//! step.
//!
//! - *What it is*: the requests in [`control`], their `plan`, and a workflow (`steps`) that feeds
//!   the changes of the old index (`copier`) to the primaries of the new one (`sink`). A `queue`
//!   runs it for several indices in turn.
//! - *Types to know*: [`tandem_state::alter::Alter`].
//! - **Invariants**: the old index is never changed. Applying its feed again from any committed
//!   position gives the same new index. A batch of an earlier attempt is never applied after one of
//!   a later attempt.
//! - *How it fails*: it waits and says for what, or retreats and deletes the new index.
//! - *How it is tested*: its decisions by tables, the rest against real nodes and in the model
//!   test.
#![warn(missing_docs)]

mod cleanup;
pub mod control;
mod copier;
mod plan;
mod primaries;
mod queue;
mod repeats;
mod shape;
mod sink;
mod steps;

use std::sync::Arc;
use tandem_action::ask::Handler;
use tandem_common::{Action, Context, Error, IndexUuid, Result};
use tandem_following::CcrServices;
use tandem_state::command::Command;
use tandem_state::command::alter::AlterCommand;
use tandem_state::{ClusterState, IndexMetadata};

const ACTION: Action = Action("internal:admin/alter");

/// The handlers of this crate's requests between nodes.
pub const REQUESTS: &[&[Handler<CcrServices>]] = &[primaries::HANDLERS];

/// Starts the background tasks.
pub fn start(services: &CcrServices) {
    tandem_action::workflow::start(steps::AlterWorkflow(services.clone()));
    tandem_action::workflow::start(queue::driver::QueueWorkflow(services.clone()));
    cleanup::start(services);
}

async fn submit(
    services: &CcrServices,
    context: &Context,
    command: AlterCommand,
) -> Result<Arc<ClusterState>> {
    services
        .cluster
        .submit(context, Command::Alter(Box::new(command)))
        .await
}

fn live_index(services: &CcrServices, uuid: &IndexUuid) -> Result<Arc<IndexMetadata>> {
    services
        .cluster
        .state()
        .live_index(uuid)
        .cloned()
        .ok_or_else(|| Error::IndexNotFound {
            index: uuid.to_string(),
        })
}
