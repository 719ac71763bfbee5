//! Search templates: each is rendered to a search body, which is then handled like `_search` or
//! `_msearch`.

use crate::framework::fields::{self, Field};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::search::{self, MSEARCH, SEARCH};
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use tandem_common::json::{self, to_bytes};
use tandem_common::{Action, Error, Result};
use tandem_script::Script;
use tandem_script::mustache::{Budget, Template};

const METHODS: &[Method] = &[Method::GET, Method::POST];
const PARSER: &str = "search_template";

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    let single = |path| {
        Route::new(
            METHODS,
            path,
            Action("indices:data/read/search/template"),
            SEARCH,
            search_one,
        )
    };
    let multiple = |path| {
        Route::new(
            METHODS,
            path,
            Action("indices:data/read/msearch/template"),
            MSEARCH,
            search_many,
        )
    };
    let rendering = |path| {
        Route::new(
            METHODS,
            path,
            Action("indices:data/read/search/template/render"),
            &[],
            render,
        )
    };
    vec![
        single("/_search/template"),
        single("/{index}/_search/template"),
        multiple("/_msearch/template"),
        multiple("/{index}/_msearch/template"),
        rendering("/_render/template"),
        rendering("/_render/template/{id}"),
    ]
}

async fn search_one(app: App, mut call: Call) -> Result<Response> {
    call.body =
        to_bytes(&TemplateRequest::parse(&call.body)?.into_search(&app, &Budget::default())?)?;
    search::search_with_status(app, call).await
}

async fn search_many(app: App, call: Call) -> Result<Response> {
    let budget = Budget::default();
    let prepare =
        |line: Value| TemplateRequest::parse(&to_bytes(&line)?)?.into_search(&app, &budget);
    search::msearch_with(app.clone(), call, Some(&prepare)).await
}

async fn render(app: App, call: Call) -> Result<Response> {
    let mut request = TemplateRequest::parse(&call.body)?;
    if let Some(id) = call.values.get("id") {
        (request.script.id, request.script.source) = (Some(id.clone()), None);
    }
    Response::ok(&json!({"template_output": request.render(&app, &Budget::default())?}))
}

#[derive(Default)]
struct TemplateRequest {
    script: Script,
    /// `explain` and `profile`, which override those of the rendered search.
    flags: Map<String, Value>,
}

impl TemplateRequest {
    fn parse(body: &[u8]) -> Result<Self> {
        if body.is_empty() {
            return Err(Error::parse("request body or source parameter is required"));
        }
        let mut request = Self::default();
        fields::of_object(body, PARSER)?
            .iter()
            .try_for_each(|field| request.read(field))?;
        Ok(request)
    }

    fn read(&mut self, field: &Field<'_>) -> Result<()> {
        let script = &mut self.script;
        match field.name.as_str() {
            "id" => (script.id, script.source) = (Some(field.text()?), None),
            "source" | "inline" | "template" => {
                let source = if field.value.is_object() {
                    field.value.to_string()
                } else {
                    field.text()?
                };
                (script.id, script.source) = (None, Some(source));
            }
            "params" => {
                script.params = field
                    .value
                    .as_object()
                    .cloned()
                    .ok_or_else(|| field.wrong_kind())?
            }
            "explain" | "profile" => {
                self.flags.insert(field.name.clone(), field.bool()?.into());
            }
            _ => return Err(field.unknown()),
        }
        Ok(())
    }

    fn render(&self, app: &App, budget: &Budget) -> Result<Value> {
        let given = self.script.id.as_deref().or(self.script.source.as_deref());
        if given.is_none_or(str::is_empty) {
            let mut reasons = vec!["template is missing".to_owned()];
            if given.is_none() {
                reasons.push("template's script type is missing".to_owned());
            }
            return Err(Error::ActionRequestValidation { reasons });
        }
        let template = Template::of_script(&self.script, &app.services.cluster.state().scripts)?;
        json::parse(&json::without_comments(
            template.render_within(&self.script.params, budget)?.into(),
        )?)
    }

    fn into_search(self, app: &App, budget: &Budget) -> Result<Value> {
        let mut search = self.render(app, budget)?;
        if let Value::Object(fields) = &mut search {
            fields.extend(self.flags);
        }
        Ok(search)
    }
}
