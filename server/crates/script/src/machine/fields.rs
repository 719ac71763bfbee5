//! `doc[...]` and `params`, looked up once per runner.

use super::Machine;
use super::formula::is_fixed;
use crate::fault::Flow;
use crate::library::{point, vectors};
use crate::program::{Expression, Field, FieldPart};
use crate::value::{Key, List, ListKind, Primitive, Value};

impl Machine<'_> {
    #[inline]
    pub(super) fn param(&mut self, site: usize, key: &Key) -> &Value {
        if self.state.param_values[site].0 != self.state.params.version() {
            self.look_up_param(site, key);
        }
        &self.state.param_values[site].1
    }

    #[cold]
    fn look_up_param(&mut self, site: usize, key: &Key) {
        self.state.param_values[site] = (
            self.state.params.version(),
            self.state.params.find(key).into(),
        );
    }

    /// The entries of `params` that come from the document.
    pub(super) fn implicit_param(&mut self, name: &str) -> Flow<Value> {
        Ok(match (name, &self.state.source) {
            ("_source", Some(source)) => source.clone(),
            ("_source", None) => {
                let source = self.document.source()?;
                source.charge()?;
                self.state.source.insert(source).clone()
            }
            ("doc" | "_doc", _) if self.program.has_document => Value::Doc,
            _ => Value::Null,
        })
    }

    #[inline]
    pub(super) fn slot(&mut self, field: &Field) -> Flow<usize> {
        match self.state.field_sites[field.site] {
            (version, slot) if version == self.state.params.version() => Ok(slot),
            _ => self.look_up_slot(field),
        }
    }

    #[inline(never)]
    fn look_up_slot(&mut self, field: &Field) -> Flow<usize> {
        let name = self.evaluate(&field.name)?;
        let slot = name
            .text()
            .and_then(|name| self.slot_named(name))
            .map_err(|fault| fault.at(field.name.start))?;
        if is_fixed(&field.name) {
            self.state.field_sites[field.site] = (self.state.params.version(), slot);
        }
        Ok(slot)
    }

    fn slot_named(&mut self, name: &str) -> Flow<usize> {
        if let Some(slot) = self.state.field_slots.get(name) {
            return Ok(*slot);
        }
        let slot = self.document.field(name)?;
        self.state.field_slots.insert(name.to_owned(), slot);
        Ok(slot)
    }

    pub(super) fn read_field(&mut self, field: &Field, part: FieldPart) -> Flow<Value> {
        let slot = self.slot(field)?;
        match part {
            FieldPart::First => self.doc_value(slot, 0),
            FieldPart::Size => Ok(Value::size(self.document.count(slot))),
            FieldPart::IsEmpty => Ok((self.document.count(slot) == 0).into()),
            FieldPart::Latitude => Ok(point(&self.doc_value(slot, 0)?)?.latitude.into()),
            FieldPart::Longitude => Ok(point(&self.doc_value(slot, 0)?)?.longitude.into()),
            FieldPart::All => self.doc_values(slot),
        }
    }

    pub(crate) fn field_named(&mut self, name: &str) -> Flow<Value> {
        self.slot_named(name).and_then(|slot| self.doc_values(slot))
    }

    fn doc_values(&mut self, slot: usize) -> Flow<Value> {
        ListKind::DocValues.of((0..self.document.count(slot))
            .map(|index| self.doc_value(slot, index))
            .collect::<Flow<_>>()?)
    }

    fn doc_value(&mut self, slot: usize, index: usize) -> Flow<Value> {
        match self.document.value(slot, index) {
            Some(value @ (Value::Text(_) | Value::Object(_) | Value::List(_))) => {
                value.charge().map(|()| value)
            }
            Some(value) => Ok(value),
            None => {
                let vector = self.document.vector(slot).ok_or_else(List::no_doc_value)?;
                ListKind::Array(Some(Primitive::Float)).of(vector
                    .iter()
                    .copied()
                    .map(Value::Float)
                    .collect())
            }
        }
    }

    pub(super) fn vector_function(
        &mut self,
        function: &str,
        field: &Field,
        arguments: &[Expression],
    ) -> Flow<Value> {
        let query = self.evaluate(&arguments[0])?;
        let slot = self.slot(field)?;
        let squared_length = arguments
            .get(1)
            .map(|length| self.evaluate(length)?.double())
            .transpose()?;
        let vector = self.document.vector(slot).ok_or_else(List::no_doc_value)?;
        vectors::apply(
            function,
            self.state.memos.vector.floats(query)?,
            vector,
            squared_length,
        )
        .map(Value::Float)
    }
}
