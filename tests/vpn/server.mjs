// The far end of client.mjs. TCP port 7000 echoes; UDP ports 7000 and 7001 answer with the sender's address, at the same length.
import { createSocket } from "node:dgram";
import { createServer } from "node:net";

createServer((socket) => {
  socket.on("error", () => socket.destroy()).pipe(socket);
  // A session also gets data that it has not requested, which is in flight when its tunnel returns.
  socket.once("data", (data) => {
    if (!data.includes("s")) return;
    const timer = setInterval(() => socket.write("."), 100);
    socket.on("close", () => clearInterval(timer));
  });
}).listen({ port: 7000, host: "::", backlog: 4096 });

for (const port of [7000, 7001]) {
  const socket = createSocket("udp6");
  socket.on("message", (data, from) => {
    const sender = `${from.address.replace("::ffff:", "")} ${from.port}`;
    socket.send(sender.padEnd(data.length), from.port, from.address, () => undefined);
  });
  socket.bind(port);
}
