//! Settings of ingest pipelines.

use super::int;
use crate::settings::SettingKind::{List, Text};

settings! {
    OF_INDEX in IndexDynamic;
    /// The default ingest pipeline.
    DEFAULT_PIPELINE: String = "index.default_pipeline", "_none", Text;
    /// The ingest pipeline that runs last on every write.
    FINAL_PIPELINE: String = "index.final_pipeline", "_none", Text;
    /// The pipelines that alters have run on the documents. An alter sets it.
    ALTER_PIPELINES: Vec<String> = "index.alter.pipelines", "", List;
}

settings! {
    OF_CLUSTER in ClusterDynamic;
    /// The maximum number of processors in an ingest pipeline, checked when it is stored or
    /// simulated.
    MAX_INGEST_PROCESSORS: usize = "cluster.ingest.max_number_processors", "2147483647", int(1);
}

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[OF_INDEX, OF_CLUSTER];
