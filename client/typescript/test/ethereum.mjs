// As much of an Ethereum node as the tests ask: balances, and ENS through its universal resolver.
import { dnsEncode, Interface, namehash, toQuantity, ZeroAddress } from "ethers";

export const NAMES = { "alice.eth": "0x1111111111111111111111111111111111111111" };
const RESOLVER = "0x2222222222222222222222222222222222222222";
const contracts = new Interface([
  "function requireResolver(bytes) view returns ((bytes name, uint256 offset, bytes32 node, address resolver, bool extended))",
  "function addr(bytes32) view returns (address)",
  "error ResolverNotFound(bytes name)",
]);

/** Answers a JSON-RPC call, or a batch. An account holds 1000 times its address. */
export function ethereum(call) {
  if (Array.isArray(call)) return call.map(ethereum);
  const { id, method, params } = call;
  const methods = { eth_getBalance: (address) => ({ result: toQuantity(1000n * BigInt(address)) }), eth_call: callContract };
  return { jsonrpc: "2.0", id, ...(methods[method]?.(...params) ?? { error: { code: -32601, message: method } }) };
}

function callContract({ data }) {
  const { name, args } = contracts.parseTransaction({ data });
  const known = Object.keys(NAMES).find((known) => [dnsEncode(known), namehash(known)].includes(args[0]));
  const answer = (value) => ({ result: contracts.encodeFunctionResult(name, [value]) });
  if (name === "addr") return answer(NAMES[known] ?? ZeroAddress);
  if (known) return answer([args[0], 0, namehash(known), RESOLVER, false]);
  return { error: { code: 3, message: "execution reverted", data: contracts.encodeErrorResult("ResolverNotFound", args) } };
}
