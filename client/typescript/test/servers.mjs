// What lies beyond the exit: a name server, and web servers that behave well and badly.
import { execFileSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";

import { WebSocketServer } from "ws";

import { ethereum } from "./ethereum.mjs";

/** Only the name server here knows `*.test`: no browser gets there by itself. */
export async function startServers() {
  const { root, ...identity } = certificates();
  const [plain, secure] = [http.createServer(answer), https.createServer(identity, answer)];
  secure.keepAliveTimeout = 60_000;
  // What the secure server has seen.
  const seen = { handshakes: 0, requests: [] };
  secure.on("secureConnection", () => seen.handshakes++);
  secure.prependListener("request", ({ method, url }) => seen.requests.push(`${method} ${url}`));
  new WebSocketServer({ server: secure }).on("connection", (socket, request) => {
    const frames = new URL(request.url, "http://site.test").searchParams.get("frames");
    if (frames) request.socket.write(Buffer.from(frames, "hex"));
    socket.on("message", (data, binary) => {
      // In two frames, with a ping between them that has to be answered.
      socket.send(data.subarray(0, 3), { binary, fin: false });
      socket.once("pong", () => socket.send(data.subarray(3), { binary })).ping();
    });
  });
  const names = createSocket("udp4", (question, { port, address }) => names.send(nameAnswer(question), port, address));
  const questions = [];
  names.on("message", (question) => questions.push(question.toString("latin1")));
  const listening = [plain.listen(0, "127.0.0.1"), secure.listen(0, "127.0.0.1"), names.bind(0, "127.0.0.1")];
  await Promise.all(listening.map((server) => once(server.unref(), "listening")));
  const [plainPort, securePort, namesPort] = listening.map((server) => server.address().port);
  const closed = http.createServer().listen(0, "127.0.0.1");
  await once(closed, "listening");
  const closedPort = closed.address().port;
  closed.close();
  const stop = () => [plain, secure].forEach((server) => server.closeAllConnections());
  return {
    root,
    seen,
    questions,
    plain: `http://site.test:${plainPort}`,
    secure: `https://site.test:${securePort}`,
    closed: `http://127.0.0.1:${closedPort}`,
    dns: `127.0.0.1:${namesPort}`,
    stop,
  };
}

async function answer(request, response) {
  const { pathname, searchParams } = new URL(request.url, "http://site.test");
  const { method, headers, socket } = request;
  const body = await buffer(request);
  const pour = () => response.write(Buffer.alloc(16_000), (error) => error || pour());
  const routes = {
    "/": () => response.setHeader("set-cookie", "a=b").end("<h1>A page</h1>"),
    "/request": () => response.end(JSON.stringify({ method, headers, body: String(body), port: socket.remotePort })),
    "/echo": () => response.write(body.subarray(0, 1000), () => response.end(body.subarray(1000))),
    "/redirect": () => response.writeHead(302, { location: searchParams.get("to") ?? "/redirect" }).end(),
    "/gzip": () => response.setHeader("content-encoding", "gzip").end(gzipSync("z".repeat(searchParams.get("length")))),
    "/raw": () => socket.end(searchParams.get("text")),
    "/reset": () => socket.write("HTTP/1.1 200 OK\r\n\r\nhalf", () => setTimeout(() => socket.resetAndDestroy(), 500)),
    "/header": () => response.setHeader("long", "h".repeat(searchParams.get("length"))).end("read"),
    "/keep": () =>
      response
        .writeHead(200, { connection: "keep-alive", ...Object.fromEntries(searchParams) })
        .end(String(socket.remotePort)),
    "/drop": () => socket.destroy(),
    "/rpc": () => response.setHeader("content-type", "application/json").end(JSON.stringify(ethereum(JSON.parse(body)))),
    "/forever": pour,
    "/never": () => {},
  };
  routes[pathname]();
}

function nameAnswer(query) {
  const end = query.indexOf(0, 12) + 5;
  const type = query[end - 3];
  const records = query.includes("nowhere")
    ? {}
    : query.includes("six")
      ? { 28: [...Array(15).fill(0), 1] }
      : { 1: [127, 0, 0, 1] };
  const record = records[type] ? [0xc0, 12, 0, type, 0, 1, 0, 0, 1, 0, 0, records[type].length, ...records[type]] : [];
  return Buffer.from([
    query[0],
    query[1],
    0x81,
    0x80,
    0,
    1,
    0,
    Math.sign(record.length),
    0,
    0,
    0,
    0,
    ...query.subarray(12, end),
    ...record,
  ]);
}

function certificates() {
  const cwd = mkdtempSync(join(tmpdir(), "browser-"));
  const make = (name, more = "") => {
    const command = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name} -keyout ${name}.key -out ${name}${more}`;
    execFileSync("openssl", command.split(" "), { cwd, stdio: "pipe" });
  };
  make("root");
  make("site", " -CA root -CAkey root.key -addext subjectAltName=DNS:site.test -addext basicConstraints=CA:FALSE");
  const [root, cert, key] = ["root", "site", "site.key"].map((file) => readFileSync(join(cwd, file), "utf8"));
  rmSync(cwd, { recursive: true });
  return { root, cert, key };
}
