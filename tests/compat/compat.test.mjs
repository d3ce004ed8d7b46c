// The comparisons find breaks, and allow additions.
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { defaultFacts, flagBreaks, pageFacts } from "./flags.mjs";
import { outputBreaks, valueFacts } from "./output.mjs";
import { changedFacts } from "./results.mjs";
import { schemaBreaks, schemaFacts } from "./schemas.mjs";
import { versionBreaks } from "./versions.mjs";

test("a flag may be hidden, but neither removed nor made required", () => {
  const page = (usage, options) => `Usage: pay ${usage}\n\nOptions:\n${options}  -h, --help  Print help\n`;
  const memo = "      --memo <TEXT>  A note\n";
  const breaks = (stdout, stderr) => flagBreaks(pageFacts("pay", page("", memo)), pageFacts("pay", stdout), () => ({ status: 0, stdout, stderr }));
  deepEqual(breaks(page("", ""), ""), []);
  deepEqual(breaks(page("", ""), "error: unexpected argument '--memo' found"), ["gone: pay: --memo=1"]);
  deepEqual(breaks(page("--memo <TEXT>", memo), ""), ["new: pay: requires --memo"]);
});

test("a default keeps its value", () => {
  const facts = (value) => defaultFacts("run", `Usage: run\n\nOptions:\n      --bind <ADDRESS>  Where [default: ${value}]\n      --id <ID>  Who [default: the last one]\n`);
  deepEqual(facts("[::]:80"), ["run: --bind is [::]:80"]);
  deepEqual(changedFacts(facts("[::]:80"), facts("[::]:81")), ["gone: run: --bind is [::]:80"]);
});

test("a message may get optional fields and variants", () => {
  const object = (keys, required = keys) => ({ type: "object", required, properties: Object.fromEntries(keys.map((key) => [key, { type: "string" }])) });
  const breaks = (path, old, now) => schemaBreaks([...schemaFacts(path, old)], [...schemaFacts(path, now)]);
  deepEqual(breaks("in m", object(["a"]), object(["a", "b"], [])), []);
  deepEqual(breaks("in m", { oneOf: [object(["a"])] }, { oneOf: [object(["a"]), object(["b"])] }), []);
  deepEqual(breaks("in m", object(["a"]), object(["b"])), ["gone: in m.a: string", "new: in m: requires b"]);
  deepEqual(breaks("out m", object(["a"]), object(["a"], [])), ["gone: out m: requires a"]);
});

test("output keeps its keys and types", () => {
  const breaks = (now) => outputBreaks([...valueFacts("c => ", [{ fee: "1" }])], [...valueFacts("c => ", now)]);
  for (const now of [[], [{ fee: "2", more: 1 }]]) deepEqual(breaks(now), []);
  for (const now of [[{}], [{ fee: 1 }]]) deepEqual(breaks(now), ["gone: c => .*.fee: string"]);
});

test("a changed contract needs a higher version", () => {
  for (const now of ["c 0.1.9 aa", "c 0.1.10 bb"]) deepEqual(versionBreaks(["c 0.1.9 aa"], [now]), []);
  deepEqual(versionBreaks(["c 0.1.9 aa"], ["c 0.1.9 bb"]), ["c has changed: raise its version above 0.1.9"]);
});
