//! Keeps a token file that hangs away from the threads that requests need.
//!
//! The library reads such a file on whichever thread asks it for credentials, so it is asked on a thread of its own.

use object_store::CredentialProvider;
use std::fmt::Debug;
use std::sync::Arc;
use tandem_common::outside;
use tokio::runtime::Handle;

type Provider<T> = Arc<dyn CredentialProvider<Credential = T>>;

/// Wraps a provider that reads `file`. One that reads none is returned as it is.
pub(super) fn guarded<T: Debug + Send + Sync + 'static>(provider: Provider<T>, file: Option<String>) -> Provider<T> {
    let Some(file) = file else { return provider };
    Arc::new(Guarded { provider, file })
}

#[derive(Debug)]
struct Guarded<T> {
    provider: Provider<T>,
    file: String,
}

#[async_trait::async_trait]
impl<T: Debug + Send + Sync + 'static> CredentialProvider for Guarded<T> {
    type Credential = T;

    async fn get_credential(&self) -> object_store::Result<Arc<T>> {
        let (provider, runtime) = (Arc::clone(&self.provider), Handle::current());
        let asked = outside::read_files(&self.file, move || Ok(runtime.block_on(provider.get_credential()))).await;
        asked.map_err(|error| object_store::Error::Generic { store: "credentials", source: error.to_string().into() })?
    }
}
