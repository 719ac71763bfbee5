//! What all routes share: the listener, bodies, parameters, errors and rendering.

mod acknowledgement;
mod audit;
pub(crate) mod body;
pub(crate) mod call;
pub(crate) mod dispatch;
pub(crate) mod errors;
pub(crate) mod fields;
pub(crate) mod filter_path;
pub(crate) mod format;
pub(crate) mod hosts;
pub(crate) mod listen;
pub(crate) mod pace;
pub(crate) mod params;
mod path_params;
pub(crate) mod render;
pub(crate) mod request_target;
pub(crate) mod respond;
pub(crate) mod routes;
mod self_wakes;
pub(crate) mod typed;
mod unread_body;
pub(crate) mod unsent;
