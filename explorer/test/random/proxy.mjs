// Stands before an RPC node. While it is faulty it delays, and so reorders, requests and answers, and drops some of both.
import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";

const DROPPED = 0.01;
const DELAYED = 0.15;
const MAX_DELAY_MS = 200;

export async function startProxy(rpc, roll) {
  const proxy = {
    isFaulty: false,
    /** `request` or `answer`: that part of every broadcast is lost. */
    losesBroadcast: undefined,
    /** Requests that are neither answered nor held. */
    running: 0,
    counts: { requests: 0, delayed: 0, dropped: 0, held: 0 },
    /** Keeps back the answers to the queries that have these words, until the result is called. */
    hold(words) {
      const hold = { hex: Buffer.from(words).toString("hex") };
      hold.released = new Promise((resolve) => (hold.release = resolve));
      holds.add(hold);
      return () => {
        holds.delete(hold);
        hold.release();
      };
    },
    stop: () => server.close().closeAllConnections(),
  };
  const holds = new Set();

  /** Whether the message gets through. */
  async function pass(isLost) {
    if (isLost || (proxy.isFaulty && roll.chance(DROPPED / 2))) return !++proxy.counts.dropped;
    if (proxy.isFaulty && roll.chance(DELAYED / 2)) await setTimeout(roll.below(MAX_DELAY_MS), proxy.counts.delayed++);
    return true;
  }

  async function answerTo(body) {
    const { method, params } = JSON.parse(body);
    const lost = method === "broadcast_tx_sync" && proxy.losesBroadcast;
    if (!(await pass(lost === "request"))) return undefined;
    const answer = await (await fetch(rpc, { method: "POST", body })).text();
    const hold = [...holds].find(({ hex }) => params.data?.toLowerCase().includes(hex));
    if (hold) {
      proxy.counts.held++;
      proxy.running--;
      await hold.released;
      proxy.running++;
    }
    return (await pass(lost === "answer")) ? answer : undefined;
  }

  const server = createServer(async (request, response) => {
    proxy.running++;
    proxy.counts.requests++;
    const answer = await text(request).then(answerTo).catch(() => undefined);
    response.writeHead(answer ? 200 : 502, { "access-control-allow-origin": "*" }).end(answer);
    proxy.running--;
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return Object.assign(proxy, { url: `http://127.0.0.1:${server.address().port}/` });
}
