//! `fields`: values from the source of a hit, in the canonical form of their mapped type.

use super::source_path::{flattened, values_at};
use crate::SortValue;
use crate::query::normalized_by;
use serde_json::{Map, Value, json};
use tandem_common::json::{Node, NodeValue, parse_tree};
use tandem_common::{Error, Result, budget, pattern};
use tandem_index::schema::count_words;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::field_types::{
    DateFormat, GeoPoint, Moment, Rounding, parse_ip, print_ip, scaled,
};
use tandem_mapping::geometry::{Geometry, GeometryOptions};
use tandem_mapping::{FieldType, FieldValue, LeafField, Mapping};
use tantivy::tokenizer::TokenizerManager;

/// The resolved `fields` of a search.
pub(super) struct SourceFields<'s>(Vec<SourceField<'s>>);

impl<'s> SourceFields<'s> {
    pub(super) fn resolve(
        shard: &'s ShardSearcher,
        requested: &'s [(String, Option<String>)],
    ) -> Result<Self> {
        let mapping = shard.schema.mapping();
        if !requested.is_empty() && !mapping.source_enabled() {
            return Err(Error::illegal_argument(format!(
                "Unable to retrieve the requested [fields] since _source is disabled in the mappings for index [{}]",
                shard.shard.index
            )));
        }
        // If several entries name a field, the format of the last one counts.
        let mut formats = std::collections::BTreeMap::new();
        for (name, format) in requested {
            if name.contains('*') {
                let paths = mapping.leaves().iter().map(|leaf| &*leaf.path);
                formats.extend(
                    paths
                        .filter(|path| pattern::matches(name, path))
                        .map(|path| (path, format.as_deref())),
                );
            } else {
                formats.insert(name.as_str(), format.as_deref());
            }
        }
        let fields = formats
            .into_iter()
            .filter_map(|(name, format)| SourceField::resolve(shard, name, format).transpose());
        fields.collect::<Result<_>>().map(SourceFields)
    }

    /// Whether a field takes values from this path of the source.
    pub(super) fn reads(&self, path: &str) -> bool {
        self.0.iter().any(|field| field.paths.contains(&path))
    }

    /// Adds the fields that have values in `source`, except those in which a value was `ignored` at
    /// index time.
    pub(super) fn add_to(
        &self,
        fields: &mut Map<String, Value>,
        source: &[u8],
        ignored: &[String],
    ) -> Result<()> {
        let root = parse_tree(source)?;
        for field in self
            .0
            .iter()
            .filter(|field| !ignored.iter().any(|name| name == field.name))
        {
            let values = field.values(&root);
            if !values.is_empty() {
                fields.insert(field.name.to_owned(), values.into());
            }
        }
        Ok(())
    }
}

struct SourceField<'s> {
    name: &'s str,
    leaf: &'s LeafField,
    /// Where its values are in the source.
    paths: Vec<&'s str>,
    format: Format,
    tokenizers: &'s TokenizerManager,
}

enum Format {
    Default,
    Date(DateFormat),
    Wkt,
}

impl Format {
    fn new(leaf: &LeafField, format: Option<&str>) -> Result<Self> {
        let is_geometry = matches!(
            leaf.field_type,
            FieldType::GeoPoint | FieldType::GeoShape | FieldType::XyPoint | FieldType::XyShape
        );
        match format {
            None => Ok(Format::Default),
            Some(format)
                if leaf.field_type.is_date() || leaf.field_type == FieldType::DateRange =>
            {
                Ok(Format::Date(
                    DateFormat::new(format)?.in_locale(leaf.options().date_format.locale()),
                ))
            }
            Some("geojson") if is_geometry => Ok(Format::Default),
            Some("wkt") if is_geometry => Ok(Format::Wkt),
            Some(format) if is_geometry => Err(Error::illegal_argument(format!(
                "Unrecognized geometry format [{format}]."
            ))),
            Some(_) => Err(Error::illegal_argument(format!(
                "Field [{}] of type [{}] doesn't support formats.",
                leaf.path,
                leaf.field_type.name()
            ))),
        }
    }
}

/// Returns the path of a field, or that of its parent for a multi-field, and the paths of the
/// fields that are copied to it.
fn source_paths<'m>(mapping: &'m Mapping, mut path: &'m str) -> Vec<&'m str> {
    while let Some(parent) = mapping.multi_field_parent(path) {
        path = parent;
    }
    let copied = mapping
        .leaves()
        .iter()
        .filter(|leaf| leaf.copy_to.iter().any(|target| target == path));
    std::iter::once(path)
        .chain(copied.map(|leaf| &*leaf.path))
        .collect()
}

impl<'s> SourceField<'s> {
    /// Returns `None` for a field that is not mapped.
    fn resolve(
        shard: &'s ShardSearcher,
        name: &'s str,
        format: Option<&str>,
    ) -> Result<Option<Self>> {
        let mapping = shard.schema.mapping();
        let (leaf, paths) = match (mapping.field(name), mapping.flat_field(name)) {
            (Some((_, leaf)), _) => (leaf, source_paths(mapping, &leaf.path)),
            (None, Some((_, leaf, _))) => (leaf, vec![name]),
            (None, None) => return Ok(None),
        };
        Ok(Some(SourceField {
            name,
            leaf,
            paths,
            format: Format::new(leaf, format)?,
            tokenizers: shard.searcher.index().tokenizers(),
        }))
    }

    fn values(&self, root: &Node<'_>) -> Vec<Value> {
        budget::spend(4);
        let field_type = self.leaf.field_type;
        let found: Vec<_> = self
            .paths
            .iter()
            .map(|path| values_at(root, path))
            .inspect(|found| budget::spend(1 + found.len()))
            .collect();
        // As in OpenSearch, the target of `copy_to` has values only if it and all its origins are
        // in the source.
        if found.iter().any(Vec::is_empty) {
            return Vec::new();
        }
        let is_point = |items: &[Node<'_>]| {
            matches!(field_type, FieldType::GeoPoint | FieldType::XyPoint)
                && matches!(
                    items,
                    [
                        Node {
                            value: NodeValue::Number(_),
                            ..
                        },
                        ..
                    ]
                )
        };
        let mut values: Vec<Value> = flattened(found.concat(), is_point)
            .into_iter()
            .filter_map(|node| self.value(field_type, node))
            .collect();
        if field_type == FieldType::TokenCount {
            values.sort_by_key(Value::as_i64);
        }
        values
    }

    /// Returns `None` for a value that is malformed or too long.
    fn value(&self, field_type: FieldType, node: &Node<'_>) -> Option<Value> {
        if node.is_null() || (field_type.is_number() && node.as_str() == Some("")) {
            return self.null_value();
        }
        let point =
            |x: f64, y: f64| self.geometry(&json!({"type": "Point", "coordinates": [x, y]}));
        match field_type {
            FieldType::GeoPoint => GeoPoint::read(&node.to_value().ok()?, true)
                .ok()
                .and_then(|at| point(at.longitude, at.latitude)),
            FieldType::XyPoint => {
                Geometry::read_xy_point(&node.to_value().ok()?, GeometryOptions::LENIENT)
                    .ok()
                    .and_then(|at| point(at.x, at.y))
            }
            // A shape that already has the requested format is returned as it is.
            FieldType::GeoShape | FieldType::XyShape
                if node.is_object() != matches!(self.format, Format::Wkt) =>
            {
                node.to_value().ok()
            }
            FieldType::GeoShape | FieldType::XyShape => self.geometry(&node.to_value().ok()?),
            FieldType::Completion
            | FieldType::Join
            | FieldType::Percolator
            | FieldType::RankFeatures
            | FieldType::KnnVector => node.to_value().ok(),
            // OpenSearch returns the constant in a list of its own.
            FieldType::ConstantKeyword => Some(json!([self.leaf.options().constant])),
            _ => match (&node.value, field_type.bound_type()) {
                (NodeValue::Object(bounds), Some(bound_type)) => Some(
                    bounds
                        .iter()
                        .map(|(key, bound)| (key.to_string(), self.value(bound_type, bound)))
                        .collect(),
                ),
                // Under `disable_objects`, it holds the values of other fields.
                (NodeValue::Object(_), None) if !field_type.takes_objects() => None,
                (NodeValue::Text(text), _) => self.scalar(field_type, text),
                (NodeValue::Number(text), _) if field_type.is_date() => {
                    self.scalar(field_type, text)
                }
                _ => self.scalar(field_type, &node.preview()),
            },
        }
    }

    fn scalar(&self, field_type: FieldType, text: &str) -> Option<Value> {
        let options = self.leaf.options();
        let number = || text.trim().parse::<f64>().ok();
        Some(match field_type {
            FieldType::Keyword | FieldType::Wildcard => match options.ignore_above {
                Some(limit) if text.encode_utf16().count() > limit => return None,
                _ if self.leaf.is_collated() => text.to_owned().into(),
                _ => normalized_by(self.tokenizers, self.leaf, text).into(),
            },
            FieldType::TokenCount => options
                .doc_values
                .then(|| count_words(self.tokenizers, options, text))?
                .into(),
            FieldType::Boolean => (text == "true").into(),
            FieldType::Date => self.date(Moment::of_millis(
                options.date_format.parse(text, Rounding::Down, None).ok()?,
            )),
            FieldType::DateNanos => self.date(
                options
                    .date_format
                    .parse_moment(text, Rounding::Down, None)
                    .ok()?,
            ),
            FieldType::Ip => print_ip(parse_ip(text).ok()?).into(),
            FieldType::Double => number()?.into(),
            FieldType::Float | FieldType::HalfFloat | FieldType::RankFeature => {
                SortValue::Float(number()? as f32).to_json()
            }
            FieldType::ScaledFloat => {
                (scaled(number()?, options.scaling_factor) as f64 / options.scaling_factor).into()
            }
            FieldType::UnsignedLong => text
                .parse::<u64>()
                .ok()
                .or_else(|| Some(number()? as u64))?
                .into(),
            _ if field_type.is_whole_number() => text
                .parse::<i64>()
                .ok()
                .or_else(|| Some(number()? as i64))?
                .into(),
            _ => text.into(),
        })
    }

    fn null_value(&self) -> Option<Value> {
        let options = self.leaf.options();
        let field_type = self.leaf.field_type;
        Some(match (options.null_value.as_ref()?, field_type) {
            (FieldValue::Text(text), _) => self.scalar(field_type, text)?,
            (FieldValue::Long(millis), FieldType::Date) => self.date(Moment::of_millis(*millis)),
            (FieldValue::Long(nanos), FieldType::DateNanos) => self.date(Moment::of_nanos(*nanos)),
            (FieldValue::Long(steps), FieldType::ScaledFloat) => {
                (*steps as f64 / options.scaling_factor).into()
            }
            (FieldValue::Long(number), _) => (*number).into(),
            (FieldValue::Unsigned(number), FieldType::UnsignedLong) => (*number).into(),
            (FieldValue::Double(number), _) => self.scalar(field_type, &number.to_string())?,
            (FieldValue::Bool(flag), _) => (*flag).into(),
            (FieldValue::Ip(address), _) => print_ip(*address).into(),
            _ => return None,
        })
    }

    fn date(&self, moment: Moment) -> Value {
        let options = self.leaf.options();
        let format = if let Format::Date(format) = &self.format {
            format
        } else {
            options
                .print_format
                .as_deref()
                .unwrap_or(&options.date_format)
        };
        format.print_moment(moment).into()
    }

    fn geometry(&self, value: &Value) -> Option<Value> {
        let geometry = Geometry::read(value, GeometryOptions::LENIENT).ok()?;
        Some(if matches!(self.format, Format::Wkt) {
            geometry.to_wkt().into()
        } else {
            geometry.to_geojson()
        })
    }
}
