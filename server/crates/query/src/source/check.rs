//! Rejects incompatible options and those beyond the limits of an index.

use super::SearchSource;
use crate::StoredFields;
use tandem_common::json::java_double;
use tandem_common::settings::catalogue::{
    MAX_RESCORE_WINDOW, MAX_RESULT_WINDOW, MAX_SLICES_PER_PIT, MAX_SLICES_PER_SCROLL,
};
use tandem_common::{Error, Result, Settings};

/// Each rescorer adds two levels to an explanation, whose depth must be bounded.
const RESCORERS_MAX: usize = 20;

impl SearchSource {
    /// The check runs on the shards, so a search over no shards never fails it.
    pub(crate) fn check(&self, settings: &Settings) -> Result<()> {
        self.check_combinations()?;
        self.check_window(settings)?;
        self.check_rescore(settings)?;
        self.check_slices(settings)?;
        match self.index_boost.filter(|boost| *boost < 0.0) {
            Some(boost) => Err(Error::illegal_argument(format!(
                "boost must be a positive float, got {}",
                java_double(boost.into())
            ))),
            None => Ok(()),
        }
    }

    fn check_combinations(&self) -> Result<()> {
        let scrolls = self.scroll.is_some();
        let continues = self.search_after.is_some();
        let collapses = self.collapse.is_some();
        let loads_nothing = self.stored_fields == Some(StoredFields::None);
        // Under any other sort, a group could have hits on both sides of `search_after`, and come
        // twice.
        let sorts_by_group = matches!((&self.collapse, self.sort.as_slice()), (Some(collapse), [only]) if only.field == collapse.field);
        let conflicts = [
            (
                continues && scrolls,
                "`search_after` cannot be used in a scroll context.",
            ),
            (
                continues && self.from() > 0,
                "`from` parameter must be set to 0 when `search_after` is used.",
            ),
            (
                self.slice.is_some() && !scrolls && self.pit.is_none(),
                "`slice` cannot be used outside of a scroll context or PIT context",
            ),
            (
                loads_nothing && self.source_is_asked,
                "[stored_fields] cannot be disabled if [_source] is requested",
            ),
            (
                loads_nothing && !self.fields.is_empty(),
                "[stored_fields] cannot be disabled when using the [fields] option",
            ),
            (
                collapses && scrolls,
                "cannot use `collapse` in a scroll context",
            ),
            (
                collapses && continues && !sorts_by_group,
                "collapse field and sort field must be the same when use `collapse` in conjunction with `search_after`",
            ),
            (
                collapses && !self.rescore.is_empty(),
                "cannot use `collapse` in conjunction with `rescore`",
            ),
        ];
        conflicts
            .into_iter()
            .find(|(applies, _)| *applies)
            .map_or(Ok(()), |(_, reason)| {
                Err(Error::Search {
                    reason: reason.to_owned(),
                })
            })
    }

    fn check_window(&self, settings: &Settings) -> Result<()> {
        let window = MAX_RESULT_WINDOW.get(settings);
        let asked = self.from().saturating_add(self.size());
        if asked <= window {
            return Ok(());
        }
        Err(Error::illegal_argument(match self.scroll {
            Some(_) => format!(
                "Batch size is too large, size must be less than or equal to: [{window}] but was [{asked}]. Scroll batch sizes cost as \
                 much memory as result windows so they are controlled by the [index.max_result_window] index level setting."
            ),
            None => format!(
                "Result window is too large, from + size must be less than or equal to: [{window}] but was [{asked}]. See the scroll api \
                 for a more efficient way to request large data sets. This limit can be set by changing the [index.max_result_window] \
                 index level setting."
            ),
        }))
    }

    fn check_rescore(&self, settings: &Settings) -> Result<()> {
        let Some(window) = self
            .rescore
            .iter()
            .map(|rescorer| rescorer.window_size)
            .max()
        else {
            return Ok(());
        };
        if !self.is_by_score() {
            return Err(Error::illegal_argument(
                "Cannot use [sort] option in conjunction with [rescore].",
            ));
        }
        if self.rescore.len() > RESCORERS_MAX {
            return Err(Error::illegal_argument(format!(
                "A search can have at most [{RESCORERS_MAX}] rescorers."
            )));
        }
        let limit = MAX_RESCORE_WINDOW.get(settings);
        if window <= limit {
            return Ok(());
        }
        Err(Error::illegal_argument(format!(
            "Rescore window [{window}] is too large. It must be less than [{limit}]. This prevents allocating massive heaps for storing \
             the results to be rescored. This limit can be set by changing the [index.max_rescore_window] index level setting."
        )))
    }

    fn check_slices(&self, settings: &Settings) -> Result<()> {
        let Some(slice) = &self.slice else {
            return Ok(());
        };
        let setting = if self.scroll.is_some() {
            &MAX_SLICES_PER_SCROLL
        } else {
            &MAX_SLICES_PER_PIT
        };
        let count = slice.max as usize;
        let limit = setting.get(settings);
        let key = setting.definition().key;
        if count <= limit {
            return Ok(());
        }
        let reason = format!(
            "The number of slices [{count}] is too large. It must be less than [{limit}]. This limit can be set by changing the [{key}] \
             index level setting."
        );
        Err(if self.scroll.is_some() {
            Error::illegal_argument(reason)
        } else {
            Error::Rejected { reason }
        })
    }
}
