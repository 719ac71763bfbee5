//! Tests of the REST API in process, of the generated documentation, and of the source tree.

mod cycles;
mod disks;
mod help;
mod parameters;
mod reference;
mod rest_api;
mod settings;
mod test_door;
mod tidy;
