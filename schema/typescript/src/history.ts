// A client of a nym-api's history role.
import type { Coverage, NetworkDay, NetworkEpoch, NodeDay, NodeEpoch, Series, Statement, TicketIncomes } from "./history-types.js";

export interface HistoryOptions {
  /** The time allowed for each request, including its body. The default is 30 seconds. */
  timeoutMs?: number;
}

/** The days to read. The default is all that the server has. */
export interface HistoryRange {
  /** The first UTC day, as `YYYY-MM-DD`. */
  since?: string;
  /** The last UTC day, which is included. */
  until?: string;
  /** Cancels the call, which then rejects with the signal's reason. */
  signal?: AbortSignal;
}

/** `not_found` means that the role is off or the days are not covered. A server is `unavailable` during its first backfill. */
export type HistoryErrorKind = "bad_request" | "not_found" | "unavailable" | "timeout" | "network" | "bad_response" | "too_large";

/** A failed history call. If the server refused it, `status` is the HTTP status and the message has the server's reason. */
export class HistoryError extends Error {
  override readonly name = "HistoryError";

  constructor(readonly kind: HistoryErrorKind, message: string, readonly status?: number, options?: { cause?: unknown }) {
    super(message, options);
  }
}

/** Iterates over the rows of all pages, oldest first. A page is requested only when it is needed. */
export interface HistoryRows<Page extends Series<unknown>> extends AsyncIterable<Page["rows"][number]> {
  /** Iterates over whole pages, with their coverage. To resume, pass the `next` of a page of the same range. */
  pages(cursor?: string): AsyncGenerator<Page, void>;
}

/** Reads `/v1/history`. Calls reject with a `HistoryError` and are not retried. Responses are not verified against the chain. */
export class HistoryClient {
  readonly #base: URL;
  readonly #timeoutMs: number;

  constructor(nymApi: string, { timeoutMs = 30_000 }: HistoryOptions = {}) {
    if (!/^https?:\/\//i.test(nymApi)) throw new Error("the nym-api needs an HTTP URL: find NYM_API in the network's env file");
    this.#base = new URL("v1/history/", nymApi.replace(/\/?$/, "/"));
    this.#timeoutMs = timeoutMs;
  }

  /** Reports which blocks the server has read. */
  status({ signal }: Pick<HistoryRange, "signal"> = {}): Promise<Coverage> {
    return this.#get<Coverage>(new URL("status", this.#base), (answer) => Array.isArray(answer.gaps), signal);
  }

  /** Joins all pages of an account's statement. Beyond `maxRows` (100,000) it fails with `too_large`. */
  async statement(address: string, { maxRows = 100_000, ...range }: HistoryRange & { maxRows?: number } = {}): Promise<Statement> {
    let whole: Statement | undefined;
    for await (const page of this.movements(address, range).pages()) {
      whole = whole ? { ...page, since: whole.since, opening: whole.opening, rows: whole.rows.concat(page.rows) } : page;
      if (whole.rows.length > maxRows) {
        throw new HistoryError("too_large", `the statement has more than ${maxRows} rows: ask for fewer days, or iterate over movements()`);
      }
    }
    // There is always a first page.
    return whole!;
  }

  /** Lists the rows of an account's statement. */
  movements(address: string, range?: HistoryRange): HistoryRows<Statement> {
    return this.#rows(["accounts", address, "statement"], range);
  }

  /** Lists a node's stake, rewards, roles and tickets by day. */
  nodeDays(nodeId: number, range?: HistoryRange): HistoryRows<Series<NodeDay>> {
    return this.#rows(["nodes", nodeId, "days"], range);
  }

  /** Reports what each node's owner was paid for tickets in the last 30 days. */
  ticketIncomes({ signal }: Pick<HistoryRange, "signal"> = {}): Promise<TicketIncomes> {
    return this.#get<TicketIncomes>(new URL("nodes/tickets", this.#base), (answer) => Array.isArray(answer.nodes), signal);
  }

  /** Lists the epochs in which a node had a role. */
  nodeEpochs(nodeId: number, range?: HistoryRange): HistoryRows<Series<NodeEpoch>> {
    return this.#rows(["nodes", nodeId, "epochs"], range);
  }

  /** Lists the network's nodes, stake, rewards and tickets by day. */
  networkDays(range?: HistoryRange): HistoryRows<Series<NetworkDay>> {
    return this.#rows(["network", "days"], range);
  }

  /** Lists the same figures by epoch. */
  networkEpochs(range?: HistoryRange): HistoryRows<Series<NetworkEpoch>> {
    return this.#rows(["network", "epochs"], range);
  }

  #rows<Page extends Series<unknown>>(path: (string | number)[], range: HistoryRange = {}): HistoryRows<Page> {
    const pages = (cursor?: string) => this.#pages<Page>(path.map(encodeURIComponent).join("/"), range, cursor);
    return {
      pages,
      async *[Symbol.asyncIterator]() {
        for await (const page of pages()) yield* page.rows;
      },
    };
  }

  async *#pages<Page extends Series<unknown>>(path: string, { since, until, signal }: HistoryRange, cursor?: string) {
    const [url, seen] = [new URL(path, this.#base), new Set<string | undefined>()];
    do {
      seen.add(cursor);
      for (const [name, value] of Object.entries({ since, until, cursor })) if (value != null) url.searchParams.set(name, value);
      const page = await this.#get<Page>(url, ({ rows, next }) => Array.isArray(rows) && typeof (next ?? "") === "string", signal);
      cursor = page.next ?? undefined;
      if (cursor && seen.has(cursor)) throw new HistoryError("bad_response", "pagination does not advance: use another nym-api");
      yield page;
    } while (cursor);
  }

  async #get<Answer>(url: URL, isExpected: (answer: Answer) => boolean, signal?: AbortSignal): Promise<Answer> {
    const timeout = AbortSignal.timeout(this.#timeoutMs);
    try {
      const response = await fetch(url, { signal: signal ? AbortSignal.any([signal, timeout]) : timeout });
      const [{ ok, status }, text] = [response, await boundedText(response)];
      if (!ok) throw new HistoryError(refusals[status] ?? "bad_response", text.trim().slice(0, 500) || `${url} answered ${status}`, status);
      const answer = JSON.parse(text);
      if (!answer || !isExpected(answer)) throw new SyntaxError("unexpected JSON");
      return answer;
    } catch (cause) {
      signal?.throwIfAborted();
      if (cause instanceof HistoryError) throw cause;
      const failure = (kind: HistoryErrorKind, words: string) => new HistoryError(kind, `${url.origin} ${words}`, undefined, { cause });
      if (cause instanceof SyntaxError) throw failure("bad_response", "did not answer with a history: check that it is a nym-api");
      if (timeout.aborted) throw failure("timeout", `did not answer within ${this.#timeoutMs} ms: try again, or raise timeoutMs`);
      throw failure("network", "cannot be reached: check the URL, or try again");
    }
  }
}

const refusals: Partial<Record<number, HistoryErrorKind>> = {
  400: "bad_request", 404: "not_found", 429: "unavailable", 502: "unavailable", 503: "unavailable", 504: "unavailable",
};
const MAX_RESPONSE_BYTES = 32 * 2 ** 20;

async function boundedText({ body }: Response): Promise<string> {
  if (!body) return "";
  const [reader, decoder] = [body.getReader(), new TextDecoder()];
  for (let text = "", bytes = 0; bytes <= MAX_RESPONSE_BYTES; ) {
    const { done, value } = await reader.read();
    if (done) return text + decoder.decode();
    bytes += value.length;
    text += decoder.decode(value, { stream: true });
  }
  await reader.cancel();
  throw new HistoryError("too_large", `the response exceeds ${MAX_RESPONSE_BYTES} bytes: use another nym-api`);
}
