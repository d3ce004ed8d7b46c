// Whom the page asks: what the reader has chosen, or else what `explorer.json` says.
// Never what a link says: it could show a stranger's chain, and a stranger's contract to pay, under a trusted address.
import { endpoint, fetchJson, reason } from "./http.js";

/** What the browser keeps for this page, where it keeps anything. */
export const stored = {
  /** @param {string} key */
  get: (key) => storage()?.getItem(location.pathname + key) ?? "",
  /** @param {string} key @param {string} value */
  set: (key, value) => storage()?.setItem(location.pathname + key, value),
};

/** The network's contracts: what each calls itself (cw2), and what a nym-api calls it. */
export const CONTRACTS = {
  mixnet: ["crate:nym-mixnet-contract", "mixnet"],
  vesting: ["crate:nym-vesting-contract", "vesting"],
  dkg: ["crate:nym-coconut-dkg", "coconut_dkg"],
  ecash: ["crate:nym-ecash", "ecash"],
  group: ["crates.io:cw4-group", "group"],
  multisig: ["crates.io:cw3-flex-multisig", "multisig"],
  names: ["crate:nym-name-service", "name_service"],
  services: ["crate:nym-service-provider-directory", "service_provider_directory"],
  monitors: ["nym-network-monitors-contract", "network_monitors"],
};

/**
 * `payee` is the mixnet contract as the site names it, by itself or through its own nym-api. No choice of the reader's changes it.
 * @type {{ rpc?: URL, api?: URL, history?: URL, contracts: Record<string, string | undefined>, payee?: string, problem?: string }}
 */
export const settings = { contracts: {} };

await load().catch((error) => (settings.problem = reason(error)));

async function load() {
  const choose = (/** @type {string} */ key, /** @type {string} */ usual) => endpoint(stored.get(key) || usual, location.href);
  settings.rpc = choose("rpc", "");
  const served = await fetchJson(new URL("explorer.json", location.href));
  Object.assign(settings, { rpc: choose("rpc", served.rpc), api: choose("api", served.api), history: choose("history", served.history), contracts: { ...served.contracts } });
  settings.payee = settings.contracts.mixnet;
  if (!settings.api || (settings.rpc && settings.contracts.mixnet)) return;
  const { network } = await fetchJson(new URL("v1/network/details", settings.api));
  settings.rpc ??= endpoint(network.endpoints[0].nyxd_url);
  for (const [name, [, member]] of Object.entries(CONTRACTS)) settings.contracts[name] ??= network.contracts[`${member}_contract_address`];
  if (!stored.get("api")) settings.payee = settings.contracts.mixnet;
}

function storage() {
  try {
    return localStorage;
  } catch {
    return undefined;
  }
}
