//! Finds the domains of the sign-in configuration that accept the tokens of any issuer with the right keys.

use super::facts::Facts;
use super::{Report, Severity};
use serde_json::Value;
use tandem_api::untyped::{entries, items, text};

pub(super) fn check(facts: &Facts, report: &mut Report) {
    for (name, domain) in entries(&facts.sign_in["config"]["dynamic"]["authc"]) {
        let takes_tokens = matches!(text(lookup(domain, "http_authenticator.type")), "jwt" | "openid");
        let is_enabled = !is_off(&domain["http_enabled"]) && !is_off(&domain["enabled"]);
        let issuer = lookup(lookup(domain, "http_authenticator.config"), "required_issuer");
        let has_issuer = !text(issuer).is_empty() || items(issuer).iter().any(Value::is_string);
        if !takes_tokens || !is_enabled || has_issuer {
            continue;
        }

        // There is no command, because the URL of the provider need not be its issuer, and a wrong guess would refuse every token.
        let message = format!(
            "the sign-in domain [{name}] has no [required_issuer], so a token of another tenant that shares the provider's keys signs in"
        );
        let place = facts.standby_leader().map(|leader| format!(" at {leader}")).unwrap_or_default();
        report.add(Severity::Warning, "token_issuer", message).advise(&format!(
            "Set [required_issuer] to the claim [iss] of your tokens{place}, with a PATCH of /_plugins/_security/api/securityconfig that \
             adds /config/dynamic/authc/{name}/http_authenticator/config/required_issuer."
        ));
    }
}

/// The configuration may have a dotted key in place of a nested object.
fn lookup<'a>(section: &'a Value, path: &str) -> &'a Value {
    section.get(path).unwrap_or_else(|| path.split('.').fold(section, |inner, key| &inner[key]))
}

fn is_off(flag: &Value) -> bool {
    *flag == false || text(flag).eq_ignore_ascii_case("false")
}
