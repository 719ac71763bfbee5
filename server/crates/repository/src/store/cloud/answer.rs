//! Tells the answers of an object store from those of whatever stands in for it, such as a proxy
//! with a maintenance page. Pure.
//!
//! The library takes any XML or HTML for an empty listing, a page without a token for the last one,
//! and any 404 for a missing object.

/// How much of a body is searched for the start of a web page.
const START_BYTES: usize = 256;

/// Whether the query of a request asks for a listing.
pub(super) fn asks_for_listing(query: &str) -> bool {
    query
        .split('&')
        .any(|pair| ["list-type=2", "comp=list"].contains(&pair))
}

/// Whether a body is a web page, which no record is. The content type does not tell: some stores
/// give `text/html` to their own answers.
pub(super) fn is_web_page(body: &[u8]) -> bool {
    let start = String::from_utf8_lossy(&body[..body.len().min(START_BYTES)]).to_ascii_lowercase();
    start
        .trim_start_matches('\u{feff}')
        .trim_start()
        .starts_with('<')
        && (start.contains("<html") || start.contains("<!doctype html"))
}

/// Whether the body of a 404 is the store's own word that there is no such object: that of S3 and
/// Google Cloud Storage, or that of Azure.
pub(super) fn says_no_such_object(body: &str) -> bool {
    element(body, "Code").is_some_and(|code| ["NoSuchKey", "BlobNotFound"].contains(&code.trim()))
}

/// Returns why a body is not a whole page of a listing, if it is not.
pub(super) fn listing_fault(body: &str) -> Option<&'static str> {
    let body = body.trim_start_matches('\u{feff}').trim();
    let mut tags = body
        .split('<')
        .skip(1)
        .filter(|tag| !tag.starts_with(['?', '!']));
    let first = tags.next().unwrap_or_default();
    let root = first
        .split(|letter: char| letter.is_whitespace() || "/>".contains(letter))
        .next()
        .unwrap_or_default();
    let name = root.rsplit(':').next().unwrap_or_default();
    let is_closed =
        body.ends_with(&format!("</{root}>")) || (first.ends_with("/>") && tags.next().is_none());
    if !name.starts_with("List") && name != "EnumerationResults" {
        Some("the answer is not a listing")
    } else if !is_closed {
        Some("the listing is cut short")
    } else if element(body, "IsTruncated")
        .is_some_and(|flag| flag.trim().eq_ignore_ascii_case("true"))
        && element(body, "NextContinuationToken").is_none_or(|token| token.trim().is_empty())
    {
        Some("the listing is truncated, and has no token for its next page")
    } else {
        None
    }
}

/// Returns the text of the first element of this name.
pub(super) fn element<'a>(body: &'a str, name: &str) -> Option<&'a str> {
    Some(
        body.split_once(&format!("<{name}>"))?
            .1
            .split_once(&format!("</{name}>"))?
            .0,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_page_that_leads_on_is_a_listing() {
        let page = |inside: &str| {
            format!(
                "<?xml version='1.0'?>\n<ListBucketResult xmlns='http://s3/'>{inside}</ListBucketResult>\n"
            )
        };
        for (body, is_listing) in [
            (page("<IsTruncated>false</IsTruncated>"), true),
            (page("<IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>"), true),
            ("<ListBucketResult/>".to_owned(), true),
            ("\u{feff}<?xml version='1.0'?><EnumerationResults a='b'><Blobs/><NextMarker/></EnumerationResults>".to_owned(), true),
            (page("<IsTruncated>true</IsTruncated>"), false),
            (page("<IsTruncated>true</IsTruncated><NextContinuationToken></NextContinuationToken>"), false),
            (page("<IsTruncated>true</IsTruncated><NextMarker>of-version-1</NextMarker>"), false),
            ("<ListBucketResult><Name>b</Name>".to_owned(), false),
            ("<ListBucketResult><Name/>".to_owned(), false),
            ("<Error><Code>InternalError</Code></Error>".to_owned(), false),
            ("<p>Back soon</p>".to_owned(), false),
            ("OK".to_owned(), false),
            (String::new(), false),
        ] {
            assert_eq!(listing_fault(&body).is_none(), is_listing, "{body}");
        }
    }

    #[test]
    fn only_the_code_of_a_store_says_that_an_object_is_missing() {
        for code in ["NoSuchKey", "BlobNotFound"] {
            assert!(says_no_such_object(&format!(
                "<?xml version='1.0'?><Error><Code>{code}</Code></Error>"
            )));
        }
        for body in [
            "",
            "404 page not found",
            r#"{"message":"no route"}"#,
            "<Error><Code>NoSuchBucket</Code></Error>",
        ] {
            assert!(!says_no_such_object(body), "{body}");
        }
    }

    #[test]
    fn a_record_is_no_web_page() {
        assert!(is_web_page(b"\n<!DOCTYPE html>") && is_web_page(b"<?xml version='1.0'?><html>"));
        assert!(
            !is_web_page(br#"{"record":"<html>"}"#)
                && !is_web_page(b"<Error/>")
                && !is_web_page(b"")
        );
    }
}
