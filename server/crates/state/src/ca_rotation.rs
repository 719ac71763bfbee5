//! The replacement of the CA that a cluster has generated. Each step leaves a node compatible with
//! nodes that are one step behind.

use serde::{Deserialize, Serialize};
use tandem_common::Result;
use tandem_tls::{Authority, Issued};

/// The steps of a rotation, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RotationStep {
    /// Both CAs are trusted, and the old one issues.
    Start,
    /// Both are trusted, and the new one issues.
    Switch,
    /// Only the new one is trusted.
    Finish,
}

impl RotationStep {
    /// Its name in requests.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Switch => "switch",
            Self::Finish => "finish",
        }
    }

    /// The step that may follow it.
    #[must_use]
    pub fn successor(self) -> Self {
        match self {
            Self::Start => Self::Switch,
            Self::Switch => Self::Finish,
            Self::Finish => Self::Start,
        }
    }
}

/// The latest rotation. It holds keys, so it must never be rendered in a response.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CaRotation {
    /// The last step that was taken.
    pub step: RotationStep,
    /// The CA that is replaced.
    pub old: Issued,
    /// Its successor.
    pub new: Issued,
}

impl CaRotation {
    /// Generates a successor for `present`.
    ///
    /// # Errors
    /// The system's random number generator failed.
    pub fn start(present: &Authority) -> Result<Self> {
        Ok(Self {
            step: RotationStep::Start,
            old: present.own().clone(),
            new: Authority::generate()?.own().clone(),
        })
    }

    /// Returns the authority that nodes use at this step.
    ///
    /// # Errors
    /// It cannot be read.
    pub fn authority(&self) -> Result<Authority> {
        let (issuer, also_trusted) = match self.step {
            RotationStep::Start => (&self.old, self.new.certificate.as_str()),
            RotationStep::Switch => (&self.new, self.old.certificate.as_str()),
            RotationStep::Finish => (&self.new, ""),
        };
        Authority::of(Issued {
            certificate: format!("{}\n{also_trusted}", issuer.certificate.trim_end()),
            key: issuer.key.clone(),
        })
    }
}
