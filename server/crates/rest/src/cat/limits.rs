//! The settings `cat.*.response.limit.*`, which refuse a table that would be too long.

use super::App;
use crate::framework::respond::Response;
use serde_json::json;
use tandem_action::monitor::listing::{self, Unit};
use tandem_common::settings::catalogue::{CAT_INDICES_LIMIT, CAT_SEGMENTS_LIMIT, CAT_SHARDS_LIMIT};
use tandem_common::{Result, Setting};
use tandem_state::resolve::IndexNames;

/// The limit of one table.
pub(super) struct Limit(Setting<i64>, Unit, &'static str);

pub(super) const OF_INDICES: Limit = Limit(
    CAT_INDICES_LIMIT,
    Unit::Index,
    "Too many indices requested.",
);
pub(super) const OF_SEGMENTS: Limit = Limit(
    CAT_SEGMENTS_LIMIT,
    Unit::Index,
    "Segments from too many indices requested.",
);
pub(super) const OF_SHARDS: Limit =
    Limit(CAT_SHARDS_LIMIT, Unit::Shard, "Too many shards requested.");

impl Limit {
    /// Returns the refusal if the indices exceed the limit.
    pub(super) fn refusal(&self, app: &App, indices: &IndexNames) -> Result<Option<Response>> {
        let Limit(setting, unit, reason) = self;
        let limit = usize::try_from(setting.get(&app.services.cluster_settings())).unwrap_or(0);
        if limit == 0 || listing::count(&app.services, indices, *unit)? <= limit {
            return Ok(None);
        }
        let entity = if *unit == Unit::Shard {
            "SHARDS"
        } else {
            "INDICES"
        };
        let cause = json!({"type": "response_limit_breached_exception", "reason": reason, "response_limit": limit, "limit_entity": entity});
        let mut error = json!({"root_cause": [cause]});
        for (name, value) in cause.as_object().into_iter().flatten() {
            error[name] = value.clone();
        }
        Response::json(429, &json!({"error": error, "status": 429})).map(Some)
    }
}
