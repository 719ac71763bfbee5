//! Questions about the kind of an error. They go by OpenSearch's name, because one kind can arrive as its own variant or as
//! [`Error::Named`], from another node or over REST.

use crate::Error;

impl Error {
    /// Whether the caller was not authenticated or lacks a permission.
    pub fn is_security_refusal(&self) -> bool {
        self.type_name() == "security_exception"
    }

    /// Whether time ran out, whether or not a retry is allowed.
    pub fn is_timeout(&self) -> bool {
        self.type_name() == "timeout_exception"
    }

    /// Whether a document or a definition was changed concurrently.
    pub fn is_version_conflict(&self) -> bool {
        self.type_name() == "version_conflict_engine_exception"
    }

    /// Whether the operation is not supported, as by a cluster of an earlier release.
    pub fn is_unsupported(&self) -> bool {
        self.type_name() == "unsupported_operation_exception"
    }

    /// Whether a snapshot does not exist.
    pub fn is_missing_snapshot(&self) -> bool {
        self.type_name() == "snapshot_missing_exception"
    }

    /// Whether another snapshot operation is in the way.
    pub fn is_concurrent_snapshot(&self) -> bool {
        self.type_name() == "concurrent_snapshot_execution_exception"
    }

    /// Whether what was to be created exists.
    pub fn is_already_existing(&self) -> bool {
        self.type_name() == "resource_already_exists_exception"
    }

    /// Whether a resource other than an index does not exist.
    pub fn is_resource_not_found(&self) -> bool {
        self.type_name() == "resource_not_found_exception"
    }
}
