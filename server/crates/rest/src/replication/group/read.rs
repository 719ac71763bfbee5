//! Reads the bodies of the requests about groups. Unknown fields are refused.

use super::lead::parse_failover;
use crate::Call;
use crate::framework::fields::{self, Field};
use crate::replication::migration::push::keeps_versions;
use crate::replication::plugin::autofollow::{read_field, texts};
use crate::replication::recovery::promote::DRAIN;
use crate::replication::request::required_fields_for;
use serde_json::Value;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::units::parse_time;
use tandem_common::{Error, Result};
use tandem_failover::admin::GroupRequest;
use tandem_failover::group::GroupPromotion;
use tandem_failover::group::delay::Target;
use tandem_mapping::field_types::{DateFormat, Rounding};

/// Reads the definition of a group.
pub(super) fn group(call: &Call) -> Result<GroupRequest> {
    const PARSER: &str = "ReplicationGroupParser";
    let mut request = GroupRequest::default();
    request.rule.name = Some(call.value("name").to_owned());

    for field in required_fields_for(call, PARSER, "request body is required")? {
        let options = &mut request.options;
        match field.name.as_str() {
            "apply_delay" => {
                let delay = parse_time(&field.text()?, "apply_delay")?;
                options.apply_delay = delay
                    .ok_or_else(|| Error::invalid_request("apply_delay must not be negative"))?;
            }
            "synchronous" => options.synchronous = field.bool()?,
            "alone_after" => options.alone_after.limit = limit(&field)?,
            "forward_writes" => options.forward_writes = field.bool()?,
            "forward_requests" => options.forward_requests = field.bool()?,
            "refuse_stale_reads" => options.refuse_stale_reads = field.bool()?,
            "refuse_writes_if_replaced" => {
                options.refuse_writes_if_replaced = field.bool()?;
                options.takes_writes_if_replaced = !options.refuse_writes_if_replaced;
            }
            "standby" => options.standby = field.bool()?,
            "failover" => options.failover = parse_failover(&field.value)?,
            "name" => return Err(field.unknown()),
            "filters"
                if field
                    .value
                    .as_object()
                    .is_some_and(|filters| filters.keys().any(|key| key != "exclude_index")) =>
            {
                return Err(Error::invalid_request("filters takes only [exclude_index]"));
            }
            _ => read_field(&field, &mut request.rule)?,
        }
    }

    Ok(request)
}

/// Reads the body of `_alone_after`.
pub(super) fn alone_after(call: &Call) -> Result<Option<Duration>> {
    let field = only_field(call, "AloneAfterParser", "alone_after")?;
    limit(&field.ok_or_else(|| Error::invalid_request("alone_after is required"))?)
}

/// Reads a time, or `-1` or null for none.
fn limit(field: &Field<'_>) -> Result<Option<Duration>> {
    if field.value.is_null() || field.value == -1 {
        Ok(None)
    } else {
        parse_time(&field.text()?, &field.name)
    }
}

/// Reads the reason of a pause.
pub(super) fn reason(call: &Call) -> Result<Option<String>> {
    const PARSER: &str = "PauseReplicationRequestParser";
    only_field(call, PARSER, "reason")?
        .map(|field| field.text())
        .transpose()
}

/// Reads whether a resume is forced.
pub(super) fn force_resume(call: &Call) -> Result<bool> {
    const PARSER: &str = "ResumeReplicationRequestParser";
    only_field(call, PARSER, "force_resume")?.map_or(Ok(false), |field| field.bool())
}

/// Reads a promotion.
pub(super) fn promotion(call: &Call) -> Result<GroupPromotion> {
    const PARSER: &str = "PromoteGroupRequestParser";
    let mut request = GroupPromotion {
        drain_timeout: call.params.time("drain_timeout")?.unwrap_or(DRAIN),
        dry_run: call.params.bool("dry_run", false)?,
        ..GroupPromotion::default()
    };

    let mut targets = Vec::new();
    for field in optional_fields(call, PARSER)? {
        match field.name.as_str() {
            "at" => targets.push(Target::At(time(&field)?)),
            "moment" => targets.push(Target::ConsistentPoint(
                field.value.as_u64().ok_or_else(|| field.wrong_kind())?,
            )),
            "before_deletion_of" => targets.push(Target::BeforeDeletionOf(field.text()?)),
            "seq_no" => targets.push(Target::SeqNo(seq_nos(&field)?)),
            "accept_two_leaders" => request.accept_two_leaders = field.bool()?,
            "push_back" => request.pushes_back = field.bool()?,
            "versions" => request.keeps_versions = keeps_versions(&field)?,
            "indices" => {
                request.indices = texts("indices", Some(&field.value))?;
                // An empty list must not promote everything.
                if request.indices.is_empty() {
                    return Err(Error::invalid_request(
                        "indices must not be empty; leave it out to promote the whole group",
                    ));
                }
            }
            _ => return Err(field.unknown()),
        }
    }

    if targets.len() > 1 {
        return Err(Error::invalid_request(
            "only one of [at], [moment], [before_deletion_of] and [seq_no] can be given",
        ));
    }
    request.target = targets.pop();
    Ok(request)
}

/// Reads a date, or epoch milliseconds.
fn time(field: &Field<'_>) -> Result<i64> {
    match &field.value {
        Value::String(text) => DateFormat::default()
            .parse(text, Rounding::Down, None)
            .map_err(|cause| field.failed(field.node.location, cause)),
        other => other.as_i64().ok_or_else(|| field.wrong_kind()),
    }
}

/// Reads sequence numbers by shard number.
fn seq_nos(field: &Field<'_>) -> Result<BTreeMap<u32, i64>> {
    let shards = field.value.as_object().ok_or_else(|| field.wrong_kind())?;
    let read = shards.iter().map(|(shard, seq_no)| {
        Some((
            shard.parse::<u32>().ok()?,
            seq_no.as_i64().filter(|seq_no| *seq_no >= -1)?,
        ))
    });

    let wrong = || {
        Error::invalid_request(
            "seq_no must map shard numbers to sequence numbers, as in {\"0\": 812}",
        )
    };
    read.collect::<Option<BTreeMap<_, _>>>()
        .filter(|seq_nos| !seq_nos.is_empty())
        .ok_or_else(wrong)
}

fn optional_fields<'c>(call: &'c Call, parser: &'static str) -> Result<Vec<Field<'c>>> {
    if call.body.is_empty() {
        Ok(Vec::new())
    } else {
        fields::of_object(&call.body, parser)
    }
}

/// Returns the field `name` of an optional body. Any other field is an error.
fn only_field<'c>(call: &'c Call, parser: &'static str, name: &str) -> Result<Option<Field<'c>>> {
    let mut fields = optional_fields(call, parser)?;
    if let Some(other) = fields.iter().find(|field| field.name != name) {
        return Err(other.unknown());
    }
    Ok(fields.pop())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::HashMap;

    fn call(body: &str) -> Call {
        Call {
            values: HashMap::from([("name", "shop".to_owned())]),
            ..Call::of("", body)
        }
    }

    #[tokio::test]
    async fn a_group_is_a_rule_with_options() {
        let request = group(&call(
            r#"{"leader_alias":"east","pattern":"shop-*","apply_delay":"1h","synchronous":true}"#,
        ))
        .unwrap();
        assert_eq!(
            (
                request.rule.name.as_deref(),
                request.rule.pattern.as_deref()
            ),
            (Some("shop"), Some("shop-*"))
        );
        assert_eq!(
            (request.options.apply_delay, request.options.synchronous),
            (Duration::from_secs(3_600), true)
        );
        for bad in [
            r#"{"name":"x"}"#,
            r#"{"apply_delay":"-1"}"#,
            r#"{"apply_delay":5}"#,
            r#"{"filters":{"x":1}}"#,
            r#"{"delay":"1h"}"#,
            "",
        ] {
            assert!(group(&call(bad)).is_err(), "{bad}");
        }
    }

    #[tokio::test]
    async fn a_promotion_has_at_most_one_target() {
        assert!(
            promotion(&call(""))
                .is_ok_and(|request| request.target.is_none() && request.indices.is_empty())
        );
        assert!(matches!(
            promotion(&call(r#"{"at":"1970-01-01T00:00:02Z"}"#))
                .unwrap()
                .target,
            Some(Target::At(2_000))
        ));
        let one = promotion(&call(r#"{"indices":["a"],"seq_no":{"0":812}}"#)).unwrap();
        assert!(matches!(one.target, Some(Target::SeqNo(seq_nos)) if seq_nos[&0] == 812));
        for bad in [
            r#"{"at":"noon"}"#,
            r#"{"moment":-1}"#,
            r#"{"moment":1,"at":5}"#,
            r#"{"indices":[]}"#,
            r#"{"seq_no":{"a":1}}"#,
            r#"{"seq_no":{}}"#,
        ] {
            assert!(promotion(&call(bad)).is_err(), "{bad}");
        }
    }
}
