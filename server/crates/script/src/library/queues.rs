//! The ends of lists: `Deque`, `Queue`, `Stack` and `Vector`. All of them are lists.

use super::{Call, Members, Statics, collections, void};
use crate::fault::{Flow, fault};
use crate::value::family::{ANY_LIST, LIST};
use crate::value::{ListKind, Value};

pub(super) const MEMBERS: Members = &[
    (LIST, "addFirst/1 addLast/1 addElement/1", |call| {
        void(put(call))
    }),
    (LIST, "offer/1 offerFirst/1 offerLast/1", |call| {
        put(call).map(|()| true.into())
    }),
    (LIST, "push/1", |call| {
        put(call).map(|()| {
            if is_stack(call) {
                call.arg(0)
            } else {
                Value::Null
            }
        })
    }),
    (
        ANY_LIST,
        "getFirst/0 getLast/0 element/0 firstElement/0 lastElement/0",
        |call| call.this.row()?.get(present(call)?),
    ),
    (LIST, "peek/0 peekFirst/0 peekLast/0", |call| {
        match end(call) {
            None if !is_stack(call) => Ok(Value::Null),
            _ => call.this.row()?.get(present(call)?),
        }
    }),
    (LIST, "poll/0 pollFirst/0 pollLast/0", |call| {
        end(call).map_or(Ok(Value::Null), |index| call.this.row()?.remove(index))
    }),
    (LIST, "pop/0 remove/0 removeFirst/0 removeLast/0", |call| {
        call.this.row()?.remove(present(call)?)
    }),
    (LIST, "empty/0", |call| Ok((call.this.length() == 0).into())),
    (LIST, "elementAt/1", |call| {
        call.this.row()?.get(call.int(0)?)
    }),
    (LIST, "search/1", |call| {
        Ok(call.args[0]
            .position_in(&collections::reversed(call.this)?)?
            .map_or(Value::Int(-1), |depth| Value::size(depth + 1)))
    }),
    (
        LIST,
        "removeElement/1 removeFirstOccurrence/1",
        |call| match call.args[0].position_in(&call.this.elements()?)? {
            Some(position) => call
                .this
                .row()?
                .remove(position as i32)
                .map(|_| true.into()),
            None => Ok(false.into()),
        },
    ),
];

pub(super) const STATICS: Statics = &[("Stack", "new/0", |_| ListKind::Stack.of(Vec::new()))];

fn is_stack(call: &Call<'_, '_>) -> bool {
    call.this
        .row()
        .is_ok_and(|list| list.kind == ListKind::Stack)
}

/// A `Deque` pushes and pops at its head, a `Stack` at its tail.
fn is_at_tail(call: &Call<'_, '_>) -> bool {
    match call.name {
        "push" | "pop" | "peek" => is_stack(call),
        name => name.ends_with("Last") || matches!(name, "offer" | "addElement" | "lastElement"),
    }
}

fn put(call: &Call<'_, '_>) -> Flow<()> {
    call.this.row()?.insert(
        if is_at_tail(call) {
            call.this.length() as i32
        } else {
            0
        },
        vec![call.arg(0)],
    )
}

/// The index of the element that the method takes.
fn end(call: &Call<'_, '_>) -> Option<i32> {
    call.this
        .length()
        .checked_sub(1)
        .map(|last| if is_at_tail(call) { last as i32 } else { 0 })
}

fn present(call: &Call<'_, '_>) -> Flow<i32> {
    end(call).ok_or_else(|| fault!(NoSuchElement, ""))
}
