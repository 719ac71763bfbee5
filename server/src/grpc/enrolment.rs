//! The `Enrolment` service: join tokens and pairing codes.

use super::{answer, context_of};
use crate::identity::Peer;
use crate::invitation::{self, Inviter};
use std::net::IpAddr;
use std::sync::Arc;
use tandem_action::certificates::{self, pairing};
use tandem_common::Action;
use tandem_following::CcrServices;
use tandem_proto::cluster as wire;
use tandem_proto::cluster::Enrolment;
use tandem_security::audit;
use tonic::{Request, Response, Status};

/// The maximum size of a message from an unauthenticated caller.
pub(super) const MESSAGE_BYTES_MAX: usize = 64 << 10;

/// Serves callers that have a secret instead of a certificate.
pub(super) struct EnrolmentHandlers {
    pub(super) services: CcrServices,
    pub(super) inviter: Option<Arc<Inviter>>,
}

type RpcResult<T> = Result<Response<T>, Status>;

#[tonic::async_trait]
impl Enrolment for EnrolmentHandlers {
    async fn enrol(&self, request: Request<wire::EnrolRequest>) -> RpcResult<wire::EnrolResponse> {
        let _context = context_of(&request, Action("internal:security/enrol"))?;
        let address = address_of(&request);
        audited(
            address,
            certificates::answer_enrol(&self.services.cluster, request.into_inner()).await,
        )
    }

    async fn invite(
        &self,
        request: Request<wire::InviteRequest>,
    ) -> RpcResult<wire::InviteResponse> {
        let _context = context_of(&request, Action("internal:security/invite"))?;
        let address = address_of(&request);
        let outcome = match &self.inviter {
            Some(inviter) => inviter.answer(request.into_inner()).await,
            None => Err(invitation::closed()),
        };
        audited(address, outcome)
    }

    async fn pair(&self, request: Request<wire::PairMessage>) -> RpcResult<wire::PairMessage> {
        let context = context_of(&request, Action("internal:security/pair"))?;
        let address = address_of(&request);
        audited(
            address,
            pairing::answer_pair(&self.services, &context, request.into_inner()).await,
        )
    }
}

fn address_of<T>(request: &Request<T>) -> Option<IpAddr> {
    request
        .extensions()
        .get::<Arc<Peer>>()
        .map(|peer| peer.address)
}

fn audited<T>(address: Option<IpAddr>, outcome: tandem_common::Result<T>) -> RpcResult<T> {
    if let Some(refusal) = outcome.as_ref().err().filter(|error| error.status() == 403) {
        audit::refused_peer(address, &refusal.to_string());
    }
    answer(outcome)
}
