//! Settings of OpenSearch that are accepted at their default only, because ignoring another value
//! would mislead.

use super::{int, long};
use crate::settings::SettingKind::{Bool, Int, OneOf, Text};

not_obeyed! {
    Refused;
    "Ignoring this safeguard would allow what it forbids." {
        ClusterDynamic: "cluster.auto_shrink_voting_configuration", "true", Bool;
        ClusterDynamic: "cluster.blocks.create_index", "false", Bool;
        ClusterDynamic: "cluster.indices.close.enable", "true", Bool;
        ClusterDynamic: "cluster.routing.allocation.same_shard.host", "false", Bool;
        IndexDynamic: "index.blocks.search_only", "false", Bool;
        IndexDynamic: "index.mapper.dynamic", "true", Bool;
        IndexStatic: "index.query.parse.allow_unmapped_fields", "true", Bool;
        ClusterDynamic: "indices.id_field_data.enabled", "true", Bool;
    }
    "Set the number of replicas in an index template." {
        ClusterDynamic: "cluster.default_number_of_replicas", "1", int(-1);
    }
    "Use cluster.no_cluster_manager_block." {
        ClusterDynamic: "cluster.no_master_block", "metadata_write", Text;
    }
    "This limit is fixed." {
        ClusterDynamic: "cluster.max_voting_config_exclusions", "10", int(1);
        IndexDynamic: "index.max_adjacency_matrix_filters", "100", int(2);
    }
    "The translog always keeps history." {
        IndexFinal: "index.soft_deletes.enabled", "true", OneOf(&["true"]);
    }
    "There is no pull-based ingestion." {
        IndexDynamic: "index.ingestion_source.error_strategy", "DROP", Text;
        IndexFinal: "index.ingestion_source.internal_queue_size", "100", Int { min: 1, max: 100000 };
        IndexFinal: "index.ingestion_source.num_processor_threads", "1", int(1);
        IndexFinal: "index.ingestion_source.pointer.init.reset", "LATEST", Text;
        IndexFinal: "index.ingestion_source.pointer.init.reset.value", "", Text;
        IndexDynamic: "index.ingestion_source.poll.max_batch_size", "1000", long(0);
        IndexDynamic: "index.ingestion_source.poll.timeout", "1000", int(0);
        IndexStatic: "index.ingestion_source.type", "none", Text;
        IndexStatic: "index.ingestion_source.param.*", "", Text;
    }
    "There are no search replicas." {
        IndexDynamic: "index.auto_expand_search_replicas", "false", Text;
        IndexDynamic: "index.number_of_search_replicas", "0", int(0);
    }
}
