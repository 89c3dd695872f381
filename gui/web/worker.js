// Runs simulations for the page, and gives the module what `gui/src/browser/host.rs` imports as `host`.
import { initSync, receive } from "./lightcone.js";

let panic;
/** Ends the pause in progress. */
let resume = () => {};
// Unlike a timer, which takes at least 4 ms, a message lets the waiting ones in and returns at once.
const turn = new MessageChannel();
turn.port1.onmessage = () => resume();

globalThis.host = {
  post(kind, view, replaces) {
    const bytes = view.slice();
    postMessage({ kind, bytes, replaces }, [bytes.buffer]);
  },
  pause: (ms) => new Promise((resolve) => {
    const timer = ms > 0 ? setTimeout(() => resume(), ms) : undefined;
    if (ms === 0) turn.port2.postMessage(null);
    resume = () => {
      clearTimeout(timer);
      resolve();
    };
  }),
  panicked(message) { panic = `the simulator panicked: ${message}`; },
};

/** Reports a trap, after which the instance cannot be used. Rust traps without a panic only if an allocation fails. */
function fail(error) {
  const isMemory = error instanceof WebAssembly.RuntimeError && /unreachable/i.test(error.message);
  postMessage({ failure: panic ?? (isMemory ? "it needs more memory than the browser gives it" : String(error)) });
  close();
}

addEventListener("error", (event) => {
  event.preventDefault();
  fail(event.error ?? event.message);
});
addEventListener("unhandledrejection", (event) => fail(event.reason));

addEventListener("message", ({ data: { compiled, kind, json } }) => {
  if (compiled) initSync({ module: compiled });
  else receive(kind, json);
  resume();
});
