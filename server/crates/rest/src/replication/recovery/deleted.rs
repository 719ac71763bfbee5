//! The API of what replication has deleted: `/_plugins/_replication/_deleted`.

use crate::framework::routes::Route;
use crate::framework::typed::{AcknowledgedJson, Json};
use crate::replication::request::CHANGE;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value};
use std::sync::Arc;
use tandem_api::replication::{DeletedIndexJson, DeletedJson, DeletedListJson, UndeletedJson};
use tandem_common::units::iso_time;
use tandem_common::{Action, Error, Result};
use tandem_failover::recovery::deleted::{self, RestoreRequest};
use tandem_following::retired::RetiredIndex;
use tandem_state::deleted::DeletedDefinition;

/// Returns the routes of this module. The permission that a request needs is that of the kind of
/// thing that it is about.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::typed(
            &[Method::GET],
            "/_plugins/_replication/_deleted",
            Action("deleted:list"),
            &[],
            list,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_deleted/{id}/_restore",
            Action("deleted:restore"),
            CHANGE,
            restore,
        ),
        Route::typed(
            &[Method::DELETE],
            "/_plugins/_replication/_deleted/{id}",
            Action("deleted:purge"),
            CHANGE,
            purge,
        ),
    ]
}

async fn list(app: App, call: Call) -> Result<Json<DeletedListJson>> {
    let state = app.services.cluster.state();
    let found = deleted::list(&app.services, &call.context).await;

    let head = |id: &str, kind: &str, name: &str, at_millis: i64| DeletedJson {
        id: id.to_owned(),
        r#type: kind.to_owned(),
        name: name.to_owned(),
        deleted_at: iso_time(at_millis),
        expires_at: state.expiry_of(at_millis).map(iso_time),
        index: None,
        replaced: None,
        deletion: None,
        warning: None,
    };

    let index = |RetiredIndex { id, retired, bytes }: &RetiredIndex| DeletedJson {
        expires_at: state.expiry_of_index(retired).map(iso_time),
        index: Some(DeletedIndexJson {
            aliases: retired.aliases.keys().cloned().collect(),
            size_in_bytes: *bytes,
        }),
        warning: retired.warning().map(str::to_owned),
        ..head(id.as_str(), "index", &retired.index, retired.at_millis)
    };

    let definition = |kept: &Arc<DeletedDefinition>| DeletedJson {
        expires_at: if kept.is_lost {
            None
        } else {
            state.expiry_of(kept.at_millis).map(iso_time)
        },
        replaced: Some(kept.is_replaced),
        deletion: kept.definition.text.is_none().then_some(true),
        ..head(
            &kept.id,
            &kept.definition.kind,
            &kept.definition.name,
            kept.at_millis,
        )
    };

    Json::ok(&DeletedListJson {
        deleted: found
            .indices
            .iter()
            .map(index)
            .chain(found.definitions.iter().map(definition))
            .collect(),
    })
}

async fn restore(app: App, call: Call) -> Result<Json<UndeletedJson>> {
    let wrong = || {
        Error::illegal_argument(
            "the body may only have the texts [index] and [if_digest], and the booleans [include_aliases] and [overwrite]",
        )
    };

    let mut request = RestoreRequest::default();
    for (key, value) in call
        .json()?
        .unwrap_or_else(|| Map::new().into())
        .as_object()
        .ok_or_else(wrong)?
    {
        match (key.as_str(), value) {
            ("index", Value::String(name)) => request.index = Some(name.clone()),
            ("include_aliases", Value::Bool(flag)) => request.include_aliases = Some(*flag),
            ("overwrite", Value::Bool(flag)) => request.overwrite = *flag,
            ("if_digest", Value::String(digest)) => request.if_digest = Some(digest.clone()),
            _ => return Err(wrong()),
        }
    }

    let (kind, name) =
        deleted::restore(&app.services, &call.context, call.value("id"), request).await?;
    Json::ok(&UndeletedJson {
        acknowledged: true,
        r#type: kind,
        name,
    })
}

async fn purge(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    deleted::purge(&app.services, &call.context, call.value("id")).await?;
    Json::acknowledged()
}
