//! Generated messages and services; the `.proto` files beside it are the documentation.

pub mod history {
    tonic::include_proto!("tandem.history");
}

pub mod cluster {
    tonic::include_proto!("tandem.cluster");
}

pub mod shard {
    tonic::include_proto!("tandem.shard");
}

pub mod region {
    tonic::include_proto!("tandem.region");
}
