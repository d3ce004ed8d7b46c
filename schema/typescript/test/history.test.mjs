// The history client against a scripted server. The developers' test uses a real one.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { test } from "node:test";

import { HistoryClient } from "nyx-contracts";

import { assertCompiles, collect, root } from "./support.mjs";

test("the types have the fields and kinds of the Rust source", () => {
  const source = (file) => readFileSync(join(root, "../../common/history/src", file), "utf8");
  const kinds = [...source("kind.rs").match(/(?<=^ +\w+ ")\w+(?=" ")/gm), "other"];
  const unions = [["nyx.MovementKind", kinds.map((kind) => `"${kind}"`)]];
  for (const [, name, body] of source("types.rs").matchAll(/^pub struct (\S+) \{(.*?)^\}/gms)) {
    const fields = [...body.matchAll(/(flatten\)\]\s+)?pub (\w+): (.*),/g)];
    unions.push([`keyof nyx.${name}`, fields.map(([, flat, field, type]) => (flat ? `keyof nyx.${type}` : `"${field}"`))]);
  }
  assert.ok(unions.length > 10);
  assertCompiles(`
    import type * as nyx from "nyx-contracts";
    type T = unknown;
    declare function difference<A, B>(): Exclude<A, B> | Exclude<B, A>;
    ${unions.map(([ours, theirs]) => `difference<${ours}, ${theirs.join(" | ")}>() satisfies never;`).join("\n")}
  `);
});

test("pages keep their range, continue after an empty one and join into a statement", async (t) => {
  const pages = {
    null: { opening: 1, closing: 2, rows: ["a"], next: "b+&" },
    "b+&": { opening: 3, closing: 4, rows: [], next: "c" },
    c: { opening: 5, closing: 6, rows: ["c"], next: null },
  };
  const asked = [];
  const history = await clientOf(t, (answer, url) => {
    asked.push(url);
    answer.end(JSON.stringify(pages[new URLSearchParams(url.split("?")[1]).get("cursor")]));
  });
  const { opening, closing, rows, next } = await history.statement("n1/a", { since: "2026-01-01", until: "2026-12-31" });
  assert.deepEqual([opening, closing, rows, next], [1, 6, ["a", "c"], null]);
  const first = "/api/v1/history/accounts/n1%2Fa/statement?since=2026-01-01&until=2026-12-31";
  assert.deepEqual(asked, [first, `${first}&cursor=b%2B%26`, `${first}&cursor=c`]);
  assert.deepEqual(await collect(history.nodeDays(1)), ["a", "c"]);
  assert.deepEqual(await collect(history.nodeDays(1).pages("c")), [pages.c]);
  await assert.rejects(history.statement("n1a", { maxRows: 1 }), { kind: "too_large" });
});

test("each failure has its kind", async (t) => {
  const fails = async (handler, expected, options) =>
    assert.rejects(collect((await clientOf(t, handler, options)).networkDays()), { name: "HistoryError", ...expected });
  for (const [status, kind] of [[400, "bad_request"], [404, "not_found"], [503, "unavailable"], [500, "bad_response"]]) {
    await fails((answer) => answer.writeHead(status).end("the reason\n"), { kind, status, message: "the reason" });
  }
  for (const body of ["<html>", "null", "{}", '{"rows":[],"next":"again"}']) await fails((answer) => answer.end(body), { kind: "bad_response" });
  await fails((answer) => answer.end(Buffer.alloc(33 * 2 ** 20)), { kind: "too_large" });
  await fails((answer) => answer.destroy(), { kind: "network" });
  for (const stall of [() => {}, (answer) => answer.write("{")]) await fails(stall, { kind: "timeout" }, { timeoutMs: 100 });
  assert.throws(() => new HistoryClient(undefined), /NYM_API/);
});

test("a cancelled call rejects with the caller's reason", async (t) => {
  const controller = new AbortController();
  const history = await clientOf(t, () => controller.abort(new Error("left the page")));
  await assert.rejects(history.statement("n1a", { signal: controller.signal }), /left the page/);
});

async function clientOf(t, handler, options) {
  const server = createServer(({ url }, answer) => handler(answer, url));
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return new HistoryClient(`http://127.0.0.1:${server.address().port}/api`, options);
}
