// Questions to nym-apis and the chain: all that a client asks outside the mixnet.
import { type Bytes, collect, decode } from "../bytes.js";
import { reasonOf, within } from "./waiting.js";

const PATIENCE_MS = 15_000;
const LONGEST_ANSWER = 32 << 20;
/** Of one list; there are some hundreds of nodes. */
export const MOST_PAGES = 100;

export function ask(url: string, signal: AbortSignal, init?: RequestInit): Promise<any> {
  return request(url, signal, init, async (body) => JSON.parse(decode(await collect(body, LONGEST_ANSWER))));
}

/** The content of a gzip file. */
export function download(url: string, signal: AbortSignal): Promise<Bytes> {
  return request(url, signal, {}, (body) => collect(body.pipeThrough(new DecompressionStream("gzip")), LONGEST_ANSWER));
}

function request<T>(
  url: string,
  outer: AbortSignal,
  init: RequestInit | undefined,
  read: (body: NonNullable<Response["body"]>) => Promise<T>,
): Promise<T> {
  return within(PATIENCE_MS, `asking ${url}`, outer, async (signal) => {
    try {
      const response = await fetch(url, {
        ...init,
        signal,
        credentials: "omit",
        referrerPolicy: "no-referrer",
        cache: "no-store",
      });
      if (!response.ok || !response.body) throw new Error(`status ${response.status}`);
      return await read(response.body);
    } catch (error) {
      throw new Error(`${url} cannot be read (${reasonOf(error)}): it has to be up, and allow this page by CORS`);
    }
  });
}

/** All pages of a nym-api's list. */
export async function askList(url: string, signal: AbortSignal): Promise<{ items: any[]; rotation: number }> {
  const first = await ask(url, signal);
  let { data: items, pagination } = first.nodes ?? first;
  for (let page = 1; items.length < pagination.total && page < MOST_PAGES; page++) {
    const next = await ask(`${url}?page=${page}`, signal);
    if (next.metadata?.absolute_epoch_id !== first.metadata?.absolute_epoch_id)
      throw new Error("the epoch changed between two pages: try again");
    items = items.concat((next.nodes ?? next).data);
  }
  return { items, rotation: first.metadata?.rotation_id };
}
