//! The options for reading a snapshot page by page: scrolls, points in time, and their slices.

use super::parse::{integer, read_object, string};
use crate::TopDoc;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;
use tandem_common::json::Node;
use tandem_common::{Error, Result, budget, units};

/// The position of a scroll on one shard.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ScrollCursor {
    /// The shard's last top doc that was returned. It must come from the same searcher.
    pub after: Option<TopDoc>,
}

/// The `pit` of a search.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PointInTime {
    /// The id that its creation returned.
    pub id: String,
    /// How long to keep it from now on.
    pub keep_alive: Option<Duration>,
}

impl PointInTime {
    pub(super) fn read(node: &Node<'_>) -> Result<Self> {
        let mut id = None;
        let mut keep_alive = None;
        read_object("pit", node, &["id", "keep_alive"], &mut |key, value| {
            match key {
                "id" => id = Some(string(value)?),
                _ => keep_alive = units::parse_time(&string(value)?, key)?,
            }
            Ok(())
        })?;
        // The typo is OpenSearch's.
        Ok(PointInTime {
            id: id.ok_or_else(|| Error::illegal_argument("point int time id is not provided"))?,
            keep_alive,
        })
    }

    pub(super) fn to_json(&self) -> Value {
        match self.keep_alive {
            Some(keep_alive) => {
                json!({"id": self.id, "keep_alive": format!("{}ms", keep_alive.as_millis())})
            }
            None => json!({"id": self.id}),
        }
    }
}

/// One of `max` disjoint parts of the hits.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Slice {
    /// The field whose hash assigns documents to slices.
    pub field: String,
    /// The number of this slice, from 0.
    pub id: u32,
    /// The number of slices.
    pub max: u32,
    shard_position: u32,
    shard_count: u32,
}

impl Slice {
    /// Parses the value of `slice`.
    ///
    /// # Errors
    /// An unknown key, or an `id` or `max` that is missing or out of range.
    pub fn read(node: &Node<'_>) -> Result<Self> {
        let mut field = "_id".to_owned();
        let mut id = None;
        let mut max = None;
        let at_least = |value: &Node<'_>, least: u32, reason: &str| {
            u32::try_from(integer(value)?)
                .ok()
                .filter(|number| *number >= least)
                .ok_or_else(|| Error::illegal_argument(reason))
        };
        read_object("slice", node, &["field", "id", "max"], &mut |key, value| {
            match key {
                "field" => field = string(value)?,
                "id" => id = Some(at_least(value, 0, "id must be greater than or equal to 0")?),
                _ => max = Some(at_least(value, 2, "max must be greater than 1")?),
            }
            if max.is_some() && id >= max {
                Err(Error::illegal_argument("max must be greater than id"))
            } else {
                Ok(())
            }
        })?;
        let (id, max) = id
            .zip(max)
            .ok_or_else(|| Error::illegal_argument("[slice] requires [id] and [max]"))?;
        Ok(Slice {
            field,
            id,
            max,
            shard_position: 0,
            shard_count: 1,
        })
    }

    /// Returns the slice for the shard at `position` among the `count` searched shards of an index.
    #[must_use]
    pub fn for_shard(&self, position: u32, count: u32) -> Slice {
        budget::tick();
        Slice {
            shard_position: position,
            shard_count: count,
            ..self.clone()
        }
    }

    /// Whether the slice has documents in the shard at `position` among `count`.
    pub fn includes_shard(&self, position: u32, count: u32) -> bool {
        self.for_shard(position, count).part_of_shard().is_some()
    }

    /// Returns which part of the shard belongs to the slice and how many parts the shard has, or
    /// `None` if no part belongs to it. Whole shards are assigned to slices, and are divided only
    /// if there are more slices than shards.
    pub(crate) fn part_of_shard(&self) -> Option<(u32, u32)> {
        let position = self.shard_position;
        let count = self.shard_count.max(1);
        if self.max < count {
            return (position.checked_rem(self.max) == Some(self.id)).then_some((0, 1));
        }
        (self.id % count == position)
            .then(|| (self.id / count, (self.max - position).div_ceil(count)))
    }

    pub(super) fn to_json(&self) -> Value {
        json!({"field": self.field, "id": self.id, "max": self.max})
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_part_of_each_shard_belongs_to_exactly_one_slice() {
        for (max, shard_count) in [(2, 1), (2, 5), (3, 3), (7, 3), (8, 2)] {
            for shard_position in 0..shard_count {
                let slices = (0..max).map(|id| Slice {
                    field: String::new(),
                    id,
                    max,
                    shard_position,
                    shard_count,
                });
                let parts: Vec<_> = slices.filter_map(|slice| slice.part_of_shard()).collect();
                let count = parts[0].1;
                assert_eq!(
                    parts,
                    (0..count).map(|part| (part, count)).collect::<Vec<_>>()
                );
            }
        }
    }
}
