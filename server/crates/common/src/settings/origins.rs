//! Settings whose values are web origins. They end up in response headers, so they are parsed
//! strictly.

use super::catalogue::{CONSOLE_CLUSTERS, CONSOLE_DEMO_URL, CORS_ALLOW_ORIGIN};
use super::{SettingValue, split_list};
use crate::error::{Error, Result};
use regex::Regex;

/// The maximum number of URLs in `console.clusters`. All of them go into one response header.
const URLS_MAX: usize = 64;
/// The longest host name in DNS.
const HOST_BYTES_MAX: usize = 253;

/// Returns `url` as a browser writes it in an `Origin` header, or `None` unless it is
/// `http(s)://host[:port]`. A content security policy cannot name an IPv6 address or a host with an
/// underscore, so those are not accepted.
pub fn origin_of(url: &str) -> Option<String> {
    let url = url.trim().to_ascii_lowercase();
    let (scheme, authority) = url.strip_suffix('/').unwrap_or(&url).split_once("://")?;
    let usual_port: u16 = match scheme {
        "http" => 80,
        "https" => 443,
        _ => return None,
    };
    let (host, port) = match authority.split_once(':') {
        Some((host, port)) => (host, port.parse::<u16>().ok().filter(|port| *port > 0)?),
        None => (authority, usual_port),
    };
    let is_label = |label: &str| {
        !label.is_empty()
            && label
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
    };
    if host.len() > HOST_BYTES_MAX || !host.split('.').all(is_label) {
        return None;
    }
    Some(if port == usual_port {
        format!("{scheme}://{host}")
    } else {
        format!("{scheme}://{host}:{port}")
    })
}

/// The value of `http.cors.allow-origin`.
#[derive(Clone, Debug)]
pub enum AllowedOrigins {
    /// `*`.
    Any,
    /// `/regex/`, which must match a whole origin.
    Matching(Regex),
    /// A comma-separated list of origins.
    Listed(Vec<String>),
}

impl AllowedOrigins {
    /// Parses the setting.
    ///
    /// # Errors
    /// An invalid regular expression.
    pub fn parse(text: &str) -> Result<Self> {
        if text == "*" {
            return Ok(Self::Any);
        }
        match text
            .strip_prefix('/')
            .and_then(|rest| rest.strip_suffix('/'))
        {
            Some(pattern) => Regex::new(&format!("^(?:{pattern})$"))
                .map(Self::Matching)
                .map_err(|_| {
                    Error::illegal_argument(format!("Bad regex in [{CORS_ALLOW_ORIGIN}]: [{text}]"))
                }),
            None => Ok(Self::Listed(split_list(text))),
        }
    }

    /// Whether `origin` is allowed.
    pub fn contains(&self, origin: &str) -> bool {
        match self {
            Self::Any => true,
            Self::Matching(pattern) => pattern.is_match(origin),
            Self::Listed(origins) => origins.iter().any(|listed| listed == origin),
        }
    }
}

/// Validates the value if `key` is one of these settings.
pub(super) fn check(key: &str, value: &SettingValue) -> Result<()> {
    if key == CORS_ALLOW_ORIGIN.key {
        AllowedOrigins::parse(value.text().unwrap_or_default())?;
        return Ok(());
    }
    if key != CONSOLE_CLUSTERS.key && key != CONSOLE_DEMO_URL.key {
        return Ok(());
    }
    let urls = value.list().unwrap_or_default();
    let most = if key == CONSOLE_DEMO_URL.key {
        1
    } else {
        URLS_MAX
    };
    if urls.len() > most {
        return Err(Error::illegal_argument(format!(
            "setting [{key}] has [{}] URLs, but takes at most [{most}]",
            urls.len()
        )));
    }
    match urls.iter().find(|url| origin_of(url).is_none()) {
        Some(url) => Err(Error::illegal_argument(format!(
            "Failed to parse value [{url}] for setting [{key}], must be like [https://host:9200], with a host name or an IPv4 address"
        ))),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_origin_is_spelled_as_browsers_spell_it() {
        for (url, origin) in [
            ("HTTP://East-1:9200/", "http://east-1:9200"),
            ("https://a.example:443", "https://a.example"),
        ] {
            assert_eq!(origin_of(url).as_deref(), Some(origin));
        }
    }

    #[test]
    fn nothing_but_an_origin_gets_into_a_header() {
        for url in [
            "*",
            "a:9200",
            "http://",
            "http://*",
            "ws://a",
            "http://a/b",
            "http://u:p@a",
            "http://a:0",
            "http://a; b",
            "http://[::1]",
        ] {
            assert!(
                check(
                    CONSOLE_CLUSTERS.key,
                    &SettingValue::List(vec![url.to_owned()])
                )
                .is_err(),
                "{url}"
            );
        }
        assert!(
            check(
                CONSOLE_CLUSTERS.key,
                &SettingValue::List(vec!["http://a".to_owned(); URLS_MAX + 1])
            )
            .is_err()
        );
        assert!(check(CONSOLE_CLUSTERS.key, &SettingValue::Null).is_ok());
    }

    #[test]
    fn a_pattern_matches_whole_origins() {
        let allowed = AllowedOrigins::parse(r"/https?:\/\/localhost(:[0-9]+)?/").unwrap();
        assert!(
            allowed.contains("http://localhost:3000")
                && !allowed.contains("http://localhost.example")
        );
        assert!(!AllowedOrigins::parse("").unwrap().contains(""));
        assert!(AllowedOrigins::parse("/(/").is_err());
    }
}
