//! `geoip`: the place or the network of an IP address, from a MaxMind database in the folder
//! `ingest-geoip` of the configuration.
//!
//! A database is looked up when a document needs it, so that a file can be added or replaced while
//! the node runs. While its file hangs, the version in memory stays in use.

use super::{Change, Field, change, fail};
use crate::config::Config;
use maxminddb::Reader;
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::{Map, Value as Json, json};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tandem_analysis::config_file;
use tandem_common::env::clock::{self, Instant};
use tandem_common::env::fs;
use tandem_common::json::Options;
use tandem_common::outside::bounded_fs;
use tandem_common::{Error, Result, budget, log};
use tandem_script::Value;

/// The databases that OpenSearch comes with. Pipelines take them for granted, so they may be named
/// before they are installed.
const USUAL_DATABASES: [&str; 3] = [
    "GeoLite2-City.mmdb",
    "GeoLite2-Country.mmdb",
    "GeoLite2-ASN.mmdb",
];
/// How often the file of a database in use is checked for a new version.
const RELOAD_INTERVAL: Duration = Duration::from_secs(1);

type Database = Reader<Vec<u8>>;
/// The length and the modification time of a file.
type Version = (u64, i64);

static DATABASES: Mutex<BTreeMap<String, Loaded>> = Mutex::new(BTreeMap::new());

struct Loaded {
    database: Arc<Database>,
    /// The version of the file that was last read.
    version: Version,
    checked: Instant,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    City,
    Country,
    Asn,
}

impl Kind {
    /// Reads the type of a database, or the name of a usual one.
    fn of(name: &str) -> Result<Kind> {
        let known = [
            ("-City", Kind::City),
            ("-Country", Kind::Country),
            ("-ASN", Kind::Asn),
        ];
        let kind = known
            .into_iter()
            .find_map(|(word, kind)| name.contains(word).then_some(kind));
        kind.ok_or_else(|| Error::parse(format!("Unsupported database type [{name}]")))
    }

    fn properties(self) -> &'static [&'static str] {
        const PLACE: [&str; 9] = [
            "ip",
            "country_iso_code",
            "country_name",
            "continent_name",
            "region_iso_code",
            "region_name",
            "city_name",
            "timezone",
            "location",
        ];
        match self {
            Kind::City => &PLACE,
            Kind::Country => &PLACE[..4],
            Kind::Asn => &["ip", "asn", "organization_name", "network"],
        }
    }

    fn is_default(self, property: &str) -> bool {
        self == Kind::Asn || !["ip", "timezone"].contains(&property)
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Record {
    city: Place,
    subdivisions: Vec<Place>,
    country: Place,
    continent: Place,
    location: Location,
    autonomous_system_number: Option<u32>,
    autonomous_system_organization: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Place {
    iso_code: Option<String>,
    names: Names,
}

#[derive(Default, Deserialize)]
struct Names {
    en: Option<String>,
}

#[derive(Default, Deserialize)]
struct Location {
    latitude: Option<f64>,
    longitude: Option<f64>,
    time_zone: Option<String>,
}

pub(super) fn build(config: &mut Config<'_>) -> Result<Change> {
    let field = Field::read(config)?;
    let target = config.text_or("target_field", "geoip")?;
    let name = config.text_or("database_file", USUAL_DATABASES[0])?;
    let first_only = config.optional_flag("first_only")?.unwrap_or(true);
    let mut wanted = config.optional_texts("properties")?;
    if config.scripts.is_some() {
        validate(config, &name, wanted.as_deref().unwrap_or_default())?;
    }
    if let Some(wanted) = &mut wanted {
        wanted
            .iter_mut()
            .for_each(|property| property.make_ascii_lowercase());
        wanted.sort_unstable();
        wanted.dedup();
    }
    change(move |document| {
        let Some(value) = field.value(document, "extract geoip information")? else {
            return Ok(());
        };
        let is_list = value.list_length().is_some();
        let addresses = if is_list {
            value.items().unwrap_or_default()
        } else {
            vec![value]
        };
        let database = database(&name)?;
        let mut places = Vec::new();
        for address in &addresses {
            budget::spend(8);
            let place = match address.as_str() {
                Some(address) => look_up(&database, address, wanted.as_deref())?,
                None if is_list => {
                    return fail(format!(
                        "array in field [{}] should only contain strings",
                        field.path
                    ));
                }
                None => {
                    return fail(format!(
                        "field [{}] should contain only string or array of strings",
                        field.path
                    ));
                }
            };
            if !place.is_null() && (first_only || !is_list) {
                return document.set(&target, Value::from_json(&place));
            }
            places.push(place);
        }
        if places.iter().all(Json::is_null) {
            Ok(())
        } else {
            document.set(&target, Value::from_json(&Json::Array(places)))
        }
    })
}

fn validate(config: &Config<'_>, name: &str, wanted: &[String]) -> Result<()> {
    let kind = match database(name) {
        Ok(database) => Kind::of(&database.metadata().database_type),
        Err(_) if USUAL_DATABASES.contains(&name) => Kind::of(name),
        Err(error) => Err(error),
    };
    let valid = kind
        .map_err(|error| config.refuse("database_file", &error.to_string()))?
        .properties();
    wanted
        .iter()
        .find(|property| {
            !valid
                .iter()
                .any(|valid| valid.eq_ignore_ascii_case(property))
        })
        .map_or(Ok(()), |unknown| {
            let valid = valid.join(", ").to_uppercase();
            Err(config.refuse(
                "properties",
                &format!("illegal property value [{unknown}]. valid values are [{valid}]"),
            ))
        })
}

/// Says why the database of a processor with these options cannot be used on this node.
pub(crate) fn missing_database(options: &Json) -> Option<Error> {
    require_database(database_file(options)).err()
}

/// Returns the name of the database of a processor with these options.
pub(crate) fn database_file(options: &Json) -> &str {
    options["database_file"]
        .as_str()
        .unwrap_or(USUAL_DATABASES[0])
}

/// Checks that a database can be used on this node.
pub(crate) fn require_database(name: &str) -> Result<()> {
    database(name)?;
    Ok(())
}

fn database(name: &str) -> Result<Arc<Database>> {
    let mut databases = DATABASES.lock();
    let now = clock::now();
    if let Some(loaded) = databases
        .get(name)
        .filter(|loaded| now < loaded.checked + RELOAD_INTERVAL)
    {
        return Ok(Arc::clone(&loaded.database));
    }
    let known = databases
        .remove(name)
        .map(|loaded| (loaded.database, loaded.version));
    let (database, version) = refreshed(name, known)?;
    databases.insert(
        name.to_owned(),
        Loaded {
            database: Arc::clone(&database),
            version,
            checked: now,
        },
    );
    Ok(database)
}

/// Returns the database that is in its file now, or the `known` one if the file is the same, is
/// damaged or hangs.
fn refreshed(
    name: &str,
    known: Option<(Arc<Database>, Version)>,
) -> Result<(Arc<Database>, Version)> {
    let missing = || {
        fail(format!(
            "database file [{name}] doesn't exist; put it into the folder [ingest-geoip] of each node's configuration"
        ))
    };
    let hangs = |error: std::io::Error| Error::FileHangs {
        reason: format!("database file [{name}] cannot be read: {error}"),
    };
    if !name.ends_with(".mmdb") || name.contains('/') {
        return missing();
    }
    let Some(file) = config_file(&format!("ingest-geoip/{name}")) else {
        return missing();
    };
    let version = match bounded_fs::inspect(&file, |file| {
        Ok((fs::file_len(file)?, fs::modified_millis(file)?))
    }) {
        Ok(version) => version,
        Err(error) if bounded_fs::is_hang(&error) => return known.ok_or_else(|| hangs(error)),
        Err(_) => return missing(),
    };
    if let Some(same) = known.as_ref().filter(|(_, read)| *read == version) {
        return Ok(same.clone());
    }
    // The database belongs to the node, not to the request that needs it first.
    let why = match budget::unstoppable(|| bounded_fs::read(&file).map(Reader::from_source)) {
        Ok(Ok(database)) => return Ok((Arc::new(database), version)),
        Ok(Err(damage)) => damage.to_string(),
        Err(error) if bounded_fs::is_hang(&error) => return known.ok_or_else(|| hangs(error)),
        Err(error) => error.to_string(),
    };
    let Some((previous, _)) = known else {
        return fail(format!("database file [{name}] cannot be read: {why}"));
    };
    log::warn!(name, error = %why, "keeping the previous version of a geoip database");
    Ok((previous, version))
}

/// Returns the wanted properties of an address, or null if the database has none of them.
fn look_up(database: &Database, text: &str, wanted: Option<&[String]>) -> Result<Json> {
    let Ok(address) = text.parse::<IpAddr>().map(|address| address.to_canonical()) else {
        return fail(format!("'{text}' is not an IP string literal."));
    };
    if address.is_ipv6() && database.metadata().ip_version == 4 {
        return Ok(Json::Null);
    }
    let damaged = |error: maxminddb::MaxMindDbError| {
        Error::illegal_argument(format!("the geoip database is damaged: {error}"))
    };
    let kind = Kind::of(&database.metadata().database_type)?;
    let found = database.lookup(address).map_err(damaged)?;
    let Some(record) = found.decode::<Record>().map_err(damaged)? else {
        return Ok(Json::Null);
    };
    let region = record.subdivisions.last();
    let mut place = Map::new();
    let is_wanted = |property: &str| {
        wanted.map_or_else(
            || kind.is_default(property),
            |wanted| wanted.iter().any(|name| name == property),
        )
    };
    for property in kind
        .properties()
        .iter()
        .copied()
        .filter(|property| is_wanted(property))
    {
        let value = match property {
            "ip" => json!(address.to_string()),
            "country_iso_code" => json!(record.country.iso_code),
            "country_name" => json!(record.country.names.en),
            "continent_name" => json!(record.continent.names.en),
            "region_iso_code" => {
                json!(region.and_then(|region| Some(format!(
                    "{}-{}",
                    record.country.iso_code.as_ref()?,
                    region.iso_code.as_ref()?
                ))))
            }
            "region_name" => json!(region.and_then(|region| region.names.en.as_ref())),
            "city_name" => json!(record.city.names.en),
            "timezone" => json!(record.location.time_zone),
            "location" => json!(
                record
                    .location
                    .latitude
                    .zip(record.location.longitude)
                    .map(|(lat, lon)| json!({"lon": lon, "lat": lat}))
            ),
            "asn" => json!(record.autonomous_system_number),
            "organization_name" => json!(record.autonomous_system_organization),
            _ => json!(found.network().map_err(damaged)?.to_string()),
        };
        if !value.is_null() {
            place.insert(property.to_owned(), value);
        }
    }
    Ok(if place.is_empty() {
        Json::Null
    } else {
        Json::Object(place)
    })
}
