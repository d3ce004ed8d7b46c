// Upstream's buyer gets a ticketbook from a credential proxy, and prints it in base58.
//   node buy.js URL TOKEN
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";

const [url, token] = process.argv.slice(2);
const file = (name) => createRequire(import.meta.url).resolve(`@nymproject/nym-credential-proxy-lib-wasm/${name}`);
// The package does not declare that it is a module, which older versions of Node need.
const source = readFileSync(file("nym_credential_proxy_lib_wasm.js"), "base64");
const { initSync, NymIssuanceTicketbook } = await import(`data:text/javascript;base64,${source}`);
// The package logs to standard output.
console.log = console.error;
initSync({ module: readFileSync(file("nym_credential_proxy_lib_wasm_bg.wasm")) });

async function call(route, body) {
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  const response = await fetch(`${url}/api/v1/ticketbook/${route}`, { method: body ? "POST" : "GET", headers, body });
  if (!response.ok) throw new Error(`${route}: ${response.status} ${await response.text()}`);
  return response.json();
}

const purchase = new NymIssuanceTicketbook({ ticketbookType: "v1-mixnet-entry" });
const flags = ["master-verification-key", "coin-index-signatures", "expiration-date-signatures"];
const query = flags.map((flag) => `include-${flag}=true`).join("&");
const shares = await call(`obtain?${query}`, purchase.buildRequestPayload(false));
const book = purchase.unblindWalletShares(shares, await call("partial-verification-keys"), shares.masterVerificationKey);
process.stdout.write(book.serialise().bs58EncodedData);
