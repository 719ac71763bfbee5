//! The certificates of the nodes, and their sections in health and metrics.

mod remotes;

use super::security::refuse_unless_admin;
use super::{App, Call};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::framework::typed::response;
use crate::monitor::prometheus::{labels, write_series};
use http::Method;
use serde_json::{Map, Value, json};
use tandem_action::certificates::{self, NodeCertificates};
use tandem_action::monitor::nodes;
use tandem_action::security::caller::require_full_admin;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::DUAL_MODE;
use tandem_common::units::iso_time;
use tandem_common::{Action, Error, NodeId, Result};
use tandem_failover::election::{self, RotationRequest};
use tandem_tls::{Description, Port};

const PORTS: [Port; 2] = [Port::Http, Port::Transport];

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    const FILTER: &[&[&str]] = &[&["cert_type", "timeout"]];
    let info = Action("security:api/ssl/certs/info");
    let reloading = Action("security:api/ssl/certs/reload");
    let own = vec![
        Route::new(
            &[Method::GET],
            "/_plugins/_security/api/certificates",
            info,
            FILTER,
            list,
        ),
        Route::new(
            &[Method::GET],
            "/_plugins/_security/api/certificates/{node}",
            info,
            FILTER,
            list,
        ),
        Route::new(
            &[Method::GET],
            "/_plugins/_security/api/ssl/certs",
            info,
            &[],
            own_list,
        ),
        Route::new(
            &[Method::GET],
            "/_opendistro/_security/api/ssl/certs",
            info,
            &[],
            own_list,
        ),
        Route::new(
            &[Method::PUT],
            "/_plugins/_security/api/ssl/{port}/reloadcerts",
            reloading,
            &[],
            reload,
        ),
        Route::new(
            &[Method::PUT],
            "/_opendistro/_security/api/ssl/{port}/reloadcerts",
            reloading,
            &[],
            reload,
        ),
        Route::new(
            &[Method::POST],
            "/_plugins/_security/api/ssl/_rotate_ca",
            Action("security:api/ssl/ca/rotate"),
            &[],
            rotate_ca,
        ),
    ];
    [own, remotes::routes()].concat()
}

async fn list(app: App, call: Call) -> Result<Response> {
    if let Some(refusal) = refuse_unless_admin(&app, &call, "SSL", "GET", "ssl/certs/info")? {
        return Ok(refusal);
    }
    let ports =
        match call
            .params
            .text("cert_type")
            .map(str::to_lowercase)
            .as_deref()
        {
            None | Some("all") => PORTS.to_vec(),
            Some(name) => vec![port_named(name).ok_or_else(|| {
                Error::illegal_argument(format!("Invalid certificate type: {name}"))
            })?],
        };
    let picked = nodes::pick(&app.services.cluster, call.value("node"));
    let ids: Vec<NodeId> = picked.iter().map(|node| node.id.clone()).collect();
    let outcomes = certificates::list(&app.services, &call.context, &ids).await?;
    let mut answered = Map::new();
    for (node, found) in picked
        .iter()
        .zip(&outcomes)
        .filter_map(|(node, outcome)| Some((node, outcome.as_ref().ok()?)))
    {
        let of_port = |port: &Port| {
            let all: Vec<Value> = of(found, *port)
                .iter()
                .enumerate()
                .map(|(position, one)| certificate_json(one, position))
                .collect();
            (port.as_str().to_owned(), Value::Array(all))
        };
        let by_port: Map<String, Value> = ports.iter().map(of_port).collect();
        answered.insert(
            node.id.to_string(),
            json!({"name": node.name, "certificates": by_port}),
        );
    }
    let counts = json!({"total": ids.len(), "successful": answered.len(), "failed": ids.len() - answered.len()});
    Response::ok(
        &json!({"_nodes": counts, "cluster_name": app.services.cluster.state().cluster_name, "nodes": answered}),
    )
}

async fn own_list(app: App, call: Call) -> Result<Response> {
    if let Some(refusal) = refuse_unless_admin(&app, &call, "SSL", "GET", "ssl/certs/info")? {
        return Ok(refusal);
    }
    let own = certificates::local(&app.services.cluster);
    let short = |one: &Description| {
        let from = iso_time(one.not_before_millis);
        let until = iso_time(one.not_after_millis);
        json!({"issuer_dn": one.issuer_dn, "subject_dn": one.subject_dn, "san": names_of(one), "not_before": from, "not_after": until})
    };
    let [http, transport] = PORTS.map(|port| of(&own, port).iter().map(short).collect::<Vec<_>>());
    Response::ok(&json!({"http_certificates_list": http, "transport_certificates_list": transport}))
}

async fn reload(app: App, call: Call) -> Result<Response> {
    if let Some(refusal) = refuse_unless_admin(&app, &call, "SSL", "PUT", "ssl/certs/reload")? {
        return Ok(refusal);
    }
    let Some(port) = port_named(&call.value("port").to_lowercase()) else {
        let paths = "/_plugins/_security/api/ssl/http/reload or /_plugins/_security/api/ssl/transport/reload";
        return Response::json(
            403,
            &json!({"status": "FORBIDDEN", "message": format!("invalid uri path, please use {paths}")}),
        );
    };
    certificates::reload(&app.services, port).await?;
    Response::ok(&json!({"message": format!("updated {} certs", port.as_str())}))
}

#[response]
struct RotationJson {
    step: String,
    /// The CAs that clients should trust, in PEM.
    trusted_cas: String,
}

async fn rotate_ca(app: App, call: Call) -> Result<Response> {
    if let Some(refusal) = refuse_unless_admin(&app, &call, "SSL", "POST", "ssl/certs/reload")? {
        return Ok(refusal);
    }
    // Unlike a reload, it can lock every client out.
    require_full_admin(&app.services, &call.context, "rotating the CA")?;
    let request: RotationRequest = remotes::body(call.required_json()?)?;
    let trusted_cas = election::rotate_ca(&app.services, request).await?;
    Response::ok(&RotationJson {
        step: request.step.as_str().to_owned(),
        trusted_cas,
    })
}

fn port_named(name: &str) -> Option<Port> {
    PORTS.into_iter().find(|port| port.as_str() == name)
}

fn of(certificates: &NodeCertificates, port: Port) -> &[Description] {
    match port {
        Port::Http => &certificates.http,
        Port::Transport => &certificates.transport,
    }
}

fn certificate_json(one: &Description, position: usize) -> Value {
    json!({
        "format": "pem",
        "alias": null,
        "subject_dn": one.subject_dn,
        "san": names_of(one),
        "serial_number": one.serial_number,
        "issuer_dn": one.issuer_dn,
        "has_private_key": position == 0,
        "not_after": iso_time(one.not_after_millis),
        "not_before": iso_time(one.not_before_millis),
        "fingerprint": one.fingerprint,
    })
}

/// Formats the subject alternative names as Java does: `[[2, localhost], [7, 127.0.0.1]]`.
fn names_of(one: &Description) -> String {
    let names: Vec<String> = one
        .alternative_names
        .iter()
        .map(|(kind, name)| format!("[{kind}, {name}]"))
        .collect();
    if names.is_empty() {
        String::new()
    } else {
        format!("[{}]", names.join(", "))
    }
}

/// The certificates of the node that answers.
#[response]
pub(crate) struct TlsHealthJson {
    dual_mode: bool,
    expires_at: String,
    expires_in_days: i64,
    warnings: Vec<String>,
    tandem: OwnTlsHealthJson,
}

#[response]
struct OwnTlsHealthJson {
    /// Those of the warnings that are about the expiry of a certificate.
    expiry_warnings: Vec<String>,
}

/// Returns `tls` of the health response of a secured node. It covers only this node, so that a
/// hanging node cannot delay the response.
pub(crate) fn health(app: &App) -> Option<TlsHealthJson> {
    let tls = app.services.cluster.tls()?;
    let expires = PORTS
        .into_iter()
        .filter_map(|port| tls.expires_millis(port))
        .min()
        .unwrap_or_default();
    let expiry_warnings = tls.expiry_warnings();
    let mut warnings = expiry_warnings.clone();
    if tls.is_dual_mode() {
        warnings.push(format!("the transport port also takes connections without TLS, from anybody, until [{DUAL_MODE}] is false"));
    }
    let expires_in_days = (expires - clock::wall_millis()).div_euclid(24 * 3_600_000);
    let tandem = OwnTlsHealthJson { expiry_warnings };
    Some(TlsHealthJson {
        dual_mode: tls.is_dual_mode(),
        expires_at: iso_time(expires),
        expires_in_days,
        warnings,
        tandem,
    })
}

/// Returns the Prometheus metrics of the certificates of all nodes; nothing on an open node.
pub(crate) async fn metrics(app: &App, call: &Call) -> String {
    if app.services.cluster.tls().is_none() {
        return String::new();
    }
    let state = app.services.cluster.state();
    let ids: Vec<NodeId> = state.nodes.keys().cloned().collect();
    let outcomes = certificates::list(&app.services, &call.context, &ids)
        .await
        .unwrap_or_default();
    let mut expiry = Vec::new();
    let mut plain = Vec::new();
    for (node, found) in state
        .nodes
        .values()
        .zip(&outcomes)
        .filter_map(|(node, outcome)| Some((node, outcome.as_ref().ok()?)))
    {
        for (port, own) in PORTS
            .into_iter()
            .filter_map(|port| Some((port.as_str(), of(found, port).first()?)))
        {
            expiry.push((
                labels(&[("node", &node.name), ("port", port)]),
                own.not_after_millis / 1_000,
            ));
        }
        plain.push((
            labels(&[("node", &node.name)]),
            u8::from(found.is_dual_mode || found.transport.is_empty()),
        ));
    }
    let mut text = String::new();
    write_series(
        &mut text,
        "tandem_tls_certificate_expiry_timestamp_seconds",
        "gauge",
        "When the certificate of a port expires.",
        expiry,
    );
    write_series(
        &mut text,
        "tandem_tls_plain_transport",
        "gauge",
        "1 for a node whose transport port takes connections without TLS.",
        plain,
    );
    text
}
