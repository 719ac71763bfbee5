//! `tandem load --undo`: deletes the documents that a load has added, each only if nobody else has
//! written it since.

use super::destination::{self, Created, Indices};
use super::journal::{self, Entry, Key, Version};
use super::sender::outcomes_of;
use crate::answer::reason;
use crate::api::{Api, segment};
use crate::output::{Output, Page, Tone, failure_if};
use crate::plan::{Consent, Plan};
use crate::progress::{Progress, Unit};
use crate::words::counted;
use serde::Serialize;
use serde_json::Value;
use std::collections::HashMap;
use std::path::Path;
use std::process::ExitCode;
use tandem_common::env::fs;
use tandem_common::{Error, Result};

const DELETIONS_PER_REQUEST: usize = 5000;

/// What a journal says, apart from the documents that were added.
#[derive(Default)]
struct History {
    index: Option<String>,
    uuids: Vec<String>,
    created: Option<Created>,
    /// The first and the last write of the load to each document that was there at the time.
    changed: HashMap<Key, (Version, Version)>,
    /// The lines whose requests have had no answer.
    unanswered: Vec<String>,
}

impl History {
    fn read(path: &Path) -> Result<Self> {
        let mut history = Self::default();
        let mut sending = None;
        for entry in journal::read(path)? {
            match entry? {
                Entry::Began {
                    index,
                    uuids,
                    created,
                } => {
                    (history.index, history.uuids, history.created) =
                        (Some(index), uuids, history.created.or(created));
                }
                Entry::Sending(lines) => history.unanswered.extend(sending.replace(lines)),
                Entry::Answered { changed, .. } => {
                    sending = None;
                    for (key, version) in changed {
                        history.changed.entry(key).or_insert((version, version)).1 = version;
                    }
                }
            }
        }
        history.unanswered.extend(sending);
        Ok(history)
    }

    /// Returns the documents of an entry that were not there before the load, each with the last
    /// version that it has given them.
    fn additions(&self, entry: Entry) -> Vec<(Key, Version)> {
        let Entry::Answered { added, .. } = entry else {
            return Vec::new();
        };
        let latest = |(key, version): (Key, Version)| match self.changed.get(&key) {
            Some((first, last)) => (version < *first).then_some((key, *last)),
            None => Some((key, version)),
        };
        added.into_iter().filter_map(latest).collect()
    }
}

#[derive(Default, Serialize)]
struct Undone {
    deleted: u64,
    /// The documents that somebody has changed or deleted since.
    changed_since: u64,
    /// The older documents that the load has overwritten or deleted.
    not_restored: u64,
    index_deleted: bool,
    unanswered: Vec<String>,
}

pub(super) async fn run(
    api: &Api,
    name: &str,
    path: &Path,
    consent: &Consent,
    output: Output,
) -> Result<ExitCode> {
    let history = History::read(path)?;
    let index = segment(name);
    if history.index.as_deref() != Some(name) {
        return Err(Error::illegal_argument(format!(
            "{} is not the journal of a load into [{name}]",
            path.display()
        )));
    }
    let exists = destination::existing_mapping(api, &index).await?.is_some();
    let uuids = Indices::behind(api, &index).await.uuids;
    if !exists
        || !(history.uuids.is_empty() || history.uuids.iter().any(|uuid| uuids.contains(uuid)))
    {
        return Err(Error::illegal_argument(format!(
            "the index [{name}] that was loaded into is not at {}",
            api.url()
        )));
    }
    let mut total = 0;
    let mut undone = Undone {
        not_restored: history.changed.len() as u64,
        ..Undone::default()
    };
    for entry in journal::read(path)? {
        for (key, _) in history.additions(entry?) {
            total += 1;
            undone.not_restored = undone
                .not_restored
                .saturating_sub(history.changed.contains_key(&key).into());
        }
    }
    let plan = plan_of(&history, name, total, undone.not_restored);
    if !consent.is_given(&plan, output)? {
        return Ok(ExitCode::SUCCESS);
    }
    let mut progress = Progress::new("undoing");
    for entry in journal::read(path)? {
        for part in history.additions(entry?).chunks(DELETIONS_PER_REQUEST) {
            delete(api, part, &mut undone).await?;
            progress.update(
                Unit::Things("documents"),
                undone.deleted + undone.changed_since,
                total,
            );
        }
    }
    drop(progress);
    let is_empty =
        destination::refresh(api, &index).await && destination::count(api, &index).await == Some(0);
    if is_empty && let Some(created) = history.created {
        let kind = if matches!(created, Created::DataStream) {
            "/_data_stream"
        } else {
            ""
        };
        api.call("DELETE", &format!("{kind}/{index}"), None).await?;
        undone.index_deleted = true;
    }
    fs::remove_file(path)?;
    undone.unanswered = history.unanswered;
    output.print(
        &serde_json::to_value(&undone).unwrap_or_default(),
        &page_of(&undone, name),
    );
    Ok(failure_if(!undone.unanswered.is_empty() && !is_empty))
}

fn plan_of(history: &History, name: &str, total: u64, not_restored: u64) -> Plan {
    let mut plan = Plan::default();
    plan.steps.push(format!(
        "Delete the {} that the load has added to {name}, except those changed since",
        counted(total, "document")
    ));
    plan.steps.extend(
        history
            .created
            .map(|_| format!("Delete {name}, which the load has created, if it is empty then")),
    );
    if not_restored > 0 {
        let documents = counted(not_restored, "older document");
        plan.warnings.push(format!(
            "The load has overwritten or deleted {documents}. Only a snapshot can bring those back."
        ));
    }
    let unanswered = history
        .unanswered
        .iter()
        .map(|lines| format!("The request with {lines} has had no answer. Its rows may stay."));
    plan.warnings.extend(unanswered);
    plan
}

fn page_of(undone: &Undone, name: &str) -> Page {
    let mut page = Page::default();
    page.line(&format!(
        "{} deleted from {name}",
        counted(undone.deleted, "document")
    ));
    if undone.changed_since > 0 {
        page.toned(
            Tone::Warning,
            &format!(
                "{} changed or deleted since the load, and left alone",
                counted(undone.changed_since, "document")
            ),
        );
    }
    if undone.index_deleted {
        page.line(&format!("{name} is deleted"));
    } else {
        undone.unanswered.iter().for_each(|lines| {
            page.toned(
                Tone::Warning,
                &format!("some of {lines} may still be in {name}"),
            )
        });
    }
    page
}

async fn delete(api: &Api, documents: &[(Key, Version)], undone: &mut Undone) -> Result<()> {
    let line = |((index, id, routing), (primary_term, seq_no)): &(Key, Version)| {
        let names = [("_index", index), ("_id", id)]
            .into_iter()
            .chain(routing.iter().map(|routing| ("routing", routing)));
        let condition = [
            ("if_primary_term", Value::from(*primary_term)),
            ("if_seq_no", Value::from(*seq_no)),
        ];
        format!(
            "{{\"delete\":{}}}\n",
            names
                .map(|(key, name)| (key, Value::from(name.as_str())))
                .chain(condition)
                .collect::<Value>()
        )
    };
    let response = api
        .send(
            "POST",
            "/_bulk",
            documents.iter().map(line).collect::<String>().into_bytes(),
        )
        .await?;
    for outcome in outcomes_of(&response.body, documents.len())? {
        match (outcome.status, outcome.error) {
            (200, _) => undone.deleted += 1,
            (404 | 409, _) => undone.changed_since += 1,
            (status, error) => {
                let why = reason(&error.unwrap_or_default());
                return Err(Error::named(
                    "exception",
                    status,
                    format!("{why}\nThe same command goes on with the undoing."),
                ));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_documents_that_were_not_there_before_are_deleted() {
        let write = |id: &str, seq_no| (("i".to_owned(), id.to_owned(), None), (1, seq_no));
        let first = || Entry::Answered {
            added: vec![write("new", 1), write("twice", 2), write("old", 4)],
            changed: vec![write("old", 3)],
        };
        let second = Entry::Answered {
            added: Vec::new(),
            changed: vec![write("twice", 5)],
        };
        let [one, lost, two] = ["one", "lost", "two"].map(|lines| Entry::Sending(lines.to_owned()));
        let lines =
            [one, first(), lost, two, second].map(|entry| serde_json::to_string(&entry).unwrap());
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::File::create(file.path())
            .unwrap()
            .write_all((lines.join("\n") + "\n{\"answ").as_bytes())
            .unwrap();
        let history = History::read(file.path()).unwrap();
        assert_eq!(
            history.additions(first()),
            [write("new", 1), write("twice", 5)]
        );
        assert_eq!(history.unanswered, ["lost"]);
    }
}
