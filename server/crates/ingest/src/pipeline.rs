//! Compiles the definition of an ingest pipeline.

use super::config::{Config, class_of};
use super::metric::Metric;
use super::processors::{self, Change, Field, IngestScript};
use super::template::Template;
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use tandem_common::json::Options;
use tandem_common::script::StoredScripts;
use tandem_common::{Error, Result, budget};
use tandem_script::{Script, contexts};
use tandem_state::definitions::all_processors;

/// The maximum nesting depth of processors, both in a definition and at run time, where nested
/// pipelines add to the depth.
pub(crate) const NESTING_MAX: usize = 100;

/// A compiled pipeline.
pub(crate) struct Pipeline {
    pub(crate) id: String,
    pub(crate) processors: Vec<Processor>,
    pub(crate) on_failure: Vec<Processor>,
}

/// A processor, with the options common to all processors.
pub(crate) struct Processor {
    pub(crate) kind: &'static str,
    pub(crate) tag: Option<String>,
    pub(crate) description: Option<String>,
    pub(crate) condition: Option<IngestScript>,
    pub(crate) ignore_failure: bool,
    pub(crate) on_failure: Vec<Processor>,
    pub(crate) step: Step,
    pub(crate) metric: Metric,
}

/// What a processor does.
pub(crate) enum Step {
    Change(Change),
    Drop,
    ForEach(Field, Box<Processor>),
    Pipeline(Template),
}

/// Checks a definition before it is stored.
///
/// # Errors
/// The definition is invalid (the error names the processor), or has more than `processors_max`
/// processors.
pub fn validate(
    id: &str,
    definition: &Value,
    scripts: &StoredScripts,
    processors_max: usize,
) -> Result<()> {
    Pipeline::checked(id, definition, scripts, processors_max).map(|_| ())
}

impl Pipeline {
    pub(crate) fn checked(
        id: &str,
        definition: &Value,
        scripts: &StoredScripts,
        processors_max: usize,
    ) -> Result<Pipeline> {
        let pipeline = Pipeline::compile(id, definition, Some(scripts))?;
        let count = count(&pipeline.processors) + count(&pipeline.on_failure);
        if count > processors_max {
            let reason = format!(
                "Cannot use more than the maximum processors allowed. Number of processors being configured is [{count}]"
            );
            return Err(Error::IllegalState {
                reason: format!(
                    "{reason} which exceeds the maximum allowed configuration of [{processors_max}] processors."
                ),
            });
        }
        Ok(pipeline)
    }

    pub(crate) fn compile(
        id: &str,
        definition: &Value,
        scripts: Option<&StoredScripts>,
    ) -> Result<Pipeline> {
        let options = definition
            .as_object()
            .ok_or_else(|| Error::parse(format!("pipeline [{id}] must be an object")))?;
        let mut config = Config::new(options, scripts);
        config.optional_text("description")?;
        config.int("version")?;
        let listed = config.list("processors")?;
        let processors = compile_list(config.present("processors", listed)?, scripts, 0)?;
        let handlers = config.list("on_failure")?;
        let on_failure = compile_list(handlers.unwrap_or_default(), scripts, 0)?;
        config.finish(&format!("pipeline [{id}]"))?;
        if handlers.is_some() && on_failure.is_empty() {
            return Err(Error::parse(format!(
                "pipeline [{id}] cannot have an empty on_failure option defined"
            )));
        }
        Ok(Pipeline {
            id: id.to_owned(),
            processors,
            on_failure,
        })
    }
}

fn count(processors: &[Processor]) -> usize {
    processors
        .iter()
        .map(|processor| 1 + count(&processor.on_failure))
        .sum()
}

fn compile_list(
    items: &[Value],
    scripts: Option<&StoredScripts>,
    depth: usize,
) -> Result<Vec<Processor>> {
    let mut processors = Vec::with_capacity(items.len());
    for item in items {
        let entries = item.as_object().ok_or_else(|| {
            Error::parse(format!(
                "processor isn't a map, but of type [{}]",
                class_of(item)
            ))
        })?;
        for (kind, options) in entries {
            processors.push(compile_processor(kind, options, scripts, depth)?);
        }
    }
    Ok(processors)
}

fn compile_processor(
    kind: &str,
    options: &Value,
    scripts: Option<&StoredScripts>,
    depth: usize,
) -> Result<Processor> {
    budget::tick();
    let refuse = |reason: String| Error::InProcessor {
        error: Box::new(Error::parse(reason)),
        processor_type: Some(kind.to_owned()),
        tag: None,
        property: None,
    };
    let short: Map<String, Value>;
    let options = match options {
        _ if depth >= NESTING_MAX => {
            return Err(refuse(format!(
                "processors are nested more than [{NESTING_MAX}] levels deep"
            )));
        }
        Value::Object(options) => options,
        Value::String(_) if kind == "script" => {
            short = Map::from_iter([("source".to_owned(), options.clone())]);
            &short
        }
        Value::Null => {
            return Err(refuse(format!(
                "the config of processor [{kind}] cannot be null"
            )));
        }
        other => {
            return Err(refuse(format!(
                "property isn't a map, but of type [{}]",
                class_of(other)
            )));
        }
    };
    let mut config = Config::new(options, scripts);
    config.tag = config.optional_text("tag")?;
    let description = config.optional_text("description")?.map(str::to_owned);
    let ignore_failure = config.flag("ignore_failure")?;
    let handlers = config.list("on_failure")?;
    let on_failure = compile_list(handlers.unwrap_or_default(), scripts, depth + 1)?;
    config.kind = Some(kind);
    if handlers.is_some() && on_failure.is_empty() {
        return Err(config.refuse("on_failure", "processors list cannot be empty"));
    }
    let condition = condition(&mut config).map_err(|error| config.place(error, None))?;
    let (kind, step) = step(kind, &mut config, depth).map_err(|error| config.place(error, None))?;
    config.finish(&format!("processor [{kind}]"))?;
    let tag = config.tag.map(str::to_owned);
    Ok(Processor {
        kind,
        tag,
        description,
        condition,
        ignore_failure,
        on_failure,
        step,
        metric: Metric::default(),
    })
}

fn condition(config: &mut Config<'_>) -> Result<Option<IngestScript>> {
    let script = match config.get("if") {
        None => return Ok(None),
        Some(script @ (Value::String(_) | Value::Object(_))) => Script::from_json(script)?,
        Some(other) => {
            config.kind = Some("conditional");
            return Err(config.mistyped("script", "a map or string", other));
        }
    };
    IngestScript::new(script, &contexts::PROCESSOR_CONDITIONAL, config.scripts).map(Some)
}

fn step(kind: &str, config: &mut Config<'_>, depth: usize) -> Result<(&'static str, Step)> {
    Ok(match kind {
        "drop" => ("drop", Step::Drop),
        "pipeline" => ("pipeline", Step::Pipeline(config.template("name")?)),
        "foreach" => {
            let field = Field::read(config)?;
            let inner = config.map("processor")?;
            let inner = config.present("processor", inner)?;
            let only_entry = if inner.len() == 1 {
                inner.iter().next()
            } else {
                None
            };
            let Some((kind, options)) = only_entry else {
                return Err(config.refuse("processor", "Must specify exactly one processor type"));
            };
            (
                "foreach",
                Step::ForEach(
                    field,
                    Box::new(compile_processor(kind, options, config.scripts, depth + 1)?),
                ),
            )
        }
        _ => {
            let known = processors::CATALOGUE.iter().find(|(name, _)| *name == kind);
            let (name, build) = known.ok_or_else(|| {
                Error::parse(format!("No processor type exists with name [{kind}]"))
            })?;
            (*name, Step::Change(build(config)?))
        }
    })
}

/// Returns what this node lacks to run a valid definition. It blocks.
pub fn warnings(definition: &Value) -> BTreeSet<String> {
    let lookups = all_processors(definition)
        .into_iter()
        .filter(|(kind, _)| *kind == "geoip");
    lookups
        .filter_map(|(_, options)| Some(processors::missing_database(options)?.to_string()))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn nesting_is_bounded() {
        let nested = (0..NESTING_MAX).fold(
            json!({"drop": {}}),
            |inner, _| json!({"foreach": {"field": "f", "processor": inner}}),
        );
        let refused = validate(
            "p",
            &json!({"processors": [nested]}),
            &StoredScripts::new(),
            usize::MAX,
        );
        assert!(refused.unwrap_err().to_string().contains("levels deep"));
    }
}
