//! A bucket as it was at a time. S3 is read by its object versions. Other stores only hide the
//! objects that were written later.

use super::{Cloud, failed, found};
use crate::store::{Child, Store};
use bytes::Bytes;
use futures::future::BoxFuture;
use object_store::GetOptions;
use tandem_common::{Error, Result};

pub(super) struct PastBucket {
    pub(super) cloud: Cloud,
    pub(super) millis: i64,
}

impl PastBucket {
    async fn fetch(&self, key: &str, mut options: GetOptions) -> Result<Option<Bytes>> {
        let path = self.cloud.path(key)?;
        if let Some(versions) = &self.cloud.versions {
            let name: &str = path.as_ref();
            let mut listed = versions.list(name, None, self.millis).await?;
            let Some(version) = listed.objects.remove(name) else {
                return Ok(None);
            };
            options.version = version.id;
        }
        let object = found(self.cloud.bucket.get_opts(&path, options).await)?;
        let Some(object) =
            object.filter(|object| object.meta.last_modified.timestamp_millis() <= self.millis)
        else {
            return Ok(None);
        };
        object.bytes().await.map(Some).map_err(failed)
    }

    fn prefix(&self, folder: &str) -> String {
        format!("{}{folder}", self.cloud.base_path)
    }
}

impl Store for PastBucket {
    fn get<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<Option<Bytes>>> {
        Box::pin(self.fetch(key, GetOptions::new()))
    }

    fn read<'a>(&'a self, key: &'a str, offset: u64, length: u64) -> BoxFuture<'a, Result<Bytes>> {
        Box::pin(async move {
            let part = self
                .fetch(
                    key,
                    GetOptions::new().with_range(Some(offset..offset + length)),
                )
                .await?;
            part.ok_or_else(|| Error::Io {
                reason: format!("[{key}] is missing, or was written later"),
            })
        })
    }

    fn list<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, Result<Vec<(String, u64)>>> {
        Box::pin(async move {
            let Some(versions) = &self.cloud.versions else {
                return self.cloud.list_until(folder, self.millis).await;
            };
            let listed = versions
                .list(&self.prefix(folder), None, self.millis)
                .await?;
            Ok(listed
                .objects
                .iter()
                .filter_map(|(path, version)| Some((self.cloud.key(path)?, version.length)))
                .collect())
        })
    }

    fn list_children<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, Result<Vec<Child>>> {
        Box::pin(async move {
            let Some(versions) = &self.cloud.versions else {
                return self.cloud.children_until(folder, self.millis).await;
            };
            let listed = versions
                .list(&self.prefix(folder), Some("/"), self.millis)
                .await?;
            let objects = listed
                .objects
                .iter()
                .map(|(path, version)| (path.as_str(), Some(version.length)));
            let children = objects.chain(
                listed
                    .folders
                    .iter()
                    .map(|path| (path.trim_end_matches('/'), None)),
            );
            Ok(children
                .filter_map(|(path, length)| Some((self.cloud.key(path)?, length)))
                .collect())
        })
    }
}
