//! Keeps using a cloud's temporary credential while its renewal fails.
//!
//! The library renews a credential in the last minutes before it expires, and fails every request
//! if that does not work. It does not tell when the credential expires. So the old one is used for
//! those minutes from the first failure on, and the store refuses it if it has expired.

use object_store::CredentialProvider;
use parking_lot::Mutex;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::log;

/// The library begins to renew at most this long before a credential expires.
const RENEWED_BEFORE: Duration = Duration::from_secs(5 * 60);
/// How long a request waits for a renewal while there is an old credential, and how long the next
/// ones do not ask again after a failure.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_INTERVAL: Duration = Duration::from_secs(20);

pub(super) type Provider<T> = Arc<dyn CredentialProvider<Credential = T>>;

pub(super) fn outlasting_failures<T: Debug + Send + Sync + 'static>(
    provider: Provider<T>,
) -> Provider<T> {
    Arc::new(Outlasting {
        provider,
        last: Mutex::new(None),
    })
}

#[derive(Debug)]
struct Outlasting<T> {
    provider: Provider<T>,
    last: Mutex<Option<Last<T>>>,
}

/// The last credential that the provider has given.
#[derive(Debug)]
struct Last<T> {
    credential: Arc<T>,
    given_at: Instant,
    /// When the first of the renewals that have failed since began, and when the next may.
    failing: Option<(Instant, Instant)>,
}

#[async_trait::async_trait]
impl<T: Debug + Send + Sync + 'static> CredentialProvider for Outlasting<T> {
    type Credential = T;

    async fn get_credential(&self) -> object_store::Result<Arc<T>> {
        let began = clock::now();
        let old = {
            let mut last = self.last.lock();
            last.take_if(|last| {
                last.failing
                    .is_some_and(|(since, _)| began >= since + RENEWED_BEFORE)
            });
            match &mut *last {
                Some(Last {
                    credential,
                    failing: Some((_, retry_at)),
                    ..
                }) if began < *retry_at => return Ok(Arc::clone(credential)),
                Some(Last {
                    credential,
                    given_at,
                    failing,
                }) => {
                    // Only this request waits for the next attempt.
                    *failing = failing.map(|(since, _)| (since, began + RETRY_INTERVAL));
                    Some((Arc::clone(credential), *given_at))
                }
                None => None,
            }
        };

        let renewed = match &old {
            Some((_, given_at)) if began < *given_at + RENEWED_BEFORE => {
                clock::timeout(RENEWAL_TIMEOUT, self.provider.get_credential()).await
            }
            // One that was last given long ago has probably expired, so the library gets all its
            // retries.
            _ => Some(self.provider.get_credential().await),
        };
        match (renewed, old) {
            (Some(Ok(credential)), _) => {
                *self.last.lock() = Some(Last {
                    credential: Arc::clone(&credential),
                    given_at: clock::now(),
                    failing: None,
                });
                Ok(credential)
            }
            (failed, Some((old, _))) => {
                let error = failed
                    .and_then(Result::err)
                    .map_or_else(|| "no answer".to_owned(), |error| error.to_string());
                log::warn!(
                    error,
                    "the credentials of a repository cannot be renewed; the old ones are used until they expire"
                );
                if let Some(last) = self
                    .last
                    .lock()
                    .as_mut()
                    .filter(|last| Arc::ptr_eq(&last.credential, &old))
                {
                    last.failing = Some((
                        last.failing.map_or(began, |(since, _)| since),
                        clock::now() + RETRY_INTERVAL,
                    ));
                }
                Ok(old)
            }
            (failed, None) => failed.unwrap_or_else(|| {
                Err(object_store::Error::Generic {
                    store: "credentials",
                    source: "no answer".into(),
                })
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Gives a number, or fails, after some time, and counts the calls.
    #[derive(Debug, Default)]
    struct Service(Mutex<(Option<u32>, u32)>, Duration);

    #[async_trait::async_trait]
    impl CredentialProvider for Service {
        type Credential = u32;

        async fn get_credential(&self) -> object_store::Result<Arc<u32>> {
            clock::sleep(self.1).await;
            let mut state = self.0.lock();
            state.1 += 1;
            state
                .0
                .map(Arc::new)
                .ok_or_else(|| object_store::Error::Generic {
                    store: "test",
                    source: "down".into(),
                })
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_old_credential_serves_while_it_can_be_valid() {
        let service = Arc::new(Service::default());
        let provider = outlasting_failures::<u32>(service.clone());
        // The seconds since the step before, what the service gives, what the request gets, and the
        // calls so far.
        for (seconds, given, expected, calls) in [
            (0, None, None, 1),
            (0, Some(1), Some(1), 2),
            (3_400, None, Some(1), 3),
            (5, None, Some(1), 3),
            (30, None, Some(1), 4),
            (30, Some(2), Some(2), 5),
            (3_400, None, Some(2), 6),
            (290, None, Some(2), 7),
            (10, None, None, 8),
        ] {
            clock::sleep(Duration::from_secs(seconds)).await;
            service.0.lock().0 = given;
            let got = provider
                .get_credential()
                .await
                .ok()
                .map(|credential| *credential);
            assert_eq!((got, service.0.lock().1), (expected, calls));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_renewal_is_awaited_unless_the_old_credential_was_given_just_now() {
        for (idle_seconds, expected) in [(60, 1), (86_400, 2)] {
            let service = Arc::new(Service(Mutex::new((Some(1), 0)), 2 * RENEWAL_TIMEOUT));
            let provider = outlasting_failures::<u32>(service.clone());
            provider.get_credential().await.unwrap();
            clock::sleep(Duration::from_secs(idle_seconds)).await;
            service.0.lock().0 = Some(2);
            assert_eq!(*provider.get_credential().await.unwrap(), expected);
        }
    }
}
