//! Formats numbers, lists and names for messages and suggested commands.

use std::time::Duration;
use tandem_common::units;

/// What is known of the writes that a former leader has set aside. Its files do not say which event
/// left each behind.
pub const AFTER_LOSSLESS_PROMOTION: &str = "The last failover kept every acknowledged write, so those that it left behind were never \
    acknowledged. An older failover, a forced leader or a resync may have added others.";

/// The maximum number of names shown in a list.
const LISTED_MAX: usize = 5;

/// Returns a difference of checkpoints or times as a count. A negative one is 0.
pub fn non_negative(number: i64) -> u64 {
    u64::try_from(number).unwrap_or(0)
}

/// `1,234,567`.
pub fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// `1 node`, `2 nodes`, `3 indices`.
pub fn counted(number: u64, noun: &str) -> String {
    match (number, noun.strip_suffix("index"), noun.strip_suffix('y')) {
        (1, ..) => format!("1 {noun}"),
        (_, Some(stem), _) => format!("{} {stem}indices", grouped(number)),
        (_, _, Some(stem)) => format!("{} {stem}ies", grouped(number)),
        _ => format!("{} {noun}s", grouped(number)),
    }
}

/// `a, b, c, d, e and 7 more`.
pub fn listed(names: &[impl AsRef<str>]) -> String {
    let names: Vec<&str> = names.iter().map(AsRef::as_ref).collect();
    match names.split_at_checked(LISTED_MAX) {
        Some((first, rest)) if !rest.is_empty() => {
            format!("{} and {} more", first.join(", "), rest.len())
        }
        _ => names.join(", "),
    }
}

/// Milliseconds as `12ms`, `1.5s`, `3.2m`.
pub fn millis(millis: u64) -> String {
    if millis == 0 {
        "0s".to_owned()
    } else {
        units::format_time(Duration::from_millis(millis))
    }
}

/// Seconds in the same way.
pub fn seconds(seconds: f64) -> String {
    millis((seconds * 1e3) as u64)
}

/// Shell-quotes a word of a suggested command, so that a name from the server cannot inject a
/// second command.
pub fn quoted(word: &str) -> String {
    if !word.is_empty()
        && word
            .chars()
            .all(|letter| letter.is_ascii_alphanumeric() || "-_./:=@+,".contains(letter))
    {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// Returns the arguments of `tandem` for a request that states its cost and asks before it is sent.
pub fn confirmed_request(method: &str, path: &str, body: &str, cost: &str) -> String {
    format!(
        "req {method} {} --body {} --confirm {}",
        quoted(path),
        quoted(body),
        quoted(cost)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_lists_are_formatted_in_english() {
        assert_eq!(
            [grouped(0), grouped(999), grouped(1_000), grouped(1_234_567)],
            ["0", "999", "1,000", "1,234,567"]
        );
        assert_eq!(
            [
                counted(1, "index"),
                counted(2, "follower index"),
                counted(0, "copy")
            ],
            ["1 index", "2 follower indices", "0 copies"]
        );
        assert_eq!(listed(&["a", "b", "c", "d", "e"]), "a, b, c, d, e");
        assert_eq!(
            listed(&["a", "b", "c", "d", "e", "f", "g"]),
            "a, b, c, d, e and 2 more"
        );
        assert_eq!(
            [seconds(0.0), seconds(f64::NAN), seconds(-1.0), seconds(1.5)],
            ["0s", "0s", "0s", "1.5s"]
        );
    }

    #[test]
    fn a_name_stays_one_word_of_a_command() {
        assert_eq!(quoted("logs-1.a"), "logs-1.a");
        assert_eq!(quoted("a;$(b)'c"), r"'a;$(b)'\''c'");
    }
}
