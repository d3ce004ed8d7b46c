// Keplr, and wallets that stand in for it. They sign amino JSON, which a Ledger can, too.
import { isLocal } from "../read/blocks.js";
import { fromBase64 } from "../read/bytes.js";
import { fetchJson } from "../read/http.js";
import { settings } from "../read/settings.js";

/** @param {string} chainId @returns {Promise<Signer>} */
export async function keplr(chainId) {
  const wallet = window.keplr;
  if (!wallet) throw new Error("This browser has no Keplr: install the extension, and reload this page.");
  // nyxlet describes itself. A chain of value is one that the wallet has to know by itself.
  const described = isLocal(chainId) && (await fetchJson(new URL("keplr.json", settings.rpc)).catch(() => undefined));
  if (described && described.chainId === chainId) await wallet.experimentalSuggestChain(described);
  await wallet.enable(chainId);
  const { bech32Address: address, pubKey } = await wallet.getKey(chainId);
  return {
    address,
    publicKey: Uint8Array.from(pubKey),
    async sign(document) {
      // The user has seen this fee, and the amount may leave no room for Keplr's own.
      const { signed, signature } = await wallet.signAmino(chainId, address, document, { preferNoSetFee: true });
      return { signed, signature: fromBase64(signature.signature) };
    },
  };
}
