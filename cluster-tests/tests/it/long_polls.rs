//! The long polls of many follower shards leave room for other calls to their remote cluster.

use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto::Builder;
use hyper_util::service::TowerToHyperService;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tandem_cluster::transport::RemoteClusters;
use tandem_common::Settings;
use tandem_common::feature_level::OLDEST_PEER;
use tandem_proto::history::ReadOperationsRequest;
use tandem_state::ClusterState;
use tokio::net::TcpListener;

const SHARDS: usize = 1_500;
const LIMIT: Duration = Duration::from_secs(60);

static POLLS: AtomicUsize = AtomicUsize::new(0);

/// A leader on which nothing happens: it holds every poll, and answers any other call with its
/// feature level.
async fn answer<B>(request: http::Request<B>) -> Result<http::Response<String>, Infallible> {
    if request.uri().path().ends_with("/ReadOperations") {
        POLLS.fetch_add(1, Ordering::Relaxed);
        std::future::pending::<()>().await;
    }
    // A message of two bytes: field 4 of `DescribeClusterResponse`, and its value.
    let message = format!("\0\0\0\0\x02\x20{}", char::from_u32(OLDEST_PEER).unwrap());
    Ok(http::Response::builder()
        .header("content-type", "application/grpc")
        .header("grpc-status", "0")
        .body(message)
        .unwrap())
}

#[test]
fn ci_more_follower_shards_than_a_connection_has_streams_delay_no_other_call() {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
    let mut settings = Settings::new();
    settings.set(
        "cluster.remote.east.seeds",
        listener.local_addr().unwrap().to_string(),
    );
    runtime.spawn(async move {
        while let Ok((socket, _)) = listener.accept().await {
            tokio::spawn(async move {
                let mut server = Builder::new(TokioExecutor::new());
                server.http2().max_concurrent_streams(1_024);
                server
                    .serve_connection(
                        TokioIo::new(socket),
                        TowerToHyperService::new(tower::service_fn(answer)),
                    )
                    .await
                    .ok();
            });
        }
    });
    let remote = RemoteClusters::new(Arc::new(settings))
        .get(&ClusterState::default(), "east")
        .unwrap();
    for _ in 0..SHARDS {
        let remote = Arc::clone(&remote);
        runtime.spawn(async move {
            remote
                .read_operations(ReadOperationsRequest::default(), LIMIT * 2)
                .await
                .map(drop)
        });
    }
    runtime.block_on(async {
        let all_wait = async {
            while POLLS.load(Ordering::Relaxed) < SHARDS {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        };
        tokio::time::timeout(LIMIT, all_wait)
            .await
            .expect("every poll reaches the leader");
        remote.greet().await.unwrap();
    });
}
