//! Makes way for index templates that take over each other's priorities.
//!
//! A cluster refuses a template that overlaps another of the same priority, so two that have
//! swapped theirs cannot be stored in any order. The one in the way first gets the next priority
//! that is free. If that is all that happens, the next attempt finds the way clear.

use super::definitions::{self, INDEX_TEMPLATE};
use super::phases::is_refusal;
use super::plan::Item;
use crate::translate::Verdict;
use crate::{Connection, Method, encode};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use tandem_action::admin::template_json;
use tandem_common::{Result, pattern};
use tandem_state::Templates;

/// The bodies of index templates, by name.
type Bodies<'a> = BTreeMap<&'a str, &'a Value>;

fn priority(template: &Value) -> i64 {
    template["priority"].as_i64().unwrap_or(0)
}

fn patterns(template: &Value) -> impl Iterator<Item = &str> {
    template["index_patterns"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
}

fn collide(one: &Value, other: &Value) -> bool {
    priority(one) == priority(other)
        && patterns(one).any(|one| patterns(other).any(|other| pattern::overlap(one, other)))
}

/// Returns the `present` templates that are in the way of a `wanted` one until they are replaced
/// themselves, each with a free priority. They keep their order among each other if they are stored
/// in this one. Pure.
fn stepping_aside(present: &Bodies<'_>, wanted: &Bodies<'_>) -> Vec<(String, Value)> {
    let mut in_the_way = Vec::new();
    for (name, next) in wanted {
        let Some(now) = present.get(name) else {
            continue;
        };
        if wanted
            .iter()
            .any(|(other, body)| other != name && collide(now, body) && !collide(next, body))
        {
            in_the_way.push(((*name).to_owned(), Value::clone(now)));
        }
    }
    in_the_way.sort_by_key(|(_, body)| priority(body));
    let mut taken: BTreeSet<i64> = present
        .values()
        .chain(wanted.values())
        .copied()
        .map(priority)
        .collect();
    for (_, body) in &mut in_the_way {
        let now = priority(body);
        let free = (now..=i64::MAX)
            .chain((0..now).rev())
            .find(|one| !taken.contains(one))
            .unwrap_or(now);
        taken.insert(free);
        body["priority"] = Value::from(free);
    }
    in_the_way.reverse();
    in_the_way
}

/// Returns what is to be stored here before these items. Pure.
pub(super) fn make_way_here<'a>(
    templates: &Templates,
    items: impl Iterator<Item = &'a Item>,
) -> Vec<Item> {
    let items =
        items.filter(|item| item.kind == INDEX_TEMPLATE && item.verdict != Verdict::Refused);
    let wanted: Bodies<'_> = items.map(|item| (item.name.as_str(), &item.body)).collect();
    let bodies: Vec<(&String, Value)> = templates
        .composable
        .iter()
        .map(|(name, one)| (name, template_json::composable_json(one)))
        .collect();
    let present: Bodies<'_> = bodies
        .iter()
        .map(|(name, body)| (name.as_str(), body))
        .collect();
    stepping_aside(&present, &wanted)
        .into_iter()
        .map(|(name, body)| Item::new(INDEX_TEMPLATE, &name, Vec::new(), body))
        .collect()
}

/// Makes way for the `wanted` templates in the old cluster. What that refuses shows when they are
/// sent.
#[tandem_common::boxed]
pub(super) async fn make_way_there(
    connection: &Connection,
    wanted: &BTreeMap<String, Value>,
) -> Result<()> {
    if wanted.len() < 2 {
        return Ok(());
    }
    let (found, _) = definitions::list(connection, |kind| kind == INDEX_TEMPLATE).await?;
    let present: Bodies<'_> = found
        .iter()
        .map(|(_, name, body)| (name.as_str(), body))
        .collect();
    let wanted: Bodies<'_> = wanted
        .iter()
        .map(|(name, body)| (name.as_str(), body))
        .collect();
    for (name, body) in stepping_aside(&present, &wanted) {
        match connection
            .json(
                Method::PUT,
                &format!("/_index_template/{}", encode(&name)),
                Some(&body),
            )
            .await
        {
            Err(error) if !is_refusal(&error) => return Err(error),
            _ => {}
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_a_template_whose_priority_another_takes_steps_aside() {
        let template = |priority: i64| json!({"index_patterns": ["l*"], "priority": priority});
        let first = template(1);
        let second = template(2);
        let present = Bodies::from([("x", &first), ("y", &second)]);
        for (x, y, expected) in [
            (2, 1, vec![("y", 4), ("x", 3)]),
            (2, 3, vec![("y", 4)]),
            (1, 2, vec![]),
            (5, 6, vec![]),
        ] {
            let x = template(x);
            let y = template(y);
            let found = stepping_aside(&present, &Bodies::from([("x", &x), ("y", &y)]));
            assert_eq!(
                Vec::from_iter(
                    found
                        .iter()
                        .map(|(name, body)| (name.as_str(), priority(body)))
                ),
                expected
            );
        }
    }
}
