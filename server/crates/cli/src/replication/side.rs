//! One of the two clusters of a switch, as a command sees it.

use super::Follower;
use crate::answer::{entries, text};
use crate::api::Api;
use crate::remote;
use crate::words::quoted;
use serde_json::Value;
use tandem_common::{Error, Result};

/// A cluster, as it says of itself.
pub(super) struct Side {
    pub(super) api: Api,
    pub(super) name: String,
    pub(super) uuid: String,
}

impl Side {
    pub(super) async fn of(api: Api) -> Result<Side> {
        let root = api.get("/").await?;
        Ok(Side {
            name: text(&root["cluster_name"]).to_owned(),
            uuid: text(&root["cluster_uuid"]).to_owned(),
            api,
        })
    }

    async fn addresses(&self) -> Vec<String> {
        let nodes = self.api.get("/_nodes/transport").await.unwrap_or_default();
        entries(&nodes["nodes"])
            .map(|(_, node)| text(&node["transport_address"]).to_owned())
            .collect()
    }

    /// Finds the connection to the other cluster by its name or addresses. One that followers use
    /// is preferred. `option` is the one that names a connection instead.
    pub(super) async fn alias_of(&self, other: &Side, option: &str) -> Result<String> {
        let remotes = self.api.get("/_remote/info").await?;
        let addresses = other.addresses().await;
        let followers = Follower::all(&self.api).await?;
        let is_its = |address: &&str| addresses.iter().any(|own| own == address);
        let fits = |(alias, remote): &(&str, &Value)| {
            *alias == other.name || remote::addresses(remote).iter().any(is_its)
        };
        let found: Vec<&str> = entries(&remotes)
            .filter(fits)
            .map(|(alias, _)| alias)
            .collect();
        let in_use = found
            .iter()
            .find(|alias| followers.iter().any(|follower| follower.alias() == **alias));
        in_use.or(found.first()).map(|alias| (*alias).to_owned()).ok_or_else(|| {
            let here = &self.name;
            let there = &other.name;
            let add = self.api.command(&format!(
                "remote add {} {}",
                quoted(there),
                quoted(addresses.first().map_or("HOST:9300", String::as_str))
            ));
            Error::illegal_argument(format!(
                "{here} has no connection that is known to lead to {there}; name one with {option}, or make one: {add}"
            ))
        })
    }
}
