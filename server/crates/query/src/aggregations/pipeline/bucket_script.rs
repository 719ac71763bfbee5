//! `bucket_script` and `bucket_selector`: run a script on the metrics of each bucket.

use super::parents::add;
use super::{GapPolicy, Pipeline, format, lacking, simple};
use crate::aggregations::answer::{BucketList, Row};
use crate::aggregations::tree::{Entry, Reducing, Tree};
use crate::query::parsing_at;
use serde_json::Value;
use tandem_common::json::{Node, Params, text_of};
use tandem_common::{Error, Result};
use tandem_script::{DecimalFormat, NoDocument, Runner, Script, contexts};

const SELECTOR: &str = "bucket_selector";

/// `bucket_script` or `bucket_selector` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct BucketScript {
    kind: String,
    /// The names in `params`, with their bucket paths.
    variables: Vec<(String, String)>,
    script: Script,
    gaps: GapPolicy,
    format: Option<DecimalFormat>,
}

impl BucketScript {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(
        name: &str,
        kind: &str,
        params: Params<'_>,
    ) -> Result<Self> {
        let paths = params.get("buckets_path")?;
        let script = params.parsed("script", Script::parse)?;
        let gaps = GapPolicy::read(&params)?;
        let format = if kind == SELECTOR {
            None
        } else {
            format(&params)?
        };
        if let (SELECTOR, Some((key, value))) = (kind, params.first_unknown()?) {
            let reason = match value.kind_name() {
                token @ ("VALUE_STRING" | "START_ARRAY" | "START_OBJECT") => {
                    format!("Unknown key for a {token} in [{name}]: [{key}].")
                }
                token => format!("Unexpected token {token} in [{name}]."),
            };
            return Err(parsing_at(value.location, reason));
        }
        params.check_known()?;
        match (paths, script) {
            (Some(paths), Some(script)) => Ok(BucketScript {
                kind: kind.to_owned(),
                variables: variables(paths)?,
                script,
                gaps,
                format,
            }),
            _ if kind == SELECTOR => {
                let missing = if paths.is_none() {
                    "buckets_path"
                } else {
                    "script"
                };
                Err(parsing_at(
                    params.close(),
                    format!("Missing required field [{missing}] for {kind} aggregation [{name}]"),
                ))
            }
            _ => Err(params.required(&["buckets_path", "script"])),
        }
    }

    /// Passes the metrics of a bucket to the script. Returns whether the bucket must be skipped
    /// because of a gap.
    fn bind(&self, row: &Row, runner: &mut Runner) -> Result<bool> {
        let mut has_gap = false;
        for (name, path) in &self.variables {
            let number = self.gaps.number(row, path)?;
            has_gap |= number.is_none_or(f64::is_nan);
            runner.set_param(name, number.into());
        }
        Ok(has_gap && self.gaps == GapPolicy::Skip)
    }
}

fn variables(paths: &Node<'_>) -> Result<Vec<(String, String)>> {
    if paths.is_object() {
        paths
            .fields()
            .map(|field| field.and_then(|(name, path)| Ok((name.to_owned(), text_of(path)?))))
            .collect()
    } else if paths.is_array() {
        paths
            .items()
            .enumerate()
            .map(|(index, path)| Ok((format!("_value{index}"), text_of(path?)?)))
            .collect()
    } else {
        let path = paths.as_str().ok_or_else(|| {
            Error::parsing("[buckets_path] must be a string, an array or an object")
        })?;
        Ok(vec![("_value".to_owned(), path.to_owned())])
    }
}

impl Pipeline for BucketScript {
    fn paths(&self) -> Vec<&str> {
        self.variables
            .iter()
            .map(|(_, path)| path.as_str())
            .collect()
    }

    fn check(&self, name: &str, parent: Option<&Entry>, beside: &Tree) -> Option<String> {
        if let Some(reason) = self
            .paths()
            .into_iter()
            .find_map(|path| lacking(path, beside))
        {
            return Some(reason);
        }
        let needed = match parent {
            None => "another",
            Some(parent) if !parent.aggregation.has_buckets() => "a multi-bucket",
            Some(_) => return None,
        };
        Some(format!(
            "{} aggregation [{name}] must be declared inside of {needed} aggregation",
            self.kind
        ))
    }

    fn within(
        &self,
        name: &str,
        meta: Option<&Value>,
        buckets: &mut BucketList,
        reducing: &Reducing,
    ) -> Result<()> {
        if self.kind == SELECTOR {
            let mut runner = reducing.runner(&self.script, &contexts::AGGREGATION_SELECTOR)?;
            for row in std::mem::take(&mut buckets.rows) {
                self.bind(&row, &mut runner)?;
                if runner.run_bool(&mut NoDocument)? {
                    buckets.rows.push(row);
                }
            }
            return Ok(());
        }
        let mut runner = reducing.runner(&self.script, &contexts::BUCKET_AGGREGATION)?;
        for row in &mut buckets.rows {
            if !self.bind(row, &mut runner)?
                && let Some(number) = runner.run(&mut NoDocument)?.as_f64()
            {
                add(
                    row,
                    name,
                    meta,
                    simple("simple_value", number, self.format.as_ref()),
                );
            }
        }
        Ok(())
    }
}
