//! Parses the request bodies of `_cluster/reroute` and `_cluster/allocation/explain`, with
//! OpenSearch's error messages.

use tandem_common::json::{Node, NodeValue, ObjectField, failed_exactly_at, parse_tree};
use tandem_common::{Error, Result};
use tandem_mapping::field_types::plain_integer;
use tandem_state::allocation::explain::CopySelector;
use tandem_state::command::RerouteCommand;

const REROUTE: &str = "cluster_reroute";
const EXPLAIN: &str = "cluster/allocation/explain";

/// Parses an allocation explain body, which selects the shard copy to explain. `{}` selects none.
pub(crate) fn meant(body: &[u8]) -> Result<Option<CopySelector>> {
    let mut index = None;
    let mut shard = None;
    let mut primary = None;
    let mut current_node = None;
    let tree = parse_tree(body)?;
    for field in ObjectField::all(EXPLAIN, &tree)? {
        let node = field.node;
        let wrong = || field.wrong_kind();
        match field.key {
            "index" => index = Some(text(node).ok_or_else(wrong)?),
            "shard" => shard = Some(number(node).ok_or_else(wrong)?),
            "primary" => primary = Some(flag(node).ok_or_else(wrong)?),
            "current_node" => current_node = Some(text(node).ok_or_else(wrong)?),
            _ => return Err(field.unknown()),
        }
    }
    match (index, shard, primary) {
        (Some(index), Some(shard), Some(primary)) => Ok(Some(CopySelector {
            index,
            shard,
            primary,
            current_node,
        })),
        (None, None, None) if current_node.is_none() => Ok(None),
        (index, shard, primary) => {
            let missing = [
                ("index", index.is_none()),
                ("shard", shard.is_none()),
                ("primary", primary.is_none()),
            ];
            let reasons = missing
                .into_iter()
                .filter(|(_, missing)| *missing)
                .map(|(name, _)| format!("{name} must be specified"));
            Err(Error::ActionRequestValidation {
                reasons: reasons.collect(),
            })
        }
    }
}

/// Parses the commands of a reroute body.
pub(crate) fn commands(body: &[u8]) -> Result<Vec<RerouteCommand>> {
    let mut commands = Vec::new();
    let tree = parse_tree(body)?;
    for field in ObjectField::all(REROUTE, &tree)? {
        if field.key != "commands" {
            return Err(field.unknown());
        }
        let node = field.node;
        match &node.value {
            NodeValue::Array(items) => {
                for item in items {
                    commands.push(command(item)?);
                }
            }
            NodeValue::Object(_) => {
                let reason = "expected either field name [commands], or start array, got [START_OBJECT] instead".to_owned();
                return Err(in_commands(node.location, Error::parse(reason)));
            }
            _ => return Err(field.wrong_kind()),
        }
    }
    Ok(commands)
}

fn in_commands(location: (u32, u32), cause: Error) -> Error {
    failed_exactly_at(REROUTE, "commands", location, cause)
}

fn command(item: &Node<'_>) -> Result<RerouteCommand> {
    let NodeValue::Object(entries) = &item.value else {
        let reason = format!(
            "allocation command is malformed, got [{}] instead",
            item.kind_name()
        );
        return Err(in_commands(item.location, Error::parse(reason)));
    };
    let unknown = |name: &str, location: (u32, u32)| {
        let reason = format!("[{}:{}] unknown field [{name}]", location.0, location.1);
        in_commands(location, Error::NamedObjectNotFound { reason })
    };
    let Some((name, body)) = entries.iter().next() else {
        return Err(unknown("null", (item.close.0, item.close.1 + 1)));
    };
    let (name, known): (&str, &[&str]) = match &**name {
        "move" => ("move", &["index", "shard", "from_node", "to_node"]),
        "cancel" => ("cancel", &["index", "shard", "node", "allow_primary"]),
        "allocate_replica" => ("allocate_replica", &["index", "shard", "node"]),
        "allocate_stale_primary" => (
            "allocate_stale_primary",
            &["index", "shard", "node", "accept_data_loss"],
        ),
        "allocate_empty_primary" => (
            "allocate_empty_primary",
            &["index", "shard", "node", "accept_data_loss"],
        ),
        other => return Err(unknown(other, body.location)),
    };
    let refuse = |location, reason: String| in_commands(location, Error::parse(reason));
    let close = if matches!(body.value, NodeValue::Object(_)) {
        body.close
    } else {
        item.close
    };
    let mut given: Vec<(&str, &Node<'_>)> = Vec::new();
    if let NodeValue::Object(fields) = &body.value {
        for (key, value) in fields {
            if !known.contains(&&**key) {
                return Err(refuse(
                    value.location,
                    format!("[{name}] command does not support field [{key}]"),
                ));
            }
            given.push((key, value));
        }
    }
    let find = |wanted: &str| {
        given
            .iter()
            .find(|(key, _)| *key == wanted)
            .map(|(_, value)| *value)
    };
    let required = |wanted: &str| {
        find(wanted).ok_or_else(|| {
            refuse(
                close,
                format!("[{name}] command missing the {wanted} parameter"),
            )
        })
    };
    let unread = |wanted: &str, node: &Node<'_>| {
        refuse(
            node.location,
            format!("[{name}] failed to parse field [{wanted}]"),
        )
    };
    let text_of = |wanted: &str| {
        required(wanted).and_then(|node| text(node).ok_or_else(|| unread(wanted, node)))
    };
    let flag_of = |wanted: &str| {
        find(wanted).map_or(Ok(false), |node| {
            flag(node).ok_or_else(|| unread(wanted, node))
        })
    };
    let index = text_of("index")?;
    let shard =
        required("shard").and_then(|node| number(node).ok_or_else(|| unread("shard", node)))?;
    Ok(match name {
        "move" => RerouteCommand::Move {
            index,
            shard,
            from_node: text_of("from_node")?,
            to_node: text_of("to_node")?,
        },
        "cancel" => RerouteCommand::Cancel {
            index,
            shard,
            node: text_of("node")?,
            allow_primary: flag_of("allow_primary")?,
        },
        "allocate_replica" => RerouteCommand::AllocateReplica {
            index,
            shard,
            node: text_of("node")?,
        },
        "allocate_stale_primary" => RerouteCommand::AllocateStalePrimary {
            index,
            shard,
            node: text_of("node")?,
            accept_data_loss: flag_of("accept_data_loss")?,
        },
        _ => RerouteCommand::AllocateEmptyPrimary {
            index,
            shard,
            node: text_of("node")?,
            accept_data_loss: flag_of("accept_data_loss")?,
        },
    })
}

fn text(node: &Node<'_>) -> Option<String> {
    match &node.value {
        NodeValue::Text(text) => Some(text.to_string()),
        NodeValue::Number(number) => Some((*number).to_owned()),
        _ => None,
    }
}

fn number(node: &Node<'_>) -> Option<u32> {
    match &node.value {
        NodeValue::Text(text) => plain_integer(text).parse().ok(),
        NodeValue::Number(number) => plain_integer(number).parse().ok(),
        _ => None,
    }
}

fn flag(node: &Node<'_>) -> Option<bool> {
    match &node.value {
        NodeValue::Bool(value) => Some(*value),
        NodeValue::Text(text) => tandem_common::settings::parse_bool(text).ok(),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_parsed_with_opensearchs_errors() {
        let read = |text: &str| commands(text.as_bytes());
        let found =
            read(r#"{"commands": [{"cancel": {"index": "i", "shard": 0, "node": "n"}}]}"#).unwrap();
        assert_eq!(
            found,
            [RerouteCommand::Cancel {
                index: "i".into(),
                shard: 0,
                node: "n".into(),
                allow_primary: false
            }]
        );
        let table = [
            (
                r#"{"x": 1}"#,
                "[1:2] [cluster_reroute] unknown field [x]",
                None,
            ),
            (
                r"[1]",
                "[1:1] [cluster_reroute] Expected START_OBJECT but was: START_ARRAY",
                None,
            ),
            (
                r#"{"commands": "x"}"#,
                "[1:14] [cluster_reroute] commands doesn't support values of type: VALUE_STRING",
                None,
            ),
            (
                r#"{"commands": {}}"#,
                "[1:14] [cluster_reroute] failed to parse field [commands]",
                Some(
                    "expected either field name [commands], or start array, got [START_OBJECT] instead",
                ),
            ),
            (
                r#"{"commands": [3]}"#,
                "[1:15] [cluster_reroute] failed to parse field [commands]",
                Some("allocation command is malformed, got [VALUE_NUMBER] instead"),
            ),
            (
                r#"{"commands": [{}]}"#,
                "[1:17] [cluster_reroute] failed to parse field [commands]",
                Some("[1:17] unknown field [null]"),
            ),
            (
                r#"{"commands": [{"allocate": {"index": "a1", "shard": 0, "node": "alloc3-2"}}]}"#,
                "[1:28] [cluster_reroute] failed to parse field [commands]",
                Some("[1:28] unknown field [allocate]"),
            ),
            (
                r#"{"commands": [{"move": {"index": "a1", "shard": 0, "from_node": "alloc3-2"}}]}"#,
                "[1:75] [cluster_reroute] failed to parse field [commands]",
                Some("[move] command missing the to_node parameter"),
            ),
            (
                r#"{"commands": [{"move": {"index": "a1", "shard": 0, "from_node": "alloc3-2", "x": 1}}]}"#,
                "[1:82] [cluster_reroute] failed to parse field [commands]",
                Some("[move] command does not support field [x]"),
            ),
            (
                r#"{"commands": [{"move": 3}]}"#,
                "[1:25] [cluster_reroute] failed to parse field [commands]",
                Some("[move] command missing the index parameter"),
            ),
        ];
        for (body, reason, cause) in table {
            let error = read(body).unwrap_err();
            assert_eq!(
                (
                    error.to_string().as_str(),
                    error.cause().map(ToString::to_string).as_deref()
                ),
                (reason, cause),
                "{body}"
            );
        }
    }

    #[test]
    fn a_copy_to_explain_must_be_fully_specified() {
        let error = meant(br#"{"index": "i"}"#).unwrap_err().to_string();
        assert_eq!(
            error,
            "Validation Failed: 1: shard must be specified;2: primary must be specified;"
        );
        let unknown = meant(br#"{"index": "a1", "shard": 0, "primary": true, "x": 1}"#)
            .unwrap_err()
            .to_string();
        assert_eq!(
            unknown,
            "[1:46] [cluster/allocation/explain] unknown field [x]"
        );
        assert_eq!(
            meant(br#"{"index": "a", "shard": 1, "primary": true}"#)
                .unwrap()
                .unwrap()
                .shard,
            1
        );
    }
}
