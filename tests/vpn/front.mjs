// A front at 127.0.0.3 for the localnet of an env file and a report, as scripts/vpn-daemon needs it: the chain behind TLS, the signers on their own
// ports, and DNS over HTTPS. It prints the name in TLS and the Host header of each request.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";

const ADDRESS = "127.0.0.3";
const env = readFileSync(process.argv[2], "utf8");
const chain = Number(env.match(/^NYXD=.*:(\d+)/m)[1]);
const signers = JSON.parse(readFileSync(process.argv[3], "utf8")).signers.map((signer) => new URL(signer.url).port);

/** Passes requests for `host` to a port of the localnet. */
function forward(host, port, request, response) {
  console.log(request.socket.servername ?? "-", request.headers.host);
  if (request.headers.host !== host) return response.writeHead(421).end();
  const { method, url: path, headers } = request;
  const onward = http.request({ host: "127.0.0.1", port, method, path, headers }, (answer) =>
    answer.pipe(response.writeHead(answer.statusCode, answer.headers)),
  );
  request.pipe(onward.on("error", () => response.destroy()));
}

/** Every name has this server's IPv4 address, and no other. */
async function resolve(request, response) {
  const message = Buffer.concat(await request.toArray());
  const isA = message.readUInt16BE(message.length - 4) === 1;
  message.writeUInt16BE(0x8180, 2);
  message.writeUInt16BE(isA ? 1 : 0, 6);
  const record = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, ...ADDRESS.split(".").map(Number)];
  response.end(Buffer.concat([message, Buffer.from(isA ? record : [])]));
}

const tls = { key: readFileSync("front.key"), cert: readFileSync("front.pem") };
const servers = [
  https
    .createServer(tls, (request, response) =>
      request.url === "/dns-query" ? resolve(request, response) : forward("127.0.0.2", chain, request, response),
    )
    .listen(8443, ADDRESS),
  ...signers.map((port) => http.createServer((...exchange) => forward("127.0.0.1", port, ...exchange)).listen(port, ADDRESS)),
];
await Promise.all(servers.map((server) => once(server, "listening")));
console.log("listening");
