//! `tandem witness`: a node without data, which is the third voter of automatic failover.

use tandem_common::settings::catalogue::{CLUSTER_NAME, NODE_ROLES};
use tandem_common::{Error, Result};
use tandem_config::{Config, ConfigSources, Origin};

/// The only role of a witness. Its votes are stored in the cluster state.
const ROLE: &str = "cluster_manager";
/// The cluster name, unless another is configured.
const NAME: &str = "witness";

/// Loads the configuration of a node, with the defaults of a witness.
///
/// # Errors
/// As [`Config::load`]; other roles are configured.
pub(crate) fn load(sources: &ConfigSources) -> Result<Config> {
    let given = Config::load(sources)?;
    let is_set = |key: &str| {
        given
            .effective()
            .iter()
            .any(|(name, _, origin)| name == key && *origin != Origin::Default)
    };
    if is_set(NODE_ROLES.key) && given.node_roles() != [ROLE] {
        let reason = format!(
            "a witness has only the role [{ROLE}]; remove [{}], or run an ordinary node, which votes too",
            NODE_ROLES.key
        );
        return Err(Error::Settings { reason });
    }
    let defaults = [(NODE_ROLES.key, ROLE), (CLUSTER_NAME.key, NAME)]
        .into_iter()
        .filter(|(key, _)| !is_set(key));
    let mut sources = sources.clone();
    sources
        .overrides
        .extend(defaults.map(|(key, value)| format!("{key}={value}")));
    Config::load(&sources)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_witness_has_no_data_and_may_be_renamed() {
        let with = |set: &[&str]| {
            load(&ConfigSources {
                overrides: set.iter().map(|one| (*one).to_owned()).collect(),
                ..Default::default()
            })
        };
        let plain = with(&[]).unwrap();
        assert_eq!(
            (plain.cluster_name(), plain.node_roles()),
            (NAME.to_owned(), vec![ROLE.to_owned()])
        );
        assert_eq!(
            with(&["cluster.name=north"]).unwrap().cluster_name(),
            "north"
        );
        assert!(with(&["node.roles=data"]).is_err());
    }
}
