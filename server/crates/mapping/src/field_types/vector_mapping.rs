//! The mapping parameters of `knn_vector` fields.

use super::vector::{Quantization, SpaceType, VectorDataType, VectorEngine, VectorOptions};
use crate::MappingRules;
use crate::definition::java_value;
use serde_json::{Map, Value, json};
use tandem_common::error::{Error, Result};

const DIMENSION_MAX: usize = 16_000;
const M_DEFAULT: usize = 16;
const EF_CONSTRUCTION_DEFAULT: usize = 100;

fn invalid(reason: impl Into<String>) -> Error {
    Error::Validation {
        reasons: vec![reason.into()],
    }
}

/// Checks the shape of `method`.
pub(crate) fn read_method(value: &Value) -> Result<Value> {
    let Value::Object(fields) = value else {
        return Err(Error::mapper_parsing(
            "Unable to parse mapping into KNNMethodContext. Object not of type \"Map\"",
        ));
    };
    for (key, value) in fields {
        let reason = match key.as_str() {
            "name" | "engine" | "space_type" if !value.is_string() && !value.is_null() => {
                format!("\"{key}\" must be a string")
            }
            "parameters" if !value.is_object() && !value.is_null() => {
                "Unable to parse parameters for main method component".to_owned()
            }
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
            None => {
                return Err(Error::illegal_argument(format!(
                    "Dimension value missing for vector: {name}"
                )));
            }
            Some(Ok(dimension @ 1..)) => dimension,
            Some(_) => {
                return Err(Error::illegal_argument(format!(
                    "Dimension value must be greater than 0 for vector: {name}"
                )));
            }
        };
        let data_type = get("data_type")
            .as_str()
            .map_or(Ok(VectorDataType::Float), VectorDataType::from_name)?;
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
        let engine = read_engine(method["engine"].as_str().or(get("engine").as_str()))?;
        if let Some(outer) = get("engine").as_str()
            && read_engine(Some(outer))? != engine
        {
            return Err(Error::mapper_parsing(format!(
                "Cannot specify conflicting engines: [{}] and [{outer}]",
                engine.name()
            )));
        }
        let count = |key: &str| {
            method["parameters"][key]
                .as_u64()
                .and_then(|count| usize::try_from(count).ok())
        };
        Ok(VectorOptions {
            dimension,
            space,
            data_type,
            m: count("m").unwrap_or(M_DEFAULT),
            ef_construction: count("ef_construction").unwrap_or(EF_CONSTRUCTION_DEFAULT),
            ef_search: count("ef_search"),
            engine,
            quantization: read_quantization(parameters, engine),
        })
    }

    fn check_combination(&self) -> Result<()> {
        let is_binary = self.data_type == VectorDataType::Binary;
        let reason = if self.dimension > DIMENSION_MAX {
            format!(
                "Dimension value cannot be greater than {DIMENSION_MAX} for vector with engine: {}",
                self.engine.name()
            )
        } else if is_binary && !self.dimension.is_multiple_of(8) {
            "Dimension should be multiply of 8 for binary vector data type".to_owned()
        } else if is_binary != (self.space == SpaceType::Hamming) {
            format!(
                "Space type [{}] is not supported with [{}] data type",
                self.space.name(),
                self.data_type.name()
            )
        } else {
            return Ok(());
        };
        Err(Error::illegal_argument(reason))
    }
}

/// The encoder decides, then `compression_level`, then `mode`. Two and four bits become one, which
/// needs no more memory than was asked for.
fn read_quantization(
    parameters: &Map<String, Value>,
    engine: VectorEngine,
) -> Option<Quantization> {
    let get = |key: &str| parameters.get(key).unwrap_or(&Value::Null);
    let encoder = &get("method")["parameters"]["encoder"];
    let bits =
        match (encoder["name"].as_str(), get("compression_level").as_str()) {
            (Some("sq"), _) => encoder["parameters"]["bits"].as_u64().unwrap_or(
                if engine == VectorEngine::Lucene {
                    8
                } else {
                    16
                },
            ),
            (Some("binary"), _) | (_, Some("8x" | "16x" | "32x")) => 1,
            (_, Some("4x")) => 8,
            (_, Some("2x")) => 16,
            (None, None) if get("mode") == "on_disk" => 1,
            _ => return None,
        };
    Some(match bits {
        0..=4 => Quantization::Bits1,
        5..=8 => Quantization::Bits8,
        _ => Quantization::Bits16,
    })
}

fn read_engine(name: Option<&str>) -> Result<VectorEngine> {
    match name.map(str::to_lowercase).as_deref() {
        None | Some("faiss") => Ok(VectorEngine::Faiss),
        Some("lucene") => Ok(VectorEngine::Lucene),
        Some("nmslib") => Ok(VectorEngine::Nmslib),
        Some(other) => Err(Error::mapper_parsing(format!("Invalid engine: {other}"))),
    }
}

/// Validates the parameters of a field together, and fills in the defaults that `method` is printed
/// with.
pub(crate) fn complete_vector(
    parameters: &mut Map<String, Value>,
    name: &str,
    rules: &MappingRules,
) -> Result<()> {
    let has_graphs = rules.value_defaults.knn;
    if !has_graphs
        && !rules.trusts_names
        && (parameters.contains_key("method") || parameters.contains_key("model_id"))
    {
        return Err(Error::illegal_argument(
            "Cannot set modelId or method parameters when index.knn setting is false",
        ));
    }
    if parameters.contains_key("model_id") {
        return Err(Error::illegal_argument(format!(
            "[model_id] of vector [{name}] is not supported: there are no trained models"
        )));
    }
    let options = VectorOptions::read(parameters, name)?;
    options.check_combination()?;
    check_compression(parameters, name, options.data_type)?;
    let engine = options.engine.name();
    let space = options.space.name();
    if has_graphs
        && options.engine != VectorEngine::Nmslib
        && matches!(options.space, SpaceType::L1 | SpaceType::Linf)
    {
        return Err(invalid(format!(
            "\"hnsw\" with \"{engine}\" configuration does not support space type: \"{space}\"."
        )));
    }
    if let Some(method) = parameters.get_mut("method") {
        let mut tuning = method["parameters"]
            .as_object()
            .cloned()
            .unwrap_or_default();
        check_method(&java_value(&method["name"]), &tuning, options.engine)?;
        tuning.sort_keys();
        *method =
            json!({"engine": engine, "space_type": space, "name": "hnsw", "parameters": tuning});
    }
    Ok(())
}

fn check_compression(
    parameters: &Map<String, Value>,
    name: &str,
    data_type: VectorDataType,
) -> Result<()> {
    let known: [(&str, &[&str]); 2] = [
        ("mode", &["in_memory", "on_disk"]),
        ("compression_level", &["1x", "2x", "4x", "8x", "16x", "32x"]),
    ];
    for (key, words) in known {
        let Some(word) = parameters.get(key).and_then(Value::as_str) else {
            continue;
        };
        if !words.contains(&word) {
            return Err(Error::mapper_parsing(format!(
                "Unknown value [{word}] for field [{key}] - accepted values are [{}]",
                words.join(", ")
            )));
        }
        if data_type != VectorDataType::Float {
            return Err(Error::mapper_parsing(format!(
                "Compression and mode cannot be used for non-float32 data type for field {name}"
            )));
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
            ("m" | "ef_construction", _)
            | ("ef_search", VectorEngine::Faiss | VectorEngine::Nmslib) => {
                match value.as_i64().map(i32::try_from) {
                    Some(Ok(1..)) => {}
                    Some(Ok(_)) => {
                        return Err(invalid(format!(
                            "parameter validation failed for Integer parameter [{key}]."
                        )));
                    }
                    _ => {
                        return Err(invalid(format!(
                            "value is not an instance of Integer for Integer parameter [{key}]."
                        )));
                    }
                }
            }
            ("encoder", VectorEngine::Faiss | VectorEngine::Lucene) => {
                match (value["name"].as_str(), is_faiss) {
                    (Some("sq"), _) | (Some("flat" | "binary"), true) => {}
                    (Some("pq"), true) => return Err(needs_training()),
                    _ => {
                        return Err(invalid(
                            "parameter validation failed for MethodComponentContext parameter [encoder].",
                        ));
                    }
                }
            }
            _ => {
                return Err(invalid(format!(
                    "Invalid parameter for method \"hnsw\": {key}."
                )));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(mut parameters: Value) -> Result<VectorOptions> {
        parameters["dimension"] = json!(8);
        VectorOptions::read(parameters.as_object().unwrap(), "v")
    }

    #[test]
    fn every_way_to_ask_for_quantization_is_obeyed() {
        use Quantization::{Bits1, Bits8, Bits16};
        let encoded = |engine: &str, encoder: Value| json!({"engine": engine, "method": {"parameters": {"encoder": encoder}}});
        for (parameters, expected) in [
            (json!({"mode": "in_memory"}), None),
            (json!({"mode": "on_disk"}), Some(Bits1)),
            (json!({"mode": "on_disk", "compression_level": "1x"}), None),
            (
                json!({"mode": "on_disk", "compression_level": "4x"}),
                Some(Bits8),
            ),
            (json!({"compression_level": "2x"}), Some(Bits16)),
            (json!({"compression_level": "16x"}), Some(Bits1)),
            (encoded("faiss", json!({"name": "flat"})), None),
            (
                encoded(
                    "faiss",
                    json!({"name": "sq", "parameters": {"type": "fp16"}}),
                ),
                Some(Bits16),
            ),
            (
                encoded("faiss", json!({"name": "sq", "parameters": {"bits": 1}})),
                Some(Bits1),
            ),
            (encoded("faiss", json!({"name": "binary"})), Some(Bits1)),
            (encoded("lucene", json!({"name": "sq"})), Some(Bits8)),
            (
                encoded("lucene", json!({"name": "sq", "parameters": {"bits": 7}})),
                Some(Bits8),
            ),
        ] {
            assert_eq!(
                read(parameters.clone()).unwrap().quantization,
                expected,
                "{parameters}"
            );
        }
    }

    #[test]
    fn the_engine_may_be_named_beside_the_dimension() {
        assert_eq!(
            read(json!({"engine": "lucene"})).unwrap().engine,
            VectorEngine::Lucene
        );
        assert!(read(json!({"engine": "lucene", "method": {"engine": "lucene"}})).is_ok());
        assert!(read(json!({"engine": "lucene", "method": {"engine": "faiss"}})).is_err());
        assert!(read(json!({"engine": "other"})).is_err());
    }
}
