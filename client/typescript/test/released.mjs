// Clients as the releases stored them. All releases with a browser client use the form of released/b2c97538.
// Each has its options, its record in IndexedDB, the account in that record, and its address.
import { readFileSync } from "node:fs";

export const releasedClients = JSON.parse(readFileSync(new URL("released/b2c97538/clients.json", import.meta.url)));

/** Creates the database with this client in it. It also runs in a page, so it names nothing of this module. */
export async function putReleased({ clientId, record }) {
  const done = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
  const opening = indexedDB.open("nym-clients", 1);
  opening.onupgradeneeded = () => opening.result.createObjectStore("clients");
  const database = await done(opening);
  // JSON has no byte arrays.
  const stored = record.sealed
    ? { salt: Uint8Array.from(record.salt), iv: Uint8Array.from(record.iv), sealed: Uint8Array.from(record.sealed).buffer }
    : record;
  await done(database.transaction("clients", "readwrite").objectStore("clients").put(stored, clientId));
  database.close();
}
