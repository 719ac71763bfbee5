//! Distinguished names, as RFC 2253 writes them.

/// Splits a name into its attributes, with lowercase types and unescaped values.
fn attributes(dn: &str) -> Vec<(String, String)> {
    let mut parts = Vec::new();
    let mut part = Vec::new();
    let mut bytes = dn.bytes().peekable();
    let hex = |byte: u8| {
        char::from(byte)
            .to_digit(16)
            .and_then(|digit| u8::try_from(digit).ok())
    };
    while let Some(byte) = bytes.next() {
        match byte {
            b',' | b'+' => parts.push(std::mem::take(&mut part)),
            b'\\' => {
                let Some(escaped) = bytes.next() else { break };
                match (hex(escaped), bytes.peek().copied().and_then(hex)) {
                    (Some(high), Some(low)) => {
                        bytes.next();
                        part.push(high * 16 + low);
                    }
                    _ => part.push(escaped),
                }
            }
            _ => part.push(byte),
        }
    }
    parts.push(part);
    let split = |part: &Vec<u8>| {
        let part = String::from_utf8_lossy(part);
        let (kind, value) = part.split_once('=').unwrap_or(("", &*part));
        (kind.trim().to_ascii_lowercase(), value.trim().to_owned())
    };
    parts.iter().map(split).collect()
}

/// Returns the values of one type of attribute, such as `cn`.
pub(super) fn values(dn: &str, kind: &str) -> Vec<String> {
    attributes(dn)
        .into_iter()
        .filter(|(other, _)| other.eq_ignore_ascii_case(kind))
        .map(|(_, value)| value)
        .collect()
}

/// Whether `dn` is in `listed`, ignoring case and spaces around its components.
pub(super) fn is_listed(listed: &[String], dn: &str) -> bool {
    if listed.is_empty() || dn.trim().is_empty() {
        return false;
    }
    let ours = attributes(dn);
    listed.iter().map(|other| attributes(other)).any(|theirs| {
        theirs.len() == ours.len()
            && theirs
                .iter()
                .zip(&ours)
                .all(|(one, other)| one.0 == other.0 && one.1.eq_ignore_ascii_case(&other.1))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_escaped_comma_does_not_begin_an_attribute() {
        let admins = ["cn=kirk, OU=client".to_owned()];
        assert!(is_listed(&admins, "CN=Kirk,OU=client"));
        for other in [
            r"CN=kirk\,OU=client",
            "OU=client,CN=kirk",
            "CN=kirk",
            "CN=kirk,OU=client,O=x",
            "",
        ] {
            assert!(!is_listed(&admins, other), "{other}");
        }
        assert_eq!(values(r"CN=Doe\, J\C3\B6rg,OU=a,OU=b", "cn"), ["Doe, Jörg"]);
        assert_eq!(values(r"CN=x\,OU=admin,OU=a,OU=b", "OU"), ["a", "b"]);
    }
}
