//! Live views: `keySet()`, `values()`, `entrySet()` and `subList()`.
//!
//! A view is a copy. It catches up with its origin when a script reads it from a variable or calls
//! one of its methods, and writes its own changes through at once. It does not keep the origin
//! alive, so that the origin may hold it.

use super::{List, ListKind, Map, Value};
use crate::budget;
use crate::fault::{Flow, throw};
use parking_lot::Mutex;
use std::ops::Range;
use std::sync::{Arc, Weak};

/// What a view shows, and the version of that which it has seen.
#[derive(Clone, Debug)]
pub(super) enum Origin {
    Map {
        map: Weak<Map>,
        version: usize,
    },
    List {
        list: Weak<List>,
        version: usize,
        range: Range<usize>,
        length: usize,
    },
}

impl Map {
    /// The keys, the values or the entries.
    pub(crate) fn view(self: &Arc<Map>, kind: ListKind) -> Flow<Value> {
        kind.with_origin(self.items(kind)?, Some(self.origin()))
    }

    fn origin(self: &Arc<Map>) -> Box<Mutex<Origin>> {
        Box::new(Mutex::new(Origin::Map {
            map: Arc::downgrade(self),
            version: self.version(),
        }))
    }

    /// An entry whose `setValue` changes the map.
    pub fn entry(self: &Arc<Map>, key: Value, value: Value) -> Flow<Value> {
        ListKind::Entry.with_origin(vec![key, value], Some(self.origin()))
    }

    fn items(self: &Arc<Map>, kind: ListKind) -> Flow<Vec<Value>> {
        let item = |(key, value): (Value, Value)| match kind {
            ListKind::Keys => Ok(key),
            ListKind::Values => Ok(value),
            _ => self.entry(key, value),
        };
        self.entries()?.into_iter().map(item).collect()
    }
}

impl List {
    /// The range must be within the list. A view of a view shows the first list, so that no chain
    /// grows.
    pub(crate) fn sub_list(self: &Arc<List>, range: Range<usize>) -> Flow<Value> {
        let items = self.read()[range.clone()].to_vec();
        let (list, start) = match self.origin_now() {
            Some(Origin::List { list, range, .. }) if let Some(list) = list.upgrade() => {
                (list, range.start)
            }
            _ => (Arc::clone(self), 0),
        };
        let range = start + range.start..start + range.end;
        let origin = Origin::List {
            list: Arc::downgrade(&list),
            version: list.version(),
            range,
            length: list.len(),
        };
        ListKind::List.with_origin(items, Some(Box::new(Mutex::new(origin))))
    }

    fn origin_now(&self) -> Option<Origin> {
        self.origin.as_ref().map(|origin| origin.lock().clone())
    }

    fn remember(&self, seen: Origin) {
        if let Some(origin) = &self.origin {
            *origin.lock() = seen;
        }
    }

    /// The map of a view or of an entry.
    pub(crate) fn origin_map(&self) -> Option<Arc<Map>> {
        if let Origin::Map { map, .. } = self.origin_now()? {
            map.upgrade()
        } else {
            None
        }
    }

    #[inline(never)]
    fn catch_up(&self) -> Flow<()> {
        match self.origin_now() {
            Some(Origin::Map { map: weak, version }) if self.kind != ListKind::Entry => {
                let Some(map) = weak.upgrade().filter(|map| map.version() != version) else {
                    return Ok(());
                };
                let items = map.items(self.kind)?;
                budget::values(items.len().saturating_sub(self.len()))?;
                self.refill(items)?;
                self.remember(Origin::Map {
                    map: weak,
                    version: map.version(),
                });
            }
            Some(Origin::List {
                list: weak,
                version,
                range,
                length,
            }) => {
                let Some(list) = weak.upgrade().filter(|list| list.version() != version) else {
                    return Ok(());
                };
                check_length(&list, length)?;
                let items = list.read().get(range.clone()).unwrap_or_default().to_vec();
                budget::steps(items.len())?;
                self.refill(items)?;
                self.remember(Origin::List {
                    list: weak,
                    version: list.version(),
                    range,
                    length,
                });
            }
            _ => {}
        }
        Ok(())
    }

    /// Carries the changes of a `subList` over to its list.
    pub(super) fn write_through(&self) -> Flow<()> {
        let Some(Origin::List {
            list: weak,
            range,
            length,
            ..
        }) = self.origin_now()
        else {
            return Ok(());
        };
        let Some(list) = weak.upgrade() else {
            return Ok(());
        };
        check_length(&list, length)?;
        let items = self.read().clone();
        let shown = range.start..range.start + items.len();
        list.splice(range, items)?;
        self.remember(Origin::List {
            list: weak,
            version: list.version(),
            range: shown,
            length: list.len(),
        });
        Ok(())
    }
}

fn check_length(list: &List, length: usize) -> Flow<()> {
    if list.len() != length {
        throw!(ConcurrentModification, "");
    }
    Ok(())
}

impl Value {
    /// Brings a view up to date. Other values are left alone.
    #[inline]
    pub fn catch_up(&self) -> Flow<()> {
        match self {
            Value::List(list) if list.origin.is_some() => list.catch_up(),
            _ => Ok(()),
        }
    }
}
