//! Keeps the generated CA of this node at the step of its rotation that the cluster state has.

use crate::Services;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{blocking, log};

const RETRY_INTERVAL: Duration = Duration::from_secs(5);

pub(super) fn start(services: &Services) {
    let Some(tls) = services.cluster.tls().cloned() else {
        return;
    };
    let cluster = services.cluster.clone();
    services.tasks.spawn("ca-rotation", async move {
        let mut states = cluster.watch();
        let mut applied = None;
        loop {
            // The state of a node that has not joined may be older than its files.
            let wanted = if cluster.is_member() {
                cluster.state().ca_rotation.clone()
            } else {
                None
            };
            if wanted != applied
                && let Some(rotation) = wanted.clone()
            {
                let tls = Arc::clone(&tls);
                if let Err(error) =
                    blocking::run(move || tls.rotate_authority(rotation.authority()?)).await
                {
                    log::warn!(%error, "this node cannot follow the rotation of the CA");
                    clock::sleep(RETRY_INTERVAL).await;
                    continue;
                }
                applied = wanted;
            }
            if states.changed().await.is_err() {
                return;
            }
        }
    });
}
