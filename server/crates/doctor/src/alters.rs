//! Names an online reindex that waits. Most waits end by themselves, so only refused documents are a warning.

use super::facts::Facts;
use super::{Report, Severity};
use tandem_api::alter::{AlterList, AlterStatus, CATCHING_UP};
use tandem_api::client::{Client, read};
use tandem_api::text::{counted, quoted};
use tandem_common::Result;

pub(super) async fn find(client: &dyn Client) -> Result<Vec<AlterStatus>> {
    match read::<AlterList>(client, "/_alter").await {
        // An earlier release lacks the route, and a role that was made for it lacks the permission.
        Err(error) if matches!(error.status(), 400 | 403 | 404 | 405) => Ok(Vec::new()),
        response => response.map(|list| list.alters),
    }
}

pub(super) fn check(facts: &Facts, report: &mut Report) {
    for alter in facts.alters.iter().filter(|alter| alter.state == "running") {
        let (severity, cause) = match &alter.waiting_for {
            _ if alter.refused_count > 0 => {
                (Severity::Warning, format!("the new index refuses {}", counted(alter.refused_count, "document")))
            }
            Some(cause) if cause != CATCHING_UP => (Severity::Note, cause.clone()),
            _ => continue,
        };
        report
            .add(severity, "alter_waiting", format!("the alter of [{}] cannot switch yet: {cause}", alter.index))
            .advise("The index works as before, and its copy takes disk space until the alter ends or is cancelled. For the details:")
            .command(&format!("alter {} --status", quoted(&alter.index)));
    }
}
