//! The repository that a command reads. One that is given by its location is registered read-only,
//! so empty nodes need no other step.

use crate::answer::entries;
use crate::api::{Api, segment};
use crate::progress;
use crate::snapshot::repository::definition;
use crate::words::{parse_name, parse_setting, quoted};
use serde_json::Value;
use tandem_common::{Error, Result};

/// The name that a location is registered under. It gets a number if it is taken.
const NAME: &str = "archive-source";

#[derive(Debug, clap::Args)]
pub(super) struct Source {
    /// A registered repository, or a location, which is only read: ./FOLDER or /FOLDER within
    /// path.repo, s3://BUCKET/PATH, gs://BUCKET/PATH or azure://CONTAINER/PATH
    #[arg(value_parser = parse_name)]
    repository: String,
    /// A setting for the location, such as client=backup; may be given many times
    #[arg(long = "repository-setting", value_name = "KEY=VALUE", value_parser = parse_setting)]
    repository_settings: Vec<(String, String)>,
}

/// A repository that the cluster knows.
pub(super) struct Registered {
    pub(super) name: String,
    /// Whether this command has registered it.
    is_new: bool,
}

impl Source {
    /// Registers a location, unless that was done before. It replaces no repository.
    pub(super) async fn register(&self, api: &Api) -> Result<Registered> {
        // No name of a repository has a slash.
        if !self.repository.contains('/') {
            if !self.repository_settings.is_empty() {
                return Err(Error::illegal_argument(
                    "--repository-setting needs a location in place of the name of a repository",
                ));
            }
            return Ok(Registered {
                name: self.repository.clone(),
                is_new: false,
            });
        }
        let wanted = self.definition();
        let known = api.get("/_snapshot").await?;
        if let Some(name) = find(&known, &wanted) {
            return Ok(Registered {
                name: name.to_owned(),
                is_new: false,
            });
        }
        let mut name = NAME.to_owned();
        let mut number = 1;
        while known.get(&name).is_some() {
            number += 1;
            name = format!("{NAME}-{number}");
        }
        let registered = Registered { name, is_new: true };
        progress::during(
            "opening the repository",
            api.call("PUT", &registered.path(), Some(&wanted)),
        )
        .await?;
        Ok(registered)
    }

    /// Whether [`Self::register`] would change nothing. A cluster that does not tell counts as a
    /// yes, and gives its own answer later.
    pub(super) async fn is_registered(&self, api: &Api) -> bool {
        !self.repository.contains('/')
            || api
                .get("/_snapshot")
                .await
                .ok()
                .is_none_or(|known| find(&known, &self.definition()).is_some())
    }

    fn definition(&self) -> Value {
        let mut settings = self.repository_settings.clone();
        settings.push(("readonly".to_owned(), "true".to_owned()));
        definition(&self.repository, &settings)
    }

    /// Returns it as words of another command.
    pub(super) fn words(&self) -> String {
        let option = |(key, value): &(String, String)| {
            format!("--repository-setting {}", quoted(&format!("{key}={value}")))
        };
        std::iter::once(quoted(&self.repository))
            .chain(self.repository_settings.iter().map(option))
            .collect::<Vec<_>>()
            .join(" ")
    }
}

fn find<'a>(known: &'a Value, wanted: &Value) -> Option<&'a str> {
    entries(known)
        .find(|(_, one)| one["type"] == wanted["type"] && one["settings"] == wanted["settings"])
        .map(|(name, _)| name)
}

impl Registered {
    /// Unregisters it if this command has registered it.
    pub(super) async fn release(&self, api: &Api) {
        if self.is_new
            && let Err(error) = api.call("DELETE", &self.path(), None).await
        {
            crate::complain(&format!(
                "the read-only repository {} stays registered: {error}",
                self.name
            ));
        }
    }

    fn path(&self) -> String {
        format!("/_snapshot/{}", segment(&self.name))
    }
}
