import assert from "node:assert/strict";
import { createPrivateKey, createPublicKey, hkdfSync } from "node:crypto";
import { test } from "node:test";
import { gunzipSync, gzipSync } from "node:zlib";

import { decodeBase58, encodeBase58, getBytes, toBeHex } from "ethers";

import { putReleased, releasedClients } from "./released.mjs";
import { network, newPage, site, watchSockets } from "./support.mjs";
import { pageFromWebpack } from "./webpack.mjs";

/** With a client `nym` that is not started, and `roundTrip`, which starts it, writes to itself, stops, and returns its address. */
async function pageWithClient(t, page) {
  page ??= await newPage(t, ["sdk"]);
  await page.evaluate(async () => {
    window.nym = await createNymMixnetClient();
    window.next = (subscribe) => new Promise((resolve) => subscribe(({ args }) => resolve(args)));
    window.roundTrip = async (options) => {
      await nym.client.start(options);
      const [recipient, arrival] = [
        await nym.client.selfAddress(),
        next(nym.events.subscribeToTextMessageReceivedEvent),
      ];
      await nym.client.send({ payload: { message: recipient }, recipient });
      const { payload } = await arrival;
      await nym.client.stop();
      return payload;
    };
  });
  return [page, (options) => page.evaluate((options) => roundTrip(options), options)];
}

/** Changes the stored record, and returns what it was. */
function changeStored(page, change) {
  return page.evaluate(async (change) => {
    const done = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
    const clients = (await done(indexedDB.open("nym-clients")))
      .transaction("clients", "readwrite")
      .objectStore("clients");
    const stored = await done(clients.get("nym-mixnet-client"));
    await done(clients.put({ ...stored, ...change }, "nym-mixnet-client"));
    return stored;
  }, change);
}

async function anotherGateway(gateway) {
  const { nodes } = await (await fetch(new URL("v2/unstable/nym-nodes/skimmed", network.nymApiUrl[0]))).json();
  return nodes.data.find((node) => node.entry && node.ed25519_identity_pubkey !== gateway).ed25519_identity_pubkey;
}

/** The address at a gateway that is not the client's first (docs/protocol/clients-and-exit.md 2.3). */
function derivedAddress(secret, gateway) {
  const publicKey = (purpose, algorithm, start) => {
    const stored = Uint8Array.from(secret.slice(start, start + 32));
    const derived = hkdfSync("sha512", stored, `nym gateway ${purpose} 1`, getBytes(toBeHex(decodeBase58(gateway), 32)), 32);
    const pkcs8 = Buffer.concat([Buffer.from(`302e020100300506032b65${algorithm}04220420`, "hex"), Buffer.from(derived)]);
    const { x } = createPublicKey(createPrivateKey({ key: pkcs8, format: "der", type: "pkcs8" })).export({ format: "jwk" });
    return encodeBase58(Buffer.from(x, "base64url"));
  };
  return `${publicKey("identity", "70", 0)}.${publicKey("encryption", "6e", 32)}@${gateway}`;
}

export function messages() {
  test("two clients exchange text and an anonymous answer of many packets", async (t) => {
    const [page] = await pageWithClient(t);
    const got = await page.evaluate(async () => {
      const bob = await (await import("/packages/sdk-full-fat/index.js")).createNymMixnetClient();
      await Promise.all([nym.client.start(), bob.client.start({ clientId: "bob" })]);
      nym.client.send({ payload: { message: "grüß dich", headers: "h" }, recipient: bob.client.selfAddress() });
      const [raw, text] = await Promise.all(
        [bob.events.subscribeToRawMessageReceivedEvent, bob.events.subscribeToTextMessageReceivedEvent].map(next),
      );
      const message = crypto.getRandomValues(new Uint8Array(40_000));
      bob.client.replyWithSurb({ senderTag: text.senderTag, payload: { message } });
      const answer = await next(nym.events.subscribeToBinaryMessageReceivedEvent);
      return [
        new TextDecoder().decode(raw.payload),
        text.payload,
        text.headers,
        String(answer.payload) === String(message),
      ];
    });
    assert.deepEqual(got, [
      '\0\0\0\0\0\0\0\x27{"mimeType":"text/plain","headers":"h"}grüß dich',
      "grüß dich",
      "h",
      true,
    ]);
    await assert.rejects(
      page.evaluate(() => nym.client.send({ payload: { message: "" }, recipient: "bob" })),
      /recipient 'bob' is malformed/,
    );
    await assert.rejects(
      page.evaluate(async () => (await createNymMixnetClient()).client.start({ clientId: "bob" })),
      /is already running/,
    );
  });

  test("a client tells that it is loaded and connected, sends bare bytes, and is told what is text", async (t) => {
    const [page] = await pageWithClient(t);
    const { address, ...got } = await page.evaluate(async () => {
      const { client, events } = await createNymMixnetClient();
      const loaded = await next(events.subscribeToLoaded);
      const [connected] = await Promise.all([next(events.subscribeToConnected), client.start()]);
      const recipient = connected.address;
      client.rawSend({ payload: Uint8Array.of(1, 2, 3), recipient });
      const raw = [...(await next(events.subscribeToRawMessageReceivedEvent)).payload];
      await client.setTextMimeTypes(["text/csv"]);
      const typed = [];
      for (const mimeType of ["text/csv", "text/plain"]) {
        client.send({ payload: { message: "a,b", mimeType }, recipient });
        const either = [events.subscribeToTextMessageReceivedEvent, events.subscribeToBinaryMessageReceivedEvent];
        typed.push(String((await Promise.race(either.map(next))).payload));
      }
      return { address: await client.selfAddress(), loaded, connected, raw, typed };
    });
    assert.deepEqual(got, {
      loaded: { loaded: true },
      connected: { address },
      raw: [1, 2, 3],
      typed: ["a,b", "97,44,98"],
    });
  });

  test("a client keeps its address, and a registration that went bad heals", async (t) => {
    const [page, roundTrip] = await pageWithClient(t);
    const address = await roundTrip();
    const { sessionKey } = await changeStored(page, {});
    assert.equal(await roundTrip(), address);
    assert.deepEqual((await changeStored(page, { sessionKey: Array(32).fill(7) })).sessionKey, sessionKey);
    assert.equal(await roundTrip(), address);
    await changeStored(page, { secret: "rubbish" });
    assert.notEqual(await roundTrip(), address);
  });

  test("a client shows another gateway other keys, and has its address again at the first", async (t) => {
    const [page, roundTrip] = await pageWithClient(t);
    const address = await roundTrip();
    const { secret, gateway } = await changeStored(page, {});
    const other = await anotherGateway(gateway);
    assert.equal(await roundTrip({ preferredGateway: other }), derivedAddress(secret, other));
    assert.equal(await roundTrip(), derivedAddress(secret, other));
    assert.equal(await roundTrip({ preferredGateway: gateway }), address);

    await changeStored(page, { gateway: "one that has left", firstGateway: undefined });
    const moved = await roundTrip();
    assert.equal(moved, derivedAddress(secret, moved.split("@")[1]));
  });

  for (const client of releasedClients) {
    test(`the released client ${client.clientId} keeps its address at its gateway, and derives one elsewhere`, async (t) => {
      const [page, roundTrip] = await pageWithClient(t);
      const options = { clientId: client.clientId, storagePassphrase: client.storagePassphrase };
      await page.evaluate(putReleased, client);
      // Every localnet has its gateway.
      assert.equal(await roundTrip(options), client.address);
      const other = await anotherGateway(client.account.gateway);
      assert.equal(await roundTrip({ ...options, preferredGateway: other }), derivedAddress(client.account.secret, other));
      assert.equal(await roundTrip({ ...options, preferredGateway: client.account.gateway }), client.address);
    });
  }

  test("a database newer than the released format is refused unchanged", async (t) => {
    const [page, roundTrip] = await pageWithClient(t);
    await roundTrip();
    await page.evaluate(() => new Promise((resolve) => (indexedDB.open("nym-clients", 99).onsuccess = () => resolve())));
    const before = await changeStored(page, {});
    await assert.rejects(roundTrip(), /a newer release/);
    assert.deepEqual(await changeStored(page, {}), before);
  });

  test("a passphrase hides the keys, and a wrong one costs no address", async (t) => {
    const [page, roundTrip] = await pageWithClient(t);
    const address = await roundTrip({ storagePassphrase: "right" });
    assert.deepEqual(Object.keys(await changeStored(page, {})), ["salt", "iv", "sealed"]);
    for (const storagePassphrase of ["wrong", undefined])
      await assert.rejects(roundTrip({ storagePassphrase }), /another storagePassphrase/);
    assert.equal(await roundTrip({ storagePassphrase: "right" }), address);
  });

  test("a message arrives though the gateway's connection breaks and its sender stops at once", async (t) => {
    const [page] = await pageWithClient(t);
    await watchSockets(page);
    await page.evaluate(async () => {
      window.bob = await createNymMixnetClient();
      await Promise.all([nym.client.start(), bob.client.start({ clientId: "bob" })]);
    });
    await page.workers()[0].evaluate(() => sockets.at(-1).close());
    const { payload } = await page.evaluate(() => {
      nym.client.send({ payload: { message: "last words" }, recipient: bob.client.selfAddress() });
      nym.client.stop();
      return next(bob.events.subscribeToTextMessageReceivedEvent);
    });
    assert.equal(payload, "last words");
  });

  test("no network is chosen silently, and a nym-api that lies or hangs is an error", async (t) => {
    const [page, roundTrip] = await pageWithClient(t);
    await page.evaluate(() => delete window.nymNetwork);
    await assert.rejects(roundTrip(), /no network is configured/);
    await roundTrip({ nymApiUrl: [`${site}nothing`, ...network.nymApiUrl] });
    await assert.rejects(roundTrip({ ...network, forceTls: true }), /offers TLS/);
    await roundTrip({ ...network, nyxdUrl: [network.nyxdUrl, network.nyxdUrl.replace("127.0.0.1", "localhost")] });
    await assert.rejects(roundTrip({ ...network, nyxdUrl: [network.nyxdUrl, site] }), /no two endpoints/);

    await page.route("**/v1/topology/*", async (route) => {
      const response = await route.fetch();
      const list = gunzipSync(await response.body()).toString();
      await route.fulfill({ response, body: gzipSync(list.replace(/\n.*\n$/, "\n")) });
    });
    await assert.rejects(roundTrip(network), /other node descriptions than the approved ones/);

    // In an epoch without approved descriptions, the nodes' signatures are checked.
    await page.route(network.nyxdUrl, async (route) => {
      if (!route.request().postData()?.includes("RawContractState")) return route.fallback();
      await route.fulfill({ response: await route.fetch(), json: { result: { response: { code: 0 } } } });
    });
    await page.route("**/announced", async (route) => {
      const response = await route.fetch();
      const json = await response.json();
      for (const { said } of json.data) said.data.host.ip_address = ["::ffff:127.0.0.1"];
      await route.fulfill({ response, json });
    });
    await assert.rejects(roundTrip(network), /signed descriptions of only 0/);
    await page.route("**/announced", () => {});
    await assert.rejects(roundTrip({ ...network, connectTimeoutMs: 500 }), /took more than 500 ms/);
  });

  for (const name of ["sdk-commonjs", "sdk-full-fat-commonjs"]) {
    test(`${name} carries a message`, async (t) => {
      const page = await newPage(t, []);
      await page.evaluate(async (name) => {
        history.replaceState(null, "", `/packages/${name}/`);
        const module = {};
        new Function("module", await (await fetch("index.js")).text())(module);
        Object.assign(window, module.exports);
      }, name);
      const [, roundTrip] = await pageWithClient(t, page);
      assert.match(await roundTrip(), /@/);
    });
  }

  for (const name of ["sdk", "sdk-full-fat", "sdk-commonjs", "sdk-full-fat-commonjs"]) {
    test(`${name} carries a message after Webpack`, async (t) => {
      const [, roundTrip] = await pageWithClient(t, await pageFromWebpack(t, name));
      assert.match(await roundTrip(), /@/);
    });
  }
}
