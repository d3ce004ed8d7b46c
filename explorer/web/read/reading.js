// Questions to the chain and to signers. Whatever is asked leaves its source behind, so no figure can be shown without one.
import { fromBase64, hex, text } from "./bytes.js";
import { Refusal, absent, endpoint, fetchJson, remembered } from "./http.js";
import { Message, encode } from "./protobuf.js";
import { CONTRACTS, settings } from "./settings.js";

const MOST_PAGES = 50;
/** Among so many codes the network's contracts are looked for. */
const OLDEST_CODES = 50;
const MOST_SIGNERS_TRIED = 10;
const NEXT_SIGNER_MS = 400;

/** The network has no such part. That is no failure. */
export class Missing extends Refusal {}

/** The addresses of the network's contracts, as far as they are known. */
export const known = { ...settings.contracts };

/** The last block that the node has claimed, and the block of the reader's last transaction, before which every answer is outdated. */
export const heights = { tip: 0, needed: 0 };

/** Which of the network's contracts it is. @param {string} address */
export const nameOf = (address) => Object.keys(known).find((name) => known[name] === address);

/** What one part of a page has asked. */
export class Reading {
  /** By host, what was asked of it. @type {Map<string, Set<string>>} */
  sources = new Map();
  /** What a reader should know besides. @type {Set<string>} */
  caveats = new Set();
  /** The oldest state that an answer is of. */
  height = Infinity;
  /** The most blocks by which the node's answers were behind the height that it had claimed. */
  lag = 0;
  #newest = 0;
  /** The block whose state is asked for, if not the latest. @type {string | undefined} */
  #pinned;

  /**
   * The result of queries that all saw the same block. If a block came between them, they are repeated at the oldest height, which every
   * node behind the endpoint has.
   * @template T @param {(ask: Reading) => Promise<T>} load
   */
  async atOneHeight(load) {
    if (this.#pinned) return load(this);
    const ask = new Reading();
    let answer = await load(ask);
    if (ask.#newest > ask.height) {
      ask.#pinned = String(ask.height);
      answer = await load(ask);
    }
    this.include(ask);
    return answer;
  }

  /** CometBFT's JSON-RPC. @param {string} method @param {object} params @param {string} source @returns {Promise<any>} */
  async rpc(method, params, source) {
    if (!settings.rpc) throw new Error("Choose a node under Sources.");
    const { result, error } = await fetchJson(settings.rpc, { jsonrpc: "2.0", id: 1, method, params });
    this.note(source);
    if (error) throw new Refusal(`RPC error: ${error.data || error.message}`);
    return result;
  }

  /** A query of a module. @param {string} path @param {Fields} request @param {string} source */
  async module(path, request, source) {
    const { tip } = heights;
    const { response } = await this.rpc("abci_query", { path, data: hex(encode(request)), height: this.#pinned }, source);
    if (response.code) throw new Refusal(`Chain error: ${response.log}`);
    const height = Number(response.height);
    this.saw(height);
    if (height > 0 && !this.#pinned) this.lag = Math.max(this.lag, tip - height);
    return new Message(fromBase64(response.value ?? ""));
  }

  /** @param {string} method @param {Fields} request */
  wasm(method, request, source = "wasm module") {
    return this.module(`/cosmwasm.wasm.v1.Query/${method}`, request, source);
  }

  /** JSON in, JSON out, both as text. @param {string} address @param {string} query */
  async smart(address, query, source = "contract") {
    return (await this.wasm("SmartContractState", { 1: address, 2: query }, source)).text(1);
  }

  /** What a contract calls itself (cw2). @param {string} address @returns {Promise<string[]>} name and version, or nothing */
  async selfDescription(address) {
    const stored = (await this.wasm("RawContractState", { 1: address, 2: "contract_info" })).text(1);
    try {
      const { contract, version } = JSON.parse(stored);
      return [contract, version].filter((member) => typeof member === "string");
    } catch {
      return [];
    }
  }

  /** @param {string} address */
  async balances(address) {
    return (await this.module("/cosmos.bank.v1beta1.Query/AllBalances", { 1: address }, "bank module")).coins(1);
  }

  /** A contract's queries, as `schema/typescript` names them. @template {keyof Clients} C @param {C} name @returns {Clients[C]["query"]} */
  query(name) {
    return methods((query, fields) => this.#ask(name, query, fields));
  }

  /** The same for all pages of a list. @template {keyof Clients} C @param {C} name @returns {Lists<Clients[C]["list"]>} */
  list(name) {
    return methods(async (query, fields) => {
      const pages = [];
      for (let start_after; pages.length < MOST_PAGES; ) {
        const { start_next_after, ...page } = await this.#ask(name, query, { limit: 100, ...fields, start_after });
        pages.push(Object.values(page).find(Array.isArray) ?? []);
        if (start_next_after == null) return pages.flat();
        if (String(start_next_after) === String(start_after)) throw new Error("The node repeats a page of a list: choose another under Sources.");
        start_after = start_next_after;
      }
      this.caveats.add(`Incomplete: only the first ${pages.flat().length} entries of a list were read.`);
      return pages.flat();
    });
  }

  /** A route of a nym-api. @param {string} path @param {URL} [signer] @returns {Promise<any>} */
  async api(path, signer) {
    const base = signer ?? (await api());
    const answer = await fetchJson(new URL(path, base));
    this.note("nym-api", base);
    return answer;
  }

  /** @param {string} source */
  note(source, url = settings.rpc) {
    const host = url?.host ?? "";
    this.sources.set(host, (this.sources.get(host) ?? new Set()).add(source));
  }

  /** Takes over the sources, caveats and age of another reading's answer. @param {Reading} other */
  include(other) {
    for (const [host, sources] of other.sources) this.sources.set(host, new Set([...(this.sources.get(host) ?? []), ...sources]));
    for (const caveat of other.caveats) this.caveats.add(caveat);
    this.saw(other.height);
    this.lag = Math.max(this.lag, other.lag);
  }

  /** An answer is of this block's state. @param {number} height */
  saw(height) {
    if (!(height > 0 && height < Infinity)) return;
    this.height = Math.min(this.height, height);
    this.#newest = Math.max(this.#newest, height);
  }

  /** @param {string} name @param {string} query @param {object} fields @returns {Promise<any>} */
  async #ask(name, query, fields) {
    const answer = await this.smart(await addressOf(name), JSON.stringify({ [query]: fields }), `${name} contract`).catch((error) => {
      // A contract has no error code for a query that it lacks.
      if (!(error instanceof Refusal && /unknown variant `|Unsupported message received/.test(error.message))) throw error;
      throw new Refusal(`This needs a newer ${name} contract: this network's is upstream's or of an earlier release.`);
    });
    return JSON.parse(answer);
  }
}

/**
 * One answer for several parts of a page, each of which gets its sources, caveats and height. An outdated one is read again.
 * @template T @param {number} ms how long it is kept @param {(ask: Reading) => Promise<T>} load @returns {(ask: Reading) => Promise<T>}
 */
export function shared(ms, load) {
  const anew = () => remembered(ms, async () => {
    const own = new Reading();
    return { own, answer: await load(own) };
  });
  let read = anew();
  return async (ask) => {
    const used = read;
    let kept = await used();
    if (kept.own.height < heights.needed) {
      if (read === used) read = anew();
      kept = await read();
    }
    ask.include(kept.own);
    return kept.answer;
  };
}

/** @param {string} name one of the network's contracts */
export async function addressOf(name) {
  const address = known[name] ?? (await contracts())[name];
  if (!address) throw new Missing(`This network has no ${name} contract.`);
  return address;
}

/** Where nobody names them: the first contract of the oldest code that calls itself so. Later ones may be anybody's. */
export const contracts = remembered(20_000, async () => {
  if (settings.contracts.mixnet || Object.keys(CONTRACTS).every((name) => known[name])) return known;
  const ask = new Reading();
  const codes = (await ask.wasm("Codes", { 1: { 3: OLDEST_CODES } })).all(1).slice(0, OLDEST_CODES);
  const firsts = await Promise.all(codes.map(async (code) => {
    const [address] = (await ask.wasm("ContractsByCode", { 1: BigInt(code.number(1)), 2: { 3: 1 } })).repeated(1).map(text);
    return { address, cw2: address && (await ask.selfDescription(address))[0] };
  }));
  for (const [name, [cw2]] of Object.entries(CONTRACTS)) known[name] ??= firsts.find((first) => first.cw2 === cw2)?.address;
  return known;
});

/** Those whose keys are in service, or else those who make the first. @param {Reading} ask */
export async function signers(ask) {
  const generations = await ask.query("dkg").getKeyGenerations().catch(absent);
  const { epoch_id } = generations?.in_service ?? (await ask.query("dkg").getCurrentEpochState());
  return (await ask.list("dkg").getEpochDealers({ epoch_id })).sort((a, b) => a.assigned_index - b.assigned_index).slice(0, 100);
}

/** The addresses that the signers have announced. */
export const signerUrls = async () => (await signers(new Reading()).catch(absent))?.flatMap((signer) => endpoint(signer.announce_address) ?? []) ?? [];

/** The nym-api that is named, or else a signer. */
export const api = async () => settings.api ?? anySigner();

/** The first that answers. A silent one does not hold up the next. @type {() => Promise<URL>} */
export const anySigner = remembered(30_000, async () => {
  const urls = await signerUrls();
  if (!urls.length) throw new Missing("Not measured here: the network has no signers.");
  let isFound = false;
  return Promise.any(urls.slice(0, MOST_SIGNERS_TRIED).map(async (url, at) => {
    await new Promise((resolve) => setTimeout(resolve, at * NEXT_SIGNER_MS));
    if (!isFound) await fetchJson(new URL("v1/ecash/signer-status", url));
    isFound = true;
    return url;
  })).catch(() => Promise.reject(new Error(settings.api ? "No signer answers." : "No signer answers: set a nym-api under Sources.")));
});

/** An object whose method `getState` asks `get_state`. @param {(query: string, fields: object) => unknown} ask @returns {any} */
function methods(ask) {
  const onWire = (/** @type {string} */ name) => name.replace(/[A-Z]/g, (capital) => `_${capital.toLowerCase()}`);
  return new Proxy({}, { get: (_, name) => (fields = {}) => ask(onWire(String(name)), fields) });
}
