//! The store of an `s3`, `gcs` or `azure` repository: a prefix in a bucket, reached through the
//! crate `object_store`.
//!
//! The endpoint and the credentials come from the node, by its settings `<type>.client.<name>.*`.
//! The user who registers a repository chooses only the client and the bucket. Left to itself, the
//! library asks the instance metadata service whenever it has no keys. So each builder here is told
//! exactly one source of credentials, and that is a role only if the node's settings name it.

mod answer;
mod as_of;
mod aws_signer;
mod azure;
mod client;
mod gcs;
mod hedge;
mod renewal;
mod s3;
mod s3_credentials;
mod token_file;
mod transport;
mod versions;

pub use aws_signer::AwsSigner;

use super::{Child, Head, Source, Store};
use crate::layout::ARCHIVE;
use bytes::Bytes;
use futures::TryStreamExt as _;
use futures::future::BoxFuture;
use object_store::path::Path;
use object_store::{GetOptions, MultipartUpload, ObjectStore, ObjectStoreExt as _};
use std::sync::Arc;
use tandem_common::{Error, Result, Settings, log};

/// A larger file is uploaded in parts of this size.
const PART_BYTES: u64 = 8 << 20;
/// S3's limit on the number of parts. A file beyond 80 GB uses larger parts.
const PARTS_MAX: u64 = 10_000;
/// The maximum number of objects in one listing.
const LISTED_MAX: usize = 20_000_000;

/// Reads a variable of the environment.
type Variables<'a> = &'a dyn Fn(&str) -> Option<String>;

#[derive(Clone)]
pub(super) struct Cloud {
    bucket: Arc<dyn ObjectStore>,
    /// The client that deletes, if it is another.
    deleter: Option<Arc<dyn ObjectStore>>,
    /// Only for S3.
    versions: Option<versions::Versions>,
    /// Empty, or ends with a slash.
    base_path: String,
}

impl Cloud {
    /// Opens the store of a repository of this type. Blocking.
    pub(super) fn open(kind: &str, settings: &Settings, node: &Settings) -> Result<Self> {
        let parts: Vec<&str> = settings
            .text("base_path")
            .unwrap_or_default()
            .split('/')
            .filter(|part| !part.is_empty())
            .collect();
        if parts
            .iter()
            .any(|part| [".", ".."].contains(part) || part.contains('\\'))
        {
            return Err(Error::illegal_argument(
                "base_path must not contain [.], [..] or a backslash",
            ));
        }
        let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
        let mut deleter: Option<Arc<dyn ObjectStore>> = None;
        let mut versions = None;
        let bucket: Arc<dyn ObjectStore> = match kind {
            "azure" => {
                let (blobs, own) = azure::open(settings, node, &variable)?;
                deleter = Some(Arc::new(own));
                Arc::new(blobs)
            }
            "gcs" => Arc::new(gcs::open(settings, node, &variable)?),
            _ => {
                let (objects, lister) = s3::open(settings, node, &variable)?;
                versions = Some(lister);
                Arc::new(objects)
            }
        };
        Ok(Self {
            bucket,
            deleter,
            versions,
            base_path: parts.iter().flat_map(|part| [*part, "/"]).collect(),
        })
    }

    fn path(&self, key: &str) -> Result<Path> {
        Path::parse(format!("{}{key}", self.base_path))
            .map_err(|error| Error::illegal_argument(error.to_string()))
    }

    async fn upload_in_parts(&self, key: &str, length: u64, source: &dyn Source) -> Result<()> {
        let mut upload = self
            .bucket
            .put_multipart(&self.path(key)?)
            .await
            .map_err(failed)?;
        let sent = self.send_parts(&mut *upload, key, length, source).await;
        if sent.is_err()
            && let Err(error) = upload.abort().await
        {
            log::warn!(%error, "the parts of a failed upload were not removed");
        }
        sent
    }

    async fn send_parts(
        &self,
        upload: &mut dyn MultipartUpload,
        key: &str,
        length: u64,
        source: &dyn Source,
    ) -> Result<()> {
        let part_bytes = PART_BYTES.max(length.div_ceil(PARTS_MAX));
        for offset in (0..length).step_by(part_bytes as usize) {
            let part = source.read(offset, part_bytes.min(length - offset)).await?;
            upload.put_part(part.into()).await.map_err(failed)?;
        }
        let completed = upload.complete().await;
        // The response is inconclusive, so check the object: S3 rejects the retry of a completion
        // that succeeded.
        if self
            .head(key)
            .await?
            .is_some_and(|head| head.length == length)
        {
            return Ok(());
        }
        completed.map_err(failed)?;
        Err(Error::internal(format!(
            "[{key}] is not there after its upload"
        )))
    }

    async fn put_once(&self, key: &str, bytes: Bytes) -> Result<()> {
        self.bucket
            .put(&self.path(key)?, bytes.into())
            .await
            .map_err(failed)?;
        Ok(())
    }

    fn key(&self, path: &str) -> Option<String> {
        path.strip_prefix(&self.base_path).map(str::to_owned)
    }

    async fn children_until(&self, folder: &str, millis: i64) -> Result<Vec<Child>> {
        let listed = self
            .bucket
            .list_with_delimiter(Some(&self.path(folder)?))
            .await
            .map_err(failed)?;
        let objects = listed
            .objects
            .iter()
            .filter(|object| object.last_modified.timestamp_millis() <= millis);
        let objects = objects.map(|object| (&object.location, Some(object.size)));
        let children = objects.chain(listed.common_prefixes.iter().map(|path| (path, None)));
        Ok(children
            .filter_map(|(path, length)| Some((self.key(path.as_ref())?, length)))
            .collect())
    }

    async fn list_until(&self, folder: &str, millis: i64) -> Result<Vec<(String, u64)>> {
        let mut objects = self.bucket.list(Some(&self.path(folder)?));
        let mut found = Vec::new();
        while let Some(object) = objects.try_next().await.map_err(failed)? {
            if object.last_modified.timestamp_millis() <= millis {
                found.extend(
                    self.key(object.location.as_ref())
                        .map(|key| (key, object.size)),
                );
            }
            if found.len() > LISTED_MAX {
                return Err(Error::internal(format!(
                    "the listing of [{folder}] does not end"
                )));
            }
        }
        Ok(found)
    }
}

impl Store for Cloud {
    fn get<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<Option<Bytes>>> {
        Box::pin(async move {
            let Some(object) = found(self.bucket.get(&self.path(key)?).await)? else {
                return Ok(None);
            };
            object.bytes().await.map(Some).map_err(failed)
        })
    }

    fn read<'a>(&'a self, key: &'a str, offset: u64, length: u64) -> BoxFuture<'a, Result<Bytes>> {
        Box::pin(async move {
            self.bucket
                .get_range(&self.path(key)?, offset..offset + length)
                .await
                .map_err(failed)
        })
    }

    fn list<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, Result<Vec<(String, u64)>>> {
        Box::pin(self.list_until(folder, i64::MAX))
    }

    fn list_children<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, Result<Vec<Child>>> {
        Box::pin(self.children_until(folder, i64::MAX))
    }

    fn as_of(&self, millis: i64) -> Option<Box<dyn Store>> {
        Some(Box::new(as_of::PastBucket {
            cloud: self.clone(),
            millis,
        }))
    }

    fn written_millis<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<Option<i64>>> {
        Box::pin(async move {
            Ok(found(self.bucket.head(&self.path(key)?).await)?
                .map(|object| object.last_modified.timestamp_millis()))
        })
    }

    fn head<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<Option<Head>>> {
        Box::pin(async move {
            let object = found(
                self.bucket
                    .get_opts(&self.path(key)?, GetOptions::new().with_head(true))
                    .await,
            )?;
            Ok(object.map(|object| Head {
                length: object.meta.size,
                is_archived: object.extensions.get::<transport::Archived>().is_some(),
            }))
        })
    }

    fn put<'a>(&'a self, key: &'a str, bytes: Bytes) -> BoxFuture<'a, Result<()>> {
        // Other keys are rewritten or removed soon, which an attempt that lands late would undo.
        if !key.starts_with(ARCHIVE) {
            return Box::pin(self.put_once(key, bytes));
        }
        Box::pin(hedge::upload(bytes.len() as u64, move || {
            self.put_once(key, bytes.clone())
        }))
    }

    fn upload<'a>(
        &'a self,
        key: &'a str,
        length: u64,
        source: &'a dyn Source,
    ) -> BoxFuture<'a, Result<()>> {
        if length > PART_BYTES {
            return Box::pin(self.upload_in_parts(key, length, source));
        }
        Box::pin(async move {
            let bytes = source.read(0, length).await?;
            // Many files share the link, so a large one is slow without being stalled.
            if length <= hedge::SMALL_BYTES {
                self.put(key, bytes).await
            } else {
                self.put_once(key, bytes).await
            }
        })
    }

    fn remove<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let deleter = self.deleter.as_ref().unwrap_or(&self.bucket);
            found(deleter.delete(&self.path(key)?).await)?;
            Ok(())
        })
    }
}

/// Turns "no such object" into `None`. The transport has made any other 404 another error, unless
/// it answers a `HEAD` or a `DELETE`.
fn found<T>(outcome: object_store::Result<T>) -> Result<Option<T>> {
    match outcome {
        Ok(value) => Ok(Some(value)),
        Err(object_store::Error::NotFound { .. }) => Ok(None),
        Err(error) => Err(failed(error)),
    }
}

/// The outer layers of the library's errors only guess at a cause; the next one has the request and
/// the store's message.
fn failed(error: object_store::Error) -> Error {
    Error::internal(
        std::error::Error::source(&error).map_or_else(|| error.to_string(), ToString::to_string),
    )
}

/// An error of a builder.
fn unusable(error: object_store::Error) -> Error {
    Error::illegal_argument(error.to_string())
}
