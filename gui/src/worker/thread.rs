//! The worker as a thread.

use super::run::Runner;
use super::{Frame, Limits, Order, Report, Shared, Whole};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::task::{Context, Waker};
use std::thread::JoinHandle;
use std::time::Duration;

/// The GUI's handle to the worker. Dropping it stops the thread.
pub struct Worker {
    orders: Option<Sender<Order>>,
    reports: Receiver<Report>,
    shared: Arc<Shared>,
    thread: Option<JoinHandle<()>>,
}

impl Worker {
    /// Starts the thread; `wake` is called from it whenever there is something new.
    pub fn start(limits: Limits, wake: impl Fn() + Send + Sync + 'static) -> Self {
        let (orders, inbox) = channel();
        let (outbox, reports) = channel();
        let shared = Shared::new(wake);
        let thread = {
            let shared = Arc::clone(&shared);
            let name = std::thread::Builder::new().name("simulation".to_owned());
            name.spawn(move || {
                let running = pin!(Runner::new(inbox, outbox, shared, limits).run());
                let polled = running.poll(&mut Context::from_waker(Waker::noop()));
                assert!(polled.is_ready(), "on a thread the runner blocks, and never yields");
            })
        };
        Self { orders: Some(orders), reports, shared, thread: thread.ok() }
    }

    /// Sends an order; false if the thread is gone.
    pub fn send(&self, order: Order) -> bool {
        self.orders.as_ref().is_some_and(|orders| orders.send(order).is_ok())
    }

    /// The latest frame.
    pub fn latest(&self) -> Arc<Frame> {
        self.shared.latest()
    }

    /// The latest analysis of the whole run.
    pub fn whole(&self) -> Arc<Whole> {
        self.shared.whole()
    }

    /// The next report; `None` if there is none.
    pub fn report(&self) -> Option<Report> {
        self.reports.try_recv().ok()
    }

    /// Cancels the long operation as soon as possible; the simulation stays where it is then.
    pub fn cancel(&self) {
        self.shared.cancel.store(true, Ordering::Relaxed);
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.cancel();
        self.orders = None;
        if let Some(thread) = self.thread.take() {
            // A panic there has been reported.
            let _ = thread.join();
        }
    }
}

/// Returns at once: a thread's orders arrive while it computes.
pub(super) async fn listen() {}

/// Waits for an order, but no longer than `timeout`.
pub(super) async fn wait(
    inbox: &Receiver<Order>,
    timeout: Option<Duration>,
) -> Result<Order, RecvTimeoutError> {
    match timeout {
        Some(timeout) => inbox.recv_timeout(timeout),
        None => inbox.recv().map_err(|_| RecvTimeoutError::Disconnected),
    }
}
