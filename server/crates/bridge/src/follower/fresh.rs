//! Shares a request among callers who each need an answer from after their call.
//!
//! Every shard holds its hits with two requests about the whole index. Unshared, their cost would
//! grow with the square of the shards.

use std::sync::Arc;
use std::time::Duration;
use tandem_common::Result;
use tandem_common::env::clock::{self, Instant};
use tokio::sync::Mutex;

/// The last answer to one request, and when that request was begun.
#[derive(Default)]
pub(super) struct Fresh<T>(Mutex<Option<(Instant, Result<Arc<T>>)>>);

impl<T> Fresh<T> {
    /// Returns the answer to a request that was begun after this call: another caller's, or else
    /// `request`. That waits for `gather` first, so that it serves more callers.
    pub(super) async fn get(
        &self,
        gather: Duration,
        request: impl Future<Output = Result<T>>,
    ) -> Result<Arc<T>> {
        let called = clock::now();
        let mut last = self.0.lock().await;
        if let Some((_, answer)) = last.as_ref().filter(|(began, _)| *began > called) {
            return answer.clone();
        }
        if !gather.is_zero() {
            clock::sleep(gather).await;
        }
        let began = clock::now();
        last.insert((began, request.await.map(Arc::new))).1.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;

    #[tokio::test]
    async fn callers_share_a_request_that_begins_after_they_have_arrived() {
        let fresh = Fresh::<u32>::default();
        let requests = Cell::new(0);
        let request = || async {
            requests.set(requests.get() + 1);
            clock::sleep(Duration::from_millis(1)).await;
            Ok(requests.get())
        };
        for (gather, expected) in [
            (Duration::ZERO, [1, 2, 2, 2]),
            (Duration::from_millis(1), [3; 4]),
        ] {
            let answers =
                futures::future::try_join_all((0..4).map(|_| fresh.get(gather, request())))
                    .await
                    .unwrap();
            assert_eq!(
                answers.iter().map(|answer| **answer).collect::<Vec<_>>(),
                expected
            );
        }
    }
}
