// What holds without a browser and a chain.
import assert from "node:assert/strict";
import { createHash, createPublicKey, randomBytes, verify } from "node:crypto";
import { readFileSync, readdirSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";

import { base64, fromHex, hex, sha256 } from "../web/read/bytes.js";
import { Message, encode } from "../web/read/protobuf.js";
import { playKey } from "../web/wallet/play-key.js";

const { pubkeyToAddress, serializeSignDoc } = createRequire(new URL("../../schema/typescript/", import.meta.url))("@cosmjs/amino");
const web = join(import.meta.dirname, "../web");
const files = readdirSync(web, { recursive: true }).filter((name) => name.includes(".")).map((name) => [name, readFileSync(join(web, name), "utf8")]);
const having = (pattern) => files.filter(([name, text]) => name.endsWith(".js") && pattern.test(text)).map(([name]) => name);

test("no text becomes markup or code; elements, links, styles and requests are each made in one place", () => {
  assert.deepEqual(having(/(inner|outer|insertAdjacent|set|parse)HTML|document\.write|DOMParser|ContextualFragment|srcdoc|\beval\b|\bFunction\(/), []);
  assert.deepEqual(having(/createElement|setAttribute/), ["view/elements.js"]);
  assert.deepEqual(having(/\b(href|src)(:| =)/), ["view/links.js"]);
  assert.deepEqual(having(/\.style\b|[{,] style:/), ["view/parts.js"]);
  assert.deepEqual(having(/\bfetch\(|XMLHttpRequest|WebSocket|sendBeacon/), ["read/http.js"]);
});

test("all files together are below 200 kB, compressed one by one", (t) => {
  const size = files.reduce((sum, [, text]) => sum + gzipSync(text).length, 0);
  t.diagnostic(`${files.length} files, ${size} bytes`);
  assert.ok(size < 200_000);
});

test("SHA-256 is OpenSSL's", () => {
  for (const length of [...Array(130).keys(), 100_000]) {
    const bytes = randomBytes(length);
    assert.equal(hex(sha256(bytes)), hex(createHash("sha256").update(bytes).digest()));
  }
});

test("a play key has the address that CosmJS gives it, and OpenSSL takes its signatures", async () => {
  for (let round = 0; round < 8; round++) {
    const { address, publicKey, sign } = playKey();
    assert.equal(address, pubkeyToAddress({ type: "tendermint/PubKeySecp256k1", value: base64(publicKey) }, "n"));
    const { signed, signature } = await sign({ sequence: String(round), msgs: [{ value: { b: 1, a: [] }, type: "x" }] });
    const key = createPublicKey({ key: fromHex(`3036301006072a8648ce3d020106052b8104000a032200${hex(publicKey)}`), format: "der", type: "spki" });
    assert.ok(verify("sha256", serializeSignDoc(signed), { key, dsaEncoding: "ieee-p1363" }, signature));
    assert.ok(signature[32] < 0x80);
  }
});

test("protobuf keeps 64 bits, takes the last of a field, and refuses what is damaged", () => {
  assert.equal(hex(encode({ 1: 150, 2: "", 3: { 1: "a" } })), "0896011A030A0161");
  assert.equal(new Message(encode({ 1: 2n ** 64n - 1n })).number(1), "18446744073709551615");
  assert.equal(new Message(fromHex("0a01610a0162")).text(1), "b");
  for (const damaged of ["08", "0a0561", "0b", "0affffffffffffffff7f", "ff".repeat(20)]) assert.throws(() => new Message(fromHex(damaged)), /damaged/);
});
