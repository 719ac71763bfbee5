//! `console:saved_objects/*`: the requests and searches that users of the console save.
//!
//! All objects of one owner and kind are one document of a hidden index. A change rewrites that
//! document with compare-and-set, which makes the limits exact and needs no refresh. The node reads
//! and writes the index on the owner's behalf, so a user needs no permission.

use super::admin::create_index::NewIndex;
use super::read::get::{self, GetRequest};
use super::write::single::{self, SingleWriteRequest};
use super::write::versioning::Versioning;
use super::write::{DocumentAction, DocumentWrite};
use super::{RefreshPolicy, Services};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::digest::{SHA256, digest};
use serde_json::{Map, Value, json};
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::security::{User, UserKind};
use tandem_common::{Backoff, Context, Error, Result, Subject, retry};
use tandem_state::command::Command;
use tandem_state::standby::SAVED_OBJECTS_INDEX;
use tandem_state::{ClusterState, Layers, resolve};

/// The kinds of object.
const KINDS: [&str; 2] = ["request", "search"];
/// The maximum number of objects of one owner and kind.
const OBJECTS_MAX: usize = 200;
/// The largest object, in bytes of JSON.
pub const OBJECT_BYTES_MAX: usize = 128 << 10;
/// The maximum total size of the objects of one owner and kind, in bytes of JSON.
const COLLECTION_BYTES_MAX: usize = 1 << 20;
/// The deepest nesting of an object. It is far below the parser's limit, so that whatever is stored
/// can be read again.
const DEPTH_MAX: usize = 32;
const NAME_CHARS_MAX: usize = 200;
/// The pause before a change is retried after a version conflict, and its maximum jitter.
const RETRY_PAUSE: Duration = Duration::from_millis(1);
const RETRY_SPREAD: Duration = Duration::from_millis(50);

/// What a put does if the name is taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IfExists {
    /// It replaces the object.
    Replace,
    /// It fails with 409.
    Refuse,
}

/// The objects of one owner and kind, by name. Each is `{"name", "updated_at_millis", "content"}`.
type Objects = Map<String, Value>;

/// Returns the caller's objects of a kind, sorted by name.
///
/// # Errors
/// An unknown kind, or the index is unavailable.
#[tandem_common::boxed]
pub async fn list(services: &Services, context: &Context, kind: &str) -> Result<Vec<Value>> {
    let (mut objects, _) = Collection::of(services, context, kind)?.read().await?;
    objects.sort_keys();
    Ok(objects.into_values().collect())
}

/// Returns one of the caller's objects.
///
/// # Errors
/// As [`list`], and `resource_not_found_exception`.
#[tandem_common::boxed]
pub async fn get(services: &Services, context: &Context, kind: &str, name: &str) -> Result<Value> {
    let (mut objects, _) = Collection::of(services, context, kind)?.read().await?;
    objects.remove(name).ok_or_else(|| not_found(kind, name))
}

/// Saves an object. Returns whether it is new.
///
/// # Errors
/// An invalid name or content, a limit, or a name that is taken.
#[tandem_common::boxed]
pub async fn put(
    services: &Services,
    context: &Context,
    kind: &str,
    name: &str,
    content: Value,
    if_exists: IfExists,
) -> Result<bool> {
    let collection = Collection::of(services, context, kind)?;
    validate(name, &content)?;
    services
        .cluster
        .state()
        .refuse_on_standby("saved objects")?;
    create_index(&services.cluster, &collection.context).await?;
    let object =
        json!({"name": name, "updated_at_millis": clock::wall_millis(), "content": content});
    let insert = |objects: &mut Objects| {
        let is_new = objects.insert(name.to_owned(), object.clone()).is_none();
        if !is_new && if_exists == IfExists::Refuse {
            return Err(Error::named(
                "resource_already_exists_exception",
                409,
                format!("saved {kind} [{name}] already exists"),
            ));
        }
        check_limits(kind, objects).map(|()| is_new)
    };
    collection.change(&insert).await
}

/// Deletes one of the caller's objects.
///
/// # Errors
/// As [`get()`].
#[tandem_common::boxed]
pub async fn delete(services: &Services, context: &Context, kind: &str, name: &str) -> Result<()> {
    services
        .cluster
        .state()
        .refuse_on_standby("saved objects")?;
    let remove = |objects: &mut Objects| {
        objects
            .remove(name)
            .map(|_| true)
            .ok_or_else(|| not_found(kind, name))
    };
    Collection::of(services, context, kind)?
        .change(&remove)
        .await
        .map(|_| ())
}

/// The document that holds the objects of one owner and kind.
struct Collection<'a> {
    services: &'a Services,
    /// The request's context, with the node as its subject.
    context: Context,
    owner: String,
    id: String,
}

impl<'a> Collection<'a> {
    fn of(services: &'a Services, context: &Context, kind: &str) -> Result<Self> {
        if !KINDS.contains(&kind) {
            return Err(Error::illegal_argument(format!(
                "unknown kind of saved object [{kind}], expected one of [{}]",
                KINDS.join(", ")
            )));
        }
        let owner = owner(&services.cluster.state(), &context.subject)?;
        // A user name may be longer than an id.
        let id = format!(
            "{kind}-{}",
            URL_SAFE_NO_PAD.encode(digest(&SHA256, owner.as_bytes()))
        );
        Ok(Self {
            services,
            context: Context {
                subject: Subject::Node,
                ..context.clone()
            },
            owner,
            id,
        })
    }

    /// Returns the objects, and the condition under which they may be replaced; `None` if there is
    /// no document yet.
    async fn read(&self) -> Result<(Objects, Option<Versioning>)> {
        if !self
            .services
            .cluster
            .state()
            .indices
            .contains_key(SAVED_OBJECTS_INDEX)
        {
            return Ok((Objects::new(), None));
        }
        let request = GetRequest {
            index: SAVED_OBJECTS_INDEX.to_owned(),
            id: self.id.clone(),
            routing: None,
            realtime: true,
            linearizable: false,
            refresh: false,
            version: None,
            preference: None,
            source_filter: None,
            stored_fields: None,
        };
        let Some(found) = get::execute(self.services, &self.context, request)
            .await?
            .found
        else {
            return Ok((Objects::new(), None));
        };
        let source = tandem_common::json::parse(found.source.as_deref().unwrap_or_default())?;
        let named = |object: &Value| Some((object["name"].as_str()?.to_owned(), object.clone()));
        let objects = source["objects"]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(named)
            .collect();
        let if_primary_term = i64::try_from(found.primary_term.0).ok();
        Ok((
            objects,
            Some(Versioning {
                if_seq_no: Some(found.seq_no.0),
                if_primary_term,
                ..Versioning::default()
            }),
        ))
    }

    /// Applies `edit` and writes the result. Starts again if the document has changed meanwhile,
    /// until the request's deadline.
    async fn change(&self, edit: &(dyn Fn(&mut Objects) -> Result<bool> + Sync)) -> Result<bool> {
        let attempt = || async {
            let (mut objects, unchanged) = self.read().await?;
            let outcome = edit(&mut objects)?;
            self.write(objects, unchanged).await.map(|()| outcome)
        };
        let should_retry = |error: &Error| {
            matches!(error, Error::VersionConflict { .. }) && !self.context.remaining().is_zero()
        };
        retry(
            Backoff::new(RETRY_PAUSE, RETRY_PAUSE, RETRY_SPREAD),
            attempt,
            should_retry,
        )
        .await
    }

    async fn write(&self, objects: Objects, unchanged: Option<Versioning>) -> Result<()> {
        let objects: Vec<Value> = objects.into_values().collect();
        let source =
            tandem_common::json::to_bytes(&json!({"owner": self.owner, "objects": objects}))?;
        let write = DocumentWrite {
            index: SAVED_OBJECTS_INDEX.to_owned(),
            id: Some(self.id.clone()),
            action: if unchanged.is_some() {
                DocumentAction::Index { source }
            } else {
                DocumentAction::Create { source }
            },
            routing: None,
            versioning: unchanged.unwrap_or_default(),
            require_alias: false,
            pipeline: Some("_none".to_owned()),
        };
        let request = SingleWriteRequest {
            write,
            refresh: RefreshPolicy::None,
            wait_for_active_shards: None,
        };
        single::execute(self.services, &self.context, request)
            .await
            .map(|_| ())
    }
}

/// Returns the owner key. The prefixes keep a user from impersonating a token or a certificate of
/// the same name.
fn owner(state: &ClusterState, subject: &Subject) -> Result<String> {
    match subject {
        Subject::Everyone => Ok("everyone".to_owned()),
        Subject::User(user) => Ok(match &user.kind {
            UserKind::Mapped | UserKind::Injected => match generation(state, user) {
                0 => format!("user:{}", user.name),
                number => format!("user-{number}:{}", user.name),
            },
            UserKind::Admin => format!("certificate:{}", user.name),
            UserKind::Token(id) => format!("token:{id}"),
        }),
        Subject::Node | Subject::RemoteCluster { .. } => Err(Error::illegal_argument(
            "only a client can have saved objects",
        )),
    }
}

/// Tells an internal user from the deleted ones that had its name.
fn generation(state: &ClusterState, user: &User) -> u64 {
    match (&user.account, &state.security) {
        (Some(_), Some(document)) => document.generation_of(&user.name),
        _ => 0,
    }
}

/// Creates the index unless it exists. No template applies to it, since one could give it aliases
/// or a pipeline.
async fn create_index(cluster: &ClusterService, context: &Context) -> Result<()> {
    let state = cluster.state();
    if state.indices.contains_key(SAVED_OBJECTS_INDEX) {
        return Ok(());
    }
    if state.data_nodes() == 0 {
        return Err(Error::illegal_argument(
            "objects cannot be saved in a cluster without a data node",
        ));
    }
    resolve::refuse_blocked(SAVED_OBJECTS_INDEX, state.global_blocks())?;
    let body = json!({
        "settings": {"index.hidden": true, "index.number_of_shards": 1, "index.auto_expand_replicas": "0-1"},
        "mappings": {"dynamic": false, "properties": {"owner": {"type": "keyword"}, "objects": {"type": "object", "enabled": false}}},
    });
    let command = NewIndex {
        name: SAVED_OBJECTS_INDEX,
        provided_name: SAVED_OBJECTS_INDEX,
        body: &body,
    }
    .on_layers(Layers::default())?;
    match cluster.submit(context, Command::CreateIndex(command)).await {
        Ok(_) => Ok(()),
        // A concurrent request has created it, which this node may not have applied yet.
        Err(error @ Error::ResourceAlreadyExists { .. }) => cluster
            .wait_for(context, |state| {
                state
                    .indices
                    .contains_key(SAVED_OBJECTS_INDEX)
                    .then_some(())
            })
            .await
            .ok_or(error),
        Err(error) => Err(error),
    }
}

fn validate(name: &str, content: &Value) -> Result<()> {
    // Browsers resolve `.` and `..` in a path, even if they are percent-encoded.
    let is_valid = !matches!(name.trim(), "" | "." | "..")
        && name.chars().count() <= NAME_CHARS_MAX
        && !name.contains(char::is_control);
    if !is_valid {
        return Err(Error::illegal_argument(format!(
            "the name of a saved object must have 1 to {NAME_CHARS_MAX} characters, none of them a control character, and must not be \
             blank, [.] or [..]"
        )));
    }
    if !content.is_object() || is_deeper(content, DEPTH_MAX) {
        return Err(Error::illegal_argument(format!(
            "a saved object must be a JSON object of at most {DEPTH_MAX} levels"
        )));
    }
    Ok(())
}

fn is_deeper(value: &Value, levels: usize) -> bool {
    match value {
        Value::Array(items) => levels == 0 || items.iter().any(|item| is_deeper(item, levels - 1)),
        Value::Object(fields) => {
            levels == 0 || fields.values().any(|field| is_deeper(field, levels - 1))
        }
        _ => false,
    }
}

fn check_limits(kind: &str, objects: &Objects) -> Result<()> {
    let limit = if objects.len() > OBJECTS_MAX {
        format!("{OBJECTS_MAX} objects")
    } else if objects
        .values()
        .map(|object| object.to_string().len())
        .sum::<usize>()
        > COLLECTION_BYTES_MAX
    {
        format!("{COLLECTION_BYTES_MAX} bytes")
    } else {
        return Ok(());
    };
    Err(Error::illegal_argument(format!(
        "a user may save at most {limit} of the kind [{kind}]; delete some first"
    )))
}

fn not_found(kind: &str, name: &str) -> Error {
    Error::ResourceNotFound {
        reason: format!("saved {kind} [{name}] does not exist"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;
    use tandem_common::security::User;

    #[test]
    fn a_user_cannot_impersonate_a_token_or_a_certificate() {
        let of = |name: &str, kind| {
            owner(
                &ClusterState::default(),
                &Subject::User(Arc::new(User {
                    name: name.into(),
                    kind,
                    ..User::default()
                })),
            )
            .unwrap()
        };
        assert_ne!(
            of("token:a", UserKind::Mapped),
            of("token:a", UserKind::Token("a".into()))
        );
        assert_ne!(of("CN=a", UserKind::Mapped), of("CN=a", UserKind::Admin));
        assert_ne!(
            of("everyone", UserKind::Mapped),
            owner(&ClusterState::default(), &Subject::Everyone).unwrap()
        );
    }

    #[test]
    fn the_number_of_objects_and_their_depth_are_bounded() {
        let objects = |count: usize| {
            (0..count)
                .map(|number| (number.to_string(), json!({})))
                .collect::<Objects>()
        };
        assert!(check_limits("search", &objects(OBJECTS_MAX)).is_ok());
        assert!(check_limits("search", &objects(OBJECTS_MAX + 1)).is_err());
        let nested = |levels: usize| (1..levels).fold(json!({}), |inner, _| json!({"a": inner}));
        assert!(validate("a", &nested(DEPTH_MAX)).is_ok());
        assert!(validate("a", &nested(DEPTH_MAX + 1)).is_err());
    }
}
