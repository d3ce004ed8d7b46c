// Connections that wait for another request. A new one costs two round trips through the mixnet.
import type { Connection } from "./connection.js";
import type { Head } from "./http.js";

const IDLE_MS = 30_000;
const MOST_IDLE = 16;
/** How long a server that does not say is taken to keep a connection: the default of Apache and Node. */
const USUAL_TIMEOUT_MS = 5000;
/** The server's wait also includes the way of its response here, and of the next request there. */
const ROUND_TRIP_MS = 2000;

interface Idle {
  origin: string;
  connection: Connection;
  /** A request that leaves later may meet the server's closing. */
  safeUntil: number;
}

const idle = new Set<Idle>();

/** Keeps or closes it. `answeredAt` is when the head came: the server may have finished long before the whole body was here. */
export function keep(origin: string, connection: Connection, head: Head, answeredAt: number) {
  if (!head.persists) return connection.close();
  // The oldest makes room, so that connections which no POST takes any more cannot keep new ones out.
  if (idle.size >= MOST_IDLE) drop(idle.values().next().value!);
  const seconds = /(?:^|[\s,])timeout\s*=\s*"?(\d+)/i.exec(head.headers.get("keep-alive") ?? "")?.[1];
  const timeoutMs = seconds === undefined ? USUAL_TIMEOUT_MS : 1000 * Number(seconds);
  const entry = { origin, connection, safeUntil: answeredAt + timeoutMs - ROUND_TRIP_MS };
  idle.add(entry);
  setTimeout(() => drop(entry), IDLE_MS);
}

/** The one that was used last. A request that cannot be repeated gets none that the server may close while it travels. */
export function takeIdle(origin: string, isRepeatable: boolean): Connection | undefined {
  for (const entry of [...idle].reverse()) {
    if (entry.origin !== origin || (!isRepeatable && Date.now() >= entry.safeUntil)) continue;
    idle.delete(entry);
    if (entry.connection.isQuiet()) return entry.connection;
    entry.connection.close();
  }
  return undefined;
}

function drop(entry: Idle) {
  if (idle.delete(entry)) entry.connection.close();
}
