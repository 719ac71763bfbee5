//! The words for people: what a replication group is called, and plain forms of OpenSearch's
//! reasons.
//!
//! Some reasons have the form of OpenSearch, with the names of Java classes, because clients and
//! the release before read them. They stay as they are in JSON. Text for people goes through
//! [`plain`], as that of the console goes through `failure` in `web/src/lib/format.js`.

/// How the reason of an automatic pause begins.
const AUTOMATIC: &str = "AutoPaused: ";

/// The replication group that `tandem protect` makes. People know it as the pair.
pub const PAIR_GROUP: &str = "standby";

/// Returns what people call a replication group.
pub fn group_label(name: &str) -> String {
    if name == PAIR_GROUP {
        "the pair".to_owned()
    } else {
        format!("the group {name}")
    }
}

/// Names a replication group in a message: `the pair`, or `replication group [name]`.
pub fn named_group(name: &str) -> String {
    named_group_as("replication group", name)
}

/// As [`named_group`], with another `noun` before the name of a group that is not the pair.
pub fn named_group_as(noun: &str, name: &str) -> String {
    if name == PAIR_GROUP {
        "the pair".to_owned()
    } else {
        format!("{noun} [{name}]")
    }
}

/// Rewords each reason of OpenSearch's form in `text`. Nothing may decide by the result.
pub fn plain(text: &str) -> String {
    let text = reworded(text, AUTOMATIC, |before, after| {
        let (error, rest) = error_of_shard(after).unwrap_or(("", after));
        Some((format!("{before}{error}"), rest))
    });
    let text = reworded(&text, "] connect_exception", |before, after| {
        let (before_address, address) = before.rsplit_once("][")?;
        let (before, _node) = before_address.rsplit_once('[')?;
        Some((
            format!("{before}there is no connection to {address}"),
            after,
        ))
    });
    reworded(&text, "] transport error", |before, after| {
        let (before, address) = before.split_at(before.rfind(' ').map_or(0, |space| space + 1));
        Some((
            format!(
                "{before}the connection to {} has failed",
                address.strip_prefix('[')?
            ),
            after,
        ))
    })
}

/// Calls `reword` with the text before and after each `mark`. It returns what replaces the first
/// and the mark, and what is left to read.
fn reworded<'a>(
    text: &'a str,
    mark: &str,
    reword: impl Fn(&'a str, &'a str) -> Option<(String, &'a str)>,
) -> String {
    let mut done = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once(mark) {
        let (said, left) =
            reword(before, after).unwrap_or_else(|| (format!("{before}{mark}"), after));
        done.push_str(&said);
        rest = left;
    }
    done.push_str(rest);
    done
}

/// Splits ` + [[index][0] - Class - "error"], rest` into the error and the rest.
fn error_of_shard(text: &str) -> Option<(&str, &str)> {
    let (_shard_and_class, quoted) = text.strip_prefix(" + [[")?.split_once(" - \"")?;
    let (error, rest) = quoted.split_once("\"],")?;
    Some((error, rest.strip_prefix(' ').unwrap_or(rest)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Error;

    #[test]
    fn only_the_group_that_protect_makes_is_the_pair() {
        assert_eq!(named_group(PAIR_GROUP), "the pair");
        assert_eq!(named_group("shop"), "replication group [shop]");
        assert_eq!(named_group_as("the group", PAIR_GROUP), "the pair");
        assert_eq!(named_group_as("the group", "shop"), "the group [shop]");
    }

    #[test]
    fn the_forms_of_opensearch_become_sentences_wherever_they_stand() {
        let refused = |address: &str| Error::no_connection(address, "Connection refused");
        let paused = |error: &str| {
            format!(
                "AutoPaused:  + [[f][0] - org.opensearch.index.IndexNotFoundException - \"{error}\"], "
            )
        };
        for (text, expected) in [
            (
                refused("127.0.0.1:9300").to_string(),
                "there is no connection to 127.0.0.1:9300",
            ),
            (
                format!("[a]: {}; {}.", refused("[::1]:1"), refused("é:2")),
                "[a]: there is no connection to [::1]:1; there is no connection to é:2.",
            ),
            (
                "unknown: [[::1]:1] transport error".to_owned(),
                "unknown: the connection to [::1]:1 has failed",
            ),
            (
                format!("[f] is paused: {}; resume it", paused("no such index [l]")),
                "[f] is paused: no such index [l]; resume it",
            ),
            (
                paused(&refused("a:1").to_string()),
                "there is no connection to a:1",
            ),
            (
                "AutoPaused: this cluster lacks a file".to_owned(),
                "this cluster lacks a file",
            ),
            (
                "a] connect_exception, b] transport error".to_owned(),
                "a] connect_exception, b] transport error",
            ),
        ] {
            assert_eq!(plain(&text), expected);
        }
    }
}
