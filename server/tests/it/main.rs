//! Tests of the REST API in process, of the generated documentation, and of the source tree.

mod disks;
mod door;
mod parameters;
mod reference;
mod settings;
mod test_door;
mod tidy;
