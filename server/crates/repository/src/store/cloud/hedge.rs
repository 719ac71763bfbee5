//! Repeats an upload that is slow. A stall is usually that of one connection, and its timeout is
//! nearly a minute.

use std::time::Duration;
use tandem_common::Result;
use tandem_common::env::clock;

/// An upload of up to this size is repeated after [`REPEAT_AFTER`], and a larger one proportionally
/// later.
pub(super) const SMALL_BYTES: u64 = 1 << 20;
const REPEAT_AFTER: Duration = Duration::from_secs(2);

/// Runs `attempt`, and one repetition at a time beside it. The first attempt is never given up, so
/// it gives the error and bounds the wait.
pub(super) async fn upload<F: Future<Output = Result<()>>>(
    length: u64,
    attempt: impl Fn() -> F,
) -> Result<()> {
    let delay = REPEAT_AFTER * length.div_ceil(SMALL_BYTES).max(1) as u32;
    let repetitions = async {
        let mut due = clock::now() + delay;
        loop {
            clock::sleep(due.saturating_duration_since(clock::now())).await;
            due = clock::now() + delay;
            if matches!(clock::timeout(delay, attempt()).await, Some(Ok(()))) {
                return;
            }
        }
    };
    tokio::select! {
        biased;
        outcome = attempt() => outcome,
        () = repetitions => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;

    #[tokio::test(start_paused = true)]
    async fn a_stalled_upload_is_repeated_and_a_slow_one_still_ends() {
        // The seconds that each attempt takes, and the whole upload.
        for (attempts, expected) in [
            (vec![1], 1),
            (vec![50, 1], 3),
            (vec![50, 50, 1], 5),
            (vec![5, 5, 5], 5),
        ] {
            let count = Cell::new(0);
            let attempt = || {
                let seconds = attempts[count.replace(count.get() + 1)];
                async move {
                    clock::sleep(Duration::from_secs(seconds)).await;
                    Ok(())
                }
            };
            let began = clock::now();
            upload(100, attempt).await.unwrap();
            assert_eq!(
                (clock::now().duration_since(began).as_secs(), count.get()),
                (expected, attempts.len())
            );
        }
    }
}
