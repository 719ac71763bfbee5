//! The layout of the help: commands by task, and the settings of a node only where they are read.

use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command};
use std::fmt::Write as _;

/// The heading of the options that configure a node.
pub(crate) const NODE_HEADING: &str = "Settings of a node";
/// The commands that start a node, or read the configuration of one.
const NODE_COMMANDS: [&str; 6] = ["demo", "witness", "config", "node", "certs", "security"];

/// Every command, under the task that it serves. A test finds one that is missing.
const TASKS: [(&str, &[&str]); 6] = [
    ("Get started", &["demo", "context"]),
    (
        "Disaster recovery",
        &["protect", "dr", "witness", "archive", "snapshot"],
    ),
    (
        "Look at a cluster",
        &["status", "doctor", "health", "cat", "req"],
    ),
    (
        "Move and change data",
        &["load", "export", "alter", "migrate"],
    ),
    ("Replicate chosen indices", &["remote", "replication"]),
    (
        "Administer",
        &["certs", "security", "config", "node", "completions", "man"],
    ),
];

/// Lists the commands by task. clap has no headings for commands, so the list is part of the
/// template.
pub(crate) fn with_commands_by_task(root: Command) -> Command {
    let styles = root.get_styles();
    let header = styles.get_header();
    let literal = styles.get_literal();
    let width = root
        .get_subcommands()
        .map(|command| command.get_name().len())
        .max()
        .unwrap_or_default();

    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (task, names) in TASKS {
        let _ = writeln!(template, "\n{header}{task}:{header:#}");
        for command in names.iter().filter_map(|name| root.find_subcommand(name)) {
            let about = command
                .get_about()
                .map(ToString::to_string)
                .unwrap_or_default();
            let _ = writeln!(
                template,
                "  {literal}{:width$}{literal:#}  {about}",
                command.get_name()
            );
        }
    }
    let _ = write!(
        template,
        "\n{header}{NODE_HEADING}, and other options:{header:#}\n{{options}}{{after-help}}"
    );
    root.help_template(template)
}

/// Lets the commands that read the settings of a node take them after their name too.
pub(crate) fn with_node_settings(root: Command) -> Command {
    // clap passes the values of a global option up as well, so they arrive in the root's options of
    // the same name.
    let settings: Vec<Arg> = node_settings(&root)
        .filter(|option| option.get_id() != "join_token")
        .map(|option| option.clone().global(true))
        .collect();
    root.mut_subcommands(|command| {
        if NODE_COMMANDS.contains(&command.get_name()) {
            command.args(settings.clone())
        } else {
            command
        }
    })
}

/// Refuses the settings of a node before a command that would ignore them. After its name, clap
/// does that.
pub(crate) fn refuse_unused_node_settings(
    root: &mut Command,
    matches: &ArgMatches,
) -> Result<(), clap::Error> {
    let Some(name) = matches.subcommand_name() else {
        return Ok(());
    };
    if NODE_COMMANDS.contains(&name) {
        return Ok(());
    }

    let is_given = |option: &&Arg| {
        matches.value_source(option.get_id().as_str()) == Some(ValueSource::CommandLine)
    };
    let Some(option) = node_settings(root).find(is_given) else {
        return Ok(());
    };
    let message = format!("'{option}' is a setting of a node, which `tandem {name}` does not read");
    Err(root.error(ErrorKind::ArgumentConflict, message))
}

fn node_settings(root: &Command) -> impl Iterator<Item = &Arg> {
    root.get_arguments()
        .filter(|option| option.get_help_heading() == Some(NODE_HEADING))
}

#[cfg(test)]
mod tests {
    use crate::Arguments;

    fn parse(line: &str) -> Result<Arguments, clap::Error> {
        Arguments::from_words(line.split(' ').map(Into::into).collect())
            .map(|(arguments, _)| arguments)
    }

    #[test]
    fn a_command_that_reads_node_settings_takes_them_anywhere() {
        for line in [
            "tandem -E a=b --insecure certs list",
            "tandem certs -E a=b --insecure list",
            "tandem --insecure certs list -E a=b",
        ] {
            let node = parse(line).unwrap().node;
            assert_eq!(node.set, ["a=b"], "{line}");
            assert!(node.insecure, "{line}");
        }
    }

    #[test]
    fn a_client_command_refuses_node_settings() {
        for line in [
            "tandem -E a=b dr status",
            "tandem dr status -E a=b",
            "tandem --insecure status",
            "tandem status --config a.yml",
        ] {
            assert_eq!(parse(line).unwrap_err().exit_code(), 2, "{line}");
        }
        assert!(parse("tandem --json status").is_ok());
    }
}
