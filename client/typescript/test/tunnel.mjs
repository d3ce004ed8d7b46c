import assert from "node:assert/strict";
import { after, test } from "node:test";

import { startServers } from "./servers.mjs";
import { network, newPage, watchSockets } from "./support.mjs";

const PACKAGES = ["mix-fetch", "mix-dns", "mix-websocket"];
const { root, plain, secure, closed, dns, questions, stop } = await startServers();

const setUp = (page, options) =>
  page.evaluate((options) => setupMixTunnel(options), { primaryDns: dns, rootCertificates: [root], ...options });
const get = (page, url, init) => page.evaluate(async (args) => (await mixFetch(...args)).text(), [url, init]);
const raw = (text) => `${plain}/raw?text=${encodeURIComponent(text)}`;

async function pageWithTunnel(t, options) {
  const page = await newPage(t, PACKAGES);
  const started = performance.now();
  await setUp(page, options);
  t.diagnostic(`the tunnel was ready after ${Math.round(performance.now() - started)} ms`);
  return page;
}

export function tunnel() {
  after(stop);

  test("names are resolved and https pages fetched", async (t) => {
    const page = await pageWithTunnel(t);
    assert.deepEqual(await page.evaluate(() => Promise.all(["site.test", "six.test", "192.0.2.1"].map(mixDNS))), [
      "127.0.0.1",
      "::1",
      "192.0.2.1",
    ]);
    await assert.rejects(
      page.evaluate(() => mixDNS("nowhere.test")),
      /has no address/,
    );
    await assert.rejects(page.evaluate(() => mixDNS("hidden.ONION.")), /onion/i);
    await assert.rejects(get(page, `${plain}/redirect?to=http://www.hidden.onion/`), /onion/);
    assert.deepEqual(
      ["nowhere", "hidden"].map((label) => questions.some((question) => question.includes(label))),
      [true, false],
    );
    const got = await page.evaluate(async (secure) => {
      const page = await mixFetch(`${secure}/redirect?to=/`);
      const body = Uint8Array.from({ length: 150_000 }, () => 256 * Math.random());
      const echo = await (await mixFetch(new Request(`${secure}/echo`, { method: "POST", body }))).arrayBuffer();
      return [
        page.status,
        page.url,
        page.headers.get("set-cookie"),
        await page.text(),
        String(new Uint8Array(echo)) === String(body),
      ];
    }, secure);
    assert.deepEqual(got, [200, `${secure}/`, "a=b", "<h1>A page</h1>", true]);
    assert.equal(await get(page, `${secure}/gzip?length=5`), "zzzzz");
    assert.equal(await get(page, raw("HTTP/1.1 103 Early\r\n\r\nHTTP/1.1 204 None\r\n\r\n")), "");
    assert.equal(await get(page, raw("HTTP/1.0 200 OK\r\n\r\nto the end")), "to the end");
    await assert.rejects(get(page, secure, { integrity: "sha256-other" }), /integrity/);
  });

  test("a request tells nothing of the browser, and nothing to the wrong server", async (t) => {
    const page = await pageWithTunnel(t);
    const init = {
      method: "PUT",
      body: "secret",
      headers: [
        ["authorization", "secret"],
        ["cookie", "secret"],
      ],
    };
    const direct = JSON.parse(await get(page, `${secure}/request`, init));
    assert.deepEqual([direct.method, direct.body, direct.headers.cookie], ["PUT", "secret", "secret"]);
    assert.doesNotMatch(JSON.stringify(direct), /Chrome|127\.0\.0\.1/);
    const redirected = await get(page, `${plain}/redirect?to=${secure}/request`, init);
    assert.doesNotMatch(redirected, /secret/);
    assert.equal(JSON.parse(redirected).port, direct.port, "the connection is used again");
    await assert.rejects(get(page, `${secure}/redirect?to=${plain}`), /the exit could read/);
    await assert.rejects(get(page, secure.replace("site", "other")), /not valid for name/);
    await assert.rejects(get(page, secure, { headers: { a: "b\r\nc: d" } }), /Invalid value/);
  });

  test("a router is found with a nym-api alone", async (t) => {
    const page = await pageWithTunnel(t, { nymApiUrl: network.nymApiUrl, forceTls: false, disablePoissonTraffic: true });
    assert.match(await get(page, secure), /A page/);
  });

  test("createMixFetch sets the tunnel up, also with the options of 1.x", async (t) => {
    const fetchWith = async (url, options) =>
      (await newPage(t, PACKAGES)).evaluate(
        async ([url, options]) => (await (await createMixFetch(options))(url)).text(),
        [url, { primaryDns: dns, ...options }],
      );
    assert.match(await fetchWith(plain), /A page/);
    await assert.rejects(fetchWith(`${plain}/never`, { mixFetchOverride: { requestTimeoutMs: 200 } }), /than 200 ms/);
  });

  test("a secure websocket echoes", async (t) => {
    const page = await pageWithTunnel(t);
    const got = await page.evaluate(
      async ([url, wrong]) => {
        const next = (socket, type) => new Promise((resolve) => socket.addEventListener(type, resolve));
        const socket = new MixWebSocket(url, "echo");
        const echo = async (data) => (await Promise.all([next(socket, "message"), socket.send(data)]))[0].data;
        await socket.opened();
        const got = [socket.protocol, await echo("grüß dich")];
        for (const length of [126, 65_536]) {
          const bytes = crypto.getRandomValues(new Uint8Array(length));
          got.push(String(new Uint8Array(await echo(bytes))) === String(bytes));
        }
        socket.close(4000, "done");
        const { code, reason } = await next(socket, "close");
        return [
          ...got,
          code,
          reason,
          socket.readyState,
          (await next(new MixWebSocket(wrong), "error")).message.split("/ ")[1],
        ];
      },
      [secure, plain].map((url) => url.replace("http", "ws")),
    );
    assert.deepEqual(got, ["echo", "grüß dich", true, true, 4000, "done", 3, "is not a websocket: status 200"]);
  });

  test("responses and websocket frames are parsed within limits", async (t) => {
    const page = await pageWithTunnel(t, { disablePoissonTraffic: true });
    const chunked = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n";
    const accepted = [
      raw(`${chunked}2;name=value\r\nre\r\n2\nad\n0\r\ntrailer: x\r\n\r\n`),
      raw("HTTP/1.1 200\nname: grüß\ncontent-length:4\n\nread"),
      `${plain}/header?length=20000`,
    ];
    for (const url of accepted) assert.equal(await get(page, url), "read", url);
    const refused = [
      [raw(`${chunked}\r\n\r\n`), /malformed chunk/],
      [raw(`${chunked}1\r\nab\r\n0\r\n\r\n`), /malformed chunk/],
      [raw(`${chunked}100000001\r\na\r\n0\r\n\r\n`), /maxResponseBytes/],
      [raw(`${chunked}1;${"x".repeat(1024)}\r\n`), /longer than 1024/],
      [raw("HTTP/1.1 200 OK\r\nno colon\r\n\r\n"), /malformed header/],
      [raw("HTTP/1.1 600 Odd\r\n\r\n"), /does not answer in HTTP/],
      [`${plain}/header?length=262144`, /longer than 262144/],
    ];
    await Promise.all(refused.map(([url, error]) => assert.rejects(get(page, url), error, url)));

    for (const [what, frames, error = /malformed websocket frame/] of [
      ["a reserved bit", "c100"],
      ["a reserved opcode", "8300"],
      ["a mask", "818000000000"],
      ["a fragmented ping", "0900"],
      ["a long ping", "897e007e"],
      ["a continuation without a message", "8000"],
      ["a message within a message", "01008100"],
      ["a length beyond 32 bits", "827f000000010000000161", /maxResponseBytes/],
    ]) {
      const message = await page.evaluate(
        (url) => new Promise((resolve) => new MixWebSocket(url).addEventListener("error", (event) => resolve(event.message))),
        `${secure.replace("http", "ws")}/?frames=${frames}`,
      );
      assert.match(message, error, what);
    }
  });

  test("servers that behave badly are errors, and the tunnel goes on", async (t) => {
    const page = await pageWithTunnel(t, {
      rootCertificates: [],
      maxResponseBytes: 40_000,
      requestTimeoutMs: 30_000,
      maxRedirects: 1,
    });
    const faults = [
      [secure, /UnknownIssuer/],
      [closed, /refuse/],
      ["http://100.64.0.1", /exit policy/],
      [`${plain}/never`, /took more than 30000 ms/],
      [`${plain}/forever`, /maxResponseBytes/],
      [`${plain}/gzip?length=1000000`, /maxResponseBytes/],
      [`${plain}/reset`, /broke/],
      [`${plain}/redirect`, /maxRedirects/],
      [raw("HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nhalf"), /before the end/],
      [raw("HTTP/1.1 200 OK\r\ncontent-length: 1\r\ncontent-length: 2\r\n\r\nab"), /malformed length/],
      [raw("HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n-1\r\n"), /malformed chunk/],
      [raw("220 a mail server\r\n"), /does not answer in HTTP/],
    ];
    await Promise.all(faults.map(([url, error]) => assert.rejects(get(page, url), error, url)));
    await assert.rejects(
      page.evaluate((url) => mixFetch(url, { signal: AbortSignal.timeout(200) }), `${plain}/never`),
      /TimeoutError/,
    );
    assert.match(await get(page, plain), /A page/);
  });

  test("a tunnel is set up once, outlives a router's silence, and ends what waits on it", async (t) => {
    const page = await newPage(t, PACKAGES);
    const state = async () => (await page.evaluate(() => getTunnelState())).state;
    await assert.rejects(get(page, plain), /tunnel not connected/);
    for (const wrong of [{ preferredIpr: "nobody" }, { primaryDns: "127.0.0.1" }, { rootCertificates: ["none"] }]) {
      await assert.rejects(setUp(page, wrong), new RegExp(Object.keys(wrong)[0]));
    }
    await assert.rejects(setUp(page, { nymApiUrl: network.nymApiUrl, forceTls: null }), /that offers TLS/);
    assert.equal(await state(), "connecting");
    await watchSockets(page);
    await setUp(page);
    assert.equal(await state(), "ready");
    await assert.rejects(setUp(page), /tunnel already initialised/);

    await page.workers()[0].evaluate(() => {
      self.hear = sockets.at(-1).onmessage;
      sockets.at(-1).onmessage = (event) => typeof event.data === "string" && hear(event);
    });
    await assert.rejects(get(page, plain), /has stopped answering/);
    await page.workers()[0].evaluate(() => void (sockets.at(-1).onmessage = hear));
    assert.match(await get(page, plain), /A page/);

    await Promise.all([
      assert.rejects(get(page, `${plain}/never`), /tunnel/),
      page.evaluate(() => disconnectMixTunnel()),
    ]);
    assert.equal(await state(), "shutdown");
    await assert.rejects(get(page, plain), /tunnel not ready/);
  });
}
