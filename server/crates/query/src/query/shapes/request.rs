//! Parses `geo_shape` and `xy_shape`.

use super::{Relation, ShapeQuery, Source};
use crate::Lookup;
use crate::query::{Common, Query, flag, parsing_at, text};
use crate::resolved::LookupPurpose;
use tandem_common::json::Node;
use tandem_common::{Error, Result};
use tandem_mapping::geometry::{Geometry, GeometryOptions, Surface};

fn unsupported(key: &str, value: &Node<'_>) -> Error {
    parsing_at(value.location, format!("query does not support [{key}]"))
}

pub(in crate::query) fn parse(name: &'static str, body: &Node<'_>) -> Result<Query> {
    let surface = if name == "geo_shape" {
        Surface::Earth
    } else {
        Surface::Plane
    };
    let mut common = Common::new();
    let mut target = None;
    let mut ignore_unmapped = false;
    for entry in body.fields() {
        let (key, value) = entry?;
        match key {
            _ if value.is_object() && target.is_some() => {
                return Err(parsing_at(
                    value.location,
                    format!("point specified twice. [{key}]"),
                ));
            }
            _ if value.is_object() => target = Some((key.to_owned(), read_target(value)?)),
            "ignore_unmapped" => ignore_unmapped = flag(value)?,
            _ if common.take(key, value)? => {}
            _ => return Err(unsupported(key, value)),
        }
    }
    let (field, (source, relation)) =
        target.ok_or_else(|| Error::illegal_argument("fieldName is required"))?;
    let is_boosted = common.boost != 1.0;
    common.query(
        name,
        ShapeQuery {
            surface,
            field,
            source,
            relation,
            ignore_unmapped,
            is_boosted,
        },
    )
}

fn read_target(object: &Node<'_>) -> Result<(Source, Relation)> {
    let mut source = None;
    let mut relation = Relation::Intersects;
    for entry in object.fields() {
        let (key, value) = entry?;
        match key {
            "shape" => {
                source = Some(read_geometry(value)?)
                    .filter(|geometry| *geometry != Geometry::Point(None))
                    .map(Source::Inline)
            }
            "indexed_shape" => source = read_indexed(value)?,
            "relation" => {
                relation = match text(value)?.to_lowercase().as_str() {
                    "intersects" => Relation::Intersects,
                    "disjoint" => Relation::Disjoint,
                    "within" => Relation::Within,
                    "contains" => Relation::Contains,
                    _ => {
                        return Err(parsing_at(
                            value.location,
                            format!("Unknown shape operation [{} ]", text(value)?),
                        ));
                    }
                }
            }
            // Ignored: this option only selects a prefix tree approximation.
            "strategy" if matches!(value.as_str(), Some("term" | "recursive")) => {}
            "strategy" => {
                return Err(parsing_at(
                    value.location,
                    format!("Unknown strategy [{} ]", text(value)?),
                ));
            }
            _ => return Err(unsupported(key, value)),
        }
    }
    Ok((
        source
            .ok_or_else(|| Error::illegal_argument("either shape or indexedShapeId is required"))?,
        relation,
    ))
}

fn read_geometry(value: &Node<'_>) -> Result<Geometry> {
    let mut json = value.to_value()?;
    // OpenSearch treats the polygon of a query as counterclockwise, whatever its `orientation` is.
    if let Some(object) = json.as_object_mut() {
        object.remove("orientation");
    }
    Geometry::read(
        &json,
        GeometryOptions {
            coerce: false,
            ..GeometryOptions::LENIENT
        },
    )
    .map_err(|error| match error {
        Error::XContentParse {
            cause: Some(cause), ..
        } => *cause,
        other => other,
    })
}

fn read_indexed(object: &Node<'_>) -> Result<Option<Source>> {
    let mut index = "shapes".to_owned();
    let mut path = "shape".to_owned();
    let mut id = None;
    let mut routing = None;
    for entry in object.fields() {
        let (key, value) = entry?;
        match key {
            _ if value.is_null() => {}
            "index" => index = text(value)?,
            "path" => path = text(value)?,
            "id" => id = Some(text(value)?),
            "routing" => routing = Some(text(value)?),
            // Such as `type`, which older clients send.
            _ if !value.is_object() && !value.is_array() => {}
            _ => return Err(unsupported(key, value)),
        }
    }
    Ok(id.map(|id| {
        Source::Indexed(
            Lookup {
                index: Some(index),
                id,
                routing,
                version: None,
                search: None,
                purpose: LookupPurpose::Shape,
            },
            path,
        )
    }))
}
