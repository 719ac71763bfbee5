//! `.member`, `.method()` and `[index]`, with the shortcuts for `doc` and `params`.

use super::{Compiler, allot, refuse};
use crate::fault::Flow;
use crate::library::Overloads;
use crate::program::{Expression, Field, FieldPart, Invocation, Member, Node};
use crate::value::{Key, Type, Value, family};

impl Compiler<'_> {
    /// An operand and the accesses that follow it.
    pub(super) fn chain(&mut self) -> Flow<Expression> {
        let mut value = self.operand()?;
        while matches!(self.peek(0).text, "." | "?." | "[") {
            let token = self.advance();
            if token.text == "[" {
                let index = self.expression()?;
                self.expect("]")?;
                self.mark = if matches!(value.node, Node::Constant(Value::Doc)) {
                    index.start
                } else {
                    token.at
                };
                value = self.index(value, index, token.at)?;
                continue;
            }
            let name = self.name()?.text;
            let is_null_safe = token.text == "?.";
            self.mark = token.at;
            value = if self.accept("(") {
                let arguments = self.arguments()?;
                self.invocation(
                    value,
                    Invocation {
                        methods: Overloads::named(name, arguments.len()),
                        arguments,
                        is_null_safe,
                    },
                    token.at,
                )?
            } else {
                self.member(
                    value,
                    Member {
                        key: Key::named(name),
                        getters: Overloads::getters(name),
                        is_null_safe,
                    },
                    token.at,
                )?
            };
        }
        Ok(value)
    }

    pub(super) fn field(&mut self, name: Expression) -> Field {
        Field {
            site: allot(&mut self.program.counts.fields),
            name: name.into(),
        }
    }

    fn index(&mut self, holder: Expression, index: Expression, at: usize) -> Flow<Expression> {
        let kind = if let Type::Array(Some(element)) = holder.kind {
            Type::Primitive(element)
        } else {
            Type::Def
        };
        if reads_first_value(&holder, &index) {
            return self.node(first_value(holder), kind, at);
        }
        let node = match (&holder.node, &index.node) {
            (Node::Constant(Value::Doc), _) => Node::Field(self.field(index), FieldPart::All),
            (Node::Params, Node::Constant(Value::Text(name)))
                if !matches!(&**name, "_source" | "doc" | "_doc") =>
            {
                Node::Param(allot(&mut self.program.counts.params), Key::named(name))
            }
            _ => Node::Index(holder.into(), index.into()),
        };
        self.node(node, kind, at)
    }

    fn member(&mut self, holder: Expression, member: Member, at: usize) -> Flow<Expression> {
        let name = member.key.name();
        if matches!(holder.node, Node::Params | Node::Constant(Value::Doc))
            && member.getters.on(family::MAP).is_none()
        {
            let name = self.constant(name.into(), at);
            return self.index(holder, name, at);
        }
        let families = holder.kind.families();
        if families & (family::MAP | family::LIST) == 0 && !member.getters.exists_on(holder.kind) {
            refuse!(at, "field [{}, {name}] not found", holder.kind);
        }
        let kind = if member.is_null_safe {
            Type::Def
        } else {
            member.getters.result_type(holder.kind)
        };
        let node = match (field_part(&member.getters), holder) {
            (
                Some(part),
                Expression {
                    node: Node::Field(field, FieldPart::All),
                    ..
                },
            ) => Node::Field(field, part),
            (_, holder) => Node::Member(holder.into(), member.into()),
        };
        self.node(node, kind, at)
    }

    fn invocation(
        &mut self,
        receiver: Expression,
        mut call: Invocation,
        at: usize,
    ) -> Flow<Expression> {
        if !call.methods.exists_on(receiver.kind) {
            refuse!(
                at,
                "member method [{}, {}] not found",
                receiver.kind,
                call.methods.signature
            );
        }
        let is_shortcut = |key| {
            matches!(receiver.node, Node::Params | Node::Constant(Value::Doc))
                || reads_first_value(&receiver, key)
        };
        if call.methods.signature == "get/1" && call.arguments.first().is_some_and(is_shortcut) {
            return self.index(receiver, call.arguments.remove(0), at);
        }
        let kind = if call.is_null_safe {
            Type::Def
        } else {
            call.methods.result_type(receiver.kind)
        };
        let node = match (field_part(&call.methods), receiver) {
            (
                Some(part),
                Expression {
                    node: Node::Field(field, FieldPart::All),
                    ..
                },
            ) => Node::Field(field, part),
            (_, receiver) => Node::Invoke(receiver.into(), call.into()),
        };
        self.node(node, kind, at)
    }
}

/// Whether `holder[index]` is `doc[...].value`. Doc values may be cast to a list first.
fn reads_first_value(holder: &Expression, index: &Expression) -> bool {
    let values = match &holder.node {
        Node::Cast(_, values) if matches!(holder.kind, Type::Class("java.util.List", _)) => values,
        _ => holder,
    };
    matches!(
        (&values.node, &index.node),
        (
            Node::Field(_, FieldPart::All),
            Node::Constant(Value::Int(0))
        )
    )
}

/// Rewrites the `holder` of [`reads_first_value`].
fn first_value(holder: Expression) -> Node {
    match holder.node {
        Node::Cast(_, values) => first_value(*values),
        Node::Field(field, _) => Node::Field(field, FieldPart::First),
        other => other,
    }
}

fn field_part(methods: &Overloads) -> Option<FieldPart> {
    match methods.on(family::DOC_VALUES)?.name {
        "getValue" => Some(FieldPart::First),
        "size" | "getLength" => Some(FieldPart::Size),
        "isEmpty" => Some(FieldPart::IsEmpty),
        "getLat" => Some(FieldPart::Latitude),
        "getLon" => Some(FieldPart::Longitude),
        _ => None,
    }
}
