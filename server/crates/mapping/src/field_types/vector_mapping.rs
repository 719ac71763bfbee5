//! The mapping parameters of `knn_vector` fields.
//!
//! `mode`, `compression_level` and `encoder` are validated and have no effect: vectors are kept at full precision.

use super::vector::{SpaceType, VectorDataType, VectorEngine, VectorOptions};
use crate::MappingRules;
use crate::definition::java_value;
use serde_json::{Map, Value, json};
use tandem_common::error::{Error, Result};

const DIMENSION_MAX: usize = 16_000;
const M_DEFAULT: usize = 16;
const EF_CONSTRUCTION_DEFAULT: usize = 100;

fn invalid(reason: impl Into<String>) -> Error {
    Error::Validation { reasons: vec![reason.into()] }
}

/// Checks the shape of `method`.
pub(crate) fn read_method(value: &Value) -> Result<Value> {
    let Value::Object(fields) = value else {
        return Err(Error::mapper_parsing("Unable to parse mapping into KNNMethodContext. Object not of type \"Map\""));
    };
    for (key, value) in fields {
        let reason = match key.as_str() {
            "name" | "engine" | "space_type" if !value.is_string() && !value.is_null() => format!("\"{key}\" must be a string"),
            "parameters" if !value.is_object() && !value.is_null() => "Unable to parse parameters for main method component".to_owned(),
            "name" | "engine" | "space_type" | "parameters" => continue,
            _ => format!("Invalid parameter: {key}"),
        };
        return Err(Error::mapper_parsing(reason));
    }
    if value["name"].is_null() {
        return Err(Error::mapper_parsing("name needs to be set"));
    }
    Ok(value.clone())
}

impl VectorOptions {
    /// Reads the parameters of the field `name`.
    pub(crate) fn read(parameters: &Map<String, Value>, name: &str) -> Result<Self> {
        let get = |key: &str| parameters.get(key).unwrap_or(&Value::Null);
        let method = get("method");
        let dimension = match get("dimension").as_i64().map(usize::try_from) {
            None => return Err(Error::illegal_argument(format!("Dimension value missing for vector: {name}"))),
            Some(Ok(dimension @ 1..)) => dimension,
            Some(_) => return Err(Error::illegal_argument(format!("Dimension value must be greater than 0 for vector: {name}"))),
        };
        let data_type = read_data_type(get("data_type").as_str())?;
        let space = |value: &Value| value.as_str().map(SpaceType::from_name).transpose();
        let space = match (space(&method["space_type"])?, space(get("space_type"))?) {
            (Some(inner), Some(outer)) if inner != outer => {
                return Err(Error::mapper_parsing(format!(
                    "Cannot specify conflicting space types: \"[{}]\" \"[{}]\"",
                    inner.name(),
                    outer.name()
                )));
            }
            (Some(space), _) | (_, Some(space)) => space,
            _ if data_type == VectorDataType::Binary => SpaceType::Hamming,
            _ => SpaceType::L2,
        };
        let count = |key: &str| method["parameters"][key].as_u64().and_then(|count| usize::try_from(count).ok());
        Ok(VectorOptions {
            dimension,
            space,
            data_type,
            m: count("m").unwrap_or(M_DEFAULT),
            ef_construction: count("ef_construction").unwrap_or(EF_CONSTRUCTION_DEFAULT),
            ef_search: count("ef_search"),
            engine: read_engine(method["engine"].as_str())?,
        })
    }

    fn check_combination(&self) -> Result<()> {
        let is_binary = self.data_type == VectorDataType::Binary;
        let reason = if self.dimension > DIMENSION_MAX {
            format!("Dimension value cannot be greater than {DIMENSION_MAX} for vector with engine: {}", self.engine.name())
        } else if is_binary && !self.dimension.is_multiple_of(8) {
            "Dimension should be multiply of 8 for binary vector data type".to_owned()
        } else if is_binary != (self.space == SpaceType::Hamming) {
            format!("Space type [{}] is not supported with [{}] data type", self.space.name(), self.data_type.name())
        } else {
            return Ok(());
        };
        Err(Error::illegal_argument(reason))
    }
}

fn read_data_type(name: Option<&str>) -> Result<VectorDataType> {
    let all = [VectorDataType::Float, VectorDataType::Byte, VectorDataType::Binary];
    let found = all.into_iter().find(|known| name.is_none_or(|name| known.name().eq_ignore_ascii_case(name)));
    found.ok_or_else(|| Error::illegal_argument("Invalid value provided for [data_type] field. Supported values are [binary,byte,float]"))
}

fn read_engine(name: Option<&str>) -> Result<VectorEngine> {
    match name.map(str::to_lowercase).as_deref() {
        None | Some("faiss") => Ok(VectorEngine::Faiss),
        Some("lucene") => Ok(VectorEngine::Lucene),
        Some("nmslib") => Ok(VectorEngine::Nmslib),
        Some(other) => Err(Error::mapper_parsing(format!("Invalid engine: {other}"))),
    }
}

/// Validates the parameters of a field together, and fills in the defaults that `method` is printed with.
pub(crate) fn complete_vector(parameters: &mut Map<String, Value>, name: &str, rules: &MappingRules) -> Result<()> {
    let has_graphs = rules.value_defaults.knn;
    if !has_graphs && !rules.trusts_names && (parameters.contains_key("method") || parameters.contains_key("model_id")) {
        return Err(Error::illegal_argument("Cannot set modelId or method parameters when index.knn setting is false"));
    }
    if parameters.contains_key("model_id") {
        return Err(Error::illegal_argument(format!("[model_id] of vector [{name}] is not supported: there are no trained models")));
    }
    let options = VectorOptions::read(parameters, name)?;
    options.check_combination()?;
    check_compression(parameters, name, options.data_type)?;
    let (engine, space) = (options.engine.name(), options.space.name());
    if has_graphs && options.engine != VectorEngine::Nmslib && matches!(options.space, SpaceType::L1 | SpaceType::Linf) {
        return Err(invalid(format!("\"hnsw\" with \"{engine}\" configuration does not support space type: \"{space}\".")));
    }
    if let Some(method) = parameters.get_mut("method") {
        let mut tuning = method["parameters"].as_object().cloned().unwrap_or_default();
        check_method(&java_value(&method["name"]), &tuning, options.engine)?;
        tuning.sort_keys();
        *method = json!({"engine": engine, "space_type": space, "name": "hnsw", "parameters": tuning});
    }
    Ok(())
}

fn check_compression(parameters: &Map<String, Value>, name: &str, data_type: VectorDataType) -> Result<()> {
    let known: [(&str, &[&str]); 2] = [("mode", &["in_memory", "on_disk"]), ("compression_level", &["1x", "2x", "4x", "8x", "16x", "32x"])];
    for (key, words) in known {
        let Some(word) = parameters.get(key).and_then(Value::as_str) else { continue };
        if !words.contains(&word) {
            return Err(Error::mapper_parsing(format!(
                "Unknown value [{word}] for field [{key}] - accepted values are [{}]",
                words.join(", ")
            )));
        }
        if data_type != VectorDataType::Float {
            return Err(Error::mapper_parsing(format!("Compression and mode cannot be used for non-float32 data type for field {name}")));
        }
    }
    Ok(())
}

fn check_method(name: &str, tuning: &Map<String, Value>, engine: VectorEngine) -> Result<()> {
    let is_faiss = engine == VectorEngine::Faiss;
    let needs_training = || invalid("\"method\" requires training.");
    match name {
        "hnsw" => {}
        "ivf" if is_faiss => return Err(needs_training()),
        _ => return Err(invalid(format!("Invalid method name: {name}"))),
    }
    for (key, value) in tuning {
        match (key.as_str(), engine) {
            ("m" | "ef_construction", _) | ("ef_search", VectorEngine::Faiss | VectorEngine::Nmslib) => {
                match value.as_i64().map(i32::try_from) {
                    Some(Ok(1..)) => {}
                    Some(Ok(_)) => return Err(invalid(format!("parameter validation failed for Integer parameter [{key}]."))),
                    _ => return Err(invalid(format!("value is not an instance of Integer for Integer parameter [{key}]."))),
                }
            }
            ("encoder", VectorEngine::Faiss | VectorEngine::Lucene) => match (value["name"].as_str(), is_faiss) {
                (Some("sq"), _) | (Some("flat" | "binary"), true) => {}
                (Some("pq"), true) => return Err(needs_training()),
                _ => return Err(invalid("parameter validation failed for MethodComponentContext parameter [encoder].")),
            },
            _ => return Err(invalid(format!("Invalid parameter for method \"hnsw\": {key}."))),
        }
    }
    Ok(())
}
