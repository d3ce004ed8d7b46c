// The clients of @nymproject/contract-clients, and a record of what they have sent.
import assert from "node:assert/strict";

import { contracts } from "@nymproject/contract-clients";

const methodsOf = (client) => Object.keys(client).filter((name) => typeof client[name] === "function");
const sent = new Set();

/** The published client of a contract for an account. It is given a CosmJS client that notes each message's name. */
export function published(name, { address, client }, contract) {
  const note = (message) => {
    sent.add(`${name}.${Object.keys(message)[0].replace(/_(.)/g, (_, letter) => letter.toUpperCase())}`);
    return message;
  };
  const noting = {
    queryContractSmart: (to, query) => client.queryContractSmart(to, note(query)),
    execute: (from, to, message, ...rest) => client.execute(from, to, note(message), ...rest),
  };
  return new contracts[name][`${name}Client`](noting, address, contract);
}

/** The answers to all queries of a client, by method. Each takes from `known` the fields that it has. */
export async function everyQuery(name, client, known) {
  const answers = {};
  for (const method of methodsOf(new contracts[name][`${name}QueryClient`]())) {
    answers[method] = await client[method](known).catch((error) => assert.fail(`${method}: ${error.message}`));
  }
  return answers;
}

/** Methods that no test has called. The contract of `CoconutBandwidth` exists on no network any more. */
export function unused() {
  const names = Object.keys(contracts).filter((name) => name !== "CoconutBandwidth");
  const all = names.flatMap((name) => methodsOf(new contracts[name][`${name}Client`]()).map((method) => `${name}.${method}`));
  return all.filter((method) => !sent.has(method));
}

/** The last arguments of a message that comes with a coin. */
export const paying = (coin) => ["auto", undefined, [coin]];
