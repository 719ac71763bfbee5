//! The control flow of a finished body: its implicit `return`, and results that nothing uses.

use super::{Compiler, refuse};
use crate::fault::Flow;
use crate::program::{LoopKind, Node, Statement};
use crate::value::{Type, Value};

impl Compiler<'_> {
    pub(super) fn settle(&mut self, body: &mut Vec<Statement>) -> Flow<()> {
        if self.frame.returns != Type::Void {
            self.return_last(body)?;
        }
        check_effects(body)
    }

    fn return_last(&mut self, body: &mut Vec<Statement>) -> Flow<()> {
        match body.pop() {
            Some(Statement::Evaluate(value)) if value.kind != Type::Void => {
                body.push(Statement::Return(self.coerce(value, self.frame.returns)?));
            }
            Some(mut last @ (Statement::If(..) | Statement::Try(..))) => {
                blocks(&mut last)
                    .into_iter()
                    .try_for_each(|block| self.return_last(block))?;
                body.push(last);
            }
            last => body.extend(last),
        }
        Ok(())
    }
}

fn blocks(statement: &mut Statement) -> Vec<&mut Vec<Statement>> {
    match statement {
        Statement::Block(body) => vec![body],
        Statement::Loop(repeated) => vec![&mut repeated.body],
        Statement::If(branches, otherwise) => branches
            .iter_mut()
            .map(|(_, body)| body)
            .chain([otherwise])
            .collect(),
        Statement::Try(body, catches) => catches
            .iter_mut()
            .map(|catch| &mut catch.body)
            .chain([body])
            .collect(),
        _ => Vec::new(),
    }
}

fn check_effects(body: &mut [Statement]) -> Flow<()> {
    for statement in body {
        if let Statement::Evaluate(value) = statement {
            match value.node {
                Node::Assign(_)
                | Node::Invoke(..)
                | Node::Static(..)
                | Node::Call(..)
                | Node::Math(..)
                | Node::Math2(..) => {}
                Node::Member(..) | Node::Param(..) => refuse!(
                    value.start,
                    "not a statement: result of dot operator [.] not used"
                ),
                _ => refuse!(value.start, "not a statement: result not used"),
            }
        }
        blocks(statement)
            .into_iter()
            .try_for_each(|block| check_effects(block))?;
    }
    Ok(())
}

/// Whether no path reaches the end of the statements. An endless loop counts, even if it has a
/// `break`.
pub(super) fn always_leaves(body: &[Statement]) -> bool {
    body.last().is_some_and(|last| match last {
        Statement::Return(_) | Statement::Throw(_) | Statement::Break | Statement::Continue => true,
        Statement::Evaluate(_) => false,
        Statement::Block(body) => always_leaves(body),
        Statement::If(branches, otherwise) => {
            always_leaves(otherwise) && branches.iter().all(|(_, body)| always_leaves(body))
        }
        Statement::Try(body, catches) => {
            always_leaves(body) && catches.iter().all(|catch| always_leaves(&catch.body))
        }
        Statement::Loop(repeated) => match &repeated.kind {
            LoopKind::While {
                condition: Some(condition),
                ..
            }
            | LoopKind::DoWhile(condition) => {
                matches!(condition.node, Node::Constant(Value::Bool(true)))
            }
            LoopKind::While {
                condition: None, ..
            } => true,
            LoopKind::Each { .. } => false,
        },
    })
}
