//! The wire format of a [`SuggestRequest`]. `entry` has all of it, but release 0.13 requires the
//! other fields too.

use super::request::{SuggestRequest, Suggester};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tandem_common::json::parse_tree;
use tandem_common::{Error, Result};

#[derive(Serialize, Deserialize)]
pub(super) struct WireRequest {
    name: String,
    text: Option<String>,
    field: String,
    size: usize,
    skip_duplicates: bool,
    analyzer: Option<String>,
    /// The whole entry of `suggest`.
    entry: Value,
}

impl From<SuggestRequest> for WireRequest {
    fn from(request: SuggestRequest) -> Self {
        let entry = request.to_json().1;
        let size = request.common.size();
        let SuggestRequest {
            name,
            text,
            common,
            suggester,
            ..
        } = request;
        let skip_duplicates =
            matches!(suggester, Suggester::Completion(options) if options.skip_duplicates);
        WireRequest {
            name,
            text,
            field: common.field,
            size,
            skip_duplicates,
            analyzer: common.analyzer,
            entry,
        }
    }
}

impl TryFrom<WireRequest> for SuggestRequest {
    type Error = Error;

    fn try_from(
        WireRequest {
            name,
            text,
            analyzer,
            entry,
            ..
        }: WireRequest,
    ) -> Result<Self> {
        let mut request =
            SuggestRequest::read_entry(&name, &parse_tree(entry.to_string().as_bytes())?)?;
        (request.text, request.common.analyzer) = (text, analyzer);
        Ok(request)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_plain_completion_has_the_fields_of_the_previous_release() {
        let old = json!({"name": "a", "text": "x", "field": "c", "size": 3, "skip_duplicates": true, "analyzer": "simple"});
        let mut received = old.clone();
        received["entry"] =
            json!({"completion": {"field": "c", "size": 3, "skip_duplicates": true}});
        let mut sent = json!(serde_json::from_value::<SuggestRequest>(received).unwrap());
        sent.as_object_mut().unwrap().remove("entry");
        assert_eq!(sent, old);
    }

    #[test]
    fn other_requests_keep_all_their_options() {
        let entry = json!({"regex": "a.", "completion": {"field": "c", "contexts": {"kind": "b"}}});
        let request =
            SuggestRequest::read_entry("a", &parse_tree(entry.to_string().as_bytes()).unwrap())
                .unwrap();
        assert_eq!(
            serde_json::from_value::<SuggestRequest>(json!(request))
                .unwrap()
                .to_json()
                .1,
            entry
        );
    }
}
