// Loaded before a server that would listen on all interfaces: it gets a free port of loopback, which is printed.
import { Server } from "node:net";

const { listen } = Server.prototype;
Server.prototype.listen = function () {
  return listen.call(this, 0, "127.0.0.1", () => console.log(JSON.stringify(this.address())));
};
