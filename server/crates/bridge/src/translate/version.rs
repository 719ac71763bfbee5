//! The product and the release of an old cluster.

use serde_json::Value;
use std::fmt;

/// A server whose REST API Tandem can follow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Product {
    /// OpenSearch, or a server that answers as it does.
    OpenSearch,
    /// Elasticsearch.
    Elasticsearch,
}

/// What a server says of itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ServerVersion {
    /// The product.
    pub product: Product,
    /// The major version.
    pub major: u32,
    /// The minor version.
    pub minor: u32,
}

impl ServerVersion {
    /// Reads the answer of `GET /`.
    pub fn from_root(root: &Value) -> Option<Self> {
        let mut numbers = root["version"]["number"]
            .as_str()?
            .split(['.', '-'])
            .map(str::parse::<u32>);
        let major = numbers.next()?.ok()?;
        let minor = numbers.next()?.ok()?;
        let product = if root["version"]["distribution"] == "opensearch" || major < 5 {
            Product::OpenSearch
        } else {
            Product::Elasticsearch
        };
        Some(Self {
            product,
            major,
            minor,
        })
    }

    /// Whether it may be any release of OpenSearch 1 or 2, which calls itself 7.10.2 with
    /// `compatibility.override_main_response_version`.
    pub fn may_be_disguised(self) -> bool {
        (self.major, self.minor) == (7, 10)
    }

    /// Whether mappings and documents have a type, as before Elasticsearch 7.
    pub fn has_types(self) -> bool {
        self.product == Product::Elasticsearch && self.major < 7
    }

    /// Whether it is this product, in this release or a later one.
    pub fn is_at_least(self, product: Product, release: (u32, u32)) -> bool {
        self.product == product && (self.major, self.minor) >= release
    }

    /// Whether it knows hidden indices.
    pub fn has_hidden_indices(self) -> bool {
        self.product == Product::OpenSearch || self.is_at_least(Product::Elasticsearch, (7, 7))
    }
}

impl fmt::Display for ServerVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} {}.{}", self.product, self.major, self.minor)
    }
}
