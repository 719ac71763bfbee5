//! `tandem security hash` and `reset-password`.

use crate::complain;
use crate::output::Output;
use serde_json::json;
use std::io::IsTerminal as _;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;
use tandem_common::env::fs;
use tandem_common::env::user::{set_mode, write_secret};
use tandem_common::{Error, Result, wait_until};
use tandem_config::Config;
use tandem_security::authentication::passwords;
use tandem_tls::PASSWORD_FILE;

/// How long to wait for the node to apply the new password.
const RESET_WAIT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug, clap::Args)]
pub(super) struct Hash {
    /// The password, which other users of this machine can then see; default: the first line of
    /// standard input
    #[arg(long, short)]
    password: Option<String>,
    /// The environment variable that holds the password
    #[arg(long, value_name = "NAME", conflicts_with = "password")]
    env: Option<String>,
}

#[derive(Debug, clap::Args)]
pub(super) struct Reset {
    /// The data directory of the node; default: path.data
    #[arg(long, value_name = "FOLDER")]
    data: Option<PathBuf>,
}

impl Hash {
    pub(super) fn run(&self, output: Output) -> Result<ExitCode> {
        let password = match (&self.password, &self.env) {
            (Some(password), _) => password.clone(),
            (None, Some(name)) => std::env::var(name)
                .map_err(|_| Error::illegal_argument(format!("the variable {name} is not set")))?,
            (None, None) => {
                if std::io::stdin().is_terminal() {
                    complain("type the password; it is visible");
                }
                let mut line = String::new();
                std::io::stdin().read_line(&mut line)?;
                line.trim_end_matches(['\r', '\n']).to_owned()
            }
        };
        if password.is_empty() {
            return Err(Error::illegal_argument("the password is empty"));
        }
        let hash = passwords::hash(&password)?;
        output.print_line(&json!({"hash": hash}), &hash);
        Ok(ExitCode::SUCCESS)
    }
}

impl Reset {
    pub(super) async fn run(
        &self,
        config: &(dyn Fn() -> Result<Config> + Sync),
        output: Output,
    ) -> Result<ExitCode> {
        let data = match &self.data {
            Some(data) => data.clone(),
            None => config()?.data_path(),
        };
        let request = data.join(passwords::RESET_FILE);
        if !request.parent().is_some_and(fs::exists) {
            let reason = format!(
                "[{}] is not the data directory of a node with security, or is closed to you; see --data",
                data.display()
            );
            return Err(Error::illegal_argument(reason));
        }
        let password = passwords::generate();
        write_secret(&request, passwords::hash(&password)?.as_bytes())?;
        // The node may run as a different user, so make the file readable. Other users cannot enter
        // the data directory.
        if let Err(error) = set_mode(&request, 0o644)
            && fs::exists(&request)
        {
            return Err(error.into());
        }
        write_secret(
            &data.join(PASSWORD_FILE),
            format!("{password}\n").as_bytes(),
        )?;
        output.print_line(&json!({"password": password}), &password);
        if !wait_until(POLL_INTERVAL, RESET_WAIT, || !fs::exists(&request)).await {
            return Err(Error::Timeout {
                reason: "this password applies only once the node runs and has a cluster manager"
                    .into(),
            });
        }
        complain("this is now the password of admin");
        Ok(ExitCode::SUCCESS)
    }
}
