//! Responses with a type, from which their OpenAPI schema is derived.
//!
//! A handler returns [`Json<T>`], and `Route::typed` takes the schema from that `T`. The structs
//! have the attribute `#[response]`: their fields are written in order, an `Option` is left out
//! when it is `None`, and a [`Nullable`] is `null`. The name and the doc comments of a struct
//! appear in the document. A name must differ from those of the schemas of requests, so most end in
//! `Json`.

use super::errors;
use super::respond::Response;
use serde::Serialize;
use std::marker::PhantomData;
pub(crate) use tandem_api::error::{ErrorJson, FailureJson};
pub(crate) use tandem_api::{Named, Nullable};
use tandem_common::{Error, NodeId, Result};
pub(crate) use tandem_macros::response;

/// A response whose body is a `T` if the request succeeds.
pub(crate) struct Json<T>(Response, PhantomData<fn() -> T>);

impl<T: Serialize> Json<T> {
    /// The body with status 200.
    pub(crate) fn ok(body: &T) -> Result<Self> {
        Self::with_status(200, body)
    }

    /// The body with any status.
    pub(crate) fn with_status(status: u16, body: &T) -> Result<Self> {
        Ok(Self(Response::json(status, body)?, PhantomData))
    }

    /// A refusal that has no variant of `Error`.
    pub(crate) fn refusal(response: Response) -> Self {
        Self(response, PhantomData)
    }

    /// Pretty-prints the response unless the request has `pretty=false`.
    #[must_use]
    pub(crate) fn pretty_by_default(self) -> Self {
        Self(self.0.pretty_by_default(), PhantomData)
    }

    /// Forgets the type.
    pub(super) fn into_response(self) -> Response {
        self.0
    }
}

/// The response to a change.
#[response]
pub(crate) struct AcknowledgedJson {
    pub(super) acknowledged: bool,
}

impl Json<AcknowledgedJson> {
    /// `{"acknowledged": true}`.
    pub(crate) fn acknowledged() -> Result<Self> {
        Self::ok(&AcknowledgedJson { acknowledged: true })
    }
}

/// An object without keys.
#[response]
#[derive(Default)]
pub(crate) struct EmptyJson {}

/// Collects the items of a field that is left out when it has none.
pub(crate) fn non_empty<T, C: FromIterator<T>>(items: impl IntoIterator<Item = T>) -> Option<C> {
    let mut items = items.into_iter().peekable();
    items.peek()?;
    Some(items.collect())
}

/// Renders an error inside a response.
pub(crate) fn error_json(error: &Error) -> ErrorJson {
    ErrorJson(errors::item(error))
}

/// Renders the failure of one of the nodes that a request went to.
pub(crate) fn node_error_json(node: &NodeId, error: &Error) -> ErrorJson {
    ErrorJson(errors::failed_node(node, error))
}

/// Renders an error with its time.
pub(crate) fn failure_json(error: &Error, at_millis: Option<i64>) -> FailureJson {
    FailureJson {
        error: error_json(error),
        at_millis,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use schemars::generate::SchemaSettings;
    use serde_json::json;

    #[response]
    struct SampleJson {
        omitted: Option<u32>,
        nullable: Nullable<u32>,
        #[serde(flatten)]
        more: Option<AcknowledgedJson>,
    }

    #[test]
    fn an_option_is_left_out_and_a_nullable_is_null_in_the_body_and_in_its_schema() {
        assert_eq!(
            json!(SampleJson {
                omitted: None,
                nullable: None,
                more: None
            }),
            json!({"nullable": null})
        );
        let schema = SchemaSettings::draft2020_12()
            .for_serialize()
            .into_generator()
            .into_root_schema_for::<SampleJson>()
            .to_value();
        assert_eq!(schema["required"], json!(["nullable"]));
        let types = ["omitted", "nullable", "acknowledged"]
            .map(|key| schema["properties"][key]["type"].clone());
        assert_eq!(
            types,
            [
                json!("integer"),
                json!(["integer", "null"]),
                json!("boolean")
            ]
        );
    }
}
