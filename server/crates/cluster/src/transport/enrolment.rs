//! The client of the `Enrolment` service, which a caller uses before it is trusted.

use super::channels::{Identity, connect, unary};
use std::time::Duration;
use tandem_common::Result;
use tandem_proto::cluster as wire;
use tandem_proto::cluster::EnrolmentClient;
use tandem_tls::{Authority, Dialer, Issued, JoinToken};

/// The timeout of each call. A node closes the connection of an untrusted caller shortly after
/// this.
pub const LIMIT: Duration = Duration::from_secs(8);

type Client = EnrolmentClient;

/// Exchanges a join token for the cluster's certificate authority, at the node at `address`.
///
/// # Errors
/// The node is unreachable, its certificate is not from the authority that the token names, or it
/// rejects the token.
#[tandem_common::boxed]
pub async fn enrol(address: &str, token: &JoinToken) -> Result<Authority> {
    let channel = connect(
        address,
        None,
        Dialer::Enrolment(token.fingerprint.clone()),
        None,
    )
    .await?;
    let request = wire::EnrolRequest {
        secret: token.secret.clone(),
    };
    let nobody = Identity::default();
    let response = unary(
        channel,
        address,
        &nobody,
        LIMIT,
        request,
        async |mut client: Client, request| client.enrol(request).await,
    )
    .await?;
    Authority::of(Issued {
        certificate: response.certificate,
        key: response.key,
    })
}

/// Asks for a join token without authenticating the server. Only a server that knows the password
/// can seal one.
///
/// # Errors
/// The node cannot be reached, or does not invite.
#[tandem_common::boxed]
pub async fn invite(address: &str, request: wire::InviteRequest) -> Result<wire::InviteResponse> {
    let channel = connect(address, None, Dialer::Pairing(String::new()), None).await?;
    let nobody = Identity::default();
    unary(
        channel,
        address,
        &nobody,
        LIMIT,
        request,
        async |mut client: Client, request| client.invite(request).await,
    )
    .await
}

/// Sends a pairing offer to `address` without authenticating the server. The caller must check the
/// proof in the response.
///
/// # Errors
/// The node cannot be reached, or refuses the proof.
#[tandem_common::boxed]
pub async fn pair(
    address: &str,
    server_name: &str,
    request: wire::PairMessage,
) -> Result<wire::PairMessage> {
    let channel = connect(address, None, Dialer::Pairing(server_name.to_owned()), None).await?;
    let nobody = Identity::default();
    unary(
        channel,
        address,
        &nobody,
        LIMIT,
        request,
        async |mut client: Client, request| client.pair(request).await,
    )
    .await
}
