//! The OpenAPI description and saved objects.
