// The transactions that this browser has begun, for all its tabs. Each has a key of its own, so no tab overwrites another's.
//
//   unsent -> pending -> done | failed | dead | unknown        unknown -> done | failed | dead
const VERSION = 1;
const PREFIX = "nym-transaction/";
/** Release 0.4.0 kept an account's last transaction under the page's path. */
const EARLIER_KEY = /^\/(?:.*?)pending\/(.+)\/(\w+)$/;
/** Dismissed ones still show a repeated payment. */
const KEPT_MS = 86_400_000;
const MAX_SETTLED = 100;

/**
 * `failed` has cost its fee, and `dead` can never be executed. `unknown` has expired in blocks that the node lacks.
 * @typedef {"unsent" | "pending" | "done" | "failed" | "dead" | "unknown"} State
 */
/** `received` is in base units. @typedef {{ state: State, reason?: string, height?: number, received?: string }} Progress */
/** `tx` is in base64, and has no signature while it is `unsent`. The blocks `first` to `last` can hold it. @typedef {{ tx: string, first: number, last: number }} Bytes */
/** @typedef {Progress & Bytes & { version: number, id: string, chainId: string, address: string, time: number, dismissed?: boolean }} Entry */

/** @type {Record<State, State[]>} */
const NEXT = { unsent: ["unsent", "pending"], pending: ["pending", "done", "failed", "dead", "unknown"], unknown: ["done", "failed", "dead"], done: [], failed: [], dead: [] };

/** Has a `change` for this tab's writes. Other tabs' writes are the window's `storage` events. */
export const changes = new EventTarget();

/** The latest first. */
export const entries = () => all().filter(({ version }) => version === VERSION).sort((a, b) => b.time - a.time);

/** @param {string} id */
export const entry = (id) => entries().find((one) => one.id === id);

export const newId = () => crypto.getRandomValues(new Uint32Array(3)).join("-");

/** Stores what the user has just confirmed, or throws. @param {Bytes & Pick<Entry, "id" | "chainId" | "address">} fields */
export function begin(fields) {
  if (all().some(({ version }) => version > VERSION)) throw new Error("A newer explorer has stored transactions in this browser: reload this page.");
  if ((entry(fields.id)?.state ?? "unsent") !== "unsent") throw new Error("This transaction has already been sent.");
  const settled = entries().filter(({ state }) => state !== "pending");
  for (const [at, { id, time, dismissed }] of settled.entries()) {
    if (at >= MAX_SETTLED || (dismissed && Date.now() - time > KEPT_MS)) localStorage.removeItem(PREFIX + id);
  }
  write({ ...fields, version: VERSION, state: "unsent", time: Date.now() });
}

/** Whether the step was allowed. Another tab may have been first, or have dismissed what was not yet signed. @param {string} id @param {Progress & Partial<Bytes>} step */
export function advance(id, step) {
  const old = entry(id);
  if (!old || !NEXT[old.state].includes(step.state) || (old.dismissed && old.state === "unsent")) return false;
  write({ ...old, reason: undefined, dismissed: false, ...step });
  return true;
}

/** A pending one stays. @param {string} id */
export function dismiss(id) {
  const old = entry(id);
  if (old && old.state !== "pending") write({ ...old, dismissed: true });
}

/** Takes over what release 0.4.0 has stored. */
export function migrate() {
  for (const key of keys()) {
    const [, chainId, address] = key.match(EARLIER_KEY) ?? [];
    if (!address) continue;
    const signed = parse(key);
    const id = `${chainId}/${address}/${signed?.last}`;
    try {
      if (signed && !entry(id)) write({ ...signed, version: VERSION, id, chainId, address, state: "pending", time: Date.now() });
      localStorage.removeItem(key);
    } catch {
      // It stays for the next time. A full storage refuses new transactions too.
    }
  }
}

/** @param {Entry} value */
function write(value) {
  try {
    localStorage.setItem(PREFIX + value.id, JSON.stringify(value));
  } catch {
    throw new Error("This browser does not let the page store a transaction, so its outcome could be lost: allow this site to store data.");
  }
  changes.dispatchEvent(new Event("change"));
}

/** @returns {Entry[]} */
const all = () => keys().filter((key) => key.startsWith(PREFIX)).flatMap((key) => parse(key) ?? []);

/** None where the browser forbids storage. */
function keys() {
  try {
    return Array.from({ length: localStorage.length }, (_, at) => localStorage.key(at) ?? "");
  } catch {
    return [];
  }
}

/** @param {string} key @returns {Entry | undefined} */
function parse(key) {
  try {
    return JSON.parse(localStorage.getItem(key) ?? "") ?? undefined;
  } catch {
    return undefined;
  }
}
