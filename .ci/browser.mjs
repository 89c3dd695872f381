// Uses the web folder as a visitor would, from a server on loopback. `.ci/browser` starts it.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { extname, join, resolve } from "node:path";
import { gzipSync } from "node:zlib";

const { chromium } = createRequire(import.meta.url)("playwright-core");
const [folder, program, screenshots] = process.argv.slice(2).map((path) => resolve(path));
const scratch = mkdtempSync(join(tmpdir(), "lightcone-"));
const lightcone = (...args) => execFileSync(program, args, { cwd: scratch, encoding: "utf8" });
const words = (text) => text.replace(/\s+/g, " ").trim();

// It sends no special headers, and hosts the folder below a path.
const TYPES = { ".html": "text/html", ".js": "text/javascript", ".css": "text/css" };
const files = new Map(readdirSync(folder).map((name) => [`/sim/${name.replace("index.html", "")}`, name]));
const strayRequests = [];
const server = createServer(({ url }, response) => {
  const name = files.get(url);
  if (!name) strayRequests.push(url);
  response.writeHead(name ? 200 : 404, { "Content-Type": TYPES[extname(name ?? "")] ?? "application/octet-stream" });
  response.end(name && readFileSync(join(folder, name)));
});
await once(server.listen(0, "127.0.0.1"), "listening");
const site = `http://127.0.0.1:${server.address().port}/sim/`;

const browser = await chromium.launch({
  executablePath: process.env.LIGHTCONE_CHROMIUM,
  // Chromium's sandbox does not start as root.
  chromiumSandbox: process.getuid?.() !== 0,
  args: ["--enable-unsafe-swiftshader", "--disable-quic"],
});
const context = await browser.newContext({ viewport: { width: 1280, height: 800 } });
await context.grantPermissions(["clipboard-read", "clipboard-write"]);
context.setDefaultTimeout(600_000);
context.on("request", (request) => request.url().startsWith(site) || strayRequests.push(request.url()));
const page = await context.newPage();
const errors = [];
page.on("pageerror", (error) => errors.push(error.message));
page.on("console", (message) => message.type() === "error" && errors.push(message.text()));

const status = () => page.locator("#status").textContent();
/** Waits for a text in the page's status, and returns all of it. */
async function until(text) {
  for (const deadline = Date.now() + 600_000; ; await page.waitForTimeout(200)) {
    const now = await status();
    if (now.includes(text)) return now;
    assert.deepEqual(errors, []);
    assert.ok(Date.now() < deadline, `"${text}" does not appear in: ${now}`);
  }
}

/** Lets the app draw, because it takes in keys once per frame. */
const frames = () => page.evaluate(async () => {
  for (let n = 0; n < 3; n++) await new Promise(requestAnimationFrame);
});

async function command(name) {
  for (const keys of [() => page.keyboard.press("Control+k"), () => page.keyboard.insertText(name), () => page.keyboard.press("Enter")]) {
    await keys();
    await frames();
  }
}

async function click(x, y) {
  for (const act of [() => page.mouse.move(x, y), () => page.mouse.down(), () => page.mouse.up()]) {
    await act();
    await frames();
  }
}

async function downloaded(act) {
  const [download] = await Promise.all([page.waitForEvent("download"), act()]);
  return [download.suggestedFilename(), readFileSync(await download.path(), "utf8")];
}

async function step(name, act) {
  const from = Date.now();
  try {
    await act();
  } finally {
    if (screenshots) await page.screenshot({ path: join(screenshots, `${name.replace(/\W+/g, "-")}.png`) });
  }
  assert.deepEqual([errors, strayRequests], [[], []]);
  console.log(`ok: ${name} (${Math.round((Date.now() - from) / 1000)} s)`);
}

function linkTo(name, text) {
  writeFileSync(join(scratch, `${name}.ron`), text);
  return lightcone("link", `${name}.ron`, "--site", site).trim();
}

/** A link that the command would not make. */
const forged = (name, text) => `${site}#scenario=${gzipSync(`${name}\nanother\n${text}`).toString("base64url")}`;
const digestOf = (printed) => printed.match(/^digest \w+$/m)[0];

const MARKUP = `<img src="${site}stray.png"><script>document.title = "changed"</script>`;
const SMALL = `// Question: does ${MARKUP} stay text?
(version: 1, run: (blocks: 4, warm_up: 1, replications: 3), nodes: (count: 60), chain: (slot: "2 s", attest_by: "1 s"),
  workload: Users(rate: "50 tx/s", accounts: 300), compare: [(${JSON.stringify(`<img src="stray.png">`)}, { "network.latency": "2x" })])`;

try {
  if (screenshots) mkdirSync(screenshots, { recursive: true });

  await step("the map at another demand and assumption is exported, and its address opens it again", async () => {
    await page.goto(site);
    const stored = await until("demand: 30x today's");
    // The sliders of the demand and of the value of an action.
    await click(1059, 82);
    await click(1059, 226);
    const moved = await until("value of an action: 30,000 gwei: ");
    assert.ok(moved.includes("demand: 10x today's") && moved.split(": ").at(-1) !== stored.split(": ").at(-1), moved);
    const files = [];
    page.on("download", (download) => files.push(download));
    // Slow frames between pressing and releasing would make it a long press.
    await page.mouse.click(70, 686);
    while (files.length < 2) await page.waitForTimeout(200);
    assert.match(readFileSync(await files[1].path(), "utf8"), /10x today/);
    await page.reload();
    await until("demand: 10x today's; gas target: a fifth of the limit; blobs per block: as after Glamsterdam; value of an action: 30,000 gwei: ");
  });

  await step("the quickstart's link gives the native digest", async () => {
    const printed = lightcone("run", "quickstart", "--quiet", "--set", "compare=[]", "--replications", "1", "--no-probes");
    await page.goto(lightcone("link", "quickstart", "--site", site).trim());
    const found = await until("\ndigest ");
    assert.equal(digestOf(found), digestOf(printed));
    assert.ok(!found.includes("another version"), found);
  });

  const small = linkTo("small", SMALL);
  const printed = lightcone("run", "small.ron", "--quiet", "--details");
  await step("markup in a link stays text", async () => {
    await page.goto(small);
    await until(digestOf(printed));
    assert.match(await page.title(), /^small/);
  });

  await step("the answer has the native table", async () => {
    await command("Run for the answer");
    const rows = (await until("Bottleneck: ")).split("\n").filter((line) => /Bottleneck: |±|\([^)]* to [^)]*\)/.test(line));
    // The sentence, the bottleneck and two arms.
    assert.equal(rows.length, 4);
    for (const row of rows) assert.ok(words(printed).includes(words(row)), `${row}\n${printed}`);
    assert.equal(await page.locator("img").count(), 0);
  });

  await step("a bad link is a message, and the scenario is kept", async () => {
    const middle = small.length - 40;
    for (const [link, message] of [
      [small.slice(0, -25), "incomplete or was edited"],
      [forged("bomb", " ".repeat(20 << 20)), "too large for a link"],
      [`${site}#${MARKUP}`, "has no scenario"],
      [small.slice(0, middle) + (small[middle] === "A" ? "B" : "A") + small.slice(middle + 1), "incomplete or was edited"],
    ]) {
      await page.goto(link);
      await page.waitForFunction((text) => document.getElementById("status").textContent.split("\n").findLast((line) => line.startsWith("Nothing"))?.includes(text), message);
    }
    assert.deepEqual(await downloaded(() => page.keyboard.press("Control+s")), ["small.ron", SMALL]);
    // The address carries it again, so that a reload keeps it too.
    assert.equal(lightcone("new", "--from", page.url()), SMALL);
  });

  await step("the page's own link opens in the command", async () => {
    await command("Copy a link");
    await until("address is the link");
    assert.equal(lightcone("new", "--from", await page.evaluate(() => navigator.clipboard.readText())), SMALL);
  });

  await step("what a browser cannot run is kept, with its command", async () => {
    for (const [name, text, message] of [
      ["huge", "(version: 1, nodes: (count: 3000000), run: (blocks: 2), workload: Empty)", "too large for a browser"],
      ["pings", `(version: 1, network: (latency: "${site}stray.csv"))`, "a browser cannot read files"],
    ]) {
      await page.goto(forged(name, text));
      assert.ok((await until(`lightcone run ${name}.ron`)).includes(message));
      assert.deepEqual(await downloaded(() => page.keyboard.press("Control+s")), [`${name}.ron`, text]);
    }
  });

  await step("the page responds while a long run is set up", async () => {
    await page.goto(linkTo("long", "(version: 1, nodes: (count: 30000), run: (blocks: 200), workload: Empty)"));
    await page.waitForFunction(() => document.title.startsWith("long"));
    // The run takes minutes, so a page that simulated would answer neither of these.
    assert.equal((await downloaded(() => page.keyboard.press("Control+s")))[0], "long.ron");
    assert.ok(!(await status()).includes("\ndigest "));
    await page.goto(small);
    await until(digestOf(printed));
  });

  await step("the address keeps an opened file over a reload", async () => {
    const other = SMALL.replace("version: 1", "version: 1, seed: 9");
    writeFileSync(join(scratch, "other.ron"), other);
    // Playwright intercepts the dialog only some time after it is asked to.
    const chooser = page.waitForEvent("filechooser");
    await frames();
    await page.keyboard.press("Control+o");
    await (await chooser).setFiles(join(scratch, "other.ron"));
    await page.waitForURL((url) => url.href !== small);
    await page.reload();
    await until(digestOf(lightcone("run", "other.ron", "--quiet", "--replications", "1", "--no-probes")));
  });
} finally {
  await browser.close();
  server.close();
  rmSync(scratch, { recursive: true });
}
