//! The server APIs that the console needs: the OpenAPI description and saved objects.

mod description;
mod saved_objects;
