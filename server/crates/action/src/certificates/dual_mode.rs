//! Applies the cluster setting for dual mode, in which the transport port accepts both TLS and
//! plaintext. Dual mode can be turned off only if that disconnects no node.

use crate::Services;
use std::sync::Arc;
use tandem_common::settings::catalogue::DUAL_MODE;
use tandem_common::{Context, Error, NodeId, Result, Settings, blocking, log};

/// Starts watching the setting. Called once the node has joined its cluster.
pub(super) fn start(services: &Services) {
    let Some(tls) = services.cluster.tls().cloned() else {
        return;
    };
    let mut states = services.cluster.watch();
    services.tasks.spawn("dual-mode", async move {
        let mut before = None;
        loop {
            let now = DUAL_MODE.explicit(&**states.borrow_and_update());
            match (before, now) {
                (None | Some(false), Some(true)) => {
                    tls.begin_dual_mode();
                    log::warn!("dual mode is on: anybody who reaches the transport port may do everything");
                }
                (Some(true), None) | (None | Some(true), Some(false)) => {
                    let tls = Arc::clone(&tls);
                    match blocking::run(move || tls.end_dual_mode()).await {
                        Ok(()) => log::info!("dual mode is off: the transport port takes only TLS"),
                        Err(error) => log::warn!(%error, "dual mode is off, but the data directory does not say so"),
                    }
                }
                _ => {}
            }
            before = now;
            if states.changed().await.is_err() {
                return;
            }
        }
    });
}

/// Checks the cluster settings as they would be after an update.
///
/// # Errors
/// The update ends dual mode while a node has no TLS or does not answer.
pub(crate) async fn check_settings(
    services: &Services,
    context: &Context,
    proposed: &Settings,
) -> Result<()> {
    let state = services.cluster.state();
    let before = DUAL_MODE.explicit(&*state);
    let after = DUAL_MODE.explicit(proposed);
    if before == after || after == Some(true) || (before, after) == (Some(false), None) {
        return Ok(());
    }
    let ids: Vec<NodeId> = state.nodes.keys().cloned().collect();
    let outcomes = super::list(services, context, &ids).await?;
    let without = state
        .nodes
        .values()
        .zip(outcomes)
        .filter(|(_, outcome)| !outcome.as_ref().is_ok_and(|own| !own.transport.is_empty()));
    let names: Vec<&str> = without.map(|(node, _)| node.name.as_str()).collect();
    // If no node has TLS, dual mode has no effect and the setting may be reset.
    if names.is_empty() || (after.is_none() && names.len() == ids.len()) {
        return Ok(());
    }
    Err(Error::illegal_argument(format!(
        "dual mode cannot end while the nodes [{}] have no TLS, or do not answer",
        names.join(", ")
    )))
}
