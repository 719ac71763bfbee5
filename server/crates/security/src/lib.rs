//! Who the caller is, what it may do, and the record of both.
//!
//! - *What it is*: `authentication` turns credentials into a user, `authorization` a user into
//!   grants, and `access` checks a request against them. `audit` logs the outcome.
//! - *Types to know*: [`authentication::Authenticator`], [`authorization::Grants`],
//!   [`access::AccessControl`].
//! - **Invariants**: what no role allows is denied. Every refusal is audited.
//! - *How it fails*: with `security_exception`.
//! - *How it is tested*: unit tests of roles and tokens, and the access matrix of the process
//!   tests.
#![warn(missing_docs)]

pub mod access;
pub mod audit;
pub mod authentication;
pub mod authorization;
pub mod files;
pub mod forwarded;
