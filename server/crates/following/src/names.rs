//! The rules for names of leader and follower indices; every violation is reported.

use tandem_common::pattern;
use tandem_state::streams::split_backing_name;

/// Whether a pattern matches an index by its name or by that of its data stream.
pub fn matches(asked: &str, index: &str) -> bool {
    pattern::matches(asked, index)
        || split_backing_name(index).is_some_and(|(stream, _)| pattern::matches(asked, stream))
}

/// Whether patterns can match a leader index. A backing index is hidden, but counts as visible
/// unless its data stream starts with a dot.
pub fn is_visible(index: &tandem_proto::history::WatchedIndex) -> bool {
    let is_visible = split_backing_name(&index.name).map_or(
        !index.is_hidden && !index.name.starts_with('.'),
        |(stream, _)| !stream.starts_with('.'),
    );
    index.is_open && is_visible && !tandem_state::alter::is_staged(&index.name)
}

/// Returns why `name` is invalid, with the messages of OpenSearch's replication plugin.
pub fn violations(name: &str) -> Vec<String> {
    let mut found = Vec::new();
    let mut say = |broken: bool, rule: &str| {
        if broken {
            found.push(format!("Value {name} {rule}"));
        }
    };
    say(name.to_lowercase() != name, "must be lowercase");
    say(
        name.contains(|c: char| "\\/*?\"<>| ,".contains(c)),
        "must not contain the following characters [ , \", *, \\, <, |, ,, >, /, ?]",
    );
    say(name.contains(['#', ':']), "must not contain '#' or ':'");
    say(name == "." || name == "..", "must not be '.' or '..'");
    say(
        name.starts_with(['_', '-', '+']),
        "must not start with '_' or '-' or '+'",
    );
    say(name.len() > 255, "must not be longer than 255 bytes");
    say(
        name.starts_with('.') && split_backing_name(name).is_none(),
        "must not start with '.'",
    );
    found
}

/// Returns why the pattern of a rule is invalid, with the plugin's messages.
pub fn pattern_violations(pattern: &str) -> Vec<String> {
    let mut found = Vec::new();
    let mut say = |broken: bool, rule: &str| {
        if broken {
            found.push(format!("Autofollow pattern: {pattern} {rule}"));
        }
    };
    say(pattern.is_empty(), "must not be empty");
    say(
        pattern.contains(|c: char| "\\/?\"<>| ,".contains(c)),
        "must not contain the following characters [ , \", *, \\, <, |, ,, >, /, ?]",
    );
    say(pattern.contains(['#', ':']), "must not contain '#' or ':'");
    say(
        pattern.starts_with(['_', '-']),
        "must not start with '_' or '-'",
    );
    found
}

/// Returns why the pattern of a bulk operation is invalid, with the plugin's message.
pub fn bulk_pattern_violation(pattern: &str) -> Option<String> {
    if pattern.trim().is_empty() {
        return Some("pattern is required".into());
    }
    let bad = pattern.contains(|c: char| " \"<>|\\#,".contains(c)) || pattern.starts_with('_');
    bad.then(|| format!("pattern contains invalid characters: {pattern}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_allows_wildcards_and_uppercase_but_few_special_characters() {
        assert!(pattern_violations("Logs-*").is_empty());
        assert_eq!(
            pattern_violations(""),
            ["Autofollow pattern:  must not be empty"]
        );
        assert_eq!(pattern_violations("_a:b?").len(), 3);
        assert_eq!(bulk_pattern_violation("a*/?"), None);
        assert_eq!(
            bulk_pattern_violation(" ").as_deref(),
            Some("pattern is required")
        );
        assert_eq!(
            bulk_pattern_violation("a b").as_deref(),
            Some("pattern contains invalid characters: a b")
        );
    }

    #[test]
    fn every_violation_is_reported() {
        assert!(violations("movies-2026").is_empty());
        assert_eq!(
            violations("_A b"),
            [
                "Value _A b must be lowercase",
                "Value _A b must not contain the following characters [ , \", *, \\, <, |, ,, >, /, ?]",
                "Value _A b must not start with '_' or '-' or '+'",
            ]
        );
    }
}
