//! Each node warns in its log while its memory maps are near the kernel's limit.

use crate::Services;
use std::time::Duration;
use tandem_common::env::machine::MemoryMaps;
use tandem_common::env::{clock, simulation};
use tandem_common::{blocking, log};

const INTERVAL: Duration = Duration::from_secs(60);

/// Starts the task. Simulated nodes share one process, so they have none.
pub fn start(services: &Services) {
    if simulation::is_active() {
        return;
    }
    services.tasks.spawn("watch-memory-maps", async {
        let mut was_near = false;
        loop {
            let maps = blocking::run(|| Ok(MemoryMaps::of_process()))
                .await
                .unwrap_or_default();
            if maps.is_near_limit() && !was_near {
                log::warn!(
                    maps = maps.count,
                    limit = maps.max,
                    "shards fail at the limit on memory maps; raise vm.max_map_count"
                );
            }
            was_near = maps.is_near_limit();
            clock::sleep(INTERVAL).await;
        }
    });
}
