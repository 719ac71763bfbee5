//! The responses that the server writes and its command line reads.
//!
//! - *What it is*: one type for each response about replication and the archive. It decides
//!   nothing. The command line and the doctor fetch them through a [`client::Client`], and share
//!   the wording in [`overview`] and [`text`].
//! - *Types to know*: [`protection::ProtectionStatus`], [`problem::Problem`],
//!   [`problem::ProblemKind`].
//! - **Invariants**: a field that a release has offered stays. A field that the release before
//!   lacks is an `Option`.
//! - *How it fails*: a response without a required field cannot be read, which is an error and
//!   never an empty value.
//! - *How it is tested*: by the tests of the command line against real nodes.

pub mod alter;
pub mod archive;
pub mod client;
pub mod doctor;
pub mod error;
pub mod overview;
pub mod pair_operations;
pub mod pair_setup;
pub mod problem;
mod problem_kind;
pub mod protection;
pub mod remotes;
pub mod replication;
pub mod retired;
mod section;
mod state_words;
pub mod text;
pub mod untyped;

/// A field that is `null` where an `Option` would be left out.
pub type Nullable<T> = Option<T>;

/// An object whose keys are names, in the order of their insertion.
pub type Named<T> = indexmap::IndexMap<String, T>;
