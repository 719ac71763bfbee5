//! The repository of `--archive`, which is registered first if it is given by its location.

use crate::answer::entries;
use crate::api::{Api, segment};
use crate::progress;
use crate::snapshot::repository::definition;
use serde_json::Value;
use tandem_common::{Error, Result};

/// The name that a location is registered under. It gets a number if it is taken.
const NAME: &str = "archive";

/// A repository of the leader.
pub(crate) struct ArchiveRepository {
    api: Api,
    pub(crate) name: String,
    /// Its definition, unless it was registered before.
    new: Option<Value>,
}

impl ArchiveRepository {
    /// Finds the repository that a name or a location stands for. Changes nothing.
    pub(crate) async fn find(api: &Api, argument: &str) -> Result<Self> {
        let known_as = |name: &str| Self {
            api: api.clone(),
            name: name.to_owned(),
            new: None,
        };
        // No name of a repository has a slash.
        if !argument.contains('/') {
            return Ok(known_as(argument));
        }
        let wanted = definition(argument, &[]);
        if wanted["type"] == "url" {
            return Err(Error::illegal_argument(
                "--archive needs a place to write to: a folder, or an s3, gs or azure URL",
            ));
        }
        let known = api.get("/_snapshot").await?;
        if let Some((name, _)) = entries(&known)
            .find(|(_, one)| one["type"] == wanted["type"] && one["settings"] == wanted["settings"])
        {
            return Ok(known_as(name));
        }
        let mut repository = Self {
            new: Some(wanted),
            ..known_as(NAME)
        };
        let mut number = 1;
        while known.get(&repository.name).is_some() {
            number += 1;
            repository.name = format!("{NAME}-{number}");
        }
        Ok(repository)
    }

    pub(super) fn is_new(&self) -> bool {
        self.new.is_some()
    }

    /// Registers a new one, after every node has verified it.
    pub(crate) async fn register(&self) -> Result<()> {
        if let Some(definition) = &self.new {
            progress::during(
                "registering the repository",
                self.api.call("PUT", &self.path(), Some(definition)),
            )
            .await?;
        }
        Ok(())
    }

    /// Unregisters a new one, for a command that has failed. The cluster refuses that once the
    /// archive has begun, which is as it should be.
    pub(super) async fn release(&self) {
        if self.is_new() {
            _ = self.api.call("DELETE", &self.path(), None).await;
        }
    }

    fn path(&self) -> String {
        format!("/_snapshot/{}", segment(&self.name))
    }
}
