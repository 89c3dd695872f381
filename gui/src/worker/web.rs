//! The worker as a Web Worker: the page's end, and what carries orders to the runner and its frames back.

use super::run::Runner;
use super::{Frame, Limits, Order, Report, Shared, Whole};
use crate::browser::channel::Channel;
use crate::browser::host::{pause, post};
use crate::wire;
use std::cell::{OnceCell, RefCell};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::Duration;

const START: &str = "start";
const ORDER: &str = "order";
const CANCEL: &str = "cancel";
const REPORT: &str = "report";
const FRAME: &str = "frame";
const WHOLE: &str = "whole";

/// The page's end of the worker. Every scenario gets a new Web Worker, because the memory of one never shrinks.
pub struct Worker {
    limits: Limits,
    state: RefCell<State>,
}

#[derive(Default)]
struct State {
    channel: Option<Channel>,
    /// The speed and the request, which a new Web Worker has to be given again.
    lasting: [Option<Order>; 2],
    generation: u64,
    /// Runs are being set up, during which a Web Worker reads no message.
    is_opening: bool,
    /// Why the Web Worker was stopped, until the page has heard of it.
    last_report: Option<Report>,
    latest: Arc<Frame>,
    whole: Arc<Whole>,
}

impl State {
    fn stop(&mut self, report: Report) {
        (self.channel, self.is_opening, self.last_report) = (None, false, Some(report));
        self.show(Frame { playing: false, busy: None, ..(*self.latest).clone() });
    }

    /// Frames are numbered here, since each Web Worker starts at zero.
    fn show(&mut self, frame: Frame) {
        self.latest = Arc::new(Frame { number: self.latest.number + 1, ..frame });
    }
}

impl Worker {
    /// A worker without a simulation. The channel wakes the page by itself.
    pub fn start(limits: Limits, _wake: impl Fn() + Send + Sync + 'static) -> Self {
        Self { limits, state: RefCell::default() }
    }

    /// Sends an order; false if there is no simulation.
    pub fn send(&self, order: Order) -> bool {
        let state = &mut *self.state.borrow_mut();
        let opens = matches!(order, Order::Open { .. });
        if opens || state.channel.is_none() && matches!(order, Order::Compare { .. }) {
            let channel = state.channel.insert(Channel::open());
            channel.send(START, &self.limits);
            state.lasting.iter().flatten().for_each(|order| channel.send(ORDER, order));
        }
        if opens || matches!(order, Order::Compare { .. }) {
            (state.is_opening, state.last_report) = (true, None);
        }
        state.channel.iter().for_each(|channel| channel.send(ORDER, &order));
        match order {
            Order::Speed(_) => state.lasting[0] = Some(order),
            Order::Watch(_) => state.lasting[1] = Some(order),
            Order::Open { generation, .. }
            | Order::Compare { generation, .. }
            | Order::EndComparison { generation } => state.generation = generation,
            _ => {}
        }
        state.channel.is_some()
    }

    /// The latest frame.
    pub fn latest(&self) -> Arc<Frame> {
        let state = &mut *self.state.borrow_mut();
        if let Some(frame) = state.channel.as_ref().and_then(|channel| channel.take(FRAME)) {
            state.show(frame);
        }
        if let Some(reason) = state.channel.as_ref().and_then(Channel::failure) {
            state.stop(Report::Failed { generation: state.generation, reason });
        }
        Arc::clone(&state.latest)
    }

    /// The latest analysis of the whole run.
    pub fn whole(&self) -> Arc<Whole> {
        let state = &mut *self.state.borrow_mut();
        if let Some(whole) = state.channel.as_ref().and_then(|channel| channel.take(WHOLE)) {
            state.whole = Arc::new(whole);
        }
        Arc::clone(&state.whole)
    }

    /// The next report; `None` if there is none.
    pub fn report(&self) -> Option<Report> {
        let state = &mut *self.state.borrow_mut();
        let report = state.last_report.take().or_else(|| state.channel.as_ref()?.take(REPORT))?;
        if let Report::Opened { generation, .. } | Report::Refused { generation, .. } = report {
            state.is_opening &= generation < state.generation;
        }
        Some(report)
    }

    /// Cancels the long operation as soon as possible.
    pub fn cancel(&self) {
        let state = &mut *self.state.borrow_mut();
        if state.is_opening {
            state.stop(Report::Stopped);
        }
        state.channel.iter().for_each(|channel| channel.send(CANCEL, &()));
    }
}

/// Stands in for the window within the Web Worker.
struct Relay {
    orders: Sender<Order>,
    reports: Receiver<Report>,
    shared: Arc<Shared>,
    /// The number of the frame and the summary that were sent last.
    sent: RefCell<(u64, Arc<Whole>)>,
}

thread_local! {
    static RELAY: OnceCell<Relay> = const { OnceCell::new() };
}

/// Handles a message of the page within the Web Worker.
pub fn receive(kind: &str, json: &str) {
    RELAY.with(|relay| match (kind, relay.get()) {
        (START, None) => {
            let ((orders, inbox), (outbox, reports)) = (channel(), channel());
            let shared = Shared::new(|| RELAY.with(|relay| relay.get().into_iter().for_each(Relay::flush)));
            let runner = Runner::new(inbox, outbox, Arc::clone(&shared), wire::read_request(json));
            let sent = RefCell::new((0, shared.whole()));
            let _ = relay.set(Relay { orders, reports, shared, sent });
            wasm_bindgen_futures::spawn_local(runner.run());
        }
        (ORDER, Some(relay)) => _ = relay.orders.send(wire::read_request(json)),
        (CANCEL, Some(relay)) => relay.shared.cancel.store(true, Ordering::Relaxed),
        _ => panic!("unexpected message `{kind}`"),
    });
}

impl Relay {
    /// Sends the page whatever is new.
    fn flush(&self) {
        self.reports.try_iter().for_each(|report| post(REPORT, &report, false));
        let (frame, whole) = (self.shared.latest(), self.shared.whole());
        let (number, summed) = self.sent.replace((frame.number, Arc::clone(&whole)));
        if frame.number != number {
            post(FRAME, &*frame, true);
        }
        if !Arc::ptr_eq(&whole, &summed) {
            post(WHOLE, &*whole, true);
        }
    }
}

/// Lets the page's messages in: a Web Worker gets them only while it does not compute.
pub(super) async fn listen() {
    pause(Some(Duration::ZERO)).await;
}

/// Waits for an order, but no longer than `timeout`.
pub(super) async fn wait(
    inbox: &Receiver<Order>,
    timeout: Option<Duration>,
) -> Result<Order, RecvTimeoutError> {
    if let Ok(order) = inbox.try_recv() {
        return Ok(order);
    }
    pause(timeout).await;
    inbox.try_recv().map_err(|_| RecvTimeoutError::Timeout)
}
