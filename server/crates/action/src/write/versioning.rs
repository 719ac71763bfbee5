//! Validates combinations of `if_seq_no`, `if_primary_term`, `version` and `version_type`, with
//! OpenSearch's error messages.

use tandem_common::{Error, PrimaryTerm, Result, SeqNo};
use tandem_shard::Condition;

/// How OpenSearch writes "no sequence number"; some clients send it.
const NO_SEQ_NO: i64 = -2;

/// The error message for a `version` with internal versioning.
pub const INTERNAL_VERSIONING: &str = "internal versioning can not be used for optimistic concurrency control. Please use `if_seq_no` and `if_primary_term` instead";

/// The concurrency control parameters of a write, not yet validated.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Versioning {
    /// `if_seq_no`.
    pub if_seq_no: Option<i64>,
    /// `if_primary_term`.
    pub if_primary_term: Option<i64>,
    /// `version`.
    pub version: Option<i64>,
    /// `version_type`.
    pub version_type: VersionType,
}

/// The `version_type` parameter.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum VersionType {
    /// The shard increments the version.
    #[default]
    Internal,
    /// The client supplies a version, which must be higher than the current one.
    External,
    /// The client supplies a version, which must be at least the current one.
    ExternalOrEqual,
}

impl VersionType {
    /// Parses the parameter.
    ///
    /// # Errors
    /// An unknown version type.
    pub fn parse(text: Option<&str>) -> Result<Self> {
        match text {
            None | Some("internal") => Ok(VersionType::Internal),
            Some("external" | "external_gt") => Ok(VersionType::External),
            Some("external_gte") => Ok(VersionType::ExternalOrEqual),
            Some(other) => Err(Error::illegal_argument(format!(
                "No version type match [{other}]"
            ))),
        }
    }

    /// The value of the parameter.
    pub(super) fn parameter(self) -> &'static str {
        match self {
            VersionType::Internal => "internal",
            VersionType::External => "external",
            VersionType::ExternalOrEqual => "external_gte",
        }
    }

    fn name(self) -> &'static str {
        match self {
            VersionType::Internal => "INTERNAL",
            VersionType::External => "EXTERNAL",
            VersionType::ExternalOrEqual => "EXTERNAL_GTE",
        }
    }
}

impl Versioning {
    /// Checks the range of `if_seq_no` and `if_primary_term`. An `if_seq_no` of -2 counts as unset.
    ///
    /// # Errors
    /// A negative number.
    pub fn checked(mut self) -> Result<Self> {
        self.if_seq_no = self.if_seq_no.filter(|seq_no| *seq_no != NO_SEQ_NO);
        if let Some(seq_no) = self.if_seq_no.filter(|seq_no| *seq_no < 0) {
            return Err(Error::illegal_argument(format!(
                "sequence numbers must be non negative. got [{seq_no}]."
            )));
        }
        if let Some(primary_term) = self
            .if_primary_term
            .filter(|primary_term| *primary_term < 0)
        {
            return Err(Error::illegal_argument(format!(
                "primary term must be non negative. got [{primary_term}]"
            )));
        }
        Ok(self)
    }

    /// Returns the write condition, or the validation errors.
    pub(super) fn condition(&self, creates: bool) -> Result<Condition, Vec<String>> {
        let primary_term = self.if_primary_term.unwrap_or(0);
        if creates {
            let reason = match self {
                Self {
                    version_type: VersionType::External | VersionType::ExternalOrEqual,
                    ..
                } => "create operations only support internal versioning. use index instead",
                Self {
                    version: Some(_), ..
                } => "create operations do not support explicit versions. use index instead",
                Self {
                    if_seq_no: Some(_), ..
                }
                | Self {
                    if_primary_term: Some(1..),
                    ..
                } => "create operations do not support compare and set. use index instead",
                _ => return Ok(Condition::None),
            };
            return Err(vec![reason.to_owned()]);
        }

        let mut reasons = Vec::new();
        let external = self.version_type != VersionType::Internal;
        if !external && self.version.is_some() {
            reasons.push(INTERNAL_VERSIONING.to_owned());
        }
        if self.if_seq_no.is_some() && (external || self.version.is_some()) {
            reasons.push("compare and write operations can not use versioning".to_owned());
        }
        if self.if_seq_no.is_some() && primary_term == 0 {
            reasons.push("ifSeqNo is set, but primary term is [0]".to_owned());
        }
        if self.if_seq_no.is_none() && primary_term != 0 {
            reasons.push(format!(
                "ifSeqNo is unassigned, but primary term is [{primary_term}]"
            ));
        }

        // -3 is how OpenSearch writes "any version".
        let version = self.version.unwrap_or(-3);
        if external && version < 0 {
            reasons.push(format!(
                "illegal version value [{version}] for version type [{}]",
                self.version_type.name()
            ));
        }

        if !reasons.is_empty() {
            return Err(reasons);
        }
        Ok(match (self.if_seq_no, self.version_type) {
            (Some(seq_no), _) => Condition::IfSeqNo {
                seq_no: SeqNo(seq_no),
                primary_term: PrimaryTerm(primary_term.unsigned_abs()),
            },
            (None, VersionType::External) => Condition::External(version),
            (None, VersionType::ExternalOrEqual) => Condition::ExternalOrEqual(version),
            (None, VersionType::Internal) => Condition::None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expect(
        if_seq_no: Option<i64>,
        if_primary_term: Option<i64>,
        version: Option<i64>,
        version_type: VersionType,
    ) -> Versioning {
        Versioning {
            if_seq_no,
            if_primary_term,
            version,
            version_type,
        }
    }

    #[test]
    fn incompatible_parameters_are_rejected() {
        use VersionType::{External, Internal};
        for (versioning, creates, reason) in [
            (
                expect(Some(1), None, None, Internal),
                false,
                "ifSeqNo is set, but primary term is [0]",
            ),
            (
                expect(None, Some(1), None, Internal),
                false,
                "ifSeqNo is unassigned, but primary term is [1]",
            ),
            (
                expect(None, None, None, External),
                false,
                "illegal version value [-3] for version type [EXTERNAL]",
            ),
            (
                expect(Some(1), Some(1), Some(10), External),
                false,
                "compare and write operations can not use versioning",
            ),
            (
                expect(Some(1), Some(1), None, Internal),
                true,
                "create operations do not support compare and set. use index instead",
            ),
            (
                expect(None, None, Some(1), External),
                true,
                "create operations only support internal versioning. use index instead",
            ),
        ] {
            assert_eq!(versioning.condition(creates), Err(vec![reason.to_owned()]));
        }
        assert!(
            expect(None, None, Some(9), Internal)
                .condition(false)
                .is_err()
        );
    }

    #[test]
    fn compatible_parameters_yield_a_condition() {
        let cas = expect(Some(3), Some(2), None, VersionType::Internal);
        assert_eq!(
            cas.condition(false),
            Ok(Condition::IfSeqNo {
                seq_no: SeqNo(3),
                primary_term: PrimaryTerm(2)
            })
        );
        assert_eq!(
            expect(None, None, Some(5), VersionType::External).condition(false),
            Ok(Condition::External(5))
        );
        assert_eq!(Versioning::default().condition(true), Ok(Condition::None));
        assert!(
            expect(Some(-1), Some(1), None, VersionType::Internal)
                .checked()
                .is_err()
        );
        assert_eq!(
            expect(Some(-2), None, None, VersionType::Internal)
                .checked()
                .unwrap(),
            Versioning::default()
        );
        assert!(VersionType::parse(Some("foo")).is_err());
    }
}
