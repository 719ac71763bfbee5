//! `_nodes/reload_secure_settings`. A node has no keystore, so it responds as if it had an empty
//! one without a password.

use super::{NodesJson, responses_json};
use crate::framework::typed::{Json, response};
use crate::{App, Call};
use tandem_action::monitor::node_stats;
use tandem_common::{Result, json};

#[response]
pub(super) struct ReloadedJson {
    name: String,
    reload_exception: Option<ReloadErrorJson>,
}

#[response]
struct ReloadErrorJson {
    r#type: &'static str,
    reason: &'static str,
}

pub(super) async fn reload(app: App, call: Call) -> Result<Json<NodesJson<ReloadedJson>>> {
    let has_password = !call.body.is_empty() && has_password(&call.body)?;
    let responses = node_stats::execute(&app.services, &call.context, call.value("first")).await?;
    let wrong_password = || ReloadErrorJson {
        r#type: "security_exception",
        reason: "Provided keystore password was incorrect",
    };
    Json::ok(&responses_json(&app, &responses, |node, _| ReloadedJson {
        name: node.name.clone(),
        reload_exception: has_password.then(wrong_password),
    }))
}

fn has_password(body: &[u8]) -> Result<bool> {
    let body = json::parse_tree(body)?;
    let mut found = false;
    for field in body.fields() {
        let (key, value) = field?;
        if key != "secure_settings_password" {
            return Err(json::unknown_field(
                "reload_secure_settings",
                key,
                value,
                &[],
            ));
        }
        found = value.as_str().is_some_and(|password| !password.is_empty());
    }
    Ok(found)
}
