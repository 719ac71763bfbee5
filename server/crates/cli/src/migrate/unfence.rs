//! `tandem migrate unfence`: lifts the fences of an old cluster from the records that it keeps. No
//! Tandem takes part.
//!
//! A record is marked first, so that a Tandem which comes back gives way. It is emptied last, so
//! that the command can be repeated.

use crate::answer::entries;
use crate::api::{Api, segment};
use crate::output::Output;
use crate::plan::{Consent, Plan};
use serde_json::Value;
use std::collections::BTreeMap;
use std::process::ExitCode;
use tandem_common::{Error, Result};
use tandem_state::migration::{FENCE_RECORD, FenceRecord, FencedIndex};
use tandem_state::name_fence;

/// The default pipeline of a fenced index.
const FENCE: &str = "tandem-fence";
const BLOCK: &str = "index.blocks.write";

/// Lifts every fence of the cluster behind `api`.
pub(super) async fn run(api: &Api, consent: &Consent, output: Output) -> Result<ExitCode> {
    let found = api
        .get(&format!("/_ingest/pipeline/{FENCE_RECORD}*"))
        .await
        .or_else(null_if_missing)?;
    let mut records: Vec<(String, FenceRecord)> = entries(&found)
        .filter_map(|(id, pipeline)| Some((id.to_owned(), FenceRecord::from_pipeline(pipeline)?)))
        .collect();
    let ids: Vec<String> = records.iter().map(|(id, _)| id.clone()).collect();
    let fences_names: bool = records.iter().any(|(_, record)| record.fences_names);
    if records.is_empty() && name_fence::standing(&settings(api, fences_names).await?)?.is_empty() {
        return Err(Error::ResourceNotFound {
            reason: format!(
                "{} keeps no record of a fence; is it the old cluster?",
                api.url()
            ),
        });
    }
    // A later fence has replaced the settings of an earlier one.
    records.sort_by(|one, other| other.0.cmp(&one.0));
    let names: Vec<String> = records
        .iter()
        .flat_map(|(_, record)| record.indices.keys().cloned())
        .collect();
    let steps = vec![
        format!(
            "Give these indices of {} their settings back: {}",
            api.url(),
            names.join(", ")
        ),
        format!("Remove Tandem's rules from [{}]", name_fence::KEY),
    ];
    let warning = "The writes that Tandem has not pushed are missing here. If it still runs, it takes writes until it sees this.";
    if !consent.is_given(
        &Plan {
            steps,
            warnings: vec![warning.to_owned()],
            ..Plan::default()
        },
        output,
    )? {
        return Ok(ExitCode::SUCCESS);
    }
    let mut templates = Vec::new();
    for (id, record) in records {
        if !Box::pin(lift(api, &id, record)).await? {
            templates.push(id);
        }
    }
    let mut lost: Vec<String> = Box::pin(free_names(api, fences_names))
        .await?
        .iter()
        .map(|start| format!("{FENCE_RECORD}{start}"))
        .collect();
    lost.retain(|id| !ids.contains(id));
    Box::pin(require_none_fenced(api)).await?;
    if !lost.is_empty() {
        let reason = format!(
            "new names are free, but the records [{}] were deleted, so their indices keep their settings; reset their [{BLOCK}]",
            lost.join(", ")
        );
        return Err(Error::IllegalState { reason });
    }
    if !templates.is_empty() {
        let reason = format!(
            "{} takes writes again, but this user may not delete the index templates [{}]; if one exists, it overrules the other \
             templates for one index name, so delete it",
            api.url(),
            templates.join(", ")
        );
        return Err(Error::IllegalState { reason });
    }
    output.print_line(
        &Value::from_iter([("indices", names)]),
        &format!("{} takes writes again.", api.url()),
    );
    Ok(ExitCode::SUCCESS)
}

/// Reads the cluster settings. A user need not be allowed to, unless a record says that names are
/// fenced.
async fn settings(api: &Api, fences_names: bool) -> Result<Value> {
    api.get(name_fence::PATH).await.or_else(|error| {
        if !fences_names && matches!(error.status(), 400..=405) {
            Ok(Value::Null)
        } else {
            Err(error)
        }
    })
}

/// Lifts all fences of new names, and returns the starts of their migrations.
async fn free_names(api: &Api, fences_names: bool) -> Result<Vec<i64>> {
    let before = settings(api, fences_names).await?;
    let starts = name_fence::standing(&before)?;
    if let Some(update) = name_fence::lifting(&before, &starts)? {
        put(api, name_fence::PATH, &update).await?;
        if !name_fence::standing(&api.get(name_fence::PATH).await?)?.is_empty() {
            return Err(Error::IllegalState {
                reason: format!(
                    "[{}] still has a fence; repeat the command",
                    name_fence::KEY
                ),
            });
        }
    }
    Ok(starts)
}

/// Fails if an index that should take writes still has a fence. A user who may not list the indices
/// relies on the records.
async fn require_none_fenced(api: &Api) -> Result<()> {
    let shown = api
        .get("/_all/_settings?flat_settings=true&expand_wildcards=open,hidden")
        .await;
    let shown = shown.or_else(|error| {
        if matches!(error.status(), 400..=404) {
            Ok(Value::Null)
        } else {
            Err(error)
        }
    })?;
    let is_fenced =
        |settings: &Value| settings["index.default_pipeline"] == FENCE && settings[BLOCK] != "true";
    let fenced: Vec<&str> = entries(&shown)
        .filter(|(_, index)| is_fenced(&index["settings"]))
        .map(|(name, _)| name)
        .collect();
    if fenced.is_empty() {
        return Ok(());
    }
    let reason = format!(
        "the recorded fences are lifted, but [{}] still have one; unless a push still writes to them, reset their \
         [index.default_pipeline], [index.write.wait_for_active_shards] and [index.routing.allocation.enable], and take one replica away",
        fenced.join(", ")
    );
    Err(Error::IllegalState { reason })
}

/// Deletes the template that holds the others off while Tandem creates an index. It has the name of
/// the record. Returns whether it is known to be gone.
async fn delete_template(api: &Api, id: &str) -> Result<bool> {
    let path = format!("/_index_template/{}", segment(id));
    match api.call("DELETE", &path, None).await {
        Err(error) if matches!(error.status(), 401 | 403) => Ok(api
            .get(&path)
            .await
            .is_err_and(|error| error.status() == 404)),
        // There is none, or the server has no such API.
        Err(error) if matches!(error.status(), 400..=405) => Ok(true),
        deleted => deleted.map(|_| true),
    }
}

fn null_if_missing(error: Error) -> Result<Value> {
    if error.status() == 404 {
        Ok(Value::Null)
    } else {
        Err(error)
    }
}

/// Lifts the fence of the indices of one record. Returns whether its template is known to be gone.
async fn lift(api: &Api, id: &str, record: FenceRecord) -> Result<bool> {
    let path = format!("/_ingest/pipeline/{}", segment(id));
    let record = FenceRecord {
        is_lifted: true,
        ..record
    };
    put(api, &path, &record.to_pipeline()).await?;
    let is_template_gone = delete_template(api, id).await?;
    for (name, fenced) in &record.indices {
        restore(api, name, fenced).await?;
    }
    put(
        api,
        &path,
        &FenceRecord {
            indices: BTreeMap::new(),
            ..record
        }
        .to_pipeline(),
    )
    .await?;
    Ok(is_template_gone)
}

async fn restore(api: &Api, name: &str, fenced: &FencedIndex) -> Result<()> {
    let path = format!("/{}/_settings", segment(name));
    let shown = api
        .get(&format!("{path}?flat_settings=true"))
        .await
        .or_else(null_if_missing)?;
    let present = &shown[name]["settings"];
    let mut changes = fenced.settings.clone();
    changes.retain(|key, value| present[key.as_str()] != *value);
    // An index that was being created has no UUID in the record.
    let is_same = present["index.uuid"]
        .as_str()
        .is_some_and(|uuid| fenced.uuid.is_empty() || uuid == fenced.uuid);
    if !is_same || changes.is_empty() {
        return Ok(());
    }
    // The block refuses the writes that wait at the fence, whose clients may have given up long
    // ago.
    put(api, &path, &Value::from_iter([(BLOCK, "true")])).await?;
    changes.insert(
        BLOCK.to_owned(),
        fenced.settings.get(BLOCK).cloned().unwrap_or_default(),
    );
    put(api, &path, &Value::Object(changes)).await
}

async fn put(api: &Api, path: &str, body: &Value) -> Result<()> {
    if api.call("PUT", path, Some(body)).await?["acknowledged"] == true {
        return Ok(());
    }
    Err(Error::Timeout {
        reason: format!(
            "not every node of {} has taken [PUT {path}]; repeat the command",
            api.url()
        ),
    })
}
