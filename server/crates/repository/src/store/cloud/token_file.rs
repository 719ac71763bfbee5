//! Keeps a token file that hangs away from the threads that requests need.
//!
//! The library reads such a file on whichever thread asks it for credentials, so it is asked on a
//! thread of its own.

use super::renewal::Provider;
use object_store::CredentialProvider;
use parking_lot::Mutex;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::outside;
use tokio::runtime::Handle;

/// How long a credential is reused without asking the library, which renews one minutes before it
/// expires.
const REUSED_FOR: Duration = Duration::from_secs(30);

/// Wraps a provider that reads `file`. One that reads none is returned as it is.
pub(super) fn guarded<T: Debug + Send + Sync + 'static>(
    provider: Provider<T>,
    file: Option<String>,
) -> Provider<T> {
    let Some(file) = file else { return provider };
    Arc::new(Guarded {
        provider,
        file,
        cached: Mutex::new(None),
    })
}

#[derive(Debug)]
struct Guarded<T> {
    provider: Provider<T>,
    file: String,
    /// The last credential and when it was obtained, so that not every request starts a thread.
    cached: Mutex<Option<(Instant, Arc<T>)>>,
}

#[async_trait::async_trait]
impl<T: Debug + Send + Sync + 'static> CredentialProvider for Guarded<T> {
    type Credential = T;

    async fn get_credential(&self) -> object_store::Result<Arc<T>> {
        let cached = self.cached.lock().clone();
        if let Some((_, credential)) =
            cached.filter(|(obtained, _)| clock::now() < *obtained + REUSED_FOR)
        {
            return Ok(credential);
        }
        let provider = Arc::clone(&self.provider);
        let runtime = Handle::current();
        let asked = outside::read_files(&self.file, move || {
            Ok(runtime.block_on(provider.get_credential()))
        })
        .await;
        let credential = asked.map_err(|error| object_store::Error::Generic {
            store: "credentials",
            source: error.to_string().into(),
        })??;
        *self.cached.lock() = Some((clock::now(), Arc::clone(&credential)));
        Ok(credential)
    }
}
