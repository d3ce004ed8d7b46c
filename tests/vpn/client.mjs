// Everyday traffic to server.mjs. It fails if a connection does.
//   client.mjs HOST hold COUNT            has so many connections open at once, and uses each again
//   client.mjs HOST session FILE [PORT]   types like an SSH user, directly or through the HTTP proxy on that port. It creates
//                                         FILE.open, and ends when FILE.stop exists and all keys have come back
//   client.mjs HOST udp BYTES             prints how two ports of the server see one socket
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { connect, isIPv6 } from "node:net";
import { setTimeout } from "node:timers/promises";

const [host, command, argument, proxy] = process.argv.slice(2);

async function exchange(socket, text = "x") {
  socket.write(text);
  await once(socket, "data");
  return socket;
}

async function hold() {
  const open = [];
  while (open.length < Number(argument)) {
    open.push(...(await Promise.all(Array.from({ length: 250 }, () => exchange(connect(7000, host))))));
  }
  for (let start = 0; start < open.length; start += 250) {
    await Promise.all(open.slice(start, start + 250).map((socket) => exchange(socket)));
  }
  console.log(open.length);
}

async function session() {
  const request = `CONNECT ${host}:7000 HTTP/1.1\r\nHost: ${host}\r\n\r\n`;
  const socket = proxy ? await exchange(connect(Number(proxy), "127.0.0.1"), request) : connect(7000, host);
  await exchange(socket, "s");
  let missing = 0;
  socket.on("data", (data) => (missing -= data.toString().replaceAll(".", "").length));
  socket.on("close", () => process.exit(1));
  writeFileSync(`${argument}.open`, "");
  for (let isLast = false; !isLast; await setTimeout(300)) {
    isLast = existsSync(`${argument}.stop`);
    socket.write("x");
    missing += 1;
  }
  while (missing > 0) await once(socket, "data");
  console.log("alive");
}

// It repeats a datagram, because the first ones teach both hosts the path's MTU.
async function udp() {
  const socket = createSocket(isIPv6(host) ? "udp6" : "udp4");
  for (const port of [7000, 7001]) {
    const timer = setInterval(() => socket.send(Buffer.alloc(Number(argument)), port, host, () => undefined), 200);
    let data, from;
    while (from?.port !== port) [data, from] = await once(socket, "message");
    clearInterval(timer);
    console.log(data.toString().trim(), data.length);
  }
}

await { hold, session, udp }[command]();
process.exit();
