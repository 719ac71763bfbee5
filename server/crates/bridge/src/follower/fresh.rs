//! Shares a request among callers who each need an answer from after their call.
//!
//! Every shard holds its hits with two requests about the whole index. Unshared, their cost would grow with the square of the shards.

use std::sync::Arc;
use tandem_common::Result;
use tandem_common::env::clock::{self, Instant};
use tokio::sync::Mutex;

/// The last answer to one request, and when that request was begun.
#[derive(Default)]
pub(super) struct Fresh<T>(Mutex<Option<(Instant, Result<Arc<T>>)>>);

impl<T> Fresh<T> {
    /// Returns the answer to a request that was begun after this call: another caller's, or else `request`.
    pub(super) async fn get(&self, request: impl Future<Output = Result<T>>) -> Result<Arc<T>> {
        let called = clock::now();
        let mut last = self.0.lock().await;
        if let Some((_, answer)) = last.as_ref().filter(|(began, _)| *began > called) {
            return answer.clone();
        }
        let began = clock::now();
        last.insert((began, request.await.map(Arc::new))).1.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;
    use std::time::Duration;

    #[tokio::test]
    async fn callers_who_arrive_during_a_request_share_the_next() {
        let (fresh, requests) = (Fresh::<u32>::default(), Cell::new(0));
        let request = || async {
            requests.set(requests.get() + 1);
            clock::sleep(Duration::from_millis(1)).await;
            Ok(requests.get())
        };
        let answers = futures::future::try_join_all((0..4).map(|_| fresh.get(request()))).await.unwrap();
        assert_eq!(answers.iter().map(|answer| **answer).collect::<Vec<_>>(), [1, 2, 2, 2]);
    }
}
