//! The help of the command line.

use clap::Command;

/// Splits a command line as a shell does, if it has only single quotes around whole words.
fn words(line: &str) -> Vec<&str> {
    line.split('\'')
        .enumerate()
        .flat_map(|(at, part)| {
            if at % 2 == 0 {
                part.split_whitespace().collect()
            } else {
                vec![part]
            }
        })
        .collect()
}

fn check_examples(parent: &Command) {
    for command in parent.get_subcommands() {
        let help = command.get_after_help().unwrap().to_string();
        let examples: Vec<&str> = help
            .lines()
            .filter(|line| line.starts_with("  tandem "))
            .collect();
        assert!(!examples.is_empty(), "`{parent} {command}` has no example");
        for example in examples {
            tandem_cli::command()
                .try_get_matches_from(words(example))
                .unwrap_or_else(|error| panic!("{example}: {error}"));
        }
        check_examples(command);
    }
}

#[test]
fn every_command_has_an_example_that_parses() {
    check_examples(&tandem_cli::command());
}

#[test]
fn the_usage_of_protect_names_the_leader_first() {
    for line in [
        "tandem protect --help",
        "tandem protect",
        "tandem protect east",
    ] {
        let text = tandem_cli::command()
            .try_get_matches_from(words(line))
            .unwrap_err()
            .to_string();
        let usage = text
            .lines()
            .find(|line| line.starts_with("Usage:"))
            .unwrap();
        assert!(
            usage.find("LEADER").unwrap() < usage.find("STANDBY").unwrap(),
            "{usage}"
        );
    }
}

fn help_of(line: &str) -> String {
    tandem_cli::command()
        .try_get_matches_from(words(line))
        .unwrap_err()
        .to_string()
}

#[test]
fn the_help_lists_every_command_under_a_task() {
    let help = help_of("tandem --help");
    assert!(help.contains("Disaster recovery:\n  protect "), "{help}");
    for command in tandem_cli::command().get_subcommands() {
        assert!(
            help.contains(&format!("\n  {} ", command.get_name())),
            "{command} is not in\n{help}"
        );
    }
}

#[test]
fn the_settings_of_a_node_show_only_where_they_are_read() {
    for (line, is_shown) in [
        ("tandem --help", true),
        ("tandem witness --help", true),
        ("tandem dr failover --help", false),
    ] {
        assert_eq!(help_of(line).contains("--new-identity"), is_shown, "{line}");
    }
}
