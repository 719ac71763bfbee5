//! Runs blocking client threads in the simulation.
//!
//! The workloads use blocking requests. Each thread hands its request to the simulation and blocks
//! until the response arrives. The simulation in turn blocks while a thread prepares its next
//! request. So only one of them runs at a time, in an order that the seed determines, and no
//! simulated time passes while a client computes.

use crate::trace::Trace;
use std::cell::RefCell;
use std::io;
use std::rc::Rc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tandem_cluster_tests::client::{Request, Response, SimTransport};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

/// The interval at which the simulation checks for new threads.
const LOOK_INTERVAL: Duration = Duration::from_millis(1);

/// A request from a thread to the simulation.
#[derive(Debug)]
enum Wish {
    Send {
        address: String,
        request: Request,
        limit: Duration,
    },
    Pause(Duration),
}

/// The thread's end of the channel.
#[derive(Debug)]
struct Inside {
    wishes: Sender<Wish>,
    answers: Mutex<Receiver<io::Result<Response>>>,
    now: Arc<AtomicU64>,
}

/// The simulation's end of the channel.
struct Outside {
    name: String,
    wishes: Receiver<Wish>,
    answers: Sender<io::Result<Response>>,
}

/// All threads of a simulation.
#[derive(Clone)]
pub(crate) struct Threads {
    fresh: Rc<RefCell<Vec<Outside>>>,
    running: Rc<RefCell<usize>>,
    now: Arc<AtomicU64>,
    trace: Trace,
}

impl Threads {
    pub(crate) fn new(trace: Trace) -> Self {
        Self {
            fresh: Rc::default(),
            running: Rc::default(),
            now: Arc::default(),
            trace,
        }
    }

    /// Connects one thread to the simulation. The thread is registered under this name until it
    /// drops the handle.
    pub(crate) fn way(&self, name: String) -> Arc<dyn SimTransport> {
        let (wishes, asked) = channel();
        let (answers, told) = channel();
        self.fresh.borrow_mut().push(Outside {
            name,
            wishes: asked,
            answers,
        });
        *self.running.borrow_mut() += 1;
        Arc::new(Inside {
            wishes,
            answers: Mutex::new(told),
            now: self.now.clone(),
        })
    }

    /// Returns a handle that can only read the time.
    pub(crate) fn clock(&self) -> Arc<dyn SimTransport> {
        let (wishes, _) = channel();
        let (_, told) = channel();
        Arc::new(Inside {
            wishes,
            answers: Mutex::new(told),
            now: self.now.clone(),
        })
    }

    /// How many threads there are.
    pub(crate) fn running(&self) -> usize {
        *self.running.borrow()
    }

    /// The main loop of the clients' host.
    pub(crate) async fn serve(self) {
        loop {
            self.serve_fresh();
            tokio::time::sleep(LOOK_INTERVAL).await;
        }
    }

    /// Starts serving the threads that have connected since the last call.
    pub(crate) fn serve_fresh(&self) {
        let fresh = std::mem::take(&mut *self.fresh.borrow_mut());
        for outside in fresh {
            tokio::task::spawn_local(self.clone().serve_one(outside));
        }
    }

    async fn serve_one(self, outside: Outside) {
        self.tell_time();
        while let Ok(wish) = outside.wishes.recv() {
            let answer = match wish {
                Wish::Pause(duration) => {
                    tokio::time::sleep(duration).await;
                    Ok(Response::default())
                }
                Wish::Send {
                    address,
                    request,
                    limit,
                } => {
                    let answer =
                        match tokio::time::timeout(limit, exchange(&address, &request)).await {
                            Ok(answer) => answer,
                            Err(_) => Err(io::Error::new(io::ErrorKind::TimedOut, "no answer")),
                        };
                    self.trace
                        .note_answer(&outside.name, &address, &request, &answer);
                    answer
                }
            };
            self.tell_time();
            if outside.answers.send(answer).is_err() {
                break;
            }
        }
        *self.running.borrow_mut() -= 1;
    }

    fn tell_time(&self) {
        let now = turmoil::sim_elapsed().unwrap_or_default();
        self.now.store(
            u64::try_from(now.as_micros()).unwrap_or(u64::MAX),
            Ordering::SeqCst,
        );
    }
}

async fn exchange(address: &str, request: &Request) -> io::Result<Response> {
    let mut stream = turmoil::net::TcpStream::connect(address).await?;
    stream.write_all(&request.message(address)).await?;
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).await?;
    Response::read(request, &answer)
}

impl Inside {
    fn wish(&self, wish: Wish) -> io::Result<Response> {
        let over = || io::Error::new(io::ErrorKind::NotConnected, "the simulation is over");
        self.wishes.send(wish).map_err(|_| over())?;
        self.answers
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .recv()
            .map_err(|_| over())?
    }
}

impl SimTransport for Inside {
    fn send(&self, address: &str, request: &Request, limit: Duration) -> io::Result<Response> {
        self.wish(Wish::Send {
            address: address.to_owned(),
            request: request.clone(),
            limit,
        })
    }

    fn pause(&self, duration: Duration) {
        // This fails once the simulation has ended.
        let _ = self.wish(Wish::Pause(duration));
    }

    fn now(&self) -> Duration {
        Duration::from_micros(self.now.load(Ordering::SeqCst))
    }
}
