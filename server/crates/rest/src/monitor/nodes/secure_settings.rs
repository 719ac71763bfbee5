//! `_nodes/reload_secure_settings`. A node has no keystore, so it responds as if it had an empty one without a password.

use super::responses_json;
use crate::framework::respond::Response;
use crate::{App, Call};
use serde_json::json;
use tandem_action::monitor::node_stats;
use tandem_common::{Result, json};

pub(super) async fn reload(app: App, call: Call) -> Result<Response> {
    let has_password = !call.body.is_empty() && has_password(&call.body)?;
    let responses = node_stats::execute(&app.services, &call.context, call.value("first")).await?;
    Response::ok(&responses_json(&app, &responses, |node, _| {
        let mut body = json!({"name": node.name});
        if has_password {
            body["reload_exception"] = json!({"type": "security_exception", "reason": "Provided keystore password was incorrect"});
        }
        body
    }))
}

fn has_password(body: &[u8]) -> Result<bool> {
    let (body, mut found) = (json::parse_tree(body)?, false);
    for field in body.fields() {
        let (key, value) = field?;
        if key != "secure_settings_password" {
            return Err(json::unknown_field("reload_secure_settings", key, value, &[]));
        }
        found = value.as_str().is_some_and(|password| !password.is_empty());
    }
    Ok(found)
}
