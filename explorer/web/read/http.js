// Every request of the page: few at a time to a host, each with a deadline and a longest answer.
import { plainLog } from "./refusals.js";

const TIMEOUT_MS = 15_000;
const LONGEST_ANSWER = 32 << 20;
const AT_ONCE = 6;

/** The other side is there, and says no. The `cause` of a 404 is its text, which is empty where a server lacks the route. */
export class Refusal extends Error {}

/** @param {unknown} error */
export function reason(error) {
  if (error instanceof TypeError || error instanceof SyntaxError || error instanceof RangeError) return `Unexpected response (${error.message.slice(0, 200)}).`;
  const message = String(error instanceof Error ? error.message : error);
  return message.startsWith("Chain error: ") ? plainLog(message) : message.slice(0, 600);
}

/** For `catch`, where a refusal means "there is none". A node that is away means no such thing. @param {unknown} error */
export function absent(error) {
  if (error instanceof Refusal) return undefined;
  throw error;
}

/** @type {Map<string, { running: number, waiting: (() => void)[] }>} */
const hosts = new Map();

/** @param {URL} url @param {unknown} [body] @returns {Promise<any>} */
export const fetchJson = async (url, body) => JSON.parse(await fetchText(url, body));

/** GET, or POST of a body. @param {URL} url @param {unknown} [body] */
export async function fetchText(url, body) {
  const host = hosts.get(url.host) ?? { running: 0, waiting: [] };
  hosts.set(url.host, host);
  // The latest first: the page that is open does not wait for one that was left.
  if (host.running < AT_ONCE) host.running++;
  else await new Promise((resolve) => host.waiting.push(() => resolve(undefined)));
  try {
    return await exchange(url, body);
  } finally {
    const next = host.waiting.pop();
    if (next) next();
    else host.running--;
  }
}

/** @param {URL} url @param {unknown} body */
async function exchange(url, body) {
  const away = () => Promise.reject(new Error(`${url.host} does not answer, or does not allow cross-origin requests (CORS).`));
  // Without a content type the browser needs no request beforehand.
  const post = body ? { method: "POST", body: JSON.stringify(body) } : {};
  const response = await fetch(url, { ...post, signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(away);
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let text = "";
  while (reader) {
    const { done, value } = await reader.read().catch(away);
    if (done) break;
    text += value;
    if (text.length > LONGEST_ANSWER) {
      await reader.cancel();
      throw new Error(`${url.host} answers with more than ${LONGEST_ANSWER >> 20} MB.`);
    }
  }
  if (response.ok) return text;
  const said = text && response.headers.get("content-type")?.startsWith("text/plain") ? `: ${text.slice(0, 300).trim().replace(/\.$/, "")}` : "";
  throw new (response.status === 404 && !body ? Refusal : Error)(`${url.host} answers with status ${response.status}${said}.`, { cause: said });
}

/** An address of the web that paths can be put behind. @param {string} text @param {string} [base] */
export function endpoint(text, base) {
  if (!text || !URL.canParse(text, base)) return undefined;
  const url = new URL(text, base);
  if (!url.pathname.endsWith("/")) url.pathname += "/";
  return ["http:", "https:"].includes(url.protocol) ? url : undefined;
}

/** Shares an answer for a while; a failure is not kept. @template T @param {number} ms @param {() => Promise<T>} ask */
export function remembered(ms, ask) {
  /** @type {Promise<T>} */
  let answer;
  let until = 0;
  return () => {
    if (performance.now() < until) return answer;
    until = Infinity;
    answer = ask();
    answer.then(() => (until = performance.now() + ms), () => (until = 0));
    return answer;
  };
}
