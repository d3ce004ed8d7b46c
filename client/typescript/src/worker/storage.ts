// A client's keys and its registration, and the origin's lists of entries, in IndexedDB.
import { decode, encode, random, type Bytes } from "../bytes.js";
import { Changes } from "./waiting.js";

/** Identity, key for messages, key for acks. */
const SECRET_LENGTH = 32 + 32 + 16;
/** Of each database. IndexedDB upgrades it atomically, and refuses to open a newer one. */
const FORMAT_VERSION = 1;
const ROUNDS = 600_000;
/** A page that is loaded again finds its predecessor's lock for a moment. */
const LOCK_MS = 1000;

export interface Account {
  secret: number[];
  gateway?: string;
  /** Set once the client has moved. Only that gateway sees the stored keys, and the others see derived ones. */
  firstGateway?: string;
  sessionKey?: number[];
  /** In Unix seconds. Gateways refuse a second authentication of the same time. */
  authenticated?: number;
}

export interface Store {
  account: Account;
  /** Whether `account` outlasts the client. */
  isKept: boolean;
  /** Whether another client has the name. Then `account` is not kept. */
  isTaken: boolean;
  save(): Promise<void>;
}

type Sealed = { salt: Bytes; iv: Bytes; sealed: ArrayBuffer };

/** The latest list of each network, which is all there is once the browser has failed to store one. */
const entryLists = new Map<string, string>();
let storesEntryLists = true;

export const temporaryStore = (): Store => ({ account: newAccount(), isKept: false, isTaken: false, save: async () => {} });

/** What the client shows this gateway. Until one has taken it, each sees other random keys. */
export function accountAt(known: Account, gateway: string): Account {
  if (known.gateway === gateway) return known;
  if (!known.gateway) return { ...newAccount(), gateway };
  return { secret: known.secret, gateway, firstGateway: known.firstGateway ?? known.gateway };
}

/** Holds the name until the signal ends. Where the browser keeps nothing, the client lives in memory. */
export async function openStore(name: string, passphrase: string | undefined, signal: AbortSignal): Promise<Store> {
  const notKept = (error: unknown) => console.warn("cannot store the mixnet client's keys:", error);
  let isOurs, stored;
  try {
    isOurs = await lock(name, signal);
    stored = await transact("clients", "readonly", (clients) => clients.get(name));
  } catch (error) {
    if (error instanceof DOMException && error.name === "VersionError")
      throw new Error("a newer release stored the mixnet client's keys: update this package", { cause: error });
    notKept(error);
    return temporaryStore();
  }
  const salt = stored?.salt ?? random(16);
  const key = passphrase ? await derive(passphrase, salt) : undefined;
  if (stored?.sealed) stored = await unseal(stored, key, name);
  if (!isOurs) return { ...temporaryStore(), isTaken: true };

  const account: Account = areBytes(stored?.secret, SECRET_LENGTH) ? stored : newAccount();
  if (!areBytes(account.sessionKey, 32)) account.sessionKey = undefined;
  const save = async () => {
    const iv = random(12);
    const record = key
      ? { salt, iv, sealed: await crypto.subtle.encrypt({ name: "AES-GCM", iv }, key, encode(JSON.stringify(account))) }
      : account;
    await transact("clients", "readwrite", (clients) => clients.put(record, name)).catch(notKept);
  };
  return { account, isKept: true, isTaken: false, save };
}

/** Reads, changes and writes a network's list in one transaction, so that no other tab comes between. */
export async function changeEntryList<T>(network: string, change: (list: string) => { value: T; list: string }): Promise<T> {
  let changed: ReturnType<typeof change> | undefined;
  const changeStored = (lists: IDBObjectStore) => {
    const reading = lists.get(network);
    reading.onsuccess = () => {
      const stored = String(reading.result ?? "");
      entryLists.set(network, stored);
      changed = change(stored);
      if (changed.list !== stored) lists.put(changed.list, network);
    };
    return reading;
  };
  try {
    if (storesEntryLists) await transact("entries", "readwrite", changeStored);
  } catch (error) {
    console.warn("cannot store the mixnet's entry gateways, so the next visit will draw others:", error);
    storesEntryLists = false;
    changed = undefined;
  }
  changed ??= change(entryLists.get(network) ?? "");
  entryLists.set(network, changed.list);
  return changed.value;
}

const newAccount = (): Account => ({ secret: [...random(SECRET_LENGTH)] });

const areBytes = (bytes: unknown, length: number) =>
  Array.isArray(bytes) && bytes.length === length && bytes.every((byte) => byte === (byte & 255));

function lock(name: string, signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const hold = () => (resolve(true), new Changes().until(signal, () => undefined));
    const patience = AbortSignal.timeout(LOCK_MS);
    navigator.locks
      .request(`nym-client ${name}`, { signal: patience }, hold)
      .catch((error) => (patience.aborted ? resolve(false) : reject(error)));
  });
}

async function derive(passphrase: string, salt: Bytes): Promise<CryptoKey> {
  const material = await crypto.subtle.importKey("raw", encode(passphrase), "PBKDF2", false, ["deriveKey"]);
  const stretching = { name: "PBKDF2", hash: "SHA-256", salt, iterations: ROUNDS };
  return crypto.subtle.deriveKey(stretching, material, { name: "AES-GCM", length: 256 }, false, ["encrypt", "decrypt"]);
}

/** This is not healed: a slip of the finger must not cost an address. */
async function unseal({ iv, sealed }: Sealed, key: CryptoKey | undefined, name: string): Promise<unknown> {
  const plain = key && (await crypto.subtle.decrypt({ name: "AES-GCM", iv }, key, sealed).catch(() => undefined));
  if (!plain)
    throw new Error(`the keys of '${name}' are stored under another storagePassphrase: give that, or another clientId`);
  return JSON.parse(decode(new Uint8Array(plain)));
}

/** Each table has a database of its own. */
async function transact(
  table: "clients" | "entries",
  mode: IDBTransactionMode,
  action: (records: IDBObjectStore) => IDBRequest,
): Promise<any> {
  const opening = indexedDB.open(`nym-${table}`, FORMAT_VERSION);
  opening.onupgradeneeded = () => opening.result.createObjectStore(table);
  await new Promise((onsuccess, reject) => Object.assign(opening, { onsuccess, onerror: () => reject(opening.error) }));
  const transaction = opening.result.transaction(table, mode);
  const request = action(transaction.objectStore(table));
  opening.result.close();
  await new Promise((oncomplete, reject) =>
    Object.assign(transaction, { oncomplete, onabort: () => reject(transaction.error) }),
  );
  return request.result;
}
