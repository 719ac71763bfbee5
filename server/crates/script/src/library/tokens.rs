//! The variable `token` of the analysis context.

use super::Members;
use crate::value::family::TOKEN;
use crate::value::{List, ListKind, Object, Value};
use parking_lot::Mutex;
use std::sync::Arc;

pub(super) const MEMBERS: Members = &[
    (TOKEN, "getTerm/0", |call| call.this.row()?.get(0)),
    (TOKEN, "getType/0", |call| call.this.row()?.get(1)),
    (TOKEN, "isKeyword/0", |call| call.this.row()?.get(2)),
    (TOKEN, "getPosition/0", |call| call.this.row()?.get(3)),
    (TOKEN, "getPositionIncrement/0", |call| {
        call.this.row()?.get(4)
    }),
    (TOKEN, "getPositionLength/0", |call| call.this.row()?.get(5)),
    (TOKEN, "getStartOffset/0", |call| call.this.row()?.get(6)),
    (TOKEN, "getEndOffset/0", |call| call.this.row()?.get(7)),
];

/// What a script sees of a token.
pub struct TokenView<'t> {
    /// The text of the token.
    pub term: &'t str,
    /// Its type, such as `<ALPHANUM>`.
    pub token_type: &'t str,
    /// Whether stemmers leave it alone.
    pub keyword: bool,
    /// Its position in the text.
    pub position: usize,
    /// The distance from the position of the token before.
    pub position_increment: usize,
    /// How many positions it spans.
    pub position_length: usize,
    /// Where it begins in the text.
    pub start_offset: usize,
    /// Where it ends.
    pub end_offset: usize,
}

impl TokenView<'_> {
    /// Returns the value of the script's variable `token`.
    pub fn value(&self) -> Value {
        // The term is a `CharSequence` but not a `String`, so it equals no string.
        let term = Value::Object(Arc::new(Object::Builder(Mutex::new(self.term.to_owned()))));
        let numbers = [
            self.position,
            self.position_increment,
            self.position_length,
            self.start_offset,
            self.end_offset,
        ]
        .map(Value::size);
        List::at_depth(
            ListKind::Token,
            0,
            [term, self.token_type.into(), self.keyword.into()]
                .into_iter()
                .chain(numbers)
                .collect(),
        )
    }
}
