//! The kinds of preflight check, which the REST API calls `trials`. They travel between
//! nodes and clusters, so their names on the wire must not change.

use crate::DiscoveryNode;
use serde::{Deserialize, Serialize};

/// The nodes that run a preflight check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Nodes {
    /// The node that coordinates, because the cluster state decides alone.
    One,
    /// Those that hold shards.
    Data,
    /// Those that take requests: all but dedicated cluster managers. Every one of them runs
    /// pipelines, whatever its roles.
    Serving,
    /// Also dedicated cluster managers, which take part in snapshots and send notifications.
    All,
}

impl Nodes {
    /// Whether a node is one of them.
    pub fn has(self, node: &DiscoveryNode, coordinator: &DiscoveryNode) -> bool {
        match self {
            Nodes::One => node.id == coordinator.id,
            Nodes::Data => node.is_data(),
            Nodes::Serving => !node.is_manager_eligible() || node.roles.len() > 1,
            Nodes::All => true,
        }
    }
}

/// What a preflight check tells of a cluster, and so which permission its outcome needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum About {
    /// Whether the cluster takes writes.
    Cluster,
    /// The index that is its subject.
    Index,
    /// A document of the index that is its subject.
    Document,
    /// Definitions and configuration.
    Definitions,
}

/// Makes a variant of [`Kind`] of each row.
macro_rules! kinds {
    ($($kind:ident: $name:tt, $nodes:ident, $about:ident, $failure:literal;)*) => {
        /// A kind of preflight check.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum Kind {
            $(#[doc = $failure] #[serde(rename = $name)] $kind,)*
        }

        impl Kind {
            /// Returns its name in the REST API.
            pub fn name(self) -> &'static str {
                match self { $(Kind::$kind => $name,)* }
            }

            /// Returns what a failure means, as the beginning of a sentence.
            pub fn failure(self) -> &'static str {
                match self { $(Kind::$kind => $failure,)* }
            }

            /// Returns what its outcome tells.
            pub fn about(self) -> About {
                match self { $(Kind::$kind => About::$about,)* }
            }

            /// Returns the nodes that run it.
            pub fn nodes(self) -> Nodes {
                match self { $(Kind::$kind => Nodes::$nodes,)* }
            }
        }
    };
}

kinds! {
    ClusterBlock: "cluster_block", One, Cluster, "the cluster would take no writes";
    Disk: "disk", Data, Cluster, "a disk has no room for writes";
    IndexBlock: "index_block", One, Index, "indices would refuse reads or writes";
    Copies: "copies", One, Index, "indices have too few copies for a write";
    Analyzers: "analyzers", Data, Index, "the analyzers of indices cannot be built";
    FieldTypes: "field_types", Data, Index, "indices have fields that searches do not find";
    SetAside: "set_aside", Data, Index, "indices have set aside documents that the leader has indexed";
    Write: "write", Data, Document, "indices would refuse a document that the leader takes";
    Pipeline: "pipeline", Serving, Definitions, "ingest pipelines fail";
    GeoipDatabase: "geoip_database", Serving, Definitions, "geoip databases cannot be loaded";
    NewIndex: "new_index", One, Cluster, "a new index would take no writes";
    IndexTemplate: "index_template", Serving, Definitions, "the next index of index templates would fail";
    LegacyTemplate: "legacy_template", Serving, Definitions, "the next index of legacy templates would fail";
    DataStream: "data_stream", Serving, Definitions, "data streams could not roll over";
    Repository: "repository", All, Definitions, "repositories cannot be listed";
    Snapshots: "snapshots", All, Definitions, "repositories lack the leader's snapshots";
    Channel: "channel", All, Definitions, "notification channels may not be called";
    Destination: "destination", All, Definitions, "the destinations of lifecycle policies may not be called";
    SignInFile: "sign_in_file", Serving, Definitions, "files of the sign-in configuration cannot be read";
    Connection: "connection", Serving, Definitions, "remote clusters of the leader are not reached";
    RemoteSearch: "remote_search", Serving, Definitions, "remote clusters would refuse searches that they allow the leader";
    Setting: "setting", Serving, Definitions, "settings would refuse what the leader allows";
    ClientCa: "client_ca", Serving, Definitions, "client certificates that the leader accepts would be refused";
    SignInKeys: "sign_in_keys", Serving, Definitions, "the tokens of sign-in domains would be refused";
}

impl Kind {
    /// Whether it often fails in a healthy cluster, so that a failure means nothing without the
    /// leader's outcome. Many pipelines need a field that the preflight check's document lacks, and
    /// a legacy template may rest on another.
    pub fn needs_comparison(self) -> bool {
        matches!(
            self,
            Kind::IndexBlock
                | Kind::SetAside
                | Kind::Write
                | Kind::Pipeline
                | Kind::LegacyTemplate
                | Kind::Snapshots
        )
    }

    /// Whether the leader is asked for its outcome. Missing keys count whatever the leader has, and
    /// its release may not know that kind.
    pub fn is_compared(self) -> bool {
        self != Kind::SignInKeys
    }
}
