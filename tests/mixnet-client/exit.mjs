// The worker of the published `mix-tunnel`, adapted to Node (worker.mjs), builds a tunnel through a packet router, resolves a name
// and fetches a page. Without a router's address it finds one itself.
//   node exit.mjs NYM-API-URL [ROUTER]
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:http";
import { startWorker } from "./worker.mjs";

const [nymApi, preferredIpr] = process.argv.slice(2);

// Every name is at 127.0.0.1.
const names = createSocket("udp4", (asked, { port, address }) => {
  const question = asked.subarray(12, asked.indexOf(0, 12) + 5);
  const [head, record] = ["81800001000100000000", "c00c000100010000003c00047f000001"].map((text) => Buffer.from(text, "hex"));
  names.send([asked.subarray(0, 2), head, question, record], port, address);
});
await once(names.bind(0, "127.0.0.1"), "listening");
const page = randomBytes(30_000);
const web = createServer((_, response) => response.end(page));
await once(web.listen(0, "127.0.0.1"), "listening");

const tunnel = await startWorker(nymApi);
const dns = `127.0.0.1:${names.address().port}`;
await tunnel.setupMixTunnel({ preferredIpr, forceTls: false, primaryDns: dns, fallbackDns: dns });
assert.equal(await tunnel.mixDNS("web.test"), "127.0.0.1");
console.log("a name has been resolved");

const { body } = await tunnel.mixFetch(`http://web.test:${web.address().port}/`, {});
assert.ok(page.equals(body));
console.log("a page has been fetched");
process.exit(0);
