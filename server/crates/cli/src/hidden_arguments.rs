//! Takes the passwords of `--user NAME:PASSWORD` out of the process list, which every user of the
//! machine can read.
//!
//! The process replaces itself with the same command, and passes those arguments in its
//! environment, which only its own user can read.

use clap::ArgMatches;
use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

/// Stands for a password in the process list.
const MASK: &str = ":******";

/// Returns the command line as it was typed.
pub(crate) fn typed_arguments() -> Vec<OsString> {
    let typed = |(position, shown): (usize, OsString)| {
        let is_masked = shown.as_bytes().ends_with(MASK.as_bytes());
        if is_masked {
            std::env::var_os(variable(position)).unwrap_or(shown)
        } else {
            shown
        }
    };
    std::env::args_os().enumerate().map(typed).collect()
}

/// Starts the command again if the process list shows a password. Returns if it shows none, or if
/// the program cannot be started.
pub(crate) fn hide_passwords(matches: &ArgMatches) {
    let passwords = passwords_in(matches);
    if passwords.is_empty() {
        return;
    }
    let Ok(program) = std::env::current_exe() else {
        return;
    };

    let mut command = Command::new(program);
    let mut shows_password = false;
    for (position, argument) in std::env::args_os().enumerate() {
        // The value may be joined to its option, as in `--user=NAME:PASSWORD`.
        let before_password = passwords
            .iter()
            .find_map(|password| argument.as_bytes().strip_suffix(password.as_bytes()));
        match before_password {
            _ if position == 0 => command.arg0(&argument),
            Some(start) => {
                let mut shown = OsStr::from_bytes(start).to_owned();
                shown.push(MASK);
                shows_password |= shown != argument;
                command.arg(shown).env(variable(position), &argument)
            }
            None => command.arg(&argument),
        };
    }
    if shows_password {
        let _ = command.exec();
    }
}

/// Returns the passwords in `--user`, `--leader-user` and the like, each with the colon before it.
fn passwords_in(matches: &ArgMatches) -> Vec<String> {
    let mut passwords = Vec::new();
    for level in std::iter::successors(Some(matches), |level| {
        level.subcommand().map(|(_, inner)| inner)
    }) {
        for id in level
            .ids()
            .filter(|id| *id == "user" || id.as_str().ends_with("_user"))
        {
            let values = level
                .try_get_raw(id.as_str())
                .ok()
                .flatten()
                .into_iter()
                .flatten();
            passwords.extend(
                values.filter_map(|value| Some(format!(":{}", value.to_str()?.split_once(':')?.1))),
            );
        }
    }
    // A password may be the end of another.
    passwords.sort_by_key(|password| std::cmp::Reverse(password.len()));
    passwords
}

/// A name that begins with `TANDEM_` would be read as a setting.
fn variable(position: usize) -> String {
    format!("_TANDEM_HIDDEN_ARGUMENT_{position}")
}
