//! Field-level security and field masking.
//!
//! - *What it is*: the `fls` and `masked_fields` of roles, compiled, and their effect on a source
//!   and on a mapping.
//! - *Types to know*: [`FieldRules`], [`Mask`].
//! - **Invariants**: a narrowed mapping has no field whose index would reveal a hidden or masked
//!   value. A mask that fails returns no text.
//! - *How it fails*: an invalid pattern or mask is an error when the rules are compiled.
//! - *How it is tested*: tables of sources, mappings and masks.
#![warn(missing_docs)]

mod field_rules;
mod mask;

pub use field_rules::FieldRules;
pub use mask::Mask;
