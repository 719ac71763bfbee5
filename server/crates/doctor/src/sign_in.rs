//! Finds the domains of the sign-in configuration that accept tokens which are meant for others,
//! and the issuers that a domain refuses.

use super::facts::Facts;
use super::{Report, Severity};
use serde_json::Value;
use tandem_api::untyped::{entries, items, text};
use tandem_common::escape::escaped;

pub(super) fn check(facts: &Facts, report: &mut Report) {
    for (name, domain) in entries(&facts.sign_in["config"]["dynamic"]["authc"]) {
        let takes_tokens = matches!(
            text(lookup(domain, "http_authenticator.type")),
            "jwt" | "openid"
        );
        let is_enabled =
            !is_flag(&domain["http_enabled"], false) && !is_flag(&domain["enabled"], false);
        if !takes_tokens || !is_enabled {
            continue;
        }

        let config = lookup(domain, "http_authenticator.config");
        let has = |key: &str| {
            !text(&config[key]).is_empty() || items(&config[key]).iter().any(Value::is_string)
        };
        if !has("required_issuer") && !has("openid_connect_url") {
            let message = format!(
                "the sign-in domain [{name}] has no [required_issuer], so a token of another tenant that shares the provider's keys signs in"
            );
            let advice = advice(
                facts,
                name,
                "required_issuer",
                "the claim [iss] of your tokens",
            );
            report
                .add(Severity::Warning, "token_issuer", message)
                .advise(&advice);
        }
        let has_provider = has("openid_connect_url") || has("jwks_uri");
        if has_provider && !has("required_audience") && !is_flag(&config["no_audience"], true) {
            let message = format!(
                "the sign-in domain [{name}] has no [required_audience], so a token for another application signs in"
            );
            let advice = advice(
                facts,
                name,
                "required_audience",
                "the claim [aud] of your tokens",
            );
            report
                .add(Severity::Warning, "token_audience", message)
                .advise(&format!("{advice} If they have none, set [no_audience]."));
        }
        for foreign in items(&facts.sign_in["tandem"]["foreign_issuers"][name]) {
            report_foreign_issuer(facts, name, foreign, report);
        }
    }
}

fn report_foreign_issuer(facts: &Facts, domain: &str, foreign: &Value, report: &mut Report) {
    let tokens = match text(&foreign["issuer"]) {
        "" => "tokens without an issuer".to_owned(),
        issuer => format!("tokens of the issuer [{}]", escaped(issuer, &[])),
    };
    let expected = escaped(foreign["expected"].as_str().unwrap_or("no issuer"), &[]);
    let message = format!(
        "the sign-in domain [{domain}] has seen {tokens}, but its discovery document names [{expected}]. They are refused once all nodes \
         run 0.14 or later"
    );
    let advice = advice(
        facts,
        domain,
        "required_issuer",
        "a list of all your issuers",
    );
    report
        .add(Severity::Warning, "foreign_issuer", message)
        .advise(&format!(
            "If these tokens are a stranger's, do nothing. {advice}"
        ));
}

/// There is no command, because only the operator knows the value, and a wrong one would refuse
/// every token.
fn advice(facts: &Facts, domain: &str, key: &str, value: &str) -> String {
    let place = facts
        .standby_leader()
        .map(|leader| format!(" at {leader}"))
        .unwrap_or_default();
    format!(
        "Set [{key}] to {value}{place}, with a PATCH of /_plugins/_security/api/securityconfig that adds \
         /config/dynamic/authc/{domain}/http_authenticator/config/{key}."
    )
}

/// The configuration may have a dotted key in place of a nested object.
fn lookup<'a>(section: &'a Value, path: &str) -> &'a Value {
    section
        .get(path)
        .unwrap_or_else(|| path.split('.').fold(section, |inner, key| &inner[key]))
}

/// A flag may be written as a string.
fn is_flag(flag: &Value, value: bool) -> bool {
    *flag == value || text(flag).eq_ignore_ascii_case(&value.to_string())
}
