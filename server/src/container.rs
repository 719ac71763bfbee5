//! Startup steps for running in a container.

use std::net::SocketAddr;
use std::path::Path;
use tandem_common::env::fs;
use tandem_common::env::user::{self, User};
use tandem_common::settings::catalogue::{
    HTTP_BIND_HOST, HTTP_HOST, NETWORK_BIND_HOST, NETWORK_HOST, RUN_AS,
};
use tandem_common::{Error, Result, blocking, log};
use tandem_config::Config;

/// Docker and Podman put one of these into each container.
const MARKERS: [&str; 2] = ["/.dockerenv", "/run/.containerenv"];

/// Drops root privileges to the user in `node.run_as`, which the image sets.
///
/// # Errors
/// The value is not `UID:GID`, or the process is not root and cannot write its data directory.
pub(crate) async fn leave_root(config: &Config) -> Result<()> {
    let run_as = RUN_AS.get(config);
    let data = config.data_path();
    if run_as.is_empty() {
        return Ok(());
    }
    let malformed = || Error::Settings {
        reason: format!("[node.run_as] takes UID:GID, such as 1000:1000, not [{run_as}]"),
    };
    let wanted = User::parse(&run_as).ok_or_else(malformed)?;
    if user::is_root() {
        match blocking::run(move || Ok(wanted.take_over(&data)?)).await {
            Ok(()) => log::info!(user = run_as, "dropped root privileges"),
            // A container that lacks the capabilities to change user must still start.
            Err(error) => {
                log::warn!(user = run_as, %error, "cannot change to node.run_as, so the node runs as root")
            }
        }
    } else if fs::exists(&data) && !user::may_write(&data) {
        let advice = "Start without --user and with -E node.run_as=UID:GID, which hands the directory to that user";
        return Err(Error::Io {
            reason: format!("this user cannot write to [{}]. {advice}", data.display()),
        });
    }
    Ok(())
}

/// Logs how to publish the REST port, if it is bound to a container's loopback only because no host
/// was configured.
pub(crate) fn explain_loopback(config: &Config, http: SocketAddr) {
    let settings = config.settings();
    let is_chosen = [
        NETWORK_HOST.key,
        NETWORK_BIND_HOST.key,
        HTTP_HOST.key,
        HTTP_BIND_HOST.key,
    ]
    .iter()
    .any(|key| settings.get(key).is_some());
    if !is_chosen && MARKERS.iter().any(|marker| fs::exists(Path::new(marker))) {
        let port = http.port();
        log::warn!(
            "listening on the container's loopback, which published ports do not reach; to publish on the host's loopback: \
             docker run -p 127.0.0.1:{port}:{port} -v tandem-data:/data tandem:latest -E http.host=0.0.0.0"
        );
    }
}
