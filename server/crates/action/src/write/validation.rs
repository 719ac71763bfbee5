//! Validation of write requests, for bulk items and single documents alike.

use super::{DocumentAction, DocumentWrite, update_body};
use tandem_common::{Error, Result};
use tandem_shard::Condition;

/// OpenSearch's limit on the length of an id.
const ID_BYTES_MAX: usize = 512;

/// Returns the condition of each item.
///
/// # Errors
/// `action_request_validation_exception` with the reasons of all items; an update whose body cannot
/// be parsed.
pub(super) fn validate(items: &[DocumentWrite]) -> Result<Vec<Condition>> {
    if items.is_empty() {
        return Err(Error::invalid_request("no requests added"));
    }
    let mut reasons = Vec::new();
    let conditions = items
        .iter()
        .map(|item| validate_item(item, &mut reasons))
        .collect::<Result<_>>()?;
    if reasons.is_empty() {
        Ok(conditions)
    } else {
        Err(Error::ActionRequestValidation { reasons })
    }
}

/// Returns the condition of an item that a pipeline has changed.
pub(super) fn validate_again(item: &DocumentWrite) -> Result<Condition> {
    let mut reasons = Vec::new();
    let condition = validate_item(item, &mut reasons)?;
    if reasons.is_empty() {
        Ok(condition)
    } else {
        Err(Error::ActionRequestValidation { reasons })
    }
}

fn validate_item(item: &DocumentWrite, reasons: &mut Vec<String>) -> Result<Condition> {
    let id = item.id.as_deref().unwrap_or_default();
    if item.index.is_empty() {
        reasons.push("index is missing".to_owned());
    }
    if id.is_empty()
        && matches!(
            item.action,
            DocumentAction::Update(_) | DocumentAction::Delete
        )
    {
        reasons.push("id is missing".to_owned());
    }

    let condition = item
        .versioning
        .condition(matches!(item.action, DocumentAction::Create { .. }))
        .unwrap_or_else(|found| {
            reasons.extend(found);
            Condition::None
        });

    if id.len() > ID_BYTES_MAX {
        reasons.push(format!(
            "id [{id}] is too long, must be no longer than {ID_BYTES_MAX} bytes but was: {}",
            id.len()
        ));
    }
    if item.pipeline.as_deref() == Some("") {
        reasons.push("pipeline cannot be an empty string".to_owned());
    }

    match &item.action {
        DocumentAction::Index { .. }
            if item.id.is_none()
                && matches!(
                    condition,
                    Condition::External(_) | Condition::ExternalOrEqual(_)
                ) =>
        {
            reasons.push("an id must be provided if version type or value are set".to_owned());
        }
        DocumentAction::Update(body) => {
            if body.retry_on_conflict > 0 && item.versioning.if_seq_no.is_some() {
                reasons.push("compare and write operations can not be retried".to_owned());
            }
            match update_body::parse(&body.body, condition != Condition::None) {
                Err(Error::ActionRequestValidation { reasons: of_body }) => reasons.extend(of_body),
                Err(other) => return Err(other),
                Ok(_) => {}
            }
        }
        _ => {}
    }

    Ok(condition)
}

#[cfg(test)]
mod tests {
    use super::super::versioning::Versioning;
    use super::*;

    fn delete(index: &str, id: Option<&str>, if_seq_no: Option<i64>) -> DocumentWrite {
        DocumentWrite {
            index: index.to_owned(),
            id: id.map(str::to_owned),
            action: DocumentAction::Delete,
            routing: None,
            versioning: Versioning {
                if_seq_no,
                ..Versioning::default()
            },
            require_alias: false,
            pipeline: None,
        }
    }

    #[test]
    fn the_reasons_of_all_items_are_reported_together() {
        assert_eq!(
            validate(&[delete("i", Some("1"), None)]),
            Ok(vec![Condition::None])
        );
        assert_eq!(
            validate(&[]).unwrap_err().to_string(),
            "Validation Failed: 1: no requests added;"
        );
        assert_eq!(
            validate(&[delete("", None, None), delete("i", Some(""), Some(9))])
                .unwrap_err()
                .to_string(),
            "Validation Failed: 1: index is missing;2: id is missing;3: id is missing;4: ifSeqNo is set, but primary term is [0];"
        );
    }
}
