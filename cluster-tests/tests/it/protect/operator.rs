//! A person at a shell, with a saved context for each cluster, who reads what a command prints and
//! pastes its advice.

use super::{Clusters, LIMIT};
use crate::NODE;
use crate::cli::{Ran, run};
use std::process::{Command, Stdio};
use tandem_cluster_tests::process::{ADMIN_PASSWORD, TestNode, eventually_seen};

pub(super) struct Operator {
    home: tempfile::TempDir,
}

impl Operator {
    /// Saves a context for each node, under the node's name.
    pub(super) fn new(nodes: &[&TestNode]) -> Self {
        let operator = Self {
            home: tempfile::tempdir().unwrap(),
        };
        for node in nodes {
            let mut line = format!("tandem context set {} --url {}", node.name(), node.url());
            if node.url().starts_with("https://") {
                line = format!(
                    "export TANDEM_PASSWORD={ADMIN_PASSWORD}; {line} --cacert {}",
                    node.ca_file().display()
                );
            }
            operator.shell(&line).ends_with(0);
        }
        operator
    }

    /// Gives east the index `orders`, and protects it with these options.
    pub(super) fn protecting(clusters: &Clusters, options: &str) -> Self {
        let operator = Self::new(&[&clusters.east, &clusters.west, &clusters.witness]);
        super::write(&clusters.east, 201, "/orders/_doc/1");
        operator
            .shell(&format!(
                "tandem protect east west --timeout {}s {options}",
                LIMIT.as_secs()
            ))
            .ends_with(0);
        operator
    }

    pub(super) fn shell(&self, line: &str) -> Ran {
        let mut shell = Command::new("sh");
        shell
            .args(["-c", &format!("tandem() {{ \"$NODE\" \"$@\"; }}; {line}")])
            .stdin(Stdio::null())
            .current_dir(self.home.path());
        run(shell
            .env("NODE", NODE)
            .env("XDG_CONFIG_HOME", self.home.path())
            .env_remove("TANDEM_URL")
            .env_remove("CLICOLOR_FORCE"))
    }

    /// Runs `tandem WORDS` until its output is as awaited, and returns that.
    fn wait_for_output(
        &self,
        words: &str,
        what: &str,
        is_awaited: impl Fn(&str) -> bool,
    ) -> String {
        let read = || self.shell(&format!("tandem {words}")).printed.into();
        let is_examined =
            |text: &str| !text.is_empty() && !text.contains("the node cannot be asked");
        let seen = eventually_seen(LIMIT, what, read, |seen| {
            seen.as_str()
                .is_some_and(|text| is_examined(text) && is_awaited(text))
        });
        seen.as_str().unwrap().to_owned()
    }

    /// Waits until `report`, such as `doctor --context east`, has a finding with these words and a
    /// command. Returns its commands.
    pub(super) fn commands(&self, report: &str, finding: &str) -> Vec<String> {
        let commands = |text: &str| -> Vec<String> {
            let lines = text
                .split("\n\n")
                .filter(|paragraph| paragraph.contains(finding))
                .flat_map(str::lines);
            lines
                .filter_map(|line| line.strip_prefix("    "))
                .map(str::to_owned)
                .collect()
        };
        let printed = self.wait_for_output(report, finding, |text| !commands(text).is_empty());
        let found = commands(&printed);
        assert!(
            found.iter().all(|line| line.contains(" --context ")),
            "{printed}"
        );
        found
    }

    pub(super) fn wait_until_gone(&self, report: &str, finding: &str) {
        self.wait_for_output(report, &format!("no more [{finding}]"), |text| {
            !text.contains(finding)
        });
    }

    /// Runs the commands of a finding as they are printed.
    #[track_caller]
    pub(super) fn paste(&self, report: &str, finding: &str) {
        for line in self.commands(report, finding) {
            self.shell(&line).ends_with(0);
        }
    }

    /// The same, and sees the finding gone.
    #[track_caller]
    pub(super) fn cure(&self, report: &str, finding: &str) {
        self.paste(report, finding);
        self.wait_until_gone(report, finding);
    }

    /// The same for commands that must state this cost, and wait for a confirmation.
    #[track_caller]
    pub(super) fn cure_at_a_cost(&self, report: &str, finding: &str, cost: &str) {
        for line in self.commands(report, finding) {
            self.shell(&line).ends_with(4).says(&[cost]);
            self.commands(report, finding);
            self.shell(&format!("{line} --yes")).ends_with(0);
        }
        self.wait_until_gone(report, finding);
    }

    pub(super) fn wait_until_protected(&self) {
        self.wait_for_output(
            "dr status --context east",
            "the pair is protected",
            |text| text.starts_with("Protected: "),
        );
    }
}
