//! The options that name the two or three clusters, and the credentials for each.

use crate::api::Api;
use crate::target::Target;
use std::path::PathBuf;
use tandem_common::Error;
use tandem_common::Result;

const ALL: &str = "Connection to all clusters";
const EACH: &str = "Connection to one cluster";

#[derive(Debug, clap::Args)]
pub(super) struct Clusters {
    /// The context or the URL of the cluster that has the data and takes the writes
    #[arg(value_name = "LEADER")]
    leader: String,
    /// That of the cluster that is to stand by, which gives up its own data; may be left out with
    /// --archive
    #[arg(value_name = "STANDBY", required_unless_present = "archive")]
    standby: Option<String>,
    /// The context or the URL of a third cluster, whose vote lets the standby take over by itself
    #[arg(long, value_name = "WITNESS", requires = "standby")]
    witness: Option<String>,

    /// The certificate authorities to trust, in PEM; default: $TANDEM_CACERT, or the system's
    #[arg(long, value_name = "FILE", help_heading = ALL)]
    cacert: Option<PathBuf>,
    /// Who signs in; default: $TANDEM_USER, or admin. The password may also be in $TANDEM_PASSWORD
    #[arg(long, short, value_name = "NAME[:PASSWORD]", help_heading = ALL)]
    user: Option<String>,
    /// A file with the password
    #[arg(long, value_name = "FILE", help_heading = ALL)]
    password_file: Option<PathBuf>,
    /// A client certificate, in PEM
    #[arg(long, value_name = "FILE", requires = "key", help_heading = ALL)]
    cert: Option<PathBuf>,
    /// Its key
    #[arg(long, value_name = "FILE", requires = "cert", help_heading = ALL)]
    key: Option<PathBuf>,

    /// The data directory of a node of the leader, for its CA and first password
    #[arg(long, value_name = "FOLDER", help_heading = EACH)]
    leader_data: Option<PathBuf>,
    /// As --cacert
    #[arg(long, value_name = "FILE", help_heading = EACH)]
    leader_cacert: Option<PathBuf>,
    /// As --user
    #[arg(long, value_name = "NAME[:PASSWORD]", help_heading = EACH)]
    leader_user: Option<String>,
    /// As --password-file
    #[arg(long, value_name = "FILE", help_heading = EACH)]
    leader_password_file: Option<PathBuf>,
    /// The transport addresses at which the other clusters reach it; default: those that its nodes
    /// publish
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', help_heading = EACH)]
    leader_seeds: Vec<String>,

    /// As --leader-data
    #[arg(long, value_name = "FOLDER", help_heading = EACH)]
    standby_data: Option<PathBuf>,
    /// As --cacert
    #[arg(long, value_name = "FILE", help_heading = EACH)]
    standby_cacert: Option<PathBuf>,
    /// As --user
    #[arg(long, value_name = "NAME[:PASSWORD]", help_heading = EACH)]
    standby_user: Option<String>,
    /// As --password-file
    #[arg(long, value_name = "FILE", help_heading = EACH)]
    standby_password_file: Option<PathBuf>,
    /// As --leader-seeds
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', help_heading = EACH)]
    standby_seeds: Vec<String>,

    /// As --leader-data
    #[arg(long, value_name = "FOLDER", requires = "witness", help_heading = EACH)]
    witness_data: Option<PathBuf>,
    /// As --cacert
    #[arg(long, value_name = "FILE", requires = "witness", help_heading = EACH)]
    witness_cacert: Option<PathBuf>,
    /// As --user
    #[arg(long, value_name = "NAME[:PASSWORD]", requires = "witness", help_heading = EACH)]
    witness_user: Option<String>,
    /// As --password-file
    #[arg(long, value_name = "FILE", requires = "witness", help_heading = EACH)]
    witness_password_file: Option<PathBuf>,
    /// As --leader-seeds
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', requires = "witness", help_heading = EACH)]
    witness_seeds: Vec<String>,
}

/// A cluster that takes part.
pub(crate) struct Cluster {
    pub(crate) api: Api,
    /// Where the others reach it; empty for where it says.
    pub(crate) seeds: Vec<String>,
}

impl Clusters {
    /// Returns the leader, any standby and any witness, in that order.
    ///
    /// # Errors
    /// As [`Target::resolve`].
    pub(super) fn resolve(&self) -> Result<Vec<Cluster>> {
        let leader = Some(&self.leader);
        let standby = self.standby.as_ref();
        let witness = self.witness.as_ref();
        let each = [
            (
                leader,
                &self.leader_data,
                &self.leader_cacert,
                &self.leader_user,
                &self.leader_password_file,
                &self.leader_seeds,
            ),
            (
                standby,
                &self.standby_data,
                &self.standby_cacert,
                &self.standby_user,
                &self.standby_password_file,
                &self.standby_seeds,
            ),
            (
                witness,
                &self.witness_data,
                &self.witness_cacert,
                &self.witness_user,
                &self.witness_password_file,
                &self.witness_seeds,
            ),
        ];
        let mut clusters = Vec::new();
        for (url, data, cacert, user, password_file, seeds) in each {
            let Some(url) = url else { continue };
            // A password in the common --user must not win over a cluster's own file.
            let common_user = match password_file {
                Some(_) => self
                    .user
                    .as_deref()
                    .and_then(|user| user.split(':').next())
                    .map(str::to_owned),
                None => self.user.clone(),
            };
            // A data folder has its own CA.
            let common_cacert = if data.is_none() {
                self.cacert.clone()
            } else {
                None
            };
            let target = Target {
                cacert: cacert.clone().or(common_cacert),
                user: user.clone().or(common_user),
                password_file: password_file.clone().or_else(|| self.password_file.clone()),
                cert: self.cert.clone(),
                key: self.key.clone(),
                data: data.clone(),
                ..Target::named(url)?
            };
            let api = target.api()?;
            let (http_address, _) = crate::client::split_url(api.url())?;
            // A node cannot tell this through TLS before it is trusted. A proxy on port 443 may
            // serve both protocols.
            if api.url().starts_with("https://")
                && seeds.contains(&http_address)
                && !http_address.ends_with(":443")
            {
                return Err(Error::illegal_argument(format!(
                    "the seed {http_address} is an HTTP port; give the transport port, by default 9300"
                )));
            }
            clusters.push(Cluster {
                api,
                seeds: seeds.clone(),
            });
        }
        Ok(clusters)
    }
}
