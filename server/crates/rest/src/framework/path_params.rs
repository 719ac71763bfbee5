//! Moves path parameters from the query string into the path. OpenSearch keeps both in one map, so
//! `/_search?index=a` searches `a`.
//!
//! The URI is rewritten before anything reads it. The guard, the audit log and forwarding therefore
//! know only one form of the request.

use super::params::{Params, decode};
use super::routes::Route;
use http::{Method, Uri};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// OpenSearch's names, with the placeholders that routes have for them. One that needs another in
/// the path comes after it.
const NAMES: [(&str, &[&str]); 16] = [
    ("nodeId", &["{node}", "{first}", "{nodes}"]),
    ("metric", &["{metric}"]),
    ("index_metric", &["{index_metric}"]),
    ("repository", &["{repository}"]),
    ("snapshot", &["{snapshot}"]),
    ("index", &["{index}", "{indices}"]),
    ("indices", &["{index}"]),
    ("name", &["{name}"]),
    ("alias", &["{name}"]),
    ("id", &["{id}"]),
    ("context", &["{context}"]),
    ("new_index", &["{new_index}"]),
    ("task_id", &["{task_id}"]),
    ("nodes", &["{node}"]),
    ("metrics", &["{second}"]),
    ("workloadGroupId", &["{groups}"]),
];

/// The names that only one API has, with the beginning of its paths.
const LOCAL_NAMES: [(&str, &str); 3] = [
    ("indices", "/_cluster/state"),
    ("alias", "/_cat/aliases"),
    ("nodes", "/_cat/allocation"),
];

/// The routes that need more than one new segment for a parameter, with their new paths.
const LONGER_PATHS: [(&str, &str, &str); 4] = [
    ("/_cluster/stats", "metric", "/_cluster/stats/{}/nodes/_all"),
    ("/_cluster/state", "indices", "/_cluster/state/_all/{}"),
    ("/_cluster/stats", "nodeId", "/_cluster/stats/nodes/{}"),
    ("/_nodes", "metrics", "/_nodes/_all/info/{}"),
];

/// These are Tandem's own APIs, and plugins, whose routes declare what they take from the query
/// string.
const EXCLUDED: [&str; 2] = ["/_plugins/", "/_opendistro/"];

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b',')
    .remove(b'*');

/// The routes that take path parameters from the query string.
pub(crate) struct PathParams(Vec<Route>);

impl PathParams {
    pub(crate) fn new(routes: &[Route]) -> Self {
        Self(
            routes
                .iter()
                .filter(|route| !is_excluded(route.path))
                .cloned()
                .collect(),
        )
    }

    /// Returns the URI with such parameters in its path, or `None` if it has none. `params` are
    /// those of `uri`.
    pub(crate) fn rewrite(&self, method: &Method, uri: &Uri, params: &Params) -> Option<Uri> {
        if NAMES.iter().all(|(name, _)| params.get(name).is_none()) || is_excluded(uri.path()) {
            return None;
        }
        let mut path = uri.path().trim_end_matches('/').to_owned();
        let mut moved: Vec<&str> = Vec::new();
        for (name, placeholders) in NAMES {
            if let Some(value) = params.get(name)
                && let Some(longer) = self.path_with(method, &path, name, placeholders, value)
            {
                path = longer;
                moved.push(name);
            }
        }
        if moved.is_empty() {
            return None;
        }
        let is_moved = |pair: &str| {
            decode(pair.split('=').next().unwrap_or(pair), true)
                .is_ok_and(|name| moved.contains(&name.as_str()))
        };
        let mut rest: Vec<&str> = uri
            .query()?
            .split(['&', ';'])
            .filter(|pair| !is_moved(pair))
            .collect();
        // This route replaces no document by default, also if it is given an id.
        if params.get("op_type").is_none()
            && self
                .find(method, uri.path())
                .is_some_and(|route| route.path == "/{index}/_doc")
        {
            rest.push("op_type=create");
        }
        let mut parts = uri.clone().into_parts();
        parts.path_and_query = Some(
            format!(
                "/{}?{}",
                path.strip_prefix('/').unwrap_or(&path),
                rest.join("&")
            )
            .parse()
            .ok()?,
        );
        Uri::from_parts(parts).ok()
    }

    /// Returns the path that has the parameter, if the same action has one. A value that is in the
    /// path already wins.
    fn path_with(
        &self,
        method: &Method,
        path: &str,
        name: &str,
        placeholders: &[&str],
        value: &str,
    ) -> Option<String> {
        let route = self.find(method, path)?;
        if LOCAL_NAMES
            .iter()
            .any(|(local, start)| *local == name && !route.path.starts_with(start))
        {
            return None;
        }
        let position_in = |other: &Route| {
            segments(other.path).position(|segment| placeholders.contains(&segment))
        };
        if position_in(route).is_some() {
            return Some(path.to_owned());
        }
        let escaped = utf8_percent_encode(value, ESCAPED).to_string();
        if let Some((.., longer)) = LONGER_PATHS
            .iter()
            .find(|(short, known, _)| *short == route.path && *known == name)
        {
            return Some(if value.is_empty() {
                path.to_owned()
            } else {
                longer.replace("{}", &escaped)
            });
        }
        self.0
            .iter()
            .filter(|other| other.action.0 == route.action.0 && other.methods.contains(method))
            .find_map(|other| {
                let position = position_in(other)?;
                if !segments(other.path)
                    .filter(|segment| !placeholders.contains(segment))
                    .eq(segments(route.path))
                {
                    return None;
                }
                if value.is_empty() {
                    return Some(path.to_owned());
                }
                let mut longer: Vec<&str> = segments(path).collect();
                longer.insert(position, &escaped);
                // A value such as `stats` must not turn the request into another one.
                Some(longer.join("/")).filter(|longer| {
                    self.find(method, longer)
                        .is_some_and(|found| found.path == other.path)
                })
            })
    }

    /// Returns the route that the router chooses: first the path, where literal segments take
    /// precedence, and then the method.
    fn find(&self, method: &Method, path: &str) -> Option<&Route> {
        let is_placeholder = |segment: &str| segment.starts_with('{');
        let count = segments(path).count();
        let fits = |pattern: &&str| {
            segments(pattern).count() == count
                && segments(pattern)
                    .zip(segments(path))
                    .all(|(own, given)| own == given || is_placeholder(own))
        };
        let patterns = self.0.iter().map(|route| route.path).filter(fits);
        let pattern = patterns
            .min_by_key(|pattern| segments(pattern).map(is_placeholder).collect::<Vec<_>>())?;
        self.0
            .iter()
            .find(|route| route.path == pattern && route.methods.contains(method))
    }
}

fn is_excluded(path: &str) -> bool {
    EXCLUDED.iter().any(|start| path.starts_with(start))
}

fn segments(path: &str) -> std::str::Split<'_, char> {
    path.trim_end_matches('/').split('/')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_parameter_moves_into_the_path_of_the_same_action_only() {
        let table = PathParams::new(&crate::routes());
        for (method, given, expected) in [
            (
                Method::POST,
                "/_cache/clear?index=movies&request=true",
                Some("/movies/_cache/clear?request=true"),
            ),
            (
                Method::GET,
                "/_search/?ind%65x=a/_doc,b*&q=x",
                Some("/a%2F%5Fdoc,b*/_search?q=x"),
            ),
            (Method::GET, "/a/_search?index=b", Some("/a/_search")),
            (Method::GET, "/_search?index=", Some("/_search")),
            (Method::GET, "/_alias?name=n&index=a", Some("/a/_alias/n")),
            (
                Method::GET,
                "/_snapshot/_status?snapshot=s&repository=r",
                Some("/_snapshot/r/s/_status"),
            ),
            (
                Method::GET,
                "/_cluster/state?indices=a",
                Some("/_cluster/state/_all/a"),
            ),
            (Method::GET, "/_search?indices=a", None),
            (Method::GET, "/?index=a", None),
            (Method::GET, "/_nodes?nodeId=stats", None),
            (Method::GET, "/_tasks?nodes=a", None),
        ] {
            let uri = Uri::from_static(given);
            let rewritten = table
                .rewrite(&method, &uri, &Params::parse(uri.query().unwrap()).unwrap())
                .map(|uri| uri.to_string());
            assert_eq!(
                rewritten.as_deref().map(|uri| uri.trim_end_matches('?')),
                expected,
                "{given}"
            );
        }
    }
}
