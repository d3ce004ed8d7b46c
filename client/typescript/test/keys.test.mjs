// The worker's store opens what the releases stored, in Node. messages.mjs checks these clients' addresses in a browser.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { build } from "esbuild";
import "fake-indexeddb/auto";
import { IDBFactory } from "fake-indexeddb";

import { putReleased, releasedClients } from "./released.mjs";

const { outputFiles } = await build({
  entryPoints: [`${import.meta.dirname}/../src/worker/storage.ts`],
  bundle: true,
  format: "esm",
  write: false,
});
const { accountAt, changeEntryList, openStore } = await import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`);

// No other tab holds a client's name.
Object.defineProperty(globalThis, "navigator", { value: { locks: { request: async (_name, _options, hold) => hold() } } });

for (const client of releasedClients) {
  test(`the released client ${client.clientId} keeps its keys and its registration`, async () => {
    globalThis.indexedDB = new IDBFactory();
    await putReleased(client);
    const open = () => openStore(client.clientId, client.storagePassphrase, new AbortController().signal);
    const store = await open();
    assert.deepEqual(store.account, client.account);
    await store.save();
    assert.deepEqual((await open()).account, client.account);

    const { secret, gateway } = client.account;
    assert.deepEqual(accountAt(store.account, gateway), client.account);
    assert.deepEqual(accountAt(accountAt(store.account, "another"), gateway), { secret, gateway, firstGateway: gateway });
  });
}

test("a released list of entries is found", async () => {
  const { name, version, table, network, list } = JSON.parse(readFileSync(new URL("released/f17ea1db/entries.json", import.meta.url)));
  const opening = indexedDB.open(name, version);
  opening.onupgradeneeded = () => opening.result.createObjectStore(table).put(list, network);
  await new Promise((resolve) => (opening.onsuccess = resolve));
  opening.result.close();
  assert.equal(await changeEntryList(network, (stored) => ({ value: stored, list: stored })), list);
});
