//! The HTTP listener: TLS, a connection limit, idle and header timeouts, and graceful shutdown.

use super::dispatch::Dispatcher;
use super::pace::Awaited;
use super::request_target::TargetRepair;
use super::self_wakes::SelfWakes;
use crate::connections::{Connections, Usage, share_of_descriptors};
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use parking_lot::Mutex;
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};
use std::time::Duration;
use tandem_action::ConnectionCounts;
use tandem_action::drain::Drain;
use tandem_common::env::clock::{self, Instant};
use tandem_common::env::net::{TcpListener, TcpStream};
use tandem_common::{Tasks, log};
use tandem_security::audit;
use tandem_tls::{PeerCertificate, Stream, Tls};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The maximum number of open connections.
const CONNECTIONS_MAX: usize = 10_000;
/// Connections take at most one in this many file descriptors.
const DESCRIPTORS_SHARE: usize = 2;
/// The timeout for receiving request headers. A slower client is malicious or broken.
const HEAD_WAIT_MAX: Duration = Duration::from_secs(10);
/// A connection that is idle for this long is closed.
const IDLE_MAX: Duration = Duration::from_secs(300);
/// How often the header and idle timeouts are checked.
const WATCH_INTERVAL: Duration = Duration::from_secs(2);
/// The lowest cap on the read buffer. The buffer also carries bodies, which need more space than
/// headers.
const READ_BYTES_MIN: usize = 64 << 10;
/// The maximum number of concurrent requests on one HTTP/2 connection.
const STREAMS_MAX: u32 = 200;
/// How many of its requests may be cancelled before this node has begun them. One more closes the
/// connection.
const CANCELLED_STREAMS_MAX: usize = 2 * STREAMS_MAX as usize;

/// Dispatches requests from `listener` to `door` and counts connections, until `tasks` is stopped.
/// Requests in flight then finish.
pub fn serve(
    listener: TcpListener,
    door: Dispatcher,
    tls: Option<Arc<Tls>>,
    counts: Arc<ConnectionCounts>,
    drain: Arc<Drain>,
    tasks: &Tasks,
) {
    let spawner = tasks.clone();
    tasks.spawn_graceful("rest listener", async move {
        let stopping = spawner.cancellation();
        let mut connections = Connections::new(share_of_descriptors(DESCRIPTORS_SHARE, CONNECTIONS_MAX));
        loop {
            let ((socket, from), slot) = tokio::select! {
                biased;
                () = stopping.cancelled() => return,
                accepted = async { (listener.next_connection().await, connections.admit().await) } => accepted,
            };
            let door = door.clone();
            let stopping = stopping.clone();
            let tls = tls.clone();
            let requests = spawner.clone();
            let drain = Arc::clone(&drain);
            let counted = Counted::new(&counts);
            spawner.spawn_graceful("rest connection", async move {
                let served = async {
                    if let Some(Some(client)) = stopping.run_until_cancelled(Client::accept(socket, from, tls)).await {
                        serve_connection(client, slot.usage(), door, drain, requests, stopping.cancelled()).await;
                    }
                };
                slot.eviction().run_until_cancelled(Box::pin(served)).await;
                drop((slot, counted));
            });
        }
    });
}

/// A connection after its handshake.
struct Client {
    stream: Stream,
    address: SocketAddr,
    certificate: Option<PeerCertificate>,
}

impl Client {
    async fn accept(socket: TcpStream, address: SocketAddr, tls: Option<Arc<Tls>>) -> Option<Self> {
        socket.set_nodelay(true).ok()?;
        let Some(tls) = tls else {
            return Some(Self {
                stream: Stream::plain(socket),
                address,
                certificate: None,
            });
        };
        match tls.accept_http(socket).await {
            Ok((stream, certificate)) => Some(Self {
                stream,
                address,
                certificate,
            }),
            // An immediate EOF is only a probe that checks whether the port is open.
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => None,
            Err(error) => {
                audit::refused_peer(Some(address.ip()), &error.to_string());
                None
            }
        }
    }
}

async fn serve_connection(
    client: Client,
    usage: Usage,
    door: Dispatcher,
    drain: Arc<Drain>,
    tasks: Tasks,
    stopping: impl Future<Output = ()>,
) {
    let head_bytes_max = door.head_bytes_max();
    let Client {
        stream,
        address,
        certificate,
    } = client;
    let activity = Arc::new(Mutex::new(Activity::new()));
    let socket = Socket {
        watched: Watched {
            stream,
            activity: activity.clone(),
            usage: usage.clone(),
        },
        repair: TargetRepair::default(),
    };
    let service = service_fn(|mut request: http::Request<hyper::body::Incoming>| {
        request.extensions_mut().insert(address);
        if let Some(certificate) = &certificate {
            request.extensions_mut().insert(certificate.clone());
        }
        let door = door.clone();
        let activity = activity.clone();
        let serving = usage.request();
        let request = request.map(|body| Awaited::new(body, usage.clone()));
        let in_flight =
            (!request.uri().path().starts_with("/_health/")).then(|| drain.begin_request());
        async move {
            let running = Running::start(activity);
            let response = door.handle(request).await;
            drop((running, in_flight, serving));
            Ok::<_, std::convert::Infallible>(response)
        }
    });
    let mut builder = Builder::new(SpawnStreams(tasks));
    // hyper's header timeout also runs between requests and would close idle connections, so
    // `Activity` enforces the short one.
    builder
        .http1()
        .timer(TokioTimer::new())
        .header_read_timeout(IDLE_MAX)
        .max_buf_size(head_bytes_max.max(READ_BYTES_MIN));
    builder
        .http2()
        .timer(TokioTimer::new())
        .max_concurrent_streams(STREAMS_MAX)
        // A proxy sends the requests of many clients over one connection, and all of them may give
        // up while this node stalls.
        .max_pending_accept_reset_streams(CANCELLED_STREAMS_MAX)
        .max_header_list_size(u32::try_from(head_bytes_max).unwrap_or(16 << 10));
    let mut connection = pin!(builder.serve_connection(TokioIo::new(socket), service));
    let mut stopping = pin!(stopping);
    let mut ending = false;
    let self_wakes = Arc::new(SelfWakes::default());
    loop {
        tokio::select! {
            biased;
            () = &mut stopping, if !ending => {
                ending = true;
                connection.as_mut().graceful_shutdown();
            }
            outcome = poll_fn(|context| self_wakes.drive(connection.as_mut(), context.waker())) => {
                if let Err(error) = outcome {
                    log::debug!(%error, "connection ended");
                }
                return;
            }
            () = clock::sleep(WATCH_INTERVAL) => match activity.lock().verdict(clock::now()) {
                Verdict::Fine => {}
                Verdict::SlowHead => return,
                // Still open and idle after a graceful shutdown began: the client has stopped
                // reading.
                Verdict::Idle if ending => return,
                Verdict::Idle => {
                    ending = true;
                    connection.as_mut().graceful_shutdown();
                }
            },
        }
    }
}

/// A guard that counts a connection as open until dropped.
struct Counted(Arc<ConnectionCounts>);

impl Counted {
    fn new(counts: &Arc<ConnectionCounts>) -> Self {
        counts.open.fetch_add(1, Ordering::Relaxed);
        counts.opened.fetch_add(1, Ordering::Relaxed);
        Self(Arc::clone(counts))
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.0.open.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Tracks the activity of one connection for the header and idle timeouts.
struct Activity {
    in_flight: usize,
    /// When the wait for the current headers began. `None` between requests, and on HTTP/2, where
    /// frames can arrive without a request.
    head_since: Option<Instant>,
    last: Instant,
    first_read: bool,
    http2: bool,
}

#[derive(Debug, PartialEq, Eq)]
enum Verdict {
    Fine,
    SlowHead,
    Idle,
}

impl Activity {
    fn new() -> Self {
        // The header timeout also applies to a connection that never sends anything.
        Self {
            in_flight: 0,
            head_since: Some(clock::now()),
            last: clock::now(),
            first_read: true,
            http2: false,
        }
    }

    fn read(&mut self, bytes: &[u8], now: Instant) {
        if std::mem::take(&mut self.first_read) {
            self.http2 = bytes.starts_with(b"PRI");
        }
        self.last = now;
        if self.http2 {
            self.head_since = None;
        } else if self.in_flight == 0 {
            self.head_since.get_or_insert(now);
        }
    }

    fn verdict(&self, now: Instant) -> Verdict {
        match self.head_since {
            Some(since) if now.saturating_duration_since(since) > HEAD_WAIT_MAX => {
                Verdict::SlowHead
            }
            None if self.in_flight == 0 && now.saturating_duration_since(self.last) > IDLE_MAX => {
                Verdict::Idle
            }
            _ => Verdict::Fine,
        }
    }
}

/// A guard that counts a request as in flight until it completes or is cancelled by a client
/// disconnect.
struct Running(Arc<Mutex<Activity>>);

impl Running {
    fn start(activity: Arc<Mutex<Activity>>) -> Self {
        let mut now = activity.lock();
        now.in_flight += 1;
        now.head_since = None;
        drop(now);
        Self(activity)
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let mut activity = self.0.lock();
        activity.in_flight -= 1;
        activity.last = clock::now();
    }
}

/// A stream that records reads and writes in [`Activity`].
struct Watched {
    stream: Stream,
    activity: Arc<Mutex<Activity>>,
    usage: Usage,
}

impl Watched {
    fn wrote(&self, polled: &Poll<io::Result<usize>>) {
        if let Poll::Ready(Ok(written @ 1..)) = polled {
            self.usage.transferred(*written);
            self.activity.lock().last = clock::now();
        }
    }
}

impl AsyncRead for Watched {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let polled = Pin::new(&mut self.stream).poll_read(context, buffer);
        if let Some(fresh) = buffer
            .filled()
            .get(before..)
            .filter(|fresh| !fresh.is_empty())
        {
            self.activity.lock().read(fresh, clock::now());
            self.usage.transferred(fresh.len());
        }
        polled
    }
}

/// The connection as hyper sees it. `Watched` sees the bytes first, because `TargetRepair` buffers
/// incomplete headers.
struct Socket {
    watched: Watched,
    repair: TargetRepair,
}

impl AsyncRead for Socket {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Self { watched, repair } = self.get_mut();
        repair.poll_read(watched, context, buffer)
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let polled = Pin::new(&mut self.watched.stream).poll_write(context, bytes);
        self.watched.wrote(&polled);
        polled
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.watched.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.watched.stream).poll_shutdown(context)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let polled = Pin::new(&mut self.watched.stream).poll_write_vectored(context, parts);
        self.watched.wrote(&polled);
        polled
    }

    fn is_write_vectored(&self) -> bool {
        self.watched.stream.is_write_vectored()
    }
}

/// Lets hyper spawn the streams of an HTTP/2 connection as tasks of the listener.
#[derive(Clone)]
struct SpawnStreams(Tasks);

impl<F> hyper::rt::Executor<F> for SpawnStreams
where
    F: Future<Output = ()> + Send + 'static,
{
    fn execute(&self, future: F) {
        self.0.spawn_graceful("rest stream", future);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_headers_are_distinguished_from_an_idle_connection() {
        let mut activity = Activity::new();
        let start = clock::now();
        let after = |seconds| start + Duration::from_secs(seconds);
        assert_eq!(activity.verdict(after(9)), Verdict::Fine);
        assert_eq!(activity.verdict(after(11)), Verdict::SlowHead);
        activity.read(b"GET / HT", after(1));
        assert_eq!(activity.verdict(after(12)), Verdict::SlowHead);
        // The request has completed, and the connection waits for the next one.
        activity.head_since = None;
        assert_eq!(activity.verdict(after(200)), Verdict::Fine);
        assert_eq!(activity.verdict(after(400)), Verdict::Idle);
        activity.in_flight = 1;
        assert_eq!(activity.verdict(after(400)), Verdict::Fine);
    }

    #[test]
    fn http2_frames_do_not_start_the_header_timeout() {
        let mut activity = Activity::new();
        activity.read(b"PRI * HTTP/2.0\r\n", clock::now());
        activity.read(b"\0\0\0\x04", clock::now());
        assert_eq!(
            activity.verdict(clock::now() + Duration::from_secs(20)),
            Verdict::Fine
        );
    }
}
