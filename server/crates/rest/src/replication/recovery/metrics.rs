//! The metrics of the disk space that retired and deleted indices take.

use crate::monitor::prometheus::write_series;
use tandem_common::Context;
use tandem_following::{CcrServices, retired};

/// Renders them. They name no index, so they count those of every user.
pub(crate) async fn render(services: &CcrServices, context: &Context) -> String {
    let state = services.cluster.state();
    let indices =
        retired::with_sizes(services, context, &state, state.retired.iter().collect()).await;

    let mut text = String::new();
    for (name, expires, help) in [
        (
            "tandem_replication_retired_bytes",
            false,
            "The size of the primaries of retired indices, which stay until they are purged.",
        ),
        (
            "tandem_replication_deleted_bytes",
            true,
            "The size of the primaries of deleted indices that can still be restored.",
        ),
    ] {
        let bytes: u64 = indices
            .iter()
            .filter(|index| index.retired.expires == expires)
            .filter_map(|index| index.bytes)
            .sum();
        write_series(
            &mut text,
            name,
            "gauge",
            help,
            [(String::new(), bytes.to_string())],
        );
    }
    text
}
