//! `tandem snapshot repositories`.

use crate::answer::{entries, text};
use crate::api::{Api, segment};
use crate::leader::RunsAt;
use crate::output::{Output, Page, Tone};
use crate::progress;
use crate::words::{listed, parse_name, parse_setting};
use serde_json::{Map, Value, json};
use tandem_common::{Error, Result};

#[derive(Debug, clap::Args)]
pub(super) struct Repositories {
    #[command(subcommand)]
    verb: Option<Verb>,
}

#[derive(Debug, clap::Subcommand)]
enum Verb {
    /// Lists the repositories; the default
    List,
    /// Registers a repository, after every node has verified it
    Add {
        /// Its name
        #[arg(value_parser = parse_name)]
        name: String,
        /// A folder within path.repo, s3://BUCKET/PATH, gs://BUCKET/PATH, azure://CONTAINER/PATH,
        /// or an http, https or file URL to read from
        location: String,
        /// A further setting, such as readonly=true; may be given many times
        #[arg(long = "setting", value_name = "KEY=VALUE", value_parser = parse_setting)]
        settings: Vec<(String, String)>,
    },
    /// Verifies a repository on every node
    Verify {
        /// Its name
        #[arg(value_parser = parse_name)]
        name: String,
    },
    /// Unregisters a repository; its snapshots stay where they are
    Remove {
        /// Its name
        #[arg(value_parser = parse_name)]
        name: String,
    },
}

impl Repositories {
    pub(super) fn runs_at(&self) -> RunsAt<'static> {
        match self.verb {
            None | Some(Verb::List | Verb::Verify { .. }) => RunsAt::Either,
            Some(Verb::Add { .. } | Verb::Remove { .. }) => RunsAt::Leader,
        }
    }

    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<()> {
        let path = |name: &str| format!("/_snapshot/{}", segment(name));
        match &self.verb {
            None | Some(Verb::List) => {
                let repositories = api.get("/_snapshot").await?;
                output.print(&repositories, &page(&repositories));
            }
            Some(Verb::Add {
                name,
                location,
                settings,
            }) => {
                let body = definition(location, settings);
                let response =
                    progress::during("verifying", api.call("PUT", &path(name), Some(&body)))
                        .await?;
                output.print_line(&response, &format!("{name} is registered"));
            }
            Some(Verb::Verify { name }) => {
                let response = progress::during(
                    "verifying",
                    api.call("POST", &format!("{}/_verify", path(name)), None),
                )
                .await?;
                let nodes: Vec<&str> = entries(&response["nodes"])
                    .map(|(_, node)| text(&node["name"]))
                    .collect();
                output.print_line(&response, &format!("{name} works on {}", listed(&nodes)));
            }
            Some(Verb::Remove { name }) if name.contains('*') || name == "_all" => {
                return Err(Error::illegal_argument(
                    "a repository is removed by its name, not by a pattern",
                ));
            }
            Some(Verb::Remove { name }) => {
                let response = api.call("DELETE", &path(name), None).await?;
                output.print_line(
                    &response,
                    &format!("{name} is unregistered; its snapshots stay where they are"),
                );
            }
        }
        Ok(())
    }
}

/// The body that registers the repository at `location`.
pub(crate) fn definition(location: &str, further: &[(String, String)]) -> Value {
    let (kind, own) = match location.split_once("://") {
        Some((scheme @ ("s3" | "gs" | "azure"), rest)) => {
            let (bucket, path) = rest.split_once('/').unwrap_or((rest, ""));
            let key = if scheme == "azure" {
                "container"
            } else {
                "bucket"
            };
            (
                if scheme == "gs" { "gcs" } else { scheme },
                vec![(key, bucket), ("base_path", path.trim_end_matches('/'))],
            )
        }
        Some(_) => ("url", vec![("url", location)]),
        None => ("fs", vec![("location", location)]),
    };
    let all = own
        .into_iter()
        .filter(|(_, value)| !value.is_empty())
        .chain(
            further
                .iter()
                .map(|(key, value)| (key.as_str(), value.as_str())),
        );
    let settings: Map<String, Value> = all
        .map(|(key, value)| (key.to_owned(), value.into()))
        .collect();
    json!({"type": kind, "settings": settings})
}

fn page(repositories: &Value) -> Page {
    let row = |(name, repository): (&str, &Value)| {
        let kind = text(&repository["type"]);
        let setting = |key: &str| text(&repository["settings"][key]).to_owned();
        let location = match kind {
            "s3" => format!("s3://{}/{}", setting("bucket"), setting("base_path")),
            "gcs" => format!("gs://{}/{}", setting("bucket"), setting("base_path")),
            "azure" => format!("azure://{}/{}", setting("container"), setting("base_path")),
            "url" => setting("url"),
            _ => setting("location"),
        };
        let access = if kind == "url" || setting("readonly") == "true" {
            "read-only"
        } else {
            "writable"
        };
        (
            Tone::Plain,
            vec![
                name.to_owned(),
                kind.to_owned(),
                access.to_owned(),
                location,
            ],
        )
    };
    let rows: Vec<_> = entries(repositories).map(row).collect();
    let mut page = Page::default();
    page.table(&["REPOSITORY", "TYPE", "ACCESS", "LOCATION"], &rows);
    if rows.is_empty() {
        page.line("There are no repositories. To register one: tandem snapshot repositories add NAME LOCATION");
    }
    page
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_location_determines_the_type() {
        assert_eq!(
            definition("nightly", &[]),
            json!({"type": "fs", "settings": {"location": "nightly"}})
        );
        assert_eq!(
            definition("s3://b", &[]),
            json!({"type": "s3", "settings": {"bucket": "b"}})
        );
        let region = [("region".to_owned(), "r".to_owned())];
        assert_eq!(
            definition("s3://b/x/y/", &region)["settings"],
            json!({"bucket": "b", "base_path": "x/y", "region": "r"})
        );
        assert_eq!(definition("file:///a", &[])["type"], "url");
    }
}
