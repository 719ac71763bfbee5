//! The object stores of repositories: a shared folder, a bucket, or a web server that serves one of
//! these.
//!
//! A store must be strongly consistent: a finished write or removal is visible to every later read
//! and listing, from any node.

mod cloud;
mod folder;
mod http;
mod url;

pub use cloud::AwsSigner;

use crate::options::Options;
use bytes::Bytes;
use futures::future::BoxFuture;
use std::sync::Arc;
use tandem_common::{Error, Result, Settings, outside};
use tandem_state::snapshots::{RepositoryMetadata, UsedLocations};

/// The types of repositories.
pub(crate) const KINDS: [&str; 5] = ["azure", "fs", "gcs", "s3", "url"];

/// The largest record or listing that is read into memory.
const RECORD_BYTES_MAX: u64 = 512 << 20;

/// The key of an object or a folder, without a slash at its end, and the length if it is known.
type Child = (String, Option<u64>);

/// A store of objects, addressed by key. The caller has validated the keys.
pub(crate) trait Store: Send + Sync {
    /// Prepares the store for a repository that may be new, unless it is at the `former` location.
    /// Only a file system needs that.
    fn create(&self, _former: Option<String>) -> BoxFuture<'_, Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Tells the store which locations have held a snapshot, or may have. Only a file system can be
    /// missing without an error.
    fn set_used(&self, _locations: UsedLocations) {}

    /// Reads a whole object; `None` if there is none.
    fn get<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<Option<Bytes>>>;

    /// Reads a part of an object. `length` is not 0.
    fn read<'a>(&'a self, key: &'a str, offset: u64, length: u64) -> BoxFuture<'a, Result<Bytes>>;

    /// Lists all objects below a folder, whose key ends with a slash, with their lengths.
    fn list<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, Result<Vec<(String, u64)>>>;

    /// Lists the objects and folders right below a folder. A web server lists none.
    fn list_children<'a>(&'a self, _folder: &'a str) -> BoxFuture<'a, Result<Vec<Child>>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// Returns a store whose reads and listings ignore all that was written after a time; `None` if
    /// it cannot tell.
    fn as_of(&self, _millis: i64) -> Option<Box<dyn Store>> {
        None
    }

    /// Returns when an object was last written; `None` if there is none.
    fn written_millis<'a>(&'a self, _key: &'a str) -> BoxFuture<'a, Result<Option<i64>>> {
        read_only()
    }

    /// Describes an object; `None` if there is none.
    fn head<'a>(&'a self, _key: &'a str) -> BoxFuture<'a, Result<Option<Head>>> {
        read_only()
    }

    /// Writes or replaces an object, atomically and durably.
    fn put<'a>(&'a self, _key: &'a str, _bytes: Bytes) -> BoxFuture<'a, Result<()>> {
        read_only()
    }

    /// Writes a new object of any size, durably.
    fn upload<'a>(
        &'a self,
        _key: &'a str,
        _length: u64,
        _source: &'a dyn Source,
    ) -> BoxFuture<'a, Result<()>> {
        read_only()
    }

    /// Removes an object, if it exists.
    fn remove<'a>(&'a self, _key: &'a str) -> BoxFuture<'a, Result<()>> {
        read_only()
    }

    /// Removes a folder if it is empty. Only a file system has folders.
    fn prune<'a>(&'a self, _folder: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(async { Ok(()) })
    }
}

/// What a store knows of an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Head {
    pub(crate) length: u64,
    /// Whether it is in an archive class, from which it must be thawed before it can be read.
    pub(crate) is_archived: bool,
}

/// The data source of an upload. Each byte is read once.
pub(crate) trait Source: Send + Sync {
    /// Reads exactly `length` bytes.
    fn read(&self, offset: u64, length: u64) -> BoxFuture<'_, Result<Bytes>>;
}

/// Opens the store of a repository, if the settings of this node allow it.
pub(crate) async fn open(
    metadata: &RepositoryMetadata,
    options: Options,
    node: &Arc<Settings>,
) -> Result<Box<dyn Store>> {
    let given = metadata.clone();
    let node = Arc::clone(node);
    let open = move || open_blocking(&given, options, &node);
    // Resolving the links in a location already touches its mount.
    match metadata.settings.text(if metadata.kind == "url" {
        "url"
    } else {
        "location"
    }) {
        Some(location) => {
            folder::MOUNTS
                .run(location, http::time_limit(0), open)
                .await?
        }
        None => {
            let client = metadata.settings.text("client").unwrap_or("default");
            let target = format!("the files of {}.client.{client}", metadata.kind);
            outside::read_files(&target, open).await
        }
    }
}

fn open_blocking(
    metadata: &RepositoryMetadata,
    options: Options,
    node: &Settings,
) -> Result<Box<dyn Store>> {
    let settings = &metadata.settings;
    match metadata.kind.as_str() {
        kind @ ("azure" | "gcs" | "s3") => Ok(Box::new(cloud::Cloud::open(kind, settings, node)?)),
        "url" => url::open(required(settings, "url")?, node),
        _ => {
            let folder = folder::Folder::open(required(settings, "location")?.as_ref(), node)?;
            Ok(Box::new(if options.readonly {
                folder
            } else {
                folder.that_must_stay(node)
            }))
        }
    }
}

fn required<'a>(settings: &'a Settings, key: &str) -> Result<&'a str> {
    settings
        .text(key)
        .filter(|text| !text.is_empty())
        .ok_or_else(|| Error::illegal_argument(format!("missing {key}")))
}

fn read_only<'a, T: 'a>() -> BoxFuture<'a, Result<T>> {
    Box::pin(async { Err(Error::illegal_argument("the store is read-only")) })
}
