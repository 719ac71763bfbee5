//! The parameters of the shrink action.

use super::Fields;
use crate::lifecycle::notification::template;
use serde_json::{Map, Value};
use tandem_action::admin::aliases;
use tandem_common::json::Options;
use tandem_common::{Error, Result};
use tandem_script::mustache::Template;
use tandem_state::index_names;

const KNOWN: [&str; 7] = [
    "num_new_shards",
    "max_shard_size",
    "percentage_of_source_shards",
    "target_index_name_template",
    "aliases",
    "switch_aliases",
    "force_unsafe",
];

#[derive(Debug)]
pub(in crate::lifecycle) struct Shrink {
    pub(in crate::lifecycle) to: ShrinkTo,
    /// The name of the new index.
    pub(in crate::lifecycle) name: Option<Template>,
    /// The aliases of the new index, by name.
    pub(in crate::lifecycle) aliases: Map<String, Value>,
    pub(in crate::lifecycle) switch_aliases: bool,
    pub(in crate::lifecycle) force_unsafe: bool,
}

/// What decides the number of shards.
#[derive(Clone, Copy, Debug)]
pub(in crate::lifecycle) enum ShrinkTo {
    /// At most so many.
    Shards(u64),
    /// The fewest that are no larger than this.
    ShardBytes(u64),
    /// At most this share of the source's.
    Share(f64),
}

impl Shrink {
    pub(super) fn parse(parameters: &Value) -> Result<Self> {
        let fields = Fields::of(parameters, "shrink", &KNOWN)?;
        let share = fields
            .get("percentage_of_source_shards")
            .map(|share| share.as_f64().or_else(|| share.as_str()?.parse().ok()));
        let to = match (
            fields.number("num_new_shards")?,
            fields.bytes("max_shard_size")?,
            share,
        ) {
            (Some(0), None, None) => Err("Shrink action numNewShards must be greater than 0."),
            (Some(shards), None, None) => Ok(ShrinkTo::Shards(shards)),
            (None, Some(0), None) => Err("Shrink action maxShardSize must be greater than 0."),
            (None, Some(bytes), None) => Ok(ShrinkTo::ShardBytes(bytes)),
            (None, None, Some(Some(share))) if share > 0.0 && share < 1.0 => {
                Ok(ShrinkTo::Share(share))
            }
            (None, None, Some(_)) => {
                Err("Percentage of source shards must be between 0.0 and 1.0 exclusively")
            }
            _ => {
                Err("Exactly one option specifying the number of shards to shrink to must be used.")
            }
        };
        let mut named = Map::new();
        for entry in fields.list("aliases")?.unwrap_or_default() {
            for (name, body) in entry.as_object().ok_or_else(|| {
                Error::illegal_argument("[aliases] of shrink must be an array of objects")
            })? {
                index_names::validate_alias(name)?;
                aliases::read(name, body)?;
                named.insert(name.clone(), body.clone());
            }
        }
        let flag = |key| fields.flag(key);
        Ok(Self {
            to: to.map_err(Error::illegal_argument)?,
            name: template(fields, "target_index_name_template")?,
            aliases: named,
            switch_aliases: flag("switch_aliases")?,
            force_unsafe: flag("force_unsafe")?,
        })
    }
}
