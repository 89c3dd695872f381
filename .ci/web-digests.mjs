// Repeats the golden runs with the module of the web folder, and compares every digest with the native one.
// Usage: node .ci/web-digests.mjs FOLDER [SCENARIO...]
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";

const [folder, ...chosen] = process.argv.slice(2);
const url = (path) => new URL(`../${path}`, import.meta.url);
const source = (path) => readFileSync(url(path), "utf8");

// The overrides are read from the native test, so that both always make the same runs.
const test = source("sim-core/tests/it/golden.rs").replace(/^\s*\/\/.*\n/gm, "");
const LITERAL = /r#"([^]*?)"#|"(?:[^"\\]|\\.)*"/g;
const strings = (rust) => [...rust.matchAll(LITERAL)].map(([literal, raw]) => raw ?? JSON.parse(literal));
const small = strings(test.match(/^const SMALL.* = (.*)$/m)[1]);
const entries = test.match(/^golden! \{\n([^]*?)^\}/m)[1].split(/^ {4}(?=\w+: \[)/m).slice(1);
const overrides = new Map(entries.map((entry) => [entry.split(":")[0].replaceAll("_", "-"), [...small, ...strings(entry)]]));

const golden = new Map();
for (const line of source("sim-core/tests/golden.txt").trim().split("\n")) {
  const [name, , digest] = line.split(" | ");
  golden.set(name, [...(golden.get(name) ?? []), digest]);
}

globalThis.host = { panicked: console.error };
// Node takes a `.js` file outside a package for CommonJS.
const glue = readFileSync(join(folder, "lightcone.js")).toString("base64");
const lightcone = await import(`data:text/javascript;base64,${glue}`);
lightcone.initSync({ module: readFileSync(join(folder, "lightcone_bg.wasm")) });

let equal = 0;
for (const name of chosen.length > 0 ? chosen : golden.keys()) {
  const paths = ["scenarios", "sim-core/tests/scenarios"].map((parent) => `${parent}/${name}.ron`);
  const text = source(paths.find((path) => existsSync(url(path))) ?? paths[0]);
  if (text.includes("${LIGHTCONE_DATA}")) {
    console.log(`${name}: it reads recorded blocks, and the module has no files`);
    continue;
  }
  const [expected, found] = [golden.get(name), lightcone.digests(text, overrides.get(name))];
  const isEqual = found.join() === expected.join();
  console.log(`${name}: ${isEqual ? `${found.length} equal` : `DIFFERENT\n  native ${expected}\n  wasm32 ${found}`}`);
  if (isEqual) equal += found.length;
  else process.exitCode = 1;
}
console.log(`${equal} digests are equal on wasm32`);
