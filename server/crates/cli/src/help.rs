//! The layout of the help: commands by task, and the settings of a node only where they are read.

use clap::{Arg, Command};
use std::fmt::Write as _;

/// The heading of the options that configure a node.
pub(crate) const NODE_HEADING: &str = "Settings of a node";
/// The commands that start a node, or read the configuration of one.
const NODE_COMMANDS: [&str; 6] = ["demo", "witness", "config", "node", "certs", "security"];

/// Every command, under the task that it serves. A test finds one that is missing.
const TASKS: [(&str, &[&str]); 6] = [
    ("Get started", &["demo", "context"]),
    ("Disaster recovery", &["protect", "dr", "witness", "archive", "snapshot"]),
    ("Look at a cluster", &["status", "doctor", "health", "cat", "req"]),
    ("Move and change data", &["load", "export", "alter", "migrate"]),
    ("Replicate chosen indices", &["remote", "replication"]),
    ("Administer", &["certs", "security", "config", "node", "completions", "man"]),
];

/// Lists the commands by task. clap has no headings for commands, so the list is part of the template.
pub(crate) fn with_commands_by_task(root: Command) -> Command {
    let styles = root.get_styles();
    let (header, literal) = (styles.get_header(), styles.get_literal());
    let width = root.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or_default();

    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (task, names) in TASKS {
        let _ = writeln!(template, "\n{header}{task}:{header:#}");
        for command in names.iter().filter_map(|name| root.find_subcommand(name)) {
            let about = command.get_about().map(ToString::to_string).unwrap_or_default();
            let _ = writeln!(template, "  {literal}{:width$}{literal:#}  {about}", command.get_name());
        }
    }
    let _ = write!(template, "\n{header}{NODE_HEADING}, and other options:{header:#}\n{{options}}{{after-help}}");
    root.help_template(template)
}

/// Hides the settings of a node in the commands that ignore them. Those still accept them, as earlier releases did.
pub(crate) fn without_unused_node_settings(root: Command) -> Command {
    let is_inherited = |option: &&Arg| option.is_global_set() && option.get_help_heading() == Some(NODE_HEADING);
    let hidden: Vec<Arg> = root.get_arguments().filter(is_inherited).map(|option| option.clone().hide(true)).collect();
    // A command does not inherit an option of which it has its own.
    root.mut_subcommands(|command| if NODE_COMMANDS.contains(&command.get_name()) { command } else { command.args(hidden.clone()) })
}
