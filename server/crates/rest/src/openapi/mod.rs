//! `GET /_openapi.json`: an OpenAPI 3.1 description of the routes that this node serves.
//!
//! Paths, methods, actions and the names of parameters come from the route list. `routes.yaml` adds
//! types, bodies and statuses by pattern, so a new route is described even before it has an entry
//! there. The document is built for each request and takes no memory in between. The schema of a
//! response is derived from the type that its handler returns, if that is a `Json<T>`.

mod schema;

use super::{App, Call, root, security};
use crate::framework::params::COMMON;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use http::{Method, StatusCode};
use schema::{entries, reference};
use schemars::SchemaGenerator;
use schemars::generate::SchemaSettings;
use serde_json::{Map, Value, json};
use tandem_common::{Action, Error, Result, blocking, pattern};

const ROUTES: &str = include_str!("routes.yaml");
const SCHEMAS: &str = include_str!("schemas.yaml");

/// Whether the node has security, which adds routes and the need to sign in.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Security {
    On,
    Off,
}

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![Route::new(
        &[Method::GET],
        "/_openapi.json",
        Action("console:openapi"),
        &[],
        describe,
    )]
}

async fn describe(app: App, _call: Call) -> Result<Response> {
    let mode = if app.services.authenticator.is_enabled() {
        Security::On
    } else {
        Security::Off
    };
    blocking::run(move || Response::ok(&document(mode)?)).await
}

fn read(yaml: &str) -> Result<Value> {
    serde_norway::from_str(yaml).map_err(|error| {
        Error::internal(format!(
            "the description of the API cannot be read: {error}"
        ))
    })
}

fn document(mode: Security) -> Result<Value> {
    let settings = SchemaSettings::draft2020_12()
        .for_serialize()
        .with(|settings| settings.definitions_path = "/components/schemas".into());
    let derived = settings.into_generator();
    let mut builder = Builder {
        facts: read(ROUTES)?,
        mode,
        parameters: Map::new(),
        responses: Map::new(),
        derived,
    };
    let mut paths = json!({});
    let mut tags = Vec::new();
    for (family, routes) in super::families() {
        tags.push(json!({"name": family}));
        for route in routes
            .iter()
            .filter(|route| mode == Security::On || !route.action.0.starts_with(security::ACTIONS))
        {
            // OpenAPI has no placeholder for the rest of a path.
            let path = route.path.replace("{*", "{");
            for method in route.methods {
                paths[path.as_str()][method.as_str().to_lowercase()] =
                    builder.operation(family, route, &format!("{method} {path}"));
            }
        }
    }
    let description = format!(
        "The REST API of Tandem, which answers as OpenSearch {} does.",
        root::VERSION
    );
    let mut document = json!({"openapi": "3.1.0", "info": {"title": "Tandem", "version": tandem_common::build::VERSION, "description": description}});
    document["tags"] = Value::Array(tags);
    document["paths"] = paths;
    document["components"]["parameters"] = Value::Object(builder.parameters);
    document["components"]["responses"] = Value::Object(builder.responses);
    document["components"]["schemas"] = schema::named(&read(SCHEMAS)?)
        .into_iter()
        .chain(builder.derived.take_definitions(true))
        .collect();
    if mode == Security::On {
        document["security"] =
            json!([{"basic": []}, {"bearer": []}, {"token": []}, {"certificate": []}]);
        document["components"]["securitySchemes"] = json!({
            "basic": {"type": "http", "scheme": "basic"},
            "bearer": {"type": "http", "scheme": "bearer", "bearerFormat": "JWT"},
            "token": {"type": "apiKey", "in": "header", "name": "Authorization", "description": "`ApiKey` and an API token."},
            "certificate": {"type": "mutualTLS"},
        });
    }
    Ok(document)
}

/// Describes operations, and collects the components that they refer to. A `line` is a method and a
/// path, such as `GET /_search`.
struct Builder {
    /// The content of `routes.yaml`.
    facts: Value,
    mode: Security,
    parameters: Map<String, Value>,
    responses: Map<String, Value>,
    /// Collects the schemas of the typed responses.
    derived: SchemaGenerator,
}

impl Builder {
    fn operation(&mut self, family: &str, route: &Route, line: &str) -> Value {
        let mut operation = json!({"tags": [family], "x-action": route.action.0});
        let in_path = line
            .split('/')
            .filter_map(|segment| segment.strip_prefix('{')?.strip_suffix('}'));
        let mut parameters: Vec<Value> = in_path
            .map(|name| self.parameter(line, "path", name))
            .collect();
        let mut in_query = route.params.concat();
        in_query.extend_from_slice(COMMON);
        in_query.sort_unstable();
        in_query.dedup();
        parameters.extend(
            in_query
                .into_iter()
                .map(|name| self.parameter(line, "query", name)),
        );
        operation["parameters"] = Value::Array(parameters);
        if let Some(body) = self.body(line) {
            operation["requestBody"] = body;
        }
        operation["responses"] = self.statuses(route, line);
        operation
    }

    fn parameter(&mut self, line: &str, location: &str, name: &str) -> Value {
        let described = |schema: Value| json!({"name": name, "in": location, "required": location == "path", "schema": schema});
        let exception = entries(&self.facts["exceptions"]).find_map(|(lines, types)| {
            if pattern::matches(lines, line) {
                types.get(name)
            } else {
                None
            }
        });
        if let Some(shorthand) = exception {
            return described(schema::expand(shorthand));
        }
        let key = if location == "path" {
            format!("path.{name}")
        } else {
            name.to_owned()
        };
        if !self.parameters.contains_key(&key) {
            let has_name = |names: &Value| {
                names
                    .as_str()
                    .is_some_and(|names| names.split_whitespace().any(|known| known == name))
            };
            let shorthand = entries(&self.facts["parameters"])
                .find(|(_, names)| has_name(names))
                .map_or("string", |(kind, _)| kind.as_str());
            self.parameters
                .insert(key.clone(), described(schema::of_text(shorthand)));
        }
        reference("parameters", &key)
    }

    fn body(&self, line: &str) -> Option<Value> {
        let listed = entries(&self.facts["bodies"])
            .find(|(lines, _)| pattern::matches(lines, line))
            .and_then(|(_, body)| body.as_str());
        let is_write = ["PUT ", "POST ", "PATCH "]
            .iter()
            .any(|method| line.starts_with(method));
        let body = listed
            .or(is_write.then_some("object?"))
            .filter(|body| *body != "none")?;
        let content = match body.strip_prefix("lines of ") {
            Some(name) => {
                json!({"application/x-ndjson": {"schema": {"type": "array", "items": schema::of_text(name)}}})
            }
            None => {
                json!({"application/json": {"schema": schema::of_text(body.trim_end_matches('?'))}})
            }
        };
        Some(json!({"required": !body.ends_with('?'), "content": content}))
    }

    fn statuses(&mut self, route: &Route, line: &str) -> Value {
        let applies = |patterns: &Value| {
            patterns
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(Value::as_str)
                .any(|lines| pattern::matches(lines, line))
        };
        let mut statuses: Vec<&str> = entries(&self.facts["statuses"])
            .filter(|(_, patterns)| applies(patterns))
            .map(|(status, _)| status.as_str())
            .collect();
        if self.mode == Security::On {
            statuses.push("401");
        }
        if route.params.concat().contains(&"allow_no_indices") {
            statuses.push("404");
        }
        statuses.sort_unstable();
        let mut responses = Map::new();
        for status in statuses {
            let schema = if status == "200" { route.schema } else { None };
            let described = match schema {
                Some(derive) => {
                    json!({"description": "OK", "content": {"application/json": {"schema": derive(&mut self.derived)}}})
                }
                None => {
                    self.responses
                        .entry(status)
                        .or_insert_with(|| response(status));
                    reference("responses", status)
                }
            };
            responses.insert(status.to_owned(), described);
        }
        Value::Object(responses)
    }
}

/// Describes a status. Tables and a few refusals are plain text.
fn response(status: &str) -> Value {
    let reason = StatusCode::from_bytes(status.as_bytes())
        .ok()
        .and_then(|status| status.canonical_reason())
        .unwrap_or(status);
    let schema = schema::of_text(if status.starts_with('2') {
        "any"
    } else {
        "Error"
    });
    json!({"description": reason, "content": {"application/json": {"schema": schema}, "text/plain": {"schema": {"type": "string"}}}})
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check_references(value: &Value, document: &Value) {
        if let Some(target) = value["$ref"].as_str() {
            assert!(
                document.pointer(target.trim_start_matches('#')).is_some(),
                "{target} is not defined"
            );
        }
        let parts = entries(value)
            .map(|(_, part)| part)
            .chain(value.as_array().into_iter().flatten());
        parts.for_each(|part| check_references(part, document));
    }

    #[test]
    fn every_reference_leads_to_a_component() {
        let document = document(Security::On).unwrap();
        check_references(&document, &document);
    }

    #[test]
    fn every_json_response_of_replication_and_monitoring_has_a_type() {
        let is_text =
            |route: &Route| route.path.ends_with("/metrics") || route.path.ends_with("threads");
        let families = crate::families()
            .into_iter()
            .filter(|(family, _)| ["Replication", "Monitoring"].contains(family));
        let routes = families.flat_map(|(_, routes)| routes);
        let untyped: Vec<&str> = routes
            .filter(|route| route.schema.is_none() && !is_text(route))
            .map(|route| route.path)
            .collect();
        assert!(untyped.is_empty(), "{untyped:?} should use `Route::typed`");
    }

    #[test]
    fn a_response_is_described_by_the_type_that_its_handler_returns() {
        let document = document(Security::Off).unwrap();
        let ok =
            &document["paths"]["/_plugins/_replication/{index}/_status"]["get"]["responses"]["200"];
        assert_eq!(
            ok["content"]["application/json"]["schema"],
            reference("schemas", "StatusJson")
        );
        assert_eq!(
            document["components"]["schemas"]["LagJson"]["required"],
            json!(["operations", "bytes", "seconds"])
        );
    }

    /// The second of two structs with one name would get a number, which depends on the order of
    /// the routes.
    #[test]
    fn a_derived_schema_has_a_name_of_its_own() {
        let document = document(Security::On).unwrap();
        let written = schema::named(&read(SCHEMAS).unwrap());
        for (name, schema) in entries(&document["components"]["schemas"]) {
            match written.get(name) {
                Some(written) => assert_eq!(schema, written, "{name}"),
                None => assert!(!name.ends_with(char::is_numeric), "{name}"),
            }
        }
    }

    #[test]
    fn every_pattern_and_parameter_in_the_facts_belongs_to_a_route() {
        let facts = read(ROUTES).unwrap();
        let routes = crate::routes();
        let lines: Vec<String> = routes
            .iter()
            .flat_map(|route| {
                route
                    .methods
                    .iter()
                    .map(move |method| format!("{method} {}", route.path))
            })
            .collect();
        for (lines_meant, _) in entries(&facts["bodies"]).chain(entries(&facts["exceptions"])) {
            assert!(
                lines.iter().any(|line| pattern::matches(lines_meant, line)),
                "no route matches {lines_meant}"
            );
        }
        for name in entries(&facts["parameters"])
            .filter_map(|(_, names)| names.as_str())
            .flat_map(str::split_whitespace)
        {
            let takes = |route: &Route| {
                route.params.concat().contains(&name) || route.path.contains(&format!("{{{name}}}"))
            };
            assert!(
                COMMON.contains(&name) || routes.iter().any(takes),
                "no route takes {name}"
            );
        }
    }
}
