//! Finds the cluster for a command that only the leader of a pair can run.

use crate::api::Api;
use crate::target::Target;
use crate::words::quoted;
use crate::{complain, context, progress};
use tandem_api::protection::{PAIR_GROUP, ProtectionState, ProtectionStatus};
use tandem_common::{Error, Result};

/// The options that say where and as whom a command runs. Each takes a value.
const CONNECTION_OPTIONS: [&str; 8] = ["--context", "--url", "--cacert", "--user", "--password-file", "--cert", "--key", "--data"];

/// Returns the API of the target, unless that is the standby of a pair. If the user has named no node, returns that of the leader's
/// saved context instead, which gets only its own credentials. A standby without a witness may create indices of its own, so it stays the
/// target unless the command `changes_definitions`.
///
/// # Errors
/// The target is a standby, and the user has named it, the leader has no context, or not exactly one cluster leads.
pub(crate) async fn api(target: &Target, changes_definitions: bool) -> Result<Api> {
    let api = target.api()?;
    // A user who may not read the status gets the cluster's own refusal later.
    let Ok(Some(status)) = progress::during("asking who leads", ProtectionStatus::fetch(&api)).await else { return Ok(api) };
    if status.group.as_deref() != Some(PAIR_GROUP) || (status.witness.is_none() && !changes_definitions) {
        return Ok(api);
    }

    let (here, leader) = (&status.answered_by, &status.leader.name);
    let refuse = |reason: String| Err(Error::illegal_argument(format!("only the leader can run this, and {reason}")));
    if status.state == ProtectionState::SplitBrain && !target.is_explicit() {
        return refuse(format!("two clusters lead. Name one with --context, or see: {}", api.command("dr status")));
    }
    if here == leader || status.state == ProtectionState::SplitBrain {
        return Ok(api);
    }
    if status.leader.takes_writes != Some(true) {
        return refuse(format!("{here} knows of no cluster that takes writes. See: {}", api.command("dr status")));
    }

    let words = without_connection(std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()));
    match context::find_for_uuid(&status.leader.uuid) {
        Some(name) if !target.is_explicit() => {
            complain(&format!("{here} is the standby, so this goes to the leader {leader}, with the context {name}"));
            Target { context: Some(name), ..Target::default() }.api()
        }
        Some(name) => refuse(format!("{here} is the standby of {leader}. Run:\n  tandem {words} --context {}", quoted(&name))),
        None => {
            refuse(format!("{here} is the standby. Run this with the address and credentials of {leader}:\n  tandem {words} --url <URL>"))
        }
    }
}

/// Returns the words of a command line for a shell, without the options of the connection, which may hold a password.
fn without_connection(mut words: impl Iterator<Item = String>) -> String {
    let mut kept = Vec::new();
    while let Some(word) = words.next() {
        let has_value = word.split_once('=').is_some_and(|(option, _)| CONNECTION_OPTIONS.contains(&option));
        // In a run of short options, all after the `u` is the user.
        let short_options = word.strip_prefix('-').filter(|rest| !rest.starts_with('-')).and_then(|rest| rest.split_once('u'));
        match short_options.filter(|(before, _)| before.chars().all(|option| option == 'y')) {
            Some((before, user)) => {
                kept.extend((!before.is_empty()).then(|| format!("-{before}")));
                if user.is_empty() {
                    words.next();
                }
            }
            None if CONNECTION_OPTIONS.contains(&word.as_str()) => drop(words.next()),
            None if has_value => {}
            None => kept.push(quoted(&word).to_string()),
        }
    }
    kept.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_to_type_has_no_address_and_no_password() {
        for (options, kept) in [("--url a -u joe:secret", ""), ("--user=joe:secret", ""), ("-ujoe:secret", ""), ("-yu joe:secret", " -y")] {
            let line = format!("archive restore vault --indices a* {options}");
            assert_eq!(without_connection(line.split(' ').map(str::to_owned)), format!("archive restore vault --indices 'a*'{kept}"));
        }
    }
}
