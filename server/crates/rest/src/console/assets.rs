//! The console's files, embedded from `server/web`. Their names carry a hash of their content, so
//! browsers may cache them for ever.

use crate::framework::respond::Response;
use http::header::{CACHE_CONTROL, ETAG, VARY, X_CONTENT_TYPE_OPTIONS};
use ring::digest::{Context, SHA256};
use std::sync::LazyLock;

const HTML: &str = include_str!("../../../../web/src/index.html");
const ICON: &str = include_str!("../../../../web/src/icon.svg");
static SCRIPT: &[u8] = include_bytes!("../../../../web/dist/console.js.gz");
static STYLE: &[u8] = include_bytes!("../../../../web/dist/console.css.gz");

struct Asset {
    /// Its name in [`HTML`].
    source_name: &'static str,
    /// The name that it is served under.
    name: String,
    answer: Response,
}

static ASSETS: LazyLock<[Asset; 3]> = LazyLock::new(|| {
    [
        Asset::new(
            "console.js",
            SCRIPT,
            Response::gzipped(SCRIPT, "text/javascript; charset=UTF-8"),
        ),
        Asset::new(
            "console.css",
            STYLE,
            Response::gzipped(STYLE, "text/css; charset=UTF-8"),
        ),
        Asset::new(
            "icon.svg",
            ICON.as_bytes(),
            Response::typed(ICON, "image/svg+xml"),
        ),
    ]
});

impl Asset {
    fn new(source_name: &'static str, bytes: &[u8], response: Response) -> Self {
        let hash = digest(&[bytes]);
        let name = source_name.replace('.', &format!("-{hash}."));
        Self {
            source_name,
            name,
            answer: cached(response, &hash, "public, max-age=31536000, immutable"),
        }
    }
}

/// Returns the page. `policy` is part of its `ETag`, so that browsers do not keep using an old
/// policy.
pub(super) fn page(policy: &str) -> Response {
    let html = ASSETS.iter().fold(HTML.to_owned(), |html, asset| {
        html.replace(asset.source_name, &asset.name)
    });
    let hash = digest(&[html.as_bytes(), policy.as_bytes()]);
    cached(
        Response::typed(html, "text/html; charset=UTF-8"),
        &hash,
        "no-cache",
    )
}

/// Returns the file that is served as `name`.
pub(super) fn file(name: &str) -> Option<Response> {
    ASSETS
        .iter()
        .find(|asset| asset.name == name)
        .map(|asset| asset.answer.clone())
}

/// Whether a file is served as `name`.
pub(super) fn exists(name: &str) -> bool {
    ASSETS.iter().any(|asset| asset.name == name)
}

/// Returns the first 64 bits of the SHA-256 of `parts`, in hexadecimal.
pub(super) fn digest(parts: &[&[u8]]) -> String {
    let mut context = Context::new(&SHA256);
    for part in parts {
        context.update(part);
    }
    let first = context
        .finish()
        .as_ref()
        .iter()
        .take(8)
        .fold(0_u64, |first, byte| (first << 8) | u64::from(*byte));
    format!("{first:016x}")
}

/// The `ETag` is weak because the gzipped and the plain encoding share it.
fn cached(response: Response, hash: &str, cache_control: &str) -> Response {
    response
        .with_header(ETAG, &format!("W/\"{hash}\""))
        .with_header(CACHE_CONTROL, cache_control)
        .with_header(VARY, "Accept-Encoding")
        .with_header(X_CONTENT_TYPE_OPTIONS, "nosniff")
}
