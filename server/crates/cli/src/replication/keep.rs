//! `tandem replication keep`: chooses one of two clusters with the same identity.

use super::API;
use crate::answer::text;
use crate::api::Api;
use crate::output::{Output, Page};
use crate::plan::{Consent, Plan};
use serde_json::json;
use std::process::ExitCode;
use tandem_common::Result;

#[derive(Debug, clap::Args)]
pub(super) struct Keep {
    #[command(flatten)]
    consent: Consent,
}

impl Keep {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let root = api.get("/").await?;
        let name = text(&root["cluster_name"]);
        let url = api.url();
        let mut subject = Page::default();
        subject.line(&format!("The cluster {name} at {url}"));
        let steps = vec![
            format!("Make the voters listen to this {name}, and to no other cluster that has run beside it with its identity."),
            "Let it vote, even if it runs on a copied data folder and has not heard the other voters since.".to_owned(),
        ];
        let warnings = vec![
            "If another copy leads a group, that stops taking writes, and this cluster may lack what it has acknowledged.".to_owned(),
            "If another copy was promoted, its old leader takes writes again, and the two drift apart.".to_owned(),
            "A voter from an old copy may have forgotten who leads. Bring the other voters back instead, if you can.".to_owned(),
        ];
        if self.consent.is_given(
            &Plan {
                subject,
                fields: json!({"cluster_name": name}),
                steps,
                warnings,
            },
            output,
        )? {
            output.print_line(
                &api.call("POST", &format!("{API}/_votes/_keep"), None)
                    .await?,
                &format!("{name} at {url} is kept"),
            );
        }
        Ok(ExitCode::SUCCESS)
    }
}
