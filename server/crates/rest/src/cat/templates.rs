//! `_cat/templates`: the index templates.

use super::{App, Call, Cell, Column, TABLE, Table, text, wants_help};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use http::Method;
use tandem_action::admin::templates::{self, named};
use tandem_common::{Action, Result};

const COLUMNS: &[Column] = &[
    text("name", &["n"], "template name"),
    text("index_patterns", &["t"], "template index patterns"),
    text(
        "order",
        &["o", "p"],
        "template application order/priority number",
    ),
    text("version", &["v"], "version"),
    text(
        "composed_of",
        &["c"],
        "component templates comprising index template",
    ),
];

/// The routes of this table.
pub(super) fn routes() -> Vec<Route> {
    let action = Action("indices:admin/template/get");
    ["/_cat/templates", "/_cat/templates/{name}"]
        .into_iter()
        .map(|path| Route::new(&[Method::GET], path, action, &[TABLE], table))
        .collect()
}

async fn table(app: App, call: Call) -> Result<Response> {
    if wants_help(&call)? {
        return Ok(Table::help(COLUMNS));
    }
    let known = templates::get(&app.services.cluster);
    let list = |names: &[String]| Cell::Text(format!("[{}]", names.join(", ")));
    let number =
        |number: Option<i64>| number.map_or(Cell::None, |number| Cell::Text(number.to_string()));
    let mut rows = Vec::new();
    for (name, template) in named(&known.legacy, call.value("name")) {
        let order = Some(i64::from(template.order));
        let version = template.version.map(i64::from);
        rows.push(vec![
            name.as_str().into(),
            list(&template.index_patterns),
            number(order),
            number(version),
            "".into(),
        ]);
    }
    for (name, template) in named(&known.composable, call.value("name")) {
        let priority = Some(template.priority_or_zero());
        let version = template.version;
        let components = list(template.components());
        rows.push(vec![
            name.as_str().into(),
            list(&template.index_patterns),
            number(priority),
            number(version),
            components,
        ]);
    }
    Table::new(COLUMNS, rows).answer(&call, &[])
}
