//! Well-known text, with OpenSearch's `BBOX` and `CIRCLE`.

use super::{
    Geometry, GeometryOptions, Point, Position, check_depth, circle, envelope, finite, line,
};
use tandem_common::budget;
use tandem_common::error::{Error, Result};
use tandem_common::json::java_double;

/// Reads the first geometry of a text. OpenSearch ignores what follows it.
pub(super) fn read(text: &str, options: GeometryOptions) -> Result<Geometry> {
    Parser {
        rest: text.trim_start(),
        options,
    }
    .geometry(0)
}

struct Parser<'t> {
    rest: &'t str,
    options: GeometryOptions,
}

fn is_delimiter(letter: char) -> bool {
    matches!(letter, '(' | ')' | ',')
}

fn unexpected(wanted: &str, token: &str) -> Error {
    Error::parse(match token {
        "" => format!("expected {wanted} but found: END-OF-STREAM"),
        "(" | ")" | "," => format!("expected {wanted} but found: '{token}'"),
        _ => format!("expected {wanted} but found: {token}"),
    })
}

impl<'t> Parser<'t> {
    /// The next word or delimiter; empty at the end.
    fn token(&mut self) -> &'t str {
        let end = self
            .rest
            .find(|letter: char| is_delimiter(letter) || letter.is_whitespace())
            .map_or(self.rest.len(), |end| end.max(1));
        let (token, rest) = self.rest.split_at(end);
        self.rest = rest.trim_start();
        token
    }

    fn is_at_word(&self) -> bool {
        self.rest.starts_with(|letter| !is_delimiter(letter))
    }

    fn number(&mut self) -> Result<f64> {
        if !self.is_at_word() {
            return Err(unexpected("number", self.token()));
        }
        let token = self.token();
        token
            .parse()
            .map_err(|_| Error::parse(format!("invalid number found: {token}")))
    }

    fn position(&mut self) -> Result<Position> {
        let x = self.number()?;
        let y = self.number()?;
        let z = if self.is_at_word() {
            Some(self.number()?)
        } else {
            None
        };
        self.options.position(x, y, z)
    }

    /// `EMPTY`, or items in parentheses.
    fn list<T>(&mut self, item: &dyn Fn(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        let mut items = Vec::new();
        match self.token() {
            "(" => {}
            word if word.eq_ignore_ascii_case("empty") => return Ok(items),
            other => return Err(unexpected("EMPTY or (", other)),
        }
        loop {
            budget::tick();
            items.push(item(self)?);
            match self.token() {
                "," => {}
                ")" => return Ok(items),
                other => return Err(unexpected(", or )", other)),
            }
        }
    }

    fn at_most_one<T>(&mut self, item: &dyn Fn(&mut Self) -> Result<T>) -> Result<Option<T>> {
        let mut items = self.list(item)?;
        if items.len() > 1 {
            Err(unexpected(")", ","))
        } else {
            Ok(items.pop())
        }
    }

    fn line(&mut self) -> Result<Vec<Position>> {
        let positions = self.list(&Self::position)?;
        if positions.is_empty() {
            Ok(positions)
        } else {
            line(positions)
        }
    }

    fn polygon(&mut self) -> Result<Vec<Vec<Position>>> {
        let options = self.options;
        self.list(&|parser| options.ring(parser.list(&Self::position)?))
    }

    fn geometry(&mut self, depth: usize) -> Result<Geometry> {
        check_depth(depth)?;
        Ok(match self.token().to_lowercase().as_str() {
            "point" => Geometry::Point(self.at_most_one(&Self::position)?),
            "multipoint" => Geometry::MultiPoint(self.list(&Self::position)?),
            "linestring" => Geometry::LineString(self.line()?),
            "multilinestring" => Geometry::MultiLineString(self.list(&Self::line)?),
            "polygon" => Geometry::Polygon(self.polygon()?),
            "multipolygon" => Geometry::MultiPolygon(self.list(&Self::polygon)?),
            "geometrycollection" => {
                Geometry::Collection(self.list(&|parser| parser.geometry(depth + 1))?)
            }
            "bbox" => match self.list(&Self::number)?[..] {
                [left, right, top, bottom] => envelope(
                    Point { x: left, y: top },
                    Point {
                        x: right,
                        y: bottom,
                    },
                )?,
                _ => return Err(Error::parse("expected the 4 sides of a BBOX")),
            },
            "circle" => {
                let found = self.at_most_one(&|parser| {
                    circle(
                        finite(parser.number()?, parser.number()?)?,
                        parser.number()?,
                    )
                })?;
                found.unwrap_or(Geometry::Point(None))
            }
            other => {
                return Err(Error::illegal_argument(format!(
                    "Unknown geometry type: {other}"
                )));
            }
        })
    }
}

fn listed<T>(items: &[T], separator: &str, print: &dyn Fn(&T) -> String) -> String {
    if items.is_empty() {
        "EMPTY".to_owned()
    } else {
        format!(
            "({})",
            items.iter().map(print).collect::<Vec<_>>().join(separator)
        )
    }
}

impl Geometry {
    /// Prints it as well-known text.
    pub fn to_wkt(&self) -> String {
        let position = |at: &Position| {
            [at.point.x, at.point.y]
                .into_iter()
                .chain(at.z)
                .map(java_double)
                .collect::<Vec<_>>()
                .join(" ")
        };
        let line = |positions: &Vec<Position>| listed(positions, ", ", &position);
        let polygon = |rings: &Vec<Vec<Position>>| listed(rings, ", ", &line);
        let number = |value: &f64| java_double(*value);
        let body = match self {
            Geometry::Point(point) => listed(point.as_slice(), "", &position),
            Geometry::MultiPoint(positions) | Geometry::LineString(positions) => line(positions),
            Geometry::MultiLineString(lines) => listed(lines, ",", &line),
            Geometry::Polygon(rings) => polygon(rings),
            Geometry::MultiPolygon(polygons) => listed(polygons, ",", &polygon),
            Geometry::Envelope(sides) => {
                return format!(
                    "BBOX {}",
                    listed(
                        &[sides.min.x, sides.max.x, sides.max.y, sides.min.y],
                        ", ",
                        &number
                    )
                );
            }
            Geometry::Circle(center, radius) => {
                listed(&[center.x, center.y, *radius], " ", &number)
            }
            Geometry::Collection(members) => listed(members, ",", &Geometry::to_wkt),
        };
        format!("{} {body}", self.name().to_uppercase())
    }
}
