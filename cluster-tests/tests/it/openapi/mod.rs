//! What the console needs of the server: the description of the API, and saved objects.

mod description;
mod saved_objects;
