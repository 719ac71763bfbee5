//! Creates the security document once per cluster, from the YAML files and the initial admin
//! password, or with a generated password.
//!
//! Any node with security enabled may propose it, and the first proposal wins. It is therefore also
//! created when security is enabled node by node.

use super::transfer;
use crate::Services;
use std::io::{IsTerminal as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::user::{self, write_secret};
use tandem_common::env::{clock, fs};
use tandem_common::settings::catalogue::{
    DATA_PATH, INITIAL_ADMIN_PASSWORD_FILE, SECURITY_DISABLED,
};
use tandem_common::{Action, Context, Error, Result, Settings, Subject, blocking, log};
use tandem_config::Config;
use tandem_security::authentication::config::{SignInConfig, default_config};
use tandem_security::authentication::{Authenticator, Seed, passwords};
use tandem_security::authorization::builtin_role_mappings;
use tandem_security::{audit, files};
use tandem_state::command::Command;
use tandem_state::command::security::SecurityCommand;
use tandem_state::security::tenancy::{self, Tenancy};
use tandem_state::security::{Flags, InternalUser, SecurityDocument};

/// The first user.
pub(super) const ADMIN: &str = tandem_state::standby::OWN_ADMINISTRATOR;
/// The role that gives the first user the admin level of the security API.
pub(super) const ADMIN_LEVEL_ROLE: &str = "security_rest_api_full_access";
/// The folder of the YAML files, in the configuration folder.
const FILES_FOLDER: &str = "opensearch-security";
/// A marker file in the data directory, written once the node has seen the document. From then on,
/// invalid files or passwords cannot fail a start.
const SEEN: &str = "security/initialized";
const VARIABLES: [&str; 2] = [
    "TANDEM_INITIAL_ADMIN_PASSWORD",
    "OPENSEARCH_INITIAL_ADMIN_PASSWORD",
];
/// How long a node that would generate the password first waits for another node's proposal: on the
/// cluster manager, then on other nodes.
const MANAGER_WAIT: Duration = Duration::from_secs(1);
const OTHER_WAIT: Duration = Duration::from_secs(5);
const RETRY_PAUSE: Duration = Duration::from_secs(1);
const ACTION: Action = Action("internal:security/initialize");

/// Creates the authenticator of a node. With security on, it also makes the data directory private
/// and prepares the initial document.
///
/// # Errors
/// The first password is weak, or a YAML file is invalid.
pub async fn open(config: &Config) -> Result<Authenticator> {
    let settings = config.settings();
    let folder = config.folder();
    let authenticator = Authenticator::new(&settings, &folder);
    if SECURITY_DISABLED.get(&settings) {
        return Ok(authenticator);
    }
    passwords::rule(&settings)?;
    let prepare = move || {
        let data = data_path(&settings);
        fs::create_folders(&data.join("security"))?;
        if let Err(error) = make_private(&data) {
            log::warn!(%error, "the data directory could not be closed to other users");
        }
        if fs::exists(&data.join(SEEN)) {
            Ok(None)
        } else {
            seed(&settings, &folder).map(Some)
        }
    };
    let seed = blocking::run(prepare).await?;
    *authenticator.seed.lock() = seed;
    Ok(authenticator)
}

/// Closes the data directory to other users, because the Raft log holds the hashes and keys. If it
/// belongs to another user, as a volume of Kubernetes does, its folders are closed instead.
fn make_private(data: &Path) -> std::io::Result<()> {
    user::set_mode(data, 0o700).or_else(|_| {
        ["raft", "security", "indices", "dropped", "tasks"]
            .into_iter()
            .try_for_each(|name| {
                fs::create_folders(&data.join(name))?;
                user::set_mode(&data.join(name), 0o700)
            })
    })
}

/// Returns once the cluster has a security document.
pub(super) async fn run(services: &Services) {
    let mut seed = services.authenticator.seed.lock().take();
    let is_alone = services.cluster.state().nodes.len() == 1;
    if !is_alone && !seed.as_ref().is_some_and(|seed| seed.is_given) {
        let wait = Context::with_timeout(
            Subject::Node,
            ACTION,
            if services.cluster.is_manager() {
                MANAGER_WAIT
            } else {
                OTHER_WAIT
            },
        );
        services
            .cluster
            .wait_until(&wait, |state| state.security.is_some())
            .await;
    }
    let document = loop {
        match propose(services, &mut seed).await {
            Ok(Some(document)) => break document,
            Ok(None) => {}
            Err(error) => log::warn!(%error, "the security configuration was not created yet"),
        }
        clock::sleep(RETRY_PAUSE).await;
    };
    let settings = Arc::clone(&services.settings);
    let folder = services.authenticator.folder().to_owned();
    if let Err(error) = blocking::run(move || finish(&settings, &folder, &document, seed)).await {
        log::warn!(%error, "the security files of this node were not checked");
    }
}

async fn propose(
    services: &Services,
    slot: &mut Option<Seed>,
) -> Result<Option<Arc<SecurityDocument>>> {
    let context = Context::background(ACTION);
    let known = services.cluster.state().security.clone();
    if known.is_some() {
        return Ok(known);
    }
    if let Some(document) = services
        .cluster
        .read_index(&context)
        .await?
        .security
        .clone()
    {
        return Ok(Some(document));
    }
    let settings = Arc::clone(&services.settings);
    let folder = services.authenticator.folder().to_owned();
    let file = data_path(&settings).join(tandem_tls::PASSWORD_FILE);
    let seed = match slot.take() {
        Some(seed) => seed,
        None => blocking::run(move || seed(&settings, &folder)).await?,
    };
    let seed = slot.insert(seed);
    // Write the file first, so that a crash cannot leave a cluster with an unknown password.
    if let Some(password) = seed.generated_password.clone() {
        blocking::run(move || Ok(write_secret(&file, format!("{password}\n").as_bytes())?)).await?;
    }
    let mut first = seed.document.clone();
    // As in OpenSearch, a new cluster has tenants unless its files say otherwise.
    if Tenancy::of(&first.config).written() != Some(false) {
        tenancy::switch_on(&mut first.config);
    } else {
        tenancy::switch_off(&mut first.config);
    }
    let command = Command::Security(Box::new(SecurityCommand::Initialize(Box::new(first))));
    Ok(services
        .cluster
        .submit(&context, command)
        .await?
        .security
        .clone())
}

/// Tells of the password if this node's proposal won. Otherwise warns about the security files that
/// differ from the cluster's configuration.
fn finish(
    settings: &Settings,
    folder: &Path,
    document: &SecurityDocument,
    seed: Option<Seed>,
) -> Result<()> {
    let data = data_path(settings);
    let file = data.join(tandem_tls::PASSWORD_FILE);
    let has_won = seed
        .as_ref()
        .is_some_and(|seed| seed.document.salt == document.salt);
    match seed.and_then(|seed| seed.generated_password) {
        Some(password) if has_won => {
            // Under systemd or Docker, standard output is the log, which is kept and shipped.
            let text = if std::io::stdout().is_terminal() {
                format!(
                    "\n  The password of the user {ADMIN} is {password}\n  It is shown only now, and kept in {}\n\n",
                    file.display()
                )
            } else {
                format!(
                    "\n  The password of the user {ADMIN} is in {}\n\n",
                    file.display()
                )
            };
            let _ = std::io::stdout().lock().write_all(text.as_bytes());
        }
        Some(_) => fs::remove_file_if_exists(&file)?,
        None => {}
    }
    if !fs::exists(&data.join(SEEN)) {
        fs::write_durably(&data.join(SEEN), b"")?;
    }
    if has_won {
        log::info!(
            users = document.users.len(),
            "security configuration created"
        );
        return Ok(());
    }
    let mut merged = document.clone();
    transfer::merge(
        &mut merged,
        settings,
        &files::read_folder(&folder.join(FILES_FOLDER))?,
    )
    .map_err(invalid)?;
    // Ignore hashes: a password is rehashed at the first sign-in.
    for (name, entry) in &mut merged.users {
        entry.hash = document
            .users
            .get(name)
            .map(|stored| stored.hash.clone())
            .unwrap_or_default();
    }
    let mut types: Vec<&str> = document
        .changes_to(&merged)
        .iter()
        .map(|change| change.target().0)
        .collect();
    types.dedup();
    if !types.is_empty() {
        log::warn!(types = %types.join(","), "security files differ from the cluster's configuration; `tandem security import` applies them");
    }
    Ok(())
}

fn seed(settings: &Settings, folder: &Path) -> Result<Seed> {
    let contents = files::read_folder(&folder.join(FILES_FOLDER))?;
    let mut document = SecurityDocument {
        config: default_config(),
        audit: audit::default_config(),
        salt: passwords::random_text(12),
        ..SecurityDocument::default()
    };
    let has_own_mappings = contents.contains_key("rolesmapping");
    if !has_own_mappings {
        document.role_mappings = builtin_role_mappings();
    }
    for note in transfer::merge(&mut document, settings, &contents).map_err(invalid)? {
        log::warn!(%note, "a security file is not used as written");
    }
    // A node that only joins reads the files too, and must start with a domain that its cluster has
    // had for long.
    for (name, remedy) in SignInConfig::parse(&document.config, Path::new("")).loose_domains() {
        log::warn!(domain = name, %remedy, "a new cluster disables a sign-in domain of config.yml");
        document.config["authc"][name.as_str()]["http_enabled"] = false.into();
    }
    let given = given_password(settings)?;
    let mut seed = Seed {
        document,
        generated_password: None,
        is_given: given.is_some() || !contents.is_empty(),
    };
    let is_named = contents
        .get("internalusers")
        .is_some_and(|users| users.get(ADMIN).is_some());
    if seed.document.users.contains_key(ADMIN) {
        if given.is_some() {
            log::info!(
                "the first password is not used, because internal_users.yml has one for admin"
            );
        }
    } else if given.is_some() || is_named || seed.document.users.is_empty() {
        let password = given.unwrap_or_else(|| {
            seed.generated_password
                .insert(passwords::generate())
                .clone()
        });
        let roles = [ADMIN_LEVEL_ROLE]
            .into_iter()
            .chain(has_own_mappings.then_some("all_access"));
        let admin = InternalUser {
            hash: passwords::hash(&password)?,
            backend_roles: vec![ADMIN.to_owned()],
            roles: roles.map(str::to_owned).collect(),
            description: Some("The first user".into()),
            flags: Flags {
                reserved: true,
                hidden: false,
            },
            ..InternalUser::default()
        };
        seed.document.users.insert(ADMIN.to_owned(), admin);
    }
    Ok(seed)
}

/// Returns the first password from the environment or from a file, if there is one.
///
/// # Errors
/// The file cannot be read, or the password is too weak.
pub fn given_password(settings: &Settings) -> Result<Option<String>> {
    let variable = |name: String| {
        std::env::var(&name)
            .ok()
            .filter(|value| !value.is_empty())
            .map(|value| (value, name))
    };
    let file = VARIABLES
        .iter()
        .find_map(|name| variable(format!("{name}_FILE")))
        .map(|(path, _)| path);
    let file = INITIAL_ADMIN_PASSWORD_FILE
        .explicit(settings)
        .or(file)
        .filter(|path| !path.is_empty())
        .map(PathBuf::from);
    let kept =
        Some(data_path(settings).join(tandem_tls::PASSWORD_FILE)).filter(|path| fs::exists(path));
    let (password, origin) = match (
        VARIABLES
            .iter()
            .find_map(|name| variable((*name).to_owned())),
        file.or(kept),
    ) {
        (Some(given), _) => given,
        (None, Some(path)) => {
            let text = String::from_utf8_lossy(&fs::read(&path)?).into_owned();
            (
                text.trim_start_matches('\u{feff}')
                    .trim_end_matches(['\r', '\n'])
                    .to_owned(),
                path.display().to_string(),
            )
        }
        (None, None) => return Ok(None),
    };
    passwords::check_new(settings, ADMIN, &password).map_err(|why| Error::Settings {
        reason: format!(
            "the first password of {ADMIN} in {origin} is refused: {why}. Use 12 or more characters, or 8 or more with three of lower \
             case, upper case, digits and signs, and no common word; or give none, and one is generated"
        ),
    })?;
    Ok(Some(password))
}

pub(super) fn data_path(settings: &Settings) -> PathBuf {
    PathBuf::from(DATA_PATH.get(settings))
}

fn invalid(refusal: super::Refusal) -> Error {
    Error::Settings {
        reason: format!("the files in {FILES_FOLDER} are invalid: {refusal}"),
    }
}
