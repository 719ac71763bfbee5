//! `ip_range`: a bucket for each range of IP addresses. Ranges may overlap.

use super::numbered::{Numbered, by_number};
use crate::aggregations::answer::{Body, BucketList, Row};
use crate::aggregations::collector::{Batch, Collector, CollectorContext};
use crate::aggregations::keys::Keys;
use crate::aggregations::partial::{Key, Partial};
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::aggregations::values::{Accepts, ValuesKind, ValuesParams};
use crate::filter::SegmentContext;
use crate::query::{failed_at, parsing_at};
use serde_json::Map;
use std::net::Ipv6Addr;
use tandem_common::json::{Node, Params, text_of};
use tandem_common::{Error, Result};
use tandem_mapping::field_types::{parse_cidr, parse_ip, print_ip};

/// A range, `from` inclusive and `to` exclusive.
#[derive(Clone, Debug, PartialEq)]
struct AddressRange {
    name: String,
    from: Option<Ipv6Addr>,
    to: Option<Ipv6Addr>,
}

impl AddressRange {
    fn read(node: &Node<'_>) -> Result<Self> {
        if !node.is_object() {
            return Err(parsing_at(
                node.location,
                format!(
                    "[ranges] must contain objects, but hit a {}",
                    node.kind_name()
                ),
            ));
        }
        let mut name = None;
        let mut from = None;
        let mut to = None;
        let mut mask = None;
        for field in node.fields() {
            let (key, value) = field?;
            let text = if value.is_null() {
                None
            } else {
                Some(text_of(value)?)
            };
            match key {
                "key" => name = text,
                "from" => from = text,
                "to" => to = text,
                "mask" => mask = text,
                _ => {
                    return Err(parsing_at(
                        value.location,
                        format!("Unexpected ip range parameter: [{key}]"),
                    ));
                }
            }
        }
        // `mask` overrides `from` and `to`.
        let (from, to) = match &mask {
            Some(mask) => {
                let (first, last) = parse_cidr(mask)?;
                (
                    Some(first).filter(|first| !first.is_unspecified()),
                    last.to_bits().checked_add(1).map(Ipv6Addr::from_bits),
                )
            }
            None => (
                from.as_deref().map(parse_ip).transpose()?,
                to.as_deref().map(parse_ip).transpose()?,
            ),
        };
        let shown = |end: Option<Ipv6Addr>| end.map_or_else(|| "*".to_owned(), print_ip);
        let name = name
            .or(mask)
            .unwrap_or_else(|| format!("{}-{}", shown(from), shown(to)));
        Ok(AddressRange { name, from, to })
    }

    fn has(&self, address: Ipv6Addr) -> bool {
        self.from.is_none_or(|from| from <= address) && self.to.is_none_or(|to| address < to)
    }
}

/// `ip_range` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct IpRangeAggregation {
    name: String,
    values: ValuesParams,
    /// Sorted by `from` and then by `to`.
    ranges: Vec<AddressRange>,
    keyed: bool,
}

impl IpRangeAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let mut values = ValuesParams::read(&params)?;
        // Parse `missing` as an IP address even if the field is unmapped.
        values.value_type.get_or_insert_with(|| "ip".to_owned());
        let mut ranges = Vec::new();
        for item in params
            .list("ranges")?
            .into_iter()
            .flatten()
            .filter(|item| !item.is_null())
        {
            ranges.push(
                AddressRange::read(item)
                    .map_err(|cause| failed_at("ip_range", "ranges", item.close, cause))?,
            );
        }
        // An unbounded `to` sorts last.
        ranges.sort_by_key(|range| (range.from, range.to.is_none(), range.to));
        let keyed = params.flag("keyed")?.unwrap_or(false);
        params.finish()?;
        values.check_field()?;
        Ok(IpRangeAggregation {
            name: name.to_owned(),
            values,
            ranges,
            keyed,
        })
    }
}

impl Aggregation for IpRangeAggregation {
    fn fixed_buckets(&self) -> usize {
        self.ranges.len()
    }

    fn collector<'s>(
        &'s self,
        subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        if self.ranges.is_empty() {
            return Err(Error::illegal_argument(format!(
                "No [ranges] specified for the [{}] aggregation",
                self.name
            )));
        }
        let field = self
            .values
            .resolve("ip_range", Accepts::Anything, building)?;
        if field
            .as_ref()
            .is_some_and(|field| field.kind != ValuesKind::Ip)
        {
            return Err(self.values.unsupported("ip_range", &building.query));
        }
        let keys = field.map(|field| Keys::new(field, building)).transpose()?;
        Ok(Box::new(IpRangeCollector {
            ranges: &self.ranges,
            keys,
            buckets: Numbered::new(self.ranges.len(), subs, building)?,
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        reducing.add_buckets(self.ranges.len())?;
        let mut rows = Vec::with_capacity(self.ranges.len());
        for (range, (doc_count, partials)) in
            self.ranges
                .iter()
                .zip(by_number(partial, self.ranges.len(), subs))
        {
            let mut fields = Map::new();
            if !self.keyed {
                fields.insert("key".to_owned(), range.name.as_str().into());
            }
            fields.extend(
                range
                    .from
                    .map(|from| ("from".to_owned(), print_ip(from).into())),
            );
            fields.extend(range.to.map(|to| ("to".to_owned(), print_ip(to).into())));
            fields.insert("doc_count".to_owned(), doc_count.into());
            let name = range.name.clone();
            let key = Key::Text(range.name.clone());
            rows.push(Row {
                name,
                key,
                doc_count,
                fields,
                subs: subs.finish(partials, reducing)?,
            });
        }
        Ok(Body::Buckets(BucketList {
            typed: "ip_range",
            fields: Map::new(),
            rows,
            keyed: self.keyed,
            dates: None,
        }))
    }
}

struct IpRangeCollector<'s> {
    ranges: &'s [AddressRange],
    /// `None` if the field is unmapped.
    keys: Option<Keys>,
    buckets: Numbered<'s>,
}

impl Collector for IpRangeCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.keys.iter_mut().try_for_each(|keys| keys.open(leaf))?;
        self.buckets.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        let Some(keys) = &mut self.keys else {
            return Ok(());
        };
        keys.read(batch)?;
        self.buckets.begin();
        for (at, code) in keys.read.at.iter().zip(&keys.read.values) {
            let Key::Ip(address) = keys.key(*code) else {
                continue;
            };
            for (number, range) in self.ranges.iter().enumerate() {
                if range.has(address) {
                    self.buckets.put(batch, *at as usize, number)?;
                }
            }
        }
        self.buckets.end()
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        self.buckets.take(owning)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::json::parse_tree;

    #[test]
    fn ranges_have_keys_and_bounds() {
        for (json, name, has, has_not) in [
            (
                r#"{"to":"10.0.0.10"}"#,
                "*-10.0.0.10",
                "10.0.0.9",
                "10.0.0.10",
            ),
            (
                r#"{"from":"2001:DB8::0"}"#,
                "2001:db8::-*",
                "2001:db8::",
                "10.0.0.1",
            ),
            (
                r#"{"mask":"10.0.0.5/30","to":"1.1.1.1"}"#,
                "10.0.0.5/30",
                "10.0.0.4",
                "10.0.0.8",
            ),
            (
                r#"{"key":"k","mask":"10.0.0.5/32"}"#,
                "k",
                "10.0.0.5",
                "10.0.0.6",
            ),
        ] {
            let range = AddressRange::read(&parse_tree(json.as_bytes()).unwrap()).unwrap();
            assert_eq!(range.name, name);
            assert!(
                range.has(parse_ip(has).unwrap()) && !range.has(parse_ip(has_not).unwrap()),
                "{json}"
            );
        }
        let all = AddressRange::read(&parse_tree(br#"{"mask":"::/0"}"#).unwrap()).unwrap();
        assert_eq!((all.from, all.to), (None, None));
    }
}
