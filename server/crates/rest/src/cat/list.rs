//! `_list/indices` and `_list/shards`: the tables of `_cat`, page by page in the order in which the
//! indices were created.

use super::{App, Call, TABLE, Table, indices, shards, wants_help};
use crate::framework::call::{INDICES, OPEN_AND_CLOSED};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::Method;
use tandem_action::monitor::listing::{self, Page, PageRequest, Position, Unit};
use tandem_action::monitor::stats::{self, IndexStats};
use tandem_common::{Action, Error, Result};
use tandem_state::resolve::{IndexNames, IndicesOptions};

const PAGE: &[&str] = &["next_token", "sort"];

/// The default and the largest size of a page of indices.
const INDICES_PAGE: (usize, usize) = (500, 5_000);
/// The default and the maximum size of a page of shard copies. The default is also the minimum.
const SHARDS_PAGE: (usize, usize) = (2_000, 20_000);

/// The routes of these tables.
pub(super) fn routes() -> Vec<Route> {
    let action = Action("indices:monitor/stats");
    let mut routes = vec![Route::new(
        &[Method::GET],
        "/_list",
        Action("cluster:monitor/main"),
        &[],
        overview,
    )];
    for path in ["/_list/indices", "/_list/indices/{index}"] {
        routes.push(Route::new(
            &[Method::GET],
            path,
            action,
            &[TABLE, INDICES, PAGE, indices::PARAMETERS],
            of_indices,
        ));
    }
    for path in ["/_list/shards", "/_list/shards/{index}"] {
        routes.push(Route::new(
            &[Method::GET],
            path,
            action,
            &[TABLE, INDICES, PAGE],
            of_shards,
        ));
    }
    routes
}

async fn overview(_app: App, _call: Call) -> Result<Response> {
    Ok(super::overview_of(":\u{2011}|", "/_list/"))
}

async fn of_indices(app: App, call: Call) -> Result<Response> {
    if wants_help(&call)? {
        return Ok(Table::help(&indices::COLUMNS));
    }
    let request = page_request(&call, Unit::Index, INDICES_PAGE)?;
    let page = listing::page(&app.services, &call.indices(OPEN_AND_CLOSED)?, &request)?;
    let table = indices::table_of(&call, &stats_of(&app, &call, &page).await?)?;
    table.page(
        &call,
        "indices",
        page.next.as_ref().map(|next| token(next, Unit::Index)),
    )
}

async fn of_shards(app: App, call: Call) -> Result<Response> {
    if wants_help(&call)? {
        return Ok(Table::help(&shards::COLUMNS));
    }
    let request = page_request(&call, Unit::Shard, SHARDS_PAGE)?;
    if request.size < SHARDS_PAGE.0 {
        return Err(Error::illegal_argument(format!(
            "size should at least be [{}]",
            SHARDS_PAGE.0
        )));
    }
    let page = listing::page(&app.services, &shards::named(&call)?, &request)?;
    let table = shards::table_of(&app, &call, stats_of(&app, &call, &page).await?).await?;
    table.page(
        &call,
        "shards",
        page.next.as_ref().map(|next| token(next, Unit::Shard)),
    )
}

/// Returns the statistics of the indices on the page, in page order.
async fn stats_of(app: &App, call: &Call, page: &Page) -> Result<Vec<IndexStats>> {
    if page.indices.is_empty() {
        return Ok(Vec::new());
    }
    let options = IndicesOptions {
        ignore_unavailable: true,
        ..OPEN_AND_CLOSED
    };
    let names = IndexNames {
        names: page.indices.iter().map(|(name, _)| name.clone()).collect(),
        options,
    };
    let (_, found) = stats::execute(&app.services, &call.context, names, false, false).await?;
    let mut found: std::collections::BTreeMap<String, IndexStats> = found
        .into_iter()
        .map(|index| (index.index.clone(), index))
        .collect();
    let listed = page.indices.iter().filter_map(|(name, shards)| {
        let mut index = found.remove(name)?;
        index.copies.retain(|copy| shards.contains(&copy.shard));
        Some(index)
    });
    Ok(listed.collect())
}

fn page_request(call: &Call, unit: Unit, (usual, largest): (usize, usize)) -> Result<PageRequest> {
    let size = call
        .params
        .int("size")?
        .map_or(usual, |size| usize::try_from(size).unwrap_or(0));
    if size == 0 {
        return Err(Error::illegal_argument("size must be greater than zero"));
    }
    if size > largest {
        return Err(Error::illegal_argument(format!(
            "size should be less than [{largest}]"
        )));
    }
    let newest_first = match call.params.get("sort") {
        None | Some("asc") => false,
        Some("desc") => true,
        Some(_) => {
            return Err(Error::illegal_argument(
                "value of sort can either be asc or desc",
            ));
        }
    };
    let tainted = || {
        Error::parse(
            "Parameter [next_token] has been tainted and is incorrect. Please provide a valid [next_token].",
        )
    };
    let after = call
        .params
        .text("next_token")
        .map(|token| position(token, unit).ok_or_else(tainted))
        .transpose()?;
    Ok(PageRequest {
        unit,
        size,
        newest_first,
        after,
    })
}

fn token(
    Position {
        creation_date,
        index,
        shard,
    }: &Position,
    unit: Unit,
) -> String {
    STANDARD.encode(if unit == Unit::Shard {
        format!("{shard}|{creation_date}|{index}")
    } else {
        format!("{creation_date}|{index}")
    })
}

fn position(token: &str, unit: Unit) -> Option<Position> {
    // A client that pastes a token into a URL turns its `+` into a space.
    let text = String::from_utf8(STANDARD.decode(token.replace(' ', "+")).ok()?).ok()?;
    let (shard, rest) = if unit == Unit::Shard {
        text.split_once('|')?
    } else {
        ("0", text.as_str())
    };
    let (creation_date, index) = rest.split_once('|')?;
    Some(Position {
        creation_date: creation_date.parse().ok()?,
        index: index.to_owned(),
        shard: shard.parse().ok()?,
    })
}
