//! `moving_fn`: a script on a sliding window of a histogram's values.

use super::parents::add;
use super::{GapPolicy, Pipeline, format, lacking, not_in_histogram, simple};
use crate::aggregations::answer::BucketList;
use crate::aggregations::tree::{Entry, Reducing, Tree};
use tandem_common::json::Params;
use tandem_common::{Result, budget};
use tandem_script::{DecimalFormat, NoDocument, Script, Value, contexts};

/// `moving_fn` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct MovingFunction {
    path: String,
    script: Script,
    window: i64,
    shift: i64,
    gaps: GapPolicy,
    format: Option<DecimalFormat>,
}

impl MovingFunction {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(params: Params<'_>) -> Result<Self> {
        let required = (
            params.text("buckets_path")?,
            params.parsed("script", Script::parse)?,
            params.int("window")?,
        );
        let shift = params.int("shift")?.unwrap_or(0).into();
        let gaps = GapPolicy::read(&params)?;
        let format = format(&params)?;
        params.check_known()?;
        let (Some(path), Some(script), Some(window)) = required else {
            return Err(params.required(&["buckets_path", "script", "window"]));
        };
        if window <= 0 {
            return Err(params.refused(
                "script",
                params.not_built("[window] must be a positive, non-zero integer."),
            ));
        }
        Ok(MovingFunction {
            path,
            script,
            window: window.into(),
            shift,
            gaps,
            format,
        })
    }
}

impl Pipeline for MovingFunction {
    fn paths(&self) -> Vec<&str> {
        vec![&self.path]
    }

    fn check(&self, name: &str, parent: Option<&Entry>, beside: &Tree) -> Option<String> {
        not_in_histogram("moving_fn", name, parent).or_else(|| lacking(&self.path, beside))
    }

    fn within(
        &self,
        name: &str,
        meta: Option<&serde_json::Value>,
        buckets: &mut BucketList,
        reducing: &Reducing,
    ) -> Result<()> {
        let mut runner = reducing.runner(&self.script, &contexts::MOVING_FUNCTION)?;
        let mut rows = Vec::new();
        let mut values = Vec::new();
        for row in &mut buckets.rows {
            if let Some(value) = self
                .gaps
                .number(row, &self.path)?
                .filter(|value| !value.is_nan())
            {
                rows.push(row);
                values.push(value);
            }
        }
        let bounded = |index: i64| index.clamp(0, values.len() as i64) as usize;
        for (end, row) in (self.shift..).zip(rows) {
            let window = &values[bounded(end - self.window)..bounded(end)];
            budget::spend(window.len() / 8);
            runner.set(0, Value::doubles(window));
            add(
                row,
                name,
                meta,
                simple(
                    "simple_value",
                    runner.run_number(&mut NoDocument)?,
                    self.format.as_ref(),
                ),
            );
        }
        Ok(())
    }
}
