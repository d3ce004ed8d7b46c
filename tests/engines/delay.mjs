// Forwards TCP connections with the delay of a long distance in each direction.
//   node tests/engines/delay.mjs MILLISECONDS LOCAL-PORT HOST PORT
import net from "node:net";

const [delay, localPort, host, port] = process.argv.slice(2);

/** @param {net.Socket} from @param {net.Socket} to */
function forward(from, to) {
  from.on("data", (data) => setTimeout(() => to.write(data), Number(delay)));
  from.on("close", () => setTimeout(() => to.end(), Number(delay)));
  from.on("error", () => to.destroy());
}

net
  .createServer({ noDelay: true }, (near) => {
    const far = net.connect({ host, port: Number(port), noDelay: true });
    forward(near, far);
    forward(far, near);
  })
  .listen(Number(localPort), "127.0.0.1");
