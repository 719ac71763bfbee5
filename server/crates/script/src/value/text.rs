//! Java's `toString`.

use super::{ListKind, Object, Primitive, Value, family};
use crate::budget::{self, Budget};
use crate::fault::Flow;
use crate::library::decimals;
use tandem_common::Result;
use tandem_common::json::java_double;

/// Appends to a string, charged to the budget.
pub(crate) fn push(out: &mut String, text: &str) -> Flow<()> {
    budget::bytes(text.len())?;
    out.push_str(text);
    Ok(())
}

/// The double that prints with the same digits as a float.
pub(super) fn shortest_double(number: f32) -> f64 {
    number.to_string().parse().unwrap_or(f64::NAN)
}

impl Value {
    /// Java's `String.valueOf`.
    ///
    /// # Errors
    /// The text is larger than a script may allocate.
    pub fn to_text(&self) -> Result<String> {
        let _budget = Budget::open();
        Ok(self.string()?)
    }

    pub(crate) fn string(&self) -> Flow<String> {
        let mut text = String::new();
        self.print(&mut text)?;
        Ok(text)
    }

    pub(crate) fn print(&self, out: &mut String) -> Flow<()> {
        match self {
            Value::Text(text) => push(out, text),
            Value::Map(map) => {
                push(out, "{")?;
                for (position, (key, value)) in map.entries()?.into_iter().enumerate() {
                    print_all(
                        &[key, value],
                        [if position > 0 { ", " } else { "" }, "=", ""],
                        out,
                    )?;
                }
                push(out, "}")
            }
            Value::List(list) if list.kind == ListKind::Entry => {
                print_all(&list.read(), ["", "=", ""], out)
            }
            Value::List(list) if self.is(family::OPTIONAL) => {
                let class = match list.kind {
                    ListKind::Optional(Some(Primitive::Int)) => "OptionalInt",
                    ListKind::Optional(Some(Primitive::Long)) => "OptionalLong",
                    ListKind::Optional(Some(Primitive::Double)) => "OptionalDouble",
                    _ => "Optional",
                };
                push(out, class)?;
                if list.len() == 0 {
                    push(out, ".empty")
                } else {
                    print_all(&list.read(), ["[", "", "]"], out)
                }
            }
            _ if let Some(text) = self.record_class().and_then(|class| class.text) => {
                push(out, &text(self)?)
            }
            _ if self.is(family::COLLECTION) => print_all(&self.elements()?, ["[", ", ", "]"], out),
            _ => push(out, &self.scalar_text()?),
        }
    }

    fn scalar_text(&self) -> Flow<String> {
        budget::steps(8)?;
        Ok(match self {
            Value::Null => "null".to_owned(),
            Value::Bool(flag) => flag.to_string(),
            Value::Char(unit) => String::from_utf16_lossy(&[*unit]),
            Value::Byte(_) | Value::Short(_) | Value::Int(_) | Value::Long(_) => {
                self.long()?.to_string()
            }
            Value::Float(number) => java_double(shortest_double(*number)),
            Value::Double(number) => java_double(*number),
            Value::Point(latitude, longitude) => {
                format!("{}, {}", java_double(*latitude), java_double(*longitude))
            }
            Value::Time(time) => time.text()?,
            Value::Zone(zone) => zone.id(),
            Value::Constant(enumeration, ordinal) => enumeration.text(*ordinal),
            _ => match self.as_object() {
                Some(Object::BigInteger(digits)) => digits.clone(),
                Some(Object::BigDecimal(number)) => {
                    budget::steps(number.digits() as usize * 8).map(|()| decimals::text(number))?
                }
                Some(Object::Locale(locale)) => locale.to_string(),
                Some(Object::Builder(text)) => text.lock().clone(),
                Some(Object::Pattern(pattern)) => pattern.source.clone(),
                Some(Object::Exception(fault)) if !fault.reason.is_empty() => {
                    format!("{}: {}", fault.class.class(), fault.reason)
                }
                _ => self.class_name().to_owned(),
            },
        })
    }
}

fn print_all(items: &[Value], [open, separator, close]: [&str; 3], out: &mut String) -> Flow<()> {
    budget::steps(8)?;
    push(out, open)?;
    for (position, item) in items.iter().enumerate() {
        push(out, if position > 0 { separator } else { "" })?;
        item.print(out)?;
    }
    push(out, close)
}
