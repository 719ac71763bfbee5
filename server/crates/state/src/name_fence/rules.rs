//! The rules of `action.auto_create_index` that refuse the names of a migration. The first rule
//! that matches a name decides.

use super::KEY;
use tandem_common::{Error, Result, pattern};

/// The most patterns that stand for the names which two patterns share.
const SHARED_MAX: usize = 64;

/// Returns a pattern, and its form for date math: OpenSearch matches `<logs-{now/d}>` before it
/// resolves it.
fn with_date_math(pattern: &str) -> [String; 2] {
    [pattern.to_owned(), format!("<{pattern}>")]
}

/// Returns the rules that refuse the selected names when they stand before `former`, and change
/// nothing for any other name.
pub(super) fn refusing(patterns: &[String], former: &[&str]) -> Result<Vec<String>> {
    let (excluded, selected): (Vec<&str>, Vec<&str>) = patterns
        .iter()
        .map(String::as_str)
        .partition(|one| one.starts_with('-'));
    let (dotted, others): (Vec<&str>, Vec<&str>) =
        selected.into_iter().partition(|one| one.starts_with('.'));
    let mut rules = Vec::new();
    for one in excluded {
        rules.extend(as_before(&one[1..], former)?);
    }
    rules.extend(
        dotted
            .into_iter()
            .flat_map(with_date_math)
            .map(|one| format!("-{one}")),
    );
    if others.iter().any(|one| one.starts_with('*')) {
        rules.extend(as_before(".*", former)?);
    }
    rules.extend(
        others
            .into_iter()
            .flat_map(with_date_math)
            .map(|one| format!("-{one}")),
    );
    Ok(rules)
}

/// Returns `former`, narrowed to the names that match `exempt`.
fn as_before(exempt: &str, former: &[&str]) -> Result<Vec<String>> {
    let mut rules = Vec::new();
    for exempt in with_date_math(exempt) {
        for rule in former {
            let sign = if rule.starts_with('-') { '-' } else { '+' };
            let bare = rule.strip_prefix(['-', '+']).unwrap_or(rule);
            if pattern::matches(bare, &exempt) {
                rules.push(format!("{sign}{exempt}"));
                break;
            }
            let too_many = || {
                Error::illegal_argument(format!(
                    "[{exempt}] and the rule [{rule}] of [{KEY}] overlap in too many ways"
                ))
            };
            rules.extend(
                shared(&exempt, bare)
                    .ok_or_else(too_many)?
                    .into_iter()
                    .map(|one| format!("{sign}{one}")),
            );
        }
    }
    Ok(rules)
}

/// Returns patterns that together match just the names which match both; `None` if that takes too
/// many.
fn shared(one: &str, other: &str) -> Option<Vec<String>> {
    if !pattern::overlap(one, other) {
        return Some(Vec::new());
    }
    if pattern::matches(one, other) {
        return Some(vec![other.to_owned()]);
    }
    let one: Vec<char> = one.chars().collect();
    let other: Vec<char> = other.chars().collect();
    // A cell holds the answer for the rests of the two patterns from its row and its column on.
    let mut table = vec![vec![Vec::<String>::new(); other.len() + 2]; one.len() + 2];
    for (row, column) in (0..=one.len())
        .rev()
        .flat_map(|row| (0..=other.len()).rev().map(move |column| (row, column)))
    {
        let below = &table[row + 1][column];
        let beside = &table[row][column + 1];
        let found = match (one.get(row), other.get(column)) {
            (None, None) => vec![String::new()],
            (Some('*'), Some('*')) => [after('*', below), after('*', beside)].concat(),
            (Some('*'), next) => [
                below.clone(),
                next.map(|next| after(*next, beside)).unwrap_or_default(),
            ]
            .concat(),
            (next, Some('*')) => [
                beside.clone(),
                next.map(|next| after(*next, below)).unwrap_or_default(),
            ]
            .concat(),
            (Some(next), Some(same)) if next == same => after(*next, &table[row + 1][column + 1]),
            _ => Vec::new(),
        };
        table[row][column] = Some(widest(found)).filter(|kept| kept.len() <= SHARED_MAX)?;
    }
    Some(std::mem::take(&mut table[0][0]))
}

fn after(first: char, patterns: &[String]) -> Vec<String> {
    patterns
        .iter()
        .map(|rest| {
            if first == '*' && rest.starts_with('*') {
                rest.clone()
            } else {
                format!("{first}{rest}")
            }
        })
        .collect()
}

/// Leaves out the patterns that another one covers.
fn widest(patterns: Vec<String>) -> Vec<String> {
    let mut kept: Vec<String> = Vec::new();
    for one in patterns {
        if !kept.iter().any(|other| pattern::matches(other, &one)) {
            kept.retain(|other| !pattern::matches(&one, other));
            kept.push(one);
        }
    }
    kept
}

/// Whether a write creates an index under these rules.
#[cfg(test)]
pub(super) fn allows(rules: &[&str], name: &str) -> bool {
    rules
        .iter()
        .find(|rule| pattern::matches(rule.trim_start_matches(['-', '+']), name))
        .is_some_and(|rule| !rule.starts_with('-'))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::migration::selects;

    fn list(text: &str) -> Vec<String> {
        text.split(',').map(str::to_owned).collect()
    }

    #[test]
    fn the_rules_refuse_the_selected_names_and_leave_the_others_as_they_were() {
        let parts = ["", ".", "k", "k-", "x", "-", "prod", "-prod"];
        let names = Vec::from_iter(parts.iter().flat_map(|a| {
            parts
                .iter()
                .flat_map(move |b| parts.map(|c| format!("{a}{b}{c}")))
        }));
        for patterns in ["k-*,-k-x*", "*,-k-*,.x*", "*,-*x*", "*prod,-k*x*,x"].map(list) {
            for former in [
                "+*",
                "+*-prod,-k-*,+*",
                "-*-prod,+*",
                ".x,+*k*,-*",
                "-*x*d,+k*",
            ] {
                let former = Vec::from_iter(former.split(','));
                let rules = refusing(&patterns, &former).unwrap();
                let fenced = Vec::from_iter(
                    rules
                        .iter()
                        .map(String::as_str)
                        .chain(former.iter().copied()),
                );
                // No index name begins with a minus sign.
                for name in names.iter().filter(|name| !name.starts_with('-')) {
                    assert_eq!(
                        allows(&fenced, name),
                        allows(&former, name) && !selects(&patterns, name),
                        "{name} under {fenced:?}"
                    );
                }
            }
        }
    }

    #[test]
    fn an_exclusion_that_needs_too_many_rules_is_an_error() {
        assert!(refusing(&list("*,-*a*b*c*d*e*"), &["+*f*g*h*i*j*"]).is_err());
    }

    #[test]
    fn a_name_with_date_math_is_fenced_as_the_name_that_it_stands_for() {
        for (patterns, name, is_allowed) in [
            ("logs-*", "<logs-{now/d}>", false),
            ("logs-*", "<other-{now/d}>", true),
            ("*-prod", "<{now/d}-prod>", false),
            ("a", "<a>", false),
            ("a", "<a-{now/d}>", true),
            ("*,-old*", "<old-{now/d}>", true),
            ("*", "<.history-{now/d}>", true),
        ] {
            let rules = refusing(&list(patterns), &["+*"]).unwrap();
            let fenced = Vec::from_iter(rules.iter().map(String::as_str).chain(["+*"]));
            assert_eq!(allows(&fenced, name), is_allowed, "{name} under {fenced:?}");
        }
    }
}
