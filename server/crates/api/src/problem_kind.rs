//! The kinds of problem, and the one table of their traits. Readiness, the status and the doctor
//! are views of it.
//!
//! A kind travels and is stored as a word. [`ProblemKind::parse`] is the only function that reads
//! one; all other code matches the type.

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::borrow::Cow;
use std::fmt;

/// How the doctor grades a kind. Scripts rely on the grades of release 0.11, so they do not always
/// follow the severity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DoctorGrade {
    BySeverity,
    Warning,
    Failure,
}

/// What a problem is about. That decides whether it still holds after the leader has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    /// The present role of its cluster.
    Role,
    /// The cluster itself, such as its disks, in any role.
    Cluster,
    /// What a standby lacks, and would still lack as the leader.
    Contents,
    /// Writes that a standby lacks. A switchover waits for them.
    Writes,
    /// The failover or the failback itself, and not what a cluster has afterwards.
    Failover,
    /// The pair as a whole. Both clusters find it, and the status lists it once.
    Pair,
    Archive,
}

/// One row of the table.
#[derive(Clone, Copy, Debug)]
pub struct Traits {
    /// The word in the status and in metrics.
    pub word: &'static str,
    pub subject: Subject,
    /// The word in `_readiness`, if it is a finding of that.
    pub readiness_word: Option<&'static str>,
    /// Its message names no index, user, file or setting, so anybody who may ask for the status may
    /// read it.
    pub is_public: bool,
    /// A healthy pair has it briefly, when an index or a definition is created, changed or deleted.
    pub is_transient: bool,
    /// It is work under way, which needs nobody.
    pub ends_by_itself: bool,
    /// It explains other problems, so it goes first among those of its severity.
    pub is_cause: bool,
    /// Beside one of these it is only an effect, and is folded under that.
    pub effect_of: &'static [ProblemKind],
    /// Beside one of these it is left out, because it adds nothing or its remedy would do harm.
    pub hidden_by: &'static [ProblemKind],
    /// The name of the doctor's check, if that is not the word.
    pub doctor_check: Option<&'static str>,
    pub doctor_grade: DoctorGrade,
}

impl Traits {
    const fn new(word: &'static str) -> Self {
        Self {
            word,
            subject: Subject::Role,
            readiness_word: None,
            is_public: false,
            is_transient: false,
            ends_by_itself: false,
            is_cause: false,
            effect_of: &[],
            hidden_by: &[],
            doctor_check: None,
            doctor_grade: DoctorGrade::BySeverity,
        }
    }

    const fn about(self, subject: Subject) -> Self {
        Self { subject, ..self }
    }

    const fn readiness(self, word: &'static str) -> Self {
        Self {
            readiness_word: Some(word),
            ..self
        }
    }

    const fn only_in_readiness(self) -> Self {
        self.readiness(self.word)
    }

    const fn public(self) -> Self {
        Self {
            is_public: true,
            ..self
        }
    }

    const fn transient(self) -> Self {
        Self {
            is_transient: true,
            ..self
        }
    }

    const fn self_ending(self) -> Self {
        Self {
            ends_by_itself: true,
            ..self
        }
    }

    const fn cause(self) -> Self {
        Self {
            is_cause: true,
            ..self
        }
    }

    const fn effect(self, effect_of: &'static [ProblemKind]) -> Self {
        Self { effect_of, ..self }
    }

    const fn hidden(self, hidden_by: &'static [ProblemKind]) -> Self {
        Self { hidden_by, ..self }
    }

    const fn doctor(self, doctor_grade: DoctorGrade) -> Self {
        Self {
            doctor_grade,
            ..self
        }
    }

    const fn check(self, name: &'static str) -> Self {
        Self {
            doctor_check: Some(name),
            ..self
        }
    }

    const fn not_ready(self) -> Self {
        self.doctor(DoctorGrade::Warning).check("not_ready")
    }
}

/// Makes a variant of [`ProblemKind`] of each row, so that no kind can be without its traits.
macro_rules! table {
    ($($(#[$doc:meta])* $kind:ident = $word:literal $(.$method:ident($($argument:expr)?))*;)+) => {
        /// What is wrong.
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum ProblemKind {
            $($(#[$doc])* $kind,)+
            /// A kind of another release. It is private, permanent, and neither a cause nor an
            /// effect.
            Other(String),
        }

        impl ProblemKind {
            /// Every kind of this release, in the order of the table.
            pub const ALL: &'static [Self] = &[$(Self::$kind),+];

            /// Returns its row.
            pub fn traits(&self) -> Traits {
                use DoctorGrade::{Failure, Warning};
                use ProblemKind::*;
                use Subject::{Archive, Cluster, Contents, Failover, Pair, Writes};
                match self {
                    $($kind => const { Traits::new($word)$(.$method($($argument)?))* },)+
                    Other(_) => Traits::new(""),
                }
            }
        }
    };
}

// If kinds share a word of `_readiness`, the first is the one that the word is read as.
table! {
    // The pair
    NoStandby = "no_standby".public();
    /// The checks of the failback call the witness, and the remedy would repair a pair that has
    /// ended.
    SetupIncomplete = "setup_incomplete".hidden(&[WitnessLost, Revoked]).not_ready();
    RemovalUnfinished = "removal_unfinished".about(Cluster);
    NotPaired = "not_paired".doctor(Warning).check("standby_not_ready");
    Revoked = "revoked".public().cause();
    StandbyCloned = "standby_cloned".public();
    FollowerReplaced = "follower_replaced".doctor(Warning);

    // Missing evidence
    NoEvidence = "no_evidence".transient();
    NoReport = "no_report";
    NoClusterManager = "no_cluster_manager".about(Cluster);
    FollowerSilent = "follower_silent".transient().effect(&[LeaderChanging]).not_ready();

    // Who leads
    SplitBrain = "two_leaders".public().cause();
    LeaderUnreachable = "leader_unreachable".readiness("leader").public().hidden(&[Revoked]).doctor(Failure).check("remote_unreachable");
    StandbyUnreachable = "standby_unreachable".public().doctor(Warning).check("standby_not_ready");
    LeaderChanging = "leader_changing".about(Pair).public().self_ending().cause().doctor(Warning);
    /// A cluster that has led takes no writes, and does not follow.
    LeadLost = "lead_lost".public().cause().hidden(&[Revoked]);
    LeadForced = "lead_forced";
    RejoinFailed = "rejoin_failed".about(Cluster);
    UnsafeBootstrap = "unsafe_bootstrap".cause();
    /// The leader was restored from a backup of its disks.
    LeaderPutBack = "leader_put_back".readiness("leader");
    /// The leader lacks a primary shard.
    LeaderUnavailable = "leader_unavailable".cause();

    // Automatic failover
    Maintenance = "maintenance".about(Pair).public();
    WitnessLost = "witness_lost".about(Pair).public().cause().hidden(&[Revoked]).doctor(Failure);
    VoterUnreachable = "voter_unreachable".public().effect(&[LeadLost]).hidden(&[StandbyUnreachable, LeaderUnreachable, Revoked]);
    VoterObjects = "voter_objects";
    NoTakeover = "no_takeover".readiness("takeover").about(Failover).transient()
        .effect(&[WitnessLost, GroupPaused, FollowerPaused, FollowerBlocked, LeaderUnreachable]);

    // Replication
    GroupPaused = "group_paused".hidden(&[Revoked]).doctor(Warning);
    FollowerPaused = "follower_paused".transient().hidden(&[Revoked]);
    FollowerLag = "follower_lag".readiness("lag").about(Writes).public().doctor(Warning);
    FollowerFailed = "follower_failed";
    FollowerBlocked = "follower_blocked".transient().not_ready();
    FollowerInterrupted = "follower_interrupted".transient().effect(&[LeaderChanging, LeaderUnavailable]).doctor(Failure);
    FollowerDisconnected = "follower_disconnected".public().transient().effect(&[LeaderChanging, Copying]).doctor(Warning)
        .hidden(&[StandbyUnreachable, LeaderUnreachable, LeadLost, GroupPaused, SplitBrain, Revoked]);
    Copying = "copying".transient().self_ending().not_ready();
    GroupIncomplete = "group_incomplete";
    PartlyPromoted = "partly_promoted".not_ready();

    // Synchronous replication. In a split brain, the remedies of these would lift the fence of a
    // former leader.
    /// Writes are refused, because the follower is away.
    SynchronousMissing = "synchronous_missing".transient().effect(&[LeaderChanging]).hidden(&[SplitBrain, Revoked]);
    /// The leader has fallen back to asynchronous replication.
    SynchronousAlone = "synchronous_alone".about(Pair).hidden(&[SplitBrain, Revoked])
        .effect(&[StandbyUnreachable, LeadLost, GroupPaused, FollowerPaused, FollowerBlocked, Copying]);
    SynchronousJoining = "synchronous_joining".about(Pair).transient().self_ending().hidden(&[SplitBrain]).doctor(Warning)
        .effect(&[StandbyUnreachable, LeadLost, LeaderChanging, GroupPaused, FollowerPaused, FollowerBlocked, Copying]);

    // What a standby would be without
    NotCovered = "not_covered".only_in_readiness().about(Contents).not_ready();
    MetadataDiffers = "metadata_differs".readiness("definitions").about(Contents).transient().not_ready();
    PreflightFailed = "preflight_failed".readiness("trial").about(Contents).transient().not_ready();
    PreflightMissing = "preflight_missing".readiness("trial").transient().effect(&[LeaderChanging, Copying]).not_ready();

    // Findings of readiness that the status tells in more detail, or under another kind
    NotFollowed = "not_followed".only_in_readiness();
    NotInSync = "synchronous".only_in_readiness().about(Writes);
    MetadataUnchecked = "definitions".only_in_readiness();
    RejoinBlocked = "rejoin".only_in_readiness().about(Failover);
    ForwardingBlocked = "forwarding".only_in_readiness().about(Failover);
    ConnectionBroken = "connection".only_in_readiness().about(Failover);
    /// In the record of a promotion: the silent leader may have acknowledged writes since the last
    /// contact.
    LateWrites = "late_writes".about(Writes);

    // Disks and blocks
    DiskFull = "disk_full".about(Cluster).public().cause();
    DiskSlow = "disk_slow".about(Cluster).public().cause();
    DiskStalled = "disk_stalled".about(Cluster).public().cause();
    DiskFailing = "disk_failing".about(Cluster).public().cause();
    ReadOnly = "read_only".about(Cluster).cause();

    /// A warning after a lossy failover, and otherwise a note.
    LostWrites = "lost_writes".about(Cluster);

    // Notes
    DeletionsNotReplicated = "deletions_not_replicated".about(Cluster).public();
    RetiredIndex = "retired_index".about(Cluster).doctor(Warning);
    /// While indices change sides, they seem to exist only in the standby.
    OnlyInStandby = "only_in_standby".hidden(&[LeadLost, LeaderChanging]).doctor(Warning);
    ExcludedIndex = "excluded_index";
    FailoverOff = "failover_off".public();

    // The archive
    ArchiveStopped = "archive_stopped".about(Pair);
    ArchiveBehind = "archive_behind".about(Archive).transient().cause().effect(&[LeaderUnavailable]);
    ArchiveRetentionShortened = "archive_retention_shortened".about(Archive);
    ArchivePastMissing = "archive_past_missing".about(Archive);
    ArchiveUpkeep = "archive_upkeep".about(Archive);
    ArchiveCheckFailed = "archive_check_failed".about(Archive);
    ArchiveUnchecked = "archive_unchecked".about(Archive);
}

impl ProblemKind {
    /// Reads a word of the status or of `_readiness`, as another cluster has sent it or the cluster
    /// state has stored it.
    pub fn parse(word: &str) -> Self {
        let known = Self::ALL
            .iter()
            .find(|kind| kind.as_str() == word || kind.readiness_word() == word);
        known
            .cloned()
            .unwrap_or_else(|| Self::Other(word.to_owned()))
    }

    /// Returns the word in the status.
    pub fn as_str(&self) -> &str {
        if let Self::Other(word) = self {
            word
        } else {
            self.traits().word
        }
    }

    /// Returns the word in `_readiness` and in the records of promotions and drills.
    pub fn readiness_word(&self) -> &str {
        self.traits().readiness_word.unwrap_or(self.as_str())
    }

    /// Whether stored findings of readiness, each a word and a reason, have one of this kind.
    pub fn is_among(&self, stored: &[(String, String)]) -> bool {
        stored.iter().any(|(word, _)| Self::parse(word) == *self)
    }
}

impl fmt::Display for ProblemKind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.as_str())
    }
}

impl Serialize for ProblemKind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

impl<'de> Deserialize<'de> for ProblemKind {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(|word| Self::parse(&word))
    }
}

/// Any string, because later releases add kinds.
impl JsonSchema for ProblemKind {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        String::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        String::json_schema(generator)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn a_kind_is_read_back_as_itself_and_an_unknown_word_is_kept() {
        // Only readiness has this kind, whose word it shares.
        for kind in ProblemKind::ALL
            .iter()
            .filter(|kind| **kind != ProblemKind::MetadataUnchecked)
        {
            assert_eq!(ProblemKind::parse(kind.as_str()), *kind);
        }
        let later: ProblemKind = serde_json::from_str(r#""of_a_later_release""#).unwrap();
        assert_eq!(
            serde_json::to_string(&later).unwrap(),
            r#""of_a_later_release""#
        );
        assert!(!later.traits().is_public);
    }

    #[test]
    fn readiness_has_the_words_of_earlier_releases() {
        let words: BTreeSet<&str> = ProblemKind::ALL
            .iter()
            .filter_map(|kind| kind.traits().readiness_word)
            .collect();
        let released = "leader lag not_covered not_followed definitions synchronous takeover rejoin forwarding connection trial";
        assert_eq!(words, released.split(' ').collect());
        assert_eq!(
            ProblemKind::parse("definitions"),
            ProblemKind::MetadataDiffers
        );
        assert_eq!(ProblemKind::parse("leader"), ProblemKind::LeaderUnreachable);
    }

    #[test]
    fn no_cause_is_itself_an_effect() {
        for cause in ProblemKind::ALL
            .iter()
            .flat_map(|kind| kind.traits().effect_of)
        {
            assert!(cause.traits().effect_of.is_empty(), "{cause}");
        }
    }
}
