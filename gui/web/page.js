// Loads the module, and gives it what `gui/src/browser/{host,channel}.rs` import as `host`.
import init, { openFile, openLink, start, wake } from "./lightcone.js";

const element = (id) => document.getElementById(id);
/** More of a file than a scenario can have, bytes. */
const READ_MAX = 8 << 20;
let compiled;

/** A Web Worker with its own instance of the module, and its unread messages by kind. */
class Channel {
  #worker = new Worker("worker.js", { type: "module" });
  #unread = new Map();
  #failure;

  constructor() {
    this.#worker.postMessage({ compiled });
    this.#worker.onmessage = ({ data: { kind, bytes, replaces, failure } }) => {
      this.#failure ??= failure;
      // A hidden tab reads nothing, so its frames must not pile up.
      if (replaces || !this.#unread.has(kind)) this.#unread.set(kind, []);
      this.#unread.get(kind).push(bytes);
      wake();
    };
    this.#worker.onerror = (event) => {
      this.#failure ??= event.message ?? "the browser could not start a Web Worker";
      wake();
    };
  }

  send(kind, json) { this.#worker.postMessage({ kind, json }); }
  take(kind) { return this.#unread.get(kind)?.shift(); }
  failure() { return this.#failure; }
  close() { this.#worker.terminate(); }
}

function showFailure(text) {
  Object.assign(element("message"), { textContent: text, hidden: false });
}

async function read(file) {
  if (file) openFile(file.name, await file.slice(0, READ_MAX).text());
}

function followLink() {
  if (location.hash.length > 1) openLink(location.hash, history.state?.isUnsaved ?? false);
}

globalThis.host = {
  Channel,
  address: () => location.href,
  // The state belongs to this tab, and outlives a reload.
  setFragment: (fragment, isUnsaved) => history.replaceState({ isUnsaved }, "", location.href.split("#")[0] + fragment),
  announce(title, status) {
    document.title = title;
    element("status").textContent = status;
  },
  download(name, bytes) {
    const href = URL.createObjectURL(new Blob([bytes], { type: "application/octet-stream" }));
    Object.assign(document.createElement("a"), { href, download: name }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60_000);
  },
  chooseFile() {
    const input = Object.assign(document.createElement("input"), { type: "file", accept: ".ron,.json" });
    input.onchange = () => read(input.files[0]);
    input.click();
  },
  panicked: (message) => showFailure(`Lightcone has stopped. Reload the page; its address keeps the scenario.\n\n${message}`),
};

try {
  const response = await fetch("lightcone_bg.wasm");
  if (!response.ok) throw new Error(`lightcone_bg.wasm: HTTP status ${response.status}`);
  // Streaming compilation would need a media type that not every server knows.
  compiled = await WebAssembly.compile(await response.arrayBuffer());
  await init({ module_or_path: compiled });
  followLink();
  await start(element("app"));
  element("message").hidden = true;
  element("app").focus();
  addEventListener("hashchange", followLink);
  // Before the canvas gets it, because the app would look for the file's path.
  addEventListener("drop", (event) => {
    event.preventDefault();
    event.stopPropagation();
    read(event.dataTransfer.files[0]);
  }, { capture: true });
} catch (error) {
  showFailure(`Lightcone cannot start in this browser. It needs WebAssembly and WebGL.\n\n${error}`);
}
