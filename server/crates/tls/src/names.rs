//! Reads distinguished names from settings and compares them. As in OpenSearch, case and whitespace
//! are ignored.

use tandem_common::pattern;
use tandem_common::settings::{Setting, SettingSource};

/// Reads a list of names. Names contain commas, so a single string is split only at `;`.
pub fn list(setting: &Setting<Vec<String>>, source: &impl SettingSource) -> Vec<String> {
    match setting.explicit_text(source) {
        Some(text) => text
            .split(';')
            .map(str::trim)
            .filter(|name| !name.is_empty())
            .map(str::to_owned)
            .collect(),
        None => setting.get(source),
    }
}

/// Whether two names are the same.
pub fn same(one: &str, other: &str) -> bool {
    plain(one) == plain(other)
}

/// Whether `name` matches one of `patterns`. Each is a name with optional `*` wildcards, or a
/// `/regular expression/`.
pub fn matches(patterns: &[String], name: &str) -> bool {
    let plain_name = plain(name);
    patterns.iter().any(|wanted| match expression(wanted) {
        Some(compiled) => {
            compiled.is_ok_and(|compiled| compiled.is_match(name) || compiled.is_match(&plain_name))
        }
        None => pattern::matches(&plain(wanted), &plain_name),
    })
}

/// Checks the regular expressions among `patterns`.
///
/// # Errors
/// One of them does not compile.
pub fn check(patterns: &[String]) -> tandem_common::Result<()> {
    match patterns
        .iter()
        .find(|wanted| matches!(expression(wanted), Some(Err(_))))
    {
        Some(broken) => Err(tandem_common::Error::illegal_argument(format!(
            "[{broken}] in nodes_dn is not a regular expression"
        ))),
        None => Ok(()),
    }
}

fn expression(wanted: &str) -> Option<Result<regex::Regex, regex::Error>> {
    let inner = wanted.strip_prefix('/')?.strip_suffix('/')?;
    Some(regex::Regex::new(&format!("(?i)^(?:{inner})$")))
}

fn plain(name: &str) -> String {
    name.chars()
        .filter(|letter| !letter.is_whitespace())
        .flat_map(char::to_lowercase)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_match_by_wildcard_or_regex_ignoring_case_and_whitespace() {
        let name = "CN=node-1,OU=Ops,O=My Company";
        for (wanted, expected) in [
            ("cn=node-1, ou=ops, o=my company", true),
            ("CN=node-*,OU=Ops,O=My Company", true),
            ("/CN=node-\\d,.*/", true),
            ("/CN=node/", false),
            ("CN=node-1", false),
            ("/(/", false),
        ] {
            assert_eq!(matches(&[wanted.to_owned()], name), expected, "{wanted}");
        }
        assert!(!matches(&[], name));
        assert!(check(&["/(/".to_owned()]).is_err());
    }
}
