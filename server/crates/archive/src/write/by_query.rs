//! Takes the restore points that deletes and updates by query on this node ask for.

use super::flush;
use tandem_following::CcrServices;

/// Answers the requests. Those that wait together share a point.
pub(super) async fn serve(services: CcrServices) {
    let mut requests = services.restore_points.subscribe();
    let mut waiting = Vec::new();
    let limit = requests.max_capacity();
    while requests.recv_many(&mut waiting, limit).await > 0 {
        let is_taken = flush::take_point(&services).await;
        for request in waiting.drain(..) {
            request.send(is_taken).ok();
        }
    }
}
