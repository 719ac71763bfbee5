//! Runs a read on one copy of a shard, on whichever node has it.

use super::copies::{self, Preference};
use super::permission;
use crate::Services;
use crate::ask::{Request, Rpc, ask};
use crate::decode::decode;
use futures::future::BoxFuture;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};
use std::sync::Arc;
use tandem_common::blocking::{self, Lane};
use tandem_common::{Context, Error, IndexUuid, Result, Settings, budget};
use tandem_index::searcher::ShardSearcher;
use tandem_query::Restriction;
use tandem_shard::Freshness;
use tandem_state::IndexMetadata;

/// The catalogue of reads.
const READS: &[(&str, Handler)] = &[
    entry::<super::field_caps::IndexFilter>(),
    entry::<tandem_query::ScriptTrial>(),
    entry::<super::term_vectors::TermVectorsRead>(),
    // One line for each implementation of `ShardRead`.
    entry::<super::explain::Explain>(),
    entry::<super::validate::Validate>(),
];

/// A read of one shard. It travels as JSON, and must be listed in `READS`.
pub(super) trait ShardRead: Serialize + DeserializeOwned + Sync {
    /// Identifies the read between nodes, and in error messages.
    const NAME: &'static str;
    /// The permission that it requires on the index.
    const ACTION: &'static str;
    /// The response.
    type Response: Serialize + DeserializeOwned;

    /// Runs on the blocking pool of the node that has the copy. `searcher` shows only what the user
    /// may see, and `settings` are the index settings.
    fn run(self, searcher: &ShardSearcher, settings: &Settings) -> Result<Self::Response>;
}

type Handler = fn(&RawValue, &ShardSearcher, &Settings) -> Result<Box<RawValue>>;

const fn entry<R: ShardRead>() -> (&'static str, Handler) {
    (R::NAME, |read, searcher, settings| {
        encode(&decode::<R>(read.get().as_bytes())?.run(searcher, settings)?)
    })
}

fn encode(value: &impl Serialize) -> Result<Box<RawValue>> {
    budget::tick();
    to_raw_value(value).map_err(|error| Error::internal(error.to_string()))
}

/// Tries the read on each copy of a shard until one serves it.
///
/// # Errors
/// The read's own error, or no copy is available.
pub(super) async fn execute<R: ShardRead>(
    services: &Services,
    context: &Context,
    (index, shard): (&IndexMetadata, u32),
    preference: Option<&str>,
    read: &R,
) -> Result<R::Response> {
    let restriction = permission::admit(services, context, R::ACTION, index).await?;
    let request = ReadRequest {
        name: R::NAME.to_owned(),
        index: index.uuid.clone(),
        shard,
        read: encode(read)?,
        restriction,
    };
    decode(
        ask_any(services, context, index, preference, request)
            .await?
            .get()
            .as_bytes(),
    )
}

#[tandem_common::boxed]
async fn ask_any(
    services: &Services,
    context: &Context,
    index: &IndexMetadata,
    preference: Option<&str>,
    request: ReadRequest,
) -> Result<Box<RawValue>> {
    let preference = Preference::parse(preference)?;
    let mut copies = copies::CopyIterator::new(
        services,
        context,
        (index, request.shard),
        &preference,
        copies::NO_COPY_WAIT,
    );
    loop {
        let copy = copies.next().await?;
        match ask(
            services,
            context,
            &copy.node,
            request.clone(),
            context.remaining(),
        )
        .await
        {
            Ok(response) => return Ok(response),
            Err(error) => copies.missed(error)?,
        }
    }
}

/// A serialized read, and the shard that it is for.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReadRequest {
    name: String,
    index: IndexUuid,
    shard: u32,
    read: Box<RawValue>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    restriction: Option<Arc<Restriction>>,
}

impl Request for ReadRequest {
    type Services = Services;
    type Response = Box<RawValue>;
    const RPC: Rpc = |calls, request, limit| calls.read(request, limit);

    fn handle<'a>(
        self,
        services: &'a Services,
        context: &'a Context,
    ) -> BoxFuture<'a, Result<Self::Response>> {
        Box::pin(async move {
            let unknown = || Error::UnsupportedOperation {
                reason: format!("this node does not support [{}]", self.name),
            };
            let (_, handler) = READS
                .iter()
                .find(|(name, _)| *name == self.name)
                .ok_or_else(unknown)?;
            let settings = super::shards::index_settings(&services.cluster, &self.index)?;
            let shard = services
                .indices
                .serving(context, &(self.index, self.shard))
                .await?;
            super::shards::begin_search(
                &services.cluster.state(),
                &shard,
                Freshness::Committed,
                context.remaining(),
            )
            .await?;
            let searcher = super::shards::searcher(&services.cluster.state(), &shard);
            let read = blocking::run_in(Lane::Requests, move || match &self.restriction {
                Some(restriction) => handler(
                    &self.read,
                    &restriction.apply(&searcher, &settings)?,
                    &settings,
                ),
                None => handler(&self.read, &searcher, &settings),
            });
            shard.unless_damaged(read.await)
        })
    }
}
