// What the limits in deploy/nginx do to a gateway's own requests while its relay is flooded, and to WebSockets. `deploy/check` runs it.
//   NGINX_PROGRAM=FILE STREAM_MODULE=FILE CERTIFICATES=FOLDER tests/loopback-only node --test tests/nginx/limits.test.mjs
import { deepEqual, equal, ok } from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import http from "node:http";
import net from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import tls from "node:tls";
import { fileURLToPath } from "node:url";

// The ends of the relay's range, and the ports next to it or with the same first digits.
const RELAY_PORTS = [61000, 65535];
const OWN_PORTS = [60999, 32768, 6100];

const SERVERS = [
  {
    file: "nym-api.conf",
    port: 8000,
    bursts: {
      "/v1/ecash/verify-ecash-ticket": 600,
      "/v1/ecash/spent-tickets/2027-01-01/aggregate": 300,
      "/v1/ecash/spent-tickets": 500,
    },
  },
  { file: "rpc.conf", port: 26657, bursts: { "/": 400 } },
];

const secureContext = tls.createSecureContext();

async function until(condition) {
  while (!(await condition())) await setTimeout(10);
}

/** Starts nginx with a shipped file, in front of a server that answers all requests but those for `?hold`. */
async function start(context, { file, port, stream }) {
  const folder = mkdtempSync(join(tmpdir(), "nginx-"));
  const requests = [];
  const server = http.createServer((request, response) => {
    requests.push(request);
    if (!request.url.endsWith("?hold")) response.end();
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  const site = readFileSync(new URL(`../../deploy/nginx/${file}`, import.meta.url), "utf8")
    .replaceAll(/\/etc\/letsencrypt\/live\/\w+\.example/g, process.env.CERTIFICATES)
    .replaceAll("/var/cache", folder)
    .replaceAll(/listen \[::\].*|access_log off;/g, "")
    // With one request a minute, a flood outruns the limiter on the slowest machine.
    .replaceAll(/rate=\d+r\/s/g, "rate=1r/m");
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${folder}/tmp;`);
  writeFileSync(
    `${folder}/nginx.conf`,
    `${stream ? `load_module ${process.env.STREAM_MODULE}; include ${fileURLToPath(stream)};` : ""}
     daemon off; master_process off; user root; pid ${folder}/pid; events { worker_connections 1000; }
     http { log_format limits '$http_x_sender:$limit_conn_status:$limit_req_status'; access_log ${folder}/log limits;
     ${paths.join(" ")}\n${site} }`,
  );
  const nginx = spawn(process.env.NGINX_PROGRAM, ["-e", "stderr", "-c", `${folder}/nginx.conf`], { stdio: "inherit" });
  const exited = once(nginx, "exit");
  context.after(async () => {
    nginx.kill("SIGKILL");
    await exited;
    server.close().closeAllConnections();
    rmSync(folder, { recursive: true });
  });
  await until(() => {
    equal(nginx.exitCode, null, "nginx does not start");
    const probe = net.connect(443, "127.0.0.1");
    return once(probe, "connect").then(() => probe.destroy(), () => false);
  });

  /** Counts what the limits on connections and on rates did, once `total` requests of a sender have ended. */
  async function outcomes(sender, total) {
    const lines = () => readFileSync(`${folder}/log`, "utf8").split("\n").filter((line) => line.startsWith(`${sender}:`));
    await until(() => lines().length >= total);
    const counts = {};
    for (const line of lines()) {
      const outcome = ["REJECTED", "DELAYED", "PASSED:PASSED"].find((word) => line.includes(word)) ?? line;
      counts[outcome] = (counts[outcome] ?? 0) + 1;
    }
    return counts;
  }
  return { server, requests, outcomes };
}

/** Sends a request from a port. The socket closes at the response. `sender` is only for the log. */
async function send(sender, localPort, path, header = "Accept: */*") {
  // At 127.0.0.1, the port could be taken by nginx's own connections.
  const tcp = net.connect({ host: "127.0.0.1", port: 443, localAddress: "127.0.0.2", localPort, noDelay: true });
  const socket = tls.connect({ socket: tcp, secureContext, rejectUnauthorized: false });
  await once(socket, "secureConnect");
  const request = `GET ${path} HTTP/1.1\r\nHost: server\r\nX-Sender: ${sender}\r\n${header}\r\n\r\n`;
  await new Promise((resolve) => socket.write(request, resolve));
  return socket.on("error", () => {}).once("data", () => socket.destroy());
}

for (const server of SERVERS) {
  test(`${server.file}: abandoned requests of the relay neither delay nor refuse the gateway's`, { timeout: 120_000 }, async (context) => {
    const { outcomes } = await start(context, server);
    const paths = Object.keys(server.bursts);
    let port = RELAY_PORTS[0];
    for (const path of paths) {
      for (let count = 0; count < server.bursts[path] + 20; count++) (await send("flood", port++, path)).end();
    }
    const flood = await outcomes("flood", port - RELAY_PORTS[0]);
    ok(flood.DELAYED > 0 && flood.REJECTED >= 10 * paths.length, JSON.stringify(flood));

    // A request that is delayed would not end before the test's timeout, so these are abandoned too.
    for (const [index, path] of paths.entries()) {
      for (const own of OWN_PORTS) (await send("own", own - index, path)).end();
      (await send("relayed", RELAY_PORTS[1] - index, path)).end();
    }
    const total = OWN_PORTS.length * paths.length;
    deepEqual(await outcomes("own", total), { "PASSED:PASSED": total });
    equal((await outcomes("relayed", paths.length))["PASSED:PASSED"], undefined);
  });

  test(`${server.file}: open requests of the relay take no connection from the gateway`, { timeout: 120_000 }, async (context) => {
    const { requests, outcomes } = await start(context, server);
    const [path] = Object.keys(server.bursts);
    for (let count = 0; count < 200; count++) await send("held", 64000 + count, `${path}?hold`);
    await until(() => requests.length === 200);
    (await send("relayed", 64200, path)).end();
    deepEqual(await outcomes("relayed", 1), { REJECTED: 1 });
    (await send("own", 20000, path)).end();
    deepEqual(await outcomes("own", 1), { "PASSED:PASSED": 1 });
  });
}

test("the port alone decides whether the signer is told that a request is relayed", { timeout: 120_000 }, async (context) => {
  const { requests } = await start(context, SERVERS[0]);
  for (const [sender, port, header] of [["relayed", 64300, "Nym-Relayed:"], ["own", 20001, "Nym-Relayed: yes"]]) {
    await once(await send(sender, port, "/v1/ecash/verify-ecash-ticket", header), "close");
  }
  deepEqual(requests.map((request) => request.headers["nym-relayed"]), ["yes", undefined]);
});

const WEBSOCKETS = { ...SERVERS[1], stream: new URL("../../deploy/nginx/rpc-websocket.stream", import.meta.url) };

/** Asks for a WebSocket from an address, and returns the socket with the status. */
async function upgrade(context, localAddress, localPort) {
  const socket = tls.connect({ host: "127.0.0.1", port: 443, localAddress, localPort, secureContext, rejectUnauthorized: false });
  context.after(() => socket.destroy());
  socket.on("error", () => {}).write("GET /websocket HTTP/1.1\r\nHost: server\r\nUpgrade: websocket\r\nConnection: upgrade\r\n\r\n");
  const [answer] = await once(socket, "data");
  return { socket, status: Number(String(answer).split(" ")[1]) };
}

/** Makes a server accept WebSockets, and returns its ends of them. */
function acceptUpgrades(server) {
  const sockets = [];
  server.on("upgrade", (_, socket) => {
    sockets.push(socket.on("error", () => {}).on("end", () => socket.destroy()));
    socket.resume().write("HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: upgrade\r\n\r\n");
  });
  return sockets;
}

test("the node gets no WebSocket without the file that limits its rate", { timeout: 120_000 }, async (context) => {
  acceptUpgrades((await start(context, SERVERS[1])).server);
  equal((await upgrade(context, "127.0.0.2")).status, 502);
});

test("one address leaves WebSockets for the others, and keeps its HTTP", { timeout: 120_000 }, async (context) => {
  const { server, outcomes } = await start(context, WEBSOCKETS);
  const sockets = acceptUpgrades(server);
  const statuses = [];
  for (let count = 0; count < 100; count++) statuses.push((await upgrade(context, "127.0.0.2")).status);
  deepEqual(statuses, [...Array(4).fill(101), ...Array(96).fill(429)]);
  equal((await upgrade(context, "127.0.0.3")).status, 101);
  equal(sockets.length, 5);
  (await send("own", 20002, "/")).end();
  deepEqual(await outcomes("own", 1), { "PASSED:PASSED": 1 });
});

test("the relay's WebSockets take none from the gateway", { timeout: 120_000 }, async (context) => {
  acceptUpgrades((await start(context, WEBSOCKETS)).server);
  const statuses = [];
  for (let count = 0; count < 20; count++) statuses.push((await upgrade(context, "127.0.0.2", 64400 + count)).status);
  deepEqual(statuses, [...Array(4).fill(101), ...Array(16).fill(429)]);
  equal((await upgrade(context, "127.0.0.2", 20003)).status, 101);
});

test("a WebSocket carries requests at a limited rate, and events at any", { timeout: 120_000 }, async (context) => {
  const sockets = acceptUpgrades((await start(context, WEBSOCKETS)).server);
  const began = Date.now();
  const { socket } = await upgrade(context, "127.0.0.2");
  socket.resume().write(Buffer.alloc(4 << 20));
  sockets[0].write(Buffer.alloc(4 << 20));
  await until(() => socket.bytesRead >= 4 << 20 && sockets[0].bytesRead > 2048);
  // A slow machine only raises the bound. nginx counts whole seconds, and gives the first in advance.
  const allowed = 1024 * ((Date.now() - began) / 1000 + 2);
  ok(sockets[0].bytesRead <= allowed, `${sockets[0].bytesRead} bytes have passed`);
});
