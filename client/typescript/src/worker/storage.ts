// A client's keys and its registration, in IndexedDB.
import { decode, encode, random, type Bytes } from "../bytes.js";
import { Changes } from "./waiting.js";

/** Identity, key for messages, key for acks. */
const SECRET_LENGTH = 32 + 32 + 16;
/** Of the database. IndexedDB upgrades it atomically, and refuses to open a newer one. */
const FORMAT_VERSION = 1;
const ROUNDS = 600_000;
/** A page that is loaded again finds its predecessor's lock for a moment. */
const LOCK_MS = 1000;

export interface Account {
  secret: number[];
  gateway?: string;
  sessionKey?: number[];
  /** In Unix seconds. Gateways refuse a second authentication of the same time. */
  authenticated?: number;
}

export interface Store {
  account: Account;
  /** Whether another client has the name. Then `account` has new keys, which are not kept. */
  isTaken: boolean;
  save(): Promise<void>;
}

type Sealed = { salt: Bytes; iv: Bytes; sealed: ArrayBuffer };

/** Holds the name until the signal ends. Where the browser keeps nothing, the client lives in memory. */
export async function openStore(name: string, passphrase: string | undefined, signal: AbortSignal): Promise<Store> {
  const fresh: Account = { secret: [...random(SECRET_LENGTH)] };
  const inMemory = { account: fresh, isTaken: false, save: async () => {} };
  const notKept = (error: unknown) => console.warn("cannot store the mixnet client's keys:", error);
  let isOurs, stored;
  try {
    isOurs = await lock(name, signal);
    stored = await transact("readonly", (clients) => clients.get(name));
  } catch (error) {
    if (error instanceof DOMException && error.name === "VersionError")
      throw new Error("a newer release stored the mixnet client's keys: update this package", { cause: error });
    notKept(error);
    return inMemory;
  }
  const salt = stored?.salt ?? random(16);
  const key = passphrase ? await derive(passphrase, salt) : undefined;
  if (stored?.sealed) stored = await unseal(stored, key, name);
  if (!isOurs) return { ...inMemory, account: { ...fresh, gateway: stored?.gateway }, isTaken: true };

  const account: Account = areBytes(stored?.secret, SECRET_LENGTH) ? stored : fresh;
  if (!areBytes(account.sessionKey, 32)) account.sessionKey = undefined;
  const save = async () => {
    const iv = random(12);
    const record = key
      ? { salt, iv, sealed: await crypto.subtle.encrypt({ name: "AES-GCM", iv }, key, encode(JSON.stringify(account))) }
      : account;
    await transact("readwrite", (clients) => clients.put(record, name)).catch(notKept);
  };
  return { account, isTaken: false, save };
}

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

async function transact(mode: IDBTransactionMode, action: (clients: IDBObjectStore) => IDBRequest): Promise<any> {
  const opening = indexedDB.open("nym-clients", FORMAT_VERSION);
  opening.onupgradeneeded = () => opening.result.createObjectStore("clients");
  await new Promise((onsuccess, reject) => Object.assign(opening, { onsuccess, onerror: () => reject(opening.error) }));
  const transaction = opening.result.transaction("clients", mode);
  const request = action(transaction.objectStore("clients"));
  opening.result.close();
  await new Promise((oncomplete, reject) =>
    Object.assign(transaction, { oncomplete, onabort: () => reject(transaction.error) }),
  );
  return request.result;
}
