//! `community_id`: the Community ID of a network flow, which is the same in both directions.

use super::{Change, change, fail};
use crate::Document;
use crate::config::Config;
use crate::document::{STRING, cannot_cast};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use std::net::IpAddr;
use tandem_common::Result;
use tandem_common::json::Options;
use tandem_script::Value;

const ICMP: u8 = 1;
const ICMP_V6: u8 = 58;
const PROTOCOLS: [(&str, u8); 5] = [
    ("icmp", ICMP),
    ("tcp", 6),
    ("udp", 17),
    ("icmp_v6", ICMP_V6),
    ("sctp", 132),
];
/// The pairs of ICMP request and reply types.
const PAIRS_V4: &[(u16, u16)] = &[(8, 0), (9, 10), (13, 14), (15, 16), (17, 18)];
const PAIRS_V6: &[(u16, u16)] = &[
    (128, 129),
    (130, 131),
    (133, 134),
    (135, 136),
    (139, 140),
    (144, 145),
];

/// The paths of the fields. Those that are not configured are empty.
struct Flow {
    addresses: [String; 2],
    ports: [String; 2],
    protocol_number: String,
    protocol_name: String,
    icmp_type: String,
    icmp_code: String,
    seed: u16,
    ignore_missing: bool,
}

pub(super) fn build(config: &mut Config<'_>) -> Result<Change> {
    let flow = Flow {
        addresses: [
            config.text("source_ip_field")?,
            config.text("destination_ip_field")?,
        ],
        ports: [
            config.text_or("source_port_field", "")?,
            config.text_or("destination_port_field", "")?,
        ],
        protocol_number: config.text_or("iana_protocol_number_field", "")?,
        protocol_name: config.text_or("protocol_field", "")?,
        icmp_type: config.text_or("icmp_type_field", "")?,
        icmp_code: config.text_or("icmp_code_field", "")?,
        seed: u16::try_from(config.int("seed")?.unwrap_or(0))
            .map_err(|_| config.refuse("seed", "seed must be between 0 and 65535"))?,
        ignore_missing: config.flag("ignore_missing")?,
    };
    let target = config.text_or("target_field", "community_id")?;
    change(move |document| {
        flow.id(document)?
            .map_or(Ok(()), |id| document.set(&target, id.into()))
    })
}

/// Unwraps a value, or returns early with the result of [`Flow::missing`].
macro_rules! present {
    ($flow:ident, $value:expr, $($reason:tt)*) => {
        match $value {
            Some(value) => value,
            None => return $flow.missing(format!($($reason)*)),
        }
    };
}

impl Flow {
    fn id(&self, document: &Document) -> Result<Option<String>> {
        let Some(protocol) = self.protocol(document)? else {
            return Ok(None);
        };
        let Some(source) = self.address(document, &self.addresses[0])? else {
            return Ok(None);
        };
        let Some(destination) = self.address(document, &self.addresses[1])? else {
            return Ok(None);
        };
        if source.len() != destination.len() {
            return fail("source ip and destination ip must have same format".to_owned());
        }
        let ports = if protocol == ICMP || protocol == ICMP_V6 {
            self.icmp(document, protocol)?
        } else {
            self.ports(document)?
        };
        let Some(([source_port, destination_port], is_two_way)) = ports else {
            return Ok(None);
        };
        let mut ends = [(source, source_port), (destination, destination_port)];
        if is_two_way {
            ends.sort();
        }
        let [(first, first_port), (second, second_port)] = ends;
        let seed = self.seed.to_be_bytes();
        let ports = [first_port.to_be_bytes(), second_port.to_be_bytes()].concat();
        let bytes = [seed.to_vec(), first, second, vec![protocol, 0], ports].concat();
        Ok(Some(format!(
            "1:{}",
            BASE64_STANDARD.encode(sha1_smol::Sha1::from(bytes).digest().bytes())
        )))
    }

    fn missing<T>(&self, reason: String) -> Result<Option<T>> {
        if self.ignore_missing {
            Ok(None)
        } else {
            fail(reason)
        }
    }

    fn protocol(&self, document: &Document) -> Result<Option<u8>> {
        if let Some(number) = integer(document, &self.protocol_number)? {
            let known = PROTOCOLS
                .iter()
                .map(|(_, known)| *known)
                .find(|known| i32::from(*known) == number);
            return if known.is_some() {
                Ok(known)
            } else {
                fail(format!("unsupported iana protocol number [{number}]"))
            };
        }
        let by_number = &self.protocol_number;
        let by_name = &self.protocol_name;
        let name = present!(
            self,
            text(document, by_name)?,
            "cannot resolve protocol by neither iana protocol number field [{}] nor protocol name field [{}]",
            by_number,
            by_name
        );
        let known = PROTOCOLS
            .iter()
            .find(|(known, _)| known.eq_ignore_ascii_case(&name))
            .map(|(_, number)| *number);
        if known.is_some() {
            Ok(known)
        } else {
            fail(format!("unsupported protocol [{name}]"))
        }
    }

    fn address(&self, document: &Document, path: &str) -> Result<Option<Vec<u8>>> {
        let found = present!(
            self,
            text(document, path)?,
            "ip address in the field [{}] is null or empty",
            path
        );
        match found
            .parse::<IpAddr>()
            .map(|address| address.to_canonical())
        {
            Ok(IpAddr::V4(address)) => Ok(Some(address.octets().to_vec())),
            Ok(IpAddr::V6(address)) => Ok(Some(address.octets().to_vec())),
            Err(_) => fail(format!(
                "ip address [{found}] in the field [{path}] is not a valid ipv4/ipv6 address"
            )),
        }
    }

    /// Returns the ports, and `true` because the flow is bidirectional.
    fn ports(&self, document: &Document) -> Result<Option<([u16; 2], bool)>> {
        let mut ports = [0; 2];
        let both = "both source port and destination port";
        for (port, path) in ports.iter_mut().zip(&self.ports) {
            let number = present!(
                self,
                integer(document, path)?,
                "{} cannot be null, but port in the field path [{}] is null",
                both,
                path
            );
            let Ok(number) = u16::try_from(number) else {
                return fail(format!(
                    "{both} must be between 0 and 65535, but port in the field path [{path}] is [{number}]"
                ));
            };
            *port = number;
        }
        Ok(Some((ports, true)))
    }

    /// Returns the ICMP type and its counterpart, or the type and the code for a one-way message.
    /// The flag is whether it is bidirectional.
    fn icmp(&self, document: &Document, protocol: u8) -> Result<Option<([u16; 2], bool)>> {
        let kind = present!(
            self,
            integer(document, &self.icmp_type)?,
            "icmp message type cannot be null"
        );
        let Ok(kind) = u8::try_from(kind).map(u16::from) else {
            return fail(format!("invalid icmp message type [{kind}]"));
        };
        let pairs = if protocol == ICMP { PAIRS_V4 } else { PAIRS_V6 };
        if let Some((a, b)) = pairs.iter().find(|(a, b)| *a == kind || *b == kind) {
            return Ok(Some(([kind, a + b - kind], true)));
        }
        let code = present!(
            self,
            integer(document, &self.icmp_code)?,
            "icmp message code cannot be null"
        );
        let Ok(code) = u8::try_from(code).map(u16::from) else {
            return fail(format!("invalid icmp message code [{code}]"));
        };
        Ok(Some(([kind, code], false)))
    }
}

fn integer(document: &Document, path: &str) -> Result<Option<i32>> {
    match document.find(path).unwrap_or_default() {
        Value::Null => Ok(None),
        Value::Int(number) => Ok(Some(number)),
        other => Err(cannot_cast(path, &other, "java.lang.Integer")),
    }
}

fn text(document: &Document, path: &str) -> Result<Option<String>> {
    match document.find(path).unwrap_or_default() {
        Value::Null => Ok(None),
        Value::Text(text) => Ok((!text.is_empty()).then(|| text.to_string())),
        other => Err(cannot_cast(path, &other, STRING)),
    }
}
