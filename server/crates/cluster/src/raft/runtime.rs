//! The async runtime for openraft: tokio, with random numbers from `env`. openraft's default uses
//! system randomness, so a simulation seed would not determine which node stands for election
//! first.

use super::VOTE_TIMEOUT;
use openraft::{AsyncRuntime, OptionalSend, TokioRuntime};
use std::time::Duration;
use tandem_common::env::rng;

/// Delegates to tokio, except for randomness and call timeouts.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct SeamRuntime;

/// A random number generator backed by `env`.
pub(crate) struct SeamRandom;

impl rand_core::RngCore for SeamRandom {
    fn next_u32(&mut self) -> u32 {
        // Any 32 of the 64 bits will do.
        (rng::next_u64() >> 32) as u32
    }

    fn next_u64(&mut self) -> u64 {
        rng::next_u64()
    }

    fn fill_bytes(&mut self, bytes: &mut [u8]) {
        rng::fill(bytes);
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), rand_core::Error> {
        rng::fill(bytes);
        Ok(())
    }
}

impl AsyncRuntime for SeamRuntime {
    type JoinError = <TokioRuntime as AsyncRuntime>::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = <TokioRuntime as AsyncRuntime>::JoinHandle<T>;
    type Sleep = <TokioRuntime as AsyncRuntime>::Sleep;
    type Instant = <TokioRuntime as AsyncRuntime>::Instant;
    type TimeoutError = <TokioRuntime as AsyncRuntime>::TimeoutError;
    type Timeout<R, T: Future<Output = R> + OptionalSend> =
        <TokioRuntime as AsyncRuntime>::Timeout<R, T>;
    type ThreadLocalRng = SeamRandom;
    type OneshotSender<T: OptionalSend> = <TokioRuntime as AsyncRuntime>::OneshotSender<T>;
    type OneshotReceiverError = <TokioRuntime as AsyncRuntime>::OneshotReceiverError;
    type OneshotReceiver<T: OptionalSend> = <TokioRuntime as AsyncRuntime>::OneshotReceiver<T>;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        TokioRuntime::spawn(future)
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        TokioRuntime::sleep(duration)
    }

    fn sleep_until(deadline: Self::Instant) -> Self::Sleep {
        TokioRuntime::sleep_until(deadline)
    }

    /// Raises short timeouts. openraft limits a call to the heartbeat interval and has no setting
    /// for that, so nothing could be committed over a link with a longer round trip, or on a slow
    /// disk. The transport sets the timeout of each call.
    fn timeout<R, F: Future<Output = R> + OptionalSend>(
        duration: Duration,
        future: F,
    ) -> Self::Timeout<R, F> {
        TokioRuntime::timeout(duration.max(VOTE_TIMEOUT), future)
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(
        deadline: Self::Instant,
        future: F,
    ) -> Self::Timeout<R, F> {
        TokioRuntime::timeout_at(deadline, future)
    }

    fn is_panic(join_error: &Self::JoinError) -> bool {
        TokioRuntime::is_panic(join_error)
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        SeamRandom
    }

    fn oneshot<T: OptionalSend>() -> (Self::OneshotSender<T>, Self::OneshotReceiver<T>) {
        TokioRuntime::oneshot()
    }
}
