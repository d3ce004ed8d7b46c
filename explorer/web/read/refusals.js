// The chain's refusals in plain words.

/** What the SDK and wasmd put around a reason. */
const WRAPPING = [
  /^Chain error: /, /rpc error: code = \w+ desc = /g, /failed to execute message; message index: \d+: /, / with gas used: '\d+'/, / \[[\w@./!-]+\.go:\d+\]/g,
  /: (execute|query) wasm contract failed/, /(: (unknown|invalid) request)+$/, /^Generic error: /, / \(epoch event \d+\)/,
];

/** @type {[RegExp, string][]} */
const REWORDED = [
  [/^spendable balance (\w*) is smaller than (\w+): insufficient funds.*/s, "the account can spend $1, which is less than $2"],
  [/^account sequence mismatch.*/s, "another transaction of this account is on its way, or has just come first"],
  [/^out of gas.*/s, "it ran out of gas"],
  [/^.*decoding bech32 failed.*/s, "an address is mistyped"],
  [/^from 1 to (\d+) base units/, "at most $1unym"],
];

/** Base units as exact text. @param {bigint | string} amount */
export const nymText = (amount) =>
  `${String(amount).padStart(7, "0").replace(/\d{6}$/, ".$&").replace(/\.?0+$/, "")} NYM`;

/** A sentence with amounts in NYM. @param {string} log */
export function plainLog(log) {
  const bare = WRAPPING.reduce((text, wrapping) => text.replace(wrapping, ""), String(log).slice(0, 2000));
  const said = REWORDED.reduce((text, [pattern, words]) => text.replace(pattern, words), bare)
    .replace(/\b(\d{1,40})unym\b/g, (_, amount) => nymText(amount))
    .replace(/^[a-z]+(?=[ :])/, (word) => word[0].toUpperCase() + word.slice(1));
  return `${said.slice(0, 500).replace(/\.$/, "")}.`;
}
