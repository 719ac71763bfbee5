//! `indices:data/read/get`: one document by its id.

use super::copies::{self, Preference};
use super::replicated::Unconfirmed;
use super::{permission, shards};
use crate::Services;
use bytes::Bytes;
use serde_json::{Map, Value};
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::{
    Context, Error, IndexUuid, PrimaryTerm, Result, SeqNo, blocking, budget, planted,
};
use tandem_index::stored_document::GetResult;
use tandem_indices::ShardKey;
use tandem_proto::shard as wire;
use tandem_query::{Restriction, SourceFilter, StoredValues};
use tandem_security::access;
use tandem_shard::IndexShard;
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::{ClusterState, IndexMetadata};

/// The permission to get a document.
pub(super) const GET: &str = "indices:data/read/get";

/// How long a realtime get without a known primary waits for a pending operation to be
/// acknowledged.
const UNHEARD_WAIT: Duration = Duration::from_millis(100);
/// How long a get waits for the outcome of the switch of an online reindex.
const SWITCH_TIMEOUT: Duration = Duration::from_secs(1);

/// A get request.
#[derive(Clone, Debug)]
pub struct GetRequest {
    /// Index or alias of one index.
    pub index: String,
    /// The document id.
    pub id: String,
    /// The routing value.
    pub routing: Option<String>,
    /// Whether to see acknowledged writes that are not yet refreshed (the default).
    pub realtime: bool,
    /// Whether to see every write acknowledged before this request, even across a primary failover.
    pub linearizable: bool,
    /// Refresh first.
    pub refresh: bool,
    /// The expected version. A mismatch is a conflict.
    pub version: Option<i64>,
    /// Selects the copy for a non-realtime get.
    pub preference: Option<String>,
    /// The `_source` filter; `None` returns the source unchanged.
    pub source_filter: Option<SourceFilter>,
    /// The stored fields to return. If set, `_source` is returned only when listed here or
    /// requested by `source_filter`.
    pub stored_fields: Option<Vec<String>>,
}

/// A get response.
#[derive(Clone, Debug, PartialEq)]
pub struct GetResponse {
    /// The concrete index.
    pub index: String,
    /// The document id.
    pub id: String,
    /// The document, if it exists.
    pub found: Option<FoundDocument>,
    /// The requested stored fields, by name.
    pub fields: Map<String, Value>,
    /// The fields whose malformed values were ignored.
    pub ignored: Vec<String>,
}

/// A document that was found.
#[derive(Clone, Debug, PartialEq)]
pub struct FoundDocument {
    /// The document version.
    pub version: i64,
    /// The sequence number of the document's last write.
    pub seq_no: SeqNo,
    /// The op term of that write.
    pub primary_term: PrimaryTerm,
    /// Its routing, if it was given.
    pub routing: Option<String>,
    /// The source after filtering; `None` when none was wanted.
    pub source: Option<Bytes>,
}

/// Gets a document.
///
/// # Errors
/// No such index, missing routing, a version conflict. A missing document is not an error.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    request: GetRequest,
) -> Result<GetResponse> {
    read(services, context, GET, request).await
}

/// Gets a document for a user who needs `action` on its index.
#[tandem_common::boxed]
pub(super) async fn read(
    services: &Services,
    context: &Context,
    action: &str,
    request: GetRequest,
) -> Result<GetResponse> {
    if request.id.is_empty() {
        return Err(Error::illegal_argument("Ids can't be empty"));
    }
    if request.linearizable && !request.realtime {
        return Err(Error::illegal_argument(
            "[consistency=linearizable] and [realtime=false] exclude each other",
        ));
    }
    let state = services.cluster.state();
    let index = permitted_index(services, context, action, &request.index)?;
    let restriction = permission::admit(services, context, action, &index).await?;
    resolve::refuse_blocked(&index.name, state.read_blocks(&index))?;
    let mut request = request;
    planted!(RealtimeIgnored, request.realtime = false);
    if let Some(alias) = index.aliases.get(&request.index) {
        request.routing = alias.routing_for(&request.index, request.routing)?;
    }
    if request.routing.is_none() && index.mapping.routing_required() {
        return Err(Error::RoutingMissing {
            index: index.name.clone(),
            id: request.id,
        });
    }
    let number = resolve::shard_of(&index, &request.id, request.routing.as_deref());
    let unconfirmed = Unconfirmed::among(&state, context, std::iter::once((&index, number)));
    let result = match find(
        services,
        context,
        (&index, number),
        &request,
        restriction.as_ref(),
    )
    .await
    {
        Err(error) if error.is(tandem_common::ErrorKind::IndexAltered) => {
            if !services
                .cluster
                .wait_until(context, |state| state.live_index(&index.uuid).is_none())
                .await
            {
                return Err(error);
            }
            return read(services, context, action, request).await;
        }
        found => found?,
    };
    unconfirmed
        .wait(services, context, result.as_ref().map(|found| found.seq_no))
        .await?;
    let Some(result) = result else {
        return Ok(GetResponse {
            index: index.name.clone(),
            id: request.id,
            found: None,
            fields: Map::new(),
            ignored: Vec::new(),
        });
    };
    check_version(&request, &result, &index, number)?;
    let kept = SourceFilter::of_mapping(&index.mapping);
    let names = request.stored_fields.as_deref();
    let fields = match names {
        Some(names) => StoredValues::of_get(
            &index.mapping,
            || services.indices.analyzers_of(&index),
            names,
        )?
        .of_source(&result.source),
        None => Map::new(),
    };
    let source = match &request.source_filter {
        _ if kept.is_off() => None,
        Some(filter) if filter.is_off() => None,
        None if names.is_some_and(|names| names.iter().all(|name| name != "_source")) => None,
        None => Some(kept.apply(&result.source)?),
        Some(filter) => Some(filter.apply(&kept.apply(&result.source)?)?),
    };
    // Under a restriction the list could name a hidden multi-field.
    let ignored = if restriction.is_none() && (source.is_some() || names.is_some()) {
        index.mapping.ignored_in(&result.source)
    } else {
        Vec::new()
    };
    let found = FoundDocument {
        version: result.version,
        seq_no: result.seq_no,
        primary_term: result.op_term,
        routing: result.routing,
        source,
    };
    Ok(GetResponse {
        index: index.name.clone(),
        id: request.id,
        found: Some(found),
        fields,
        ignored,
    })
}

/// Reads the document from the primary for a realtime get, otherwise from any copy.
async fn find(
    services: &Services,
    context: &Context,
    (index, number): (&IndexMetadata, u32),
    request: &GetRequest,
    restriction: Option<&Arc<Restriction>>,
) -> Result<Option<GetResult>> {
    let asked = Preference::parse(request.preference.as_deref())?;
    let preference = match request {
        GetRequest {
            linearizable: true, ..
        } => Preference::Primary { only: true },
        GetRequest { realtime: true, .. } => Preference::Latest,
        _ => asked,
    };
    let key = (index.uuid.clone(), number);
    // A get has no partial result, so retry until the request's deadline.
    let mut copies = copies::CopyIterator::new(
        services,
        context,
        (index, number),
        &preference,
        context.remaining(),
    );
    loop {
        let found = match copies.next().await?.address {
            None => get_local(services, context, &key, request, restriction).await,
            Some(address) => {
                get_remote(
                    &services.cluster,
                    context,
                    &key,
                    &address,
                    request,
                    restriction,
                )
                .await
            }
        };
        match found {
            Ok(found) => return Ok(found),
            Err(error) => copies.missed(error)?,
        }
    }
}

async fn get_local(
    services: &Services,
    context: &Context,
    key: &ShardKey,
    request: &GetRequest,
    restriction: Option<&Arc<Restriction>>,
) -> Result<Option<GetResult>> {
    match (
        get_whole(services, context, key, request).await?,
        restriction,
    ) {
        ((shard, Some(found)), Some(restriction)) => {
            visible_part(
                &services.cluster,
                &shard,
                found,
                &request.id,
                Arc::clone(restriction),
            )
            .await
        }
        ((_, found), _) => Ok(found),
    }
}

/// Returns the part of a document that the user may see. Only a searcher can tell whether a query
/// matches it, so under document-level security a document that is not refreshed yet causes a
/// refresh.
#[tandem_common::boxed]
async fn visible_part(
    cluster: &ClusterService,
    shard: &IndexShard,
    found: GetResult,
    id: &str,
    restriction: Arc<Restriction>,
) -> Result<Option<GetResult>> {
    if restriction.rules.dls.is_empty() {
        return blocking::run(move || match restriction.field_rules()? {
            Some(rules) => Ok(Some(GetResult {
                source: rules.filter_source(&found.source)?,
                ..found
            })),
            None => Ok(Some(found)),
        })
        .await;
    }
    if shard.searcher().checkpoint < found.seq_no {
        shard.refresh().await?;
    }
    let searcher = shards::searcher(&cluster.state(), shard);
    let id = id.to_owned();
    let settings = shards::index_settings(cluster, &searcher.shard.index_uuid)?;
    shard.unless_damaged(
        blocking::run(move || restriction.apply(&searcher, &settings)?.get(&id)).await,
    )
}

/// The copy that was read, and its result.
type Read = (Arc<IndexShard>, Option<GetResult>);

async fn get_whole(
    services: &Services,
    context: &Context,
    key: &ShardKey,
    request: &GetRequest,
) -> Result<Read> {
    let shard = match request.realtime || request.linearizable {
        true => match services.indices.active_primary(key) {
            Ok((shard, _)) => shard,
            Err(_) if !request.linearizable && services.cluster.check_lease().is_err() => {
                return get_without_confirmed_primary(services, context, key, request).await;
            }
            Err(error) if request.linearizable => return Err(error),
            Err(error) => services.indices.primary_without_room(key).ok_or(error)?,
        },
        false => services.indices.serving(context, key).await?,
    };
    if request.linearizable {
        services
            .cluster
            .wait_for_lead(context, &shard.shard_id().index)
            .await?;
        let state = services.cluster.read_index(context).await?;
        let primary_term = state
            .index_by_uuid(&key.0)
            .and_then(|index| index.shards.get(key.1 as usize))
            .map(|shard| shard.primary_term);
        let (_, own) = services.indices.active_primary(key)?;
        // A newer primary would have raised the primary term.
        if primary_term != Some(own) {
            return Err(Error::ShardNotReady {
                reason: format!("[{}][{}] primary shard has moved", key.0, key.1),
            });
        }
    }
    if request.realtime {
        // Other nodes may have seen the switch already, and have acknowledged writes to the new
        // index.
        if services.cluster.state().is_switching(&key.0) {
            services
                .cluster
                .wait_until(&context.within(SWITCH_TIMEOUT), |state| {
                    !state.is_switching(&key.0)
                })
                .await;
        }
        services.cluster.state().refuse_altered(&key.0)?;
    }
    if request.refresh {
        shard.refresh().await?;
    }
    let found = shard
        .get(&request.id, request.realtime, context.deadline)
        .await?;
    if request.linearizable {
        services
            .cluster
            .check_still_holds_lead(&shard.shard_id().index)?;
    }
    Ok((shard, found))
}

/// Reads the document from the local copy while no cluster manager can confirm the primary. If a
/// pending operation is not acknowledged in time, falls back to a non-realtime get, which does not
/// see it.
async fn get_without_confirmed_primary(
    services: &Services,
    context: &Context,
    key: &ShardKey,
    request: &GetRequest,
) -> Result<Read> {
    let shard = services.indices.serving(context, key).await?;
    let found = match shard
        .get(
            &request.id,
            true,
            context.deadline.min(clock::now() + UNHEARD_WAIT),
        )
        .await
    {
        Err(Error::Timeout { .. }) => shard.get(&request.id, false, context.deadline).await,
        found => found,
    };
    Ok((shard, found?))
}

async fn get_remote(
    cluster: &ClusterService,
    context: &Context,
    key: &ShardKey,
    address: &str,
    request: &GetRequest,
    restriction: Option<&Arc<Restriction>>,
) -> Result<Option<GetResult>> {
    let message = wire::GetRequest {
        index_uuid: key.0.to_string(),
        shard: key.1,
        id: request.id.clone(),
        realtime: request.realtime,
        refresh: request.refresh,
        linearizable: request.linearizable,
        restriction: permission::to_wire(restriction)?,
    };
    let calls = cluster.peers().shards(address);
    let response = cluster
        .while_member(address, calls.get(message, context.remaining()))
        .await?;
    budget::adopt(
        response
            .found
            .as_ref()
            .and_then(|found| found.source.as_ref())
            .map_or(0, Bytes::len),
    );
    Ok(response.found.map(|found| GetResult {
        version: found.version,
        seq_no: SeqNo(found.seq_no),
        op_term: PrimaryTerm(found.primary_term),
        routing: found.routing,
        source: found.source.unwrap_or_default(),
    }))
}

/// Handles a get from another node.
///
/// # Errors
/// The copy is not open on this node, or the request needs the primary and the copy is not.
#[tandem_common::boxed]
pub async fn answer(
    services: &Services,
    context: &Context,
    request: wire::GetRequest,
) -> Result<wire::GetResponse> {
    let asked = GetRequest {
        index: String::new(),
        id: request.id,
        routing: None,
        realtime: request.realtime,
        linearizable: request.linearizable,
        refresh: request.refresh,
        version: None,
        preference: None,
        source_filter: None,
        stored_fields: None,
    };
    let restriction = permission::from_wire(&request.restriction)?;
    let found = get_local(
        services,
        context,
        &(IndexUuid(request.index_uuid), request.shard),
        &asked,
        restriction.as_ref(),
    )
    .await?;
    Ok(wire::GetResponse {
        found: found.map(|found| wire::Document {
            version: found.version,
            seq_no: found.seq_no.0,
            primary_term: found.op_term.0,
            routing: found.routing,
            source: Some(found.source),
        }),
    })
}

/// Resolves an index name or alias to exactly one index. A user without `action` on it does not
/// learn whether it exists.
pub(super) fn permitted_index(
    services: &Services,
    context: &Context,
    action: &str,
    name: &str,
) -> Result<Arc<IndexMetadata>> {
    access::require_index(&services.access, context, &[action], name)?;
    single_index(&services.cluster.state(), name)
}

fn single_index(state: &ClusterState, name: &str) -> Result<Arc<IndexMetadata>> {
    if state.data_streams.contains_key(name) {
        let detail = "a data stream cannot be read by id; name its backing index".into();
        return Err(Error::IndexNotFoundBecause {
            index: name.to_owned(),
            detail,
        });
    }
    if name.contains('*') || name == "_all" {
        return Err(Error::IndexNotFoundForWrite {
            index: name.to_owned(),
        });
    }
    let names = IndexNames {
        names: vec![name.to_owned()],
        ..IndexNames::default()
    };
    let mut found =
        resolve::indices(state, &names, Purpose::Open).map_err(|error| match error {
            Error::IndexNotFound { index } => Error::IndexNotFoundForWrite { index },
            other => other,
        })?;
    match found.len() {
        1 => Ok(found.remove(0)),
        0 => Err(Error::IndexNotFound {
            index: name.to_owned(),
        }),
        _ => {
            let list: Vec<&str> = found.iter().map(|index| index.name.as_str()).collect();
            Err(Error::illegal_argument(format!(
                "alias [{name}] has more than one index associated with it [{}], can't execute a single index op",
                list.join(", ")
            )))
        }
    }
}

fn check_version(
    request: &GetRequest,
    result: &GetResult,
    index: &IndexMetadata,
    shard: u32,
) -> Result<()> {
    let Some(wanted) = request.version else {
        return Ok(());
    };
    // A read requires an exact match for every version type.
    if result.version == wanted {
        return Ok(());
    }
    let detail = format!(
        "current version [{}] is different than the one provided [{wanted}]",
        result.version
    );
    Err(Error::VersionConflict {
        id: request.id.clone(),
        detail,
        index: index.name.clone(),
        uuid: index.uuid.clone(),
        shard,
    })
}
