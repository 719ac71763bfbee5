//! Opens one reader context for each shard of an index expression.

use super::owner::Requester;
use super::reader::{Host, Reader, free};
use super::registry::{Kind, ReaderContext};
use super::remote::{self, Clusters};
use super::requests::{ContextRequest, ContextResponse};
use crate::Services;
use crate::read::copies::{self, Preference};
use crate::read::replicated::{self, Unconfirmed};
use crate::read::shards::{self, Target};
use crate::read::{local_query, lookups};
use futures::future::{OptionFuture, join};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::error::ShardFailure;
use tandem_common::{Action, Context, IndexUuid, Result, Subject, join_all};
use tandem_query::{Awaited, SearchSource, Slice};
use tandem_shard::Freshness;
use tandem_state::resolve::IndexNames;

/// Which contexts to open.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct OpenRequest {
    pub kind: Kind,
    pub keep_alive: Option<Duration>,
    pub indices: IndexNames,
    pub routing: Option<String>,
    pub preference: Option<String>,
    /// Leaves out the shards that have no part in this slice.
    pub slice: Option<Slice>,
    /// The operations that the contexts must see.
    pub awaited: Option<Awaited>,
    /// The alias under which another cluster searches this one. It becomes the prefix of `_index`.
    pub cluster: Option<String>,
}

/// The outcome for each shard of one cluster.
pub(super) type Outcomes = Vec<Result<Reader, ShardFailure>>;

/// New contexts. Dropping this frees those that are still in `readers`, so a failed or cancelled
/// request leaves none behind.
pub(crate) struct Opened {
    services: Services,
    subject: Subject,
    pub readers: Vec<Reader>,
    pub failures: Vec<ShardFailure>,
    /// Set if the expression names another cluster.
    pub clusters: Option<Clusters>,
}

impl Opened {
    fn new(services: &Services, context: &Context, outcomes: Outcomes) -> Self {
        let services = services.clone();
        let subject = context.subject.clone();
        let mut opened = Self {
            services,
            subject,
            readers: Vec::new(),
            failures: Vec::new(),
            clusters: None,
        };
        for outcome in outcomes {
            match outcome {
                Ok(reader) => opened.readers.push(reader),
                Err(failure) => opened.failures.push(failure),
            }
        }
        opened
    }

    /// Leaves the contexts open.
    pub(crate) fn keep(mut self) {
        self.readers.clear();
    }
}

impl Drop for Opened {
    fn drop(&mut self) {
        if self.readers.is_empty() {
            return;
        }
        let services = self.services.clone();
        let readers = std::mem::take(&mut self.readers);
        let context = Context {
            subject: self.subject.clone(),
            ..Context::background(Action("indices:data/read/search[free_context]"))
        };
        self.services.tasks.spawn("free-contexts", async move {
            // If this request is lost, the context expires.
            free(&services, &context, &readers).await;
        });
    }
}

/// Opens the contexts, in this cluster and in those that the expression names.
///
/// # Errors
/// No such index, or a remote cluster without `skip_unavailable` fails.
#[tandem_common::boxed]
pub(crate) async fn open(
    services: &Services,
    context: &Context,
    request: OpenRequest,
) -> Result<Opened> {
    let (local, remotes) = remote::split(services, &request.indices.names);
    if context.followers.reads && !remotes.is_empty() {
        return Err(replicated::not_for_remotes());
    }
    let part = |names| OpenRequest {
        indices: IndexNames {
            names,
            options: request.indices.options,
        },
        ..request.clone()
    };
    let has_local = !local.is_empty() || remotes.is_empty();
    let here = has_local.then_some(async {
        open_in_cluster(services, context, part(local), "")
            .await
            .map(|each| Opened::new(services, context, each))
    });
    let there = remotes.into_iter().map(|(cluster, names)| {
        let request = OpenRequest {
            cluster: Some(cluster.alias().to_owned()),
            ..part(names)
        };
        async move {
            remote::open(context, &cluster, request)
                .await
                .map(|found| found.map(|each| Opened::new(services, context, each)))
        }
    });
    let (here, there) = join(OptionFuture::from(here), join_all(there)).await;
    let mut all = here
        .transpose()?
        .unwrap_or_else(|| Opened::new(services, context, Vec::new()));
    for outcome in there {
        let clusters = all.clusters.get_or_insert(Clusters {
            total: u32::from(has_local),
            skipped: 0,
        });
        clusters.total += 1;
        match outcome? {
            Some(mut opened) => {
                all.readers.append(&mut opened.readers);
                all.failures.append(&mut opened.failures);
            }
            None => clusters.skipped += 1,
        }
    }
    all.readers.sort();
    Ok(all)
}

/// Opens the contexts of an expression that names only indices of this cluster. `remote_user` is
/// empty unless the caller is another cluster.
#[tandem_common::boxed]
pub(super) async fn open_in_cluster(
    services: &Services,
    context: &Context,
    request: OpenRequest,
    remote_user: &str,
) -> Result<Outcomes> {
    shards::await_recent_state(services, context, request.preference.as_deref()).await?;
    let mut aliases = SearchSource::default();
    lookups::resolve(services, context, &request.indices, &mut aliases).await?;
    let mut targets = shards::targets(
        services,
        &request.indices,
        &aliases,
        request.routing.as_deref(),
    )?;
    copies::retain_named(&mut targets, request.preference.as_deref())?;
    let preference = Preference::parse(request.preference.as_deref())?;
    copies::check_search(services, &targets, &preference)?;
    let owner = Requester::of(services, context, remote_user).map(|requester| requester.owner());
    let request = &request;
    let preference = &preference;
    let owner = &owner;
    let unconfirmed = Unconfirmed::among(
        &services.cluster.state(),
        context,
        targets.iter().map(|target| (&target.index, target.shard)),
    );
    let opening = shards::in_slice(targets, request.slice.as_ref())
        .into_iter()
        .map(|(target, position)| async move {
            let shard = OpenShard {
                kind: request.kind,
                keep_alive: request.keep_alive,
                index: target.index.uuid.clone(),
                shard: target.shard,
                alias: target
                    .source
                    .alias_filter
                    .is_some()
                    .then(|| Arc::clone(&target.source)),
                position,
                awaited: request.awaited.clone(),
                cluster: request.cluster.clone(),
                owner: owner.clone(),
                prefers_local: shards::freshness(preference) == Freshness::Committed,
            };
            let opened = shard.open_any(services, context, &target, preference).await;
            opened.map_err(|error| {
                shards::failure(
                    &services.cluster,
                    target.index.name.clone(),
                    target.shard,
                    error,
                )
            })
        });
    let outcomes = join_all(opening).await;
    match unconfirmed.wait(services, context, None).await {
        Ok(()) => Ok(outcomes),
        Err(error) => {
            // Frees the contexts.
            drop(Opened::new(services, context, outcomes));
            Err(error)
        }
    }
}

/// The request for one context.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct OpenShard {
    kind: Kind,
    keep_alive: Option<Duration>,
    index: IndexUuid,
    shard: u32,
    alias: Option<Arc<SearchSource>>,
    position: (u32, u32),
    awaited: Option<Awaited>,
    cluster: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    owner: Option<String>,
    /// The request has `preference=_local`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    prefers_local: bool,
}

impl OpenShard {
    /// Tries each copy of the shard.
    async fn open_any(
        self,
        services: &Services,
        context: &Context,
        target: &Target,
        preference: &Preference,
    ) -> Result<Reader> {
        let mut copies = copies::CopyIterator::new(
            services,
            context,
            (&target.index, self.shard),
            preference,
            copies::NO_COPY_WAIT,
        );
        loop {
            let host = Host {
                cluster: None,
                node: copies.next().await?.node,
                named: None,
            };
            match host
                .ask(services, context, ContextRequest::Open(self.clone()))
                .await
            {
                Ok(ContextResponse::Opened(id)) => {
                    return Ok(Reader {
                        shard: self.shard,
                        index: target.index.name.clone(),
                        host,
                        kind: self.kind,
                        id,
                    });
                }
                Ok(_) => return Err(ContextResponse::unexpected()),
                Err(error) => copies.missed(error)?,
            }
        }
    }

    pub(super) async fn open_here(self, services: &Services, context: &Context) -> Result<u64> {
        self.keep_alive.map_or(Ok(()), |keep_alive| {
            self.kind.check_keep_alive(services, keep_alive)
        })?;
        let shard = services
            .indices
            .serving(context, &(self.index.clone(), self.shard))
            .await?;
        if let Some(awaited) = &self.awaited {
            local_query::show(&shard, awaited).await?;
        }
        let freshness = if self.prefers_local {
            Freshness::Committed
        } else {
            Freshness::Acknowledged
        };
        shards::begin_search(
            &services.cluster.state(),
            &shard,
            freshness,
            context.remaining(),
        )
        .await?;
        let mut searcher = shards::searcher(&services.cluster.state(), &shard);
        if let Some(cluster) = &self.cluster {
            searcher.shard.index = format!("{cluster}:{}", searcher.shard.index);
        }
        let reader = ReaderContext {
            alias: self.alias,
            position: self.position,
            owner: self.owner,
            ..ReaderContext::new(self.index, shard, searcher)
        };
        services
            .contexts
            .insert(services, self.kind, self.keep_alive, reader)
    }
}
