// What holds without a browser and a chain.
import assert from "node:assert/strict";
import { createHash, createPublicKey, randomBytes, verify } from "node:crypto";
import { readFileSync, readdirSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";

import { base64, fromHex, hex, sha256 } from "../web/read/bytes.js";
import { csv, inNym } from "../web/read/csv.js";
import { inWords, meaning, reachesStakes } from "../web/read/proposals.js";
import { Message, encode } from "../web/read/protobuf.js";
import { SENTENCES, sentence } from "../web/read/sentences.js";
import { missing, statementCsv, totals } from "../web/read/statement.js";
import { playKey } from "../web/wallet/play-key.js";

const { pubkeyToAddress, serializeSignDoc } = createRequire(new URL("../../schema/typescript/", import.meta.url))("@cosmjs/amino");
const web = join(import.meta.dirname, "../web");
const files = readdirSync(web, { recursive: true }).filter((name) => name.includes(".")).map((name) => [name, readFileSync(join(web, name), "utf8")]);
const having = (pattern) => files.filter(([name, text]) => name.endsWith(".js") && pattern.test(text)).map(([name]) => name);

test("no text becomes markup or code; elements, links, styles and requests are each made in one place", () => {
  assert.deepEqual(having(/(inner|outer|insertAdjacent|set|parse)HTML|document\.write|DOMParser|ContextualFragment|srcdoc|\beval\b|\bFunction\(/), []);
  assert.deepEqual(having(/createElement|setAttribute/), ["view/elements.js"]);
  assert.deepEqual(having(/\b(href|src)(:| =)/), ["view/links.js"]);
  assert.deepEqual(having(/\.style\b|[{,] style:/), ["view/parts.js"]);
  assert.deepEqual(having(/\bfetch\(|XMLHttpRequest|WebSocket|sendBeacon/), ["read/http.js"]);
});

test("all files together are below 200 kB, compressed one by one", (t) => {
  const size = files.reduce((sum, [, text]) => sum + gzipSync(text).length, 0);
  t.diagnostic(`${files.length} files, ${size} bytes`);
  assert.ok(size < 200_000);
});

test("SHA-256 is OpenSSL's", () => {
  for (const length of [...Array(130).keys(), 100_000]) {
    const bytes = randomBytes(length);
    assert.equal(hex(sha256(bytes)), hex(createHash("sha256").update(bytes).digest()));
  }
});

test("a play key has the address that CosmJS gives it, and OpenSSL takes its signatures", async () => {
  for (let round = 0; round < 8; round++) {
    const { address, publicKey, sign } = playKey();
    assert.equal(address, pubkeyToAddress({ type: "tendermint/PubKeySecp256k1", value: base64(publicKey) }, "n"));
    const { signed, signature } = await sign({ sequence: String(round), msgs: [{ value: { b: 1, a: [] }, type: "x" }] });
    const key = createPublicKey({ key: fromHex(`3036301006072a8648ce3d020106052b8104000a032200${hex(publicKey)}`), format: "der", type: "spki" });
    assert.ok(verify("sha256", serializeSignDoc(signed), { key, dsaEncoding: "ieee-p1363" }, signature));
    assert.ok(signature[32] < 0x80);
  }
});

test("protobuf keeps 64 bits, takes the last of a field, and refuses what is damaged", () => {
  assert.equal(hex(encode({ 1: 150, 2: "", 3: { 1: "a" } })), "0896011A030A0161");
  assert.equal(new Message(encode({ 1: 2n ** 64n - 1n })).number(1), "18446744073709551615");
  assert.equal(new Message(fromHex("0a01610a0162")).text(1), "b");
  for (const damaged of ["08", "0a0561", "0b", "0affffffffffffffff7f", "ff".repeat(20)]) assert.throws(() => new Message(fromHex(damaged)), /damaged/);
});

test("no text in a CSV file becomes a formula, a further cell or a further row", () => {
  for (const [cell, written] of [
    ["=1+1", `"'=1+1"`], ["+1", `"'+1"`], ["-1", `"'-1"`], ["@A1", `"'@A1"`], ["  =1", `"'  =1"`], ["＝1", `"'＝1"`], ["\t=1", '"\ufffd=1"'],
    ["a;=1,-2", `"a;'=1,'-2"`], ['a";"=1', `"a"";'""=1"`], ["a\r\n=1", '"a\ufffd\ufffd=1"'], ["mix-1", '"mix-1"'],
    [{ decimal: "=1" }, ""], [NaN, ""], [undefined, ""], [0, "0"], [inNym(2n ** 64n), "18446744073709.551616"],
  ]) assert.equal(csv([[1, cell]]), `\ufeff1,${written}\r\n`);
});

test("a CSV file keeps the joiners of Persian and emoji, and they hide no formula", () => {
  for (const name of ["می\u200cخواهم", "👩\u200d💻"]) assert.equal(csv([[name]]), `\ufeff"${name}"\r\n`);
  assert.equal(csv([["\u200d=1\u200b"]]), `\ufeff"'\u200d=1\ufffd"\r\n`);
});

const held = (some) => ({ balance: "0", vesting: "0", staked: "0", rewards: "0", ...some });
const movement = (kind, change, more) => ({ time: 0, kind, description: kind, amount: "0", fee: "0", reward: "0", change: held(change), ...more });

test("a statement lacks only what is missing within its days", () => {
  const coverage = { denom: "unym", first_height: 9, first_time: 5, time: 400_000, gaps: [{ from_time: 172_800, to_time: 172_900 }] };
  const marks = (since, until, zone) => missing({ since, until, zone, rows: [], coverage }).map(({ to }) => to);
  assert.deepEqual(marks("1970-01-01", "1970-01-02"), [5]);
  assert.deepEqual(marks("1970-01-02", "1970-01-03"), [172_900]);
  assert.deepEqual(marks("1970-01-04", "1970-01-05"), []);
  assert.deepEqual(marks("1970-01-02", "1970-01-02", "America/New_York"), [172_900]);
  assert.deepEqual(marks("1970-01-02", "1970-01-02", "Asia/Tokyo"), []);
});

test("a statement counts each reward once, and reconciles holding by holding", () => {
  const rows = [
    movement("delegated", { balance: "-105", staked: "100" }, { fee: "5", transaction: "AB" }),
    movement("earned_as_delegator", { rewards: "30" }, { amount: "30" }),
    movement("claimed", { balance: "18", rewards: "-20" }, { fee: "2", reward: "20" }),
    movement("ticket_income", { balance: "9007199254740993" }, { amount: "9007199254740993" }),
  ];
  const [opening, closing] = [held({ balance: "87" }), held({ balance: "9007199254740993", staked: "100", rewards: "10" })];
  const { earned, paid, fees, reconciles } = totals({ opening, closing, rows });
  assert.deepEqual([earned, paid, fees, reconciles], [30n, 20n, 7n, true]);
  assert.ok(!totals({ opening, closing: { ...closing, staked: "101", rewards: "9" }, rows }).reconciles);
});

test("a statement's file has every row with its sign, between the totals and in its zone", () => {
  const rows = [
    movement("sent", { balance: "-1000005" }, { time: 86_399, amount: "-1000000", fee: "5", counterparty: "n1b", transaction: "AB", memo: "=1" }),
    movement("earned_as_delegator", { rewards: "30" }, { time: 86_399, amount: "30", node_id: 4, memo: null }),
  ];
  const file = statementCsv({ since: "1970-01-01", until: "1970-01-02", zone: "Asia/Tokyo", opening: held({ balance: "2000000" }), closing: held({ balance: "999995", rewards: "30" }), rows });
  assert.deepEqual(file.replaceAll('"', "").replaceAll("0.000000", "0").split("\r\n").slice(1, -1), [
    "1970-01-01,Asia/Tokyo,opening_total,2.000000,0,0,0,,,,,,,,",
    "1970-01-02 08:59:59,Asia/Tokyo,sent,-1.000005,0,0,0,-1.000000,0.000005,0,sent,,n1b,AB,'=1",
    "1970-01-01,Asia/Tokyo,earned_as_delegator,0,0,0,0.000030,0.000030,0,0,earned_as_delegator,4,,,",
    "1970-01-02,Asia/Tokyo,closing_total,0.999995,0,0,0.000030,,,,,,,,",
  ]);
});

test("history is read page by page within bounds, and a missing day is not a zero", async () => {
  globalThis.location = new URL("file:///");
  const [{ days, realisedYield, statement }, { settings }] = await Promise.all(["history", "settings"].map((name) => import(`../web/read/${name}.js`)));
  settings.history = location;
  const server = (answer) => ({ note() {}, api: async (path) => answer(path.split("?")[1]) });
  const read = (answer) => statement(server(answer), "n1", { since: "1970-01-01", until: "" });
  const pages = { "": { opening: 1, closing: 2, rows: [1], next: "a&" }, "&cursor=a%26": { rows: [], next: "b" }, "&cursor=b": { opening: 3, closing: 4, rows: [2] } };
  const { opening, closing, rows } = await read((query) => pages[query.split("since=1970-01-01")[1]]);
  assert.deepEqual([opening, closing, rows], [1, 4, [1, 2]]);
  let next = 0;
  await assert.rejects(read(() => ({ rows: [], next: String(++next) })), /too long/);
  await assert.rejects(read(() => ({ rows: Array(50_001) })), /too long/);
  await assert.rejects(read(() => ({ rows: [], next: "a" })), /repeats a page/);

  const known = [{ date: "1970-01-03", growth: 0.5 }, { date: "1970-01-05", growth: 0 }, { date: "1970-01-06", growth: null }, { date: "1970-01-07", growth: 9, partial: true }];
  const covered = { first_time: 0, time: 6 * 86_400, gaps: [{ from_time: 86_400, to_time: 86_401 }] };
  const all = (await days(server(() => ({ rows: known })), "nodes/1", covered, 30)).map(({ row }) => row);
  assert.deepEqual(all, [undefined, known[0], undefined, ...known.slice(1)]);
  assert.deepEqual(realisedYield(all), { yearly: 0.25 * 365, days: 2 });

  // Today, 31 January, is not one of the 30 days.
  const month = Array.from({ length: 31 }, (_, at) => ({ date: `1971-01-${String(at + 1).padStart(2, "0")}`, growth: 1, partial: at === 30 }));
  const since = server((query) => ({ rows: month.filter(({ date }) => `since=${date}` >= query) }));
  const window = await days(since, "nodes/1", { first_time: 0, time: 395 * 86_400 + 9, gaps: [] }, 30);
  assert.deepEqual(realisedYield(window.map(({ row }) => row)), { yearly: 365, days: 30 });
});

test("a proposal's text has every field, and no text passes for one", () => {
  const words = (message) => inWords(message, (address) => ({ n1e: "ecash" })[address], () => "");
  const execute = (source, contract_addr = "n1e", funds = []) => words({ wasm: { execute: { contract_addr, msg: btoa(source), funds } } });
  const coin = (amount, denom = "unym") => ({ denom, amount });
  assert.equal(execute(JSON.stringify({ update_default_deposit_value: { new_deposit: coin("1500000") } }, null, 1)), "ecash: set the price of a ticketbook (new deposit: 1.5 NYM)");
  assert.equal(execute('{"update_members":{"add":[{"addr":"a), remove: (b"}],"x":null}}', "n1x", [coin("100000000")]),
    'UNKNOWN CONTRACT n1x: update members (add: [(addr: "a), remove: (b")], x: not given), and pay it 100 NYM');
  for (const source of ['{"a":{"b":1,"b":2}}', '{"a":{"b":18446744073709551615}}', '{"a":{},"b":{}}', "{"]) assert.equal(execute(source), `ecash: execute ${JSON.stringify(source)}`);
  assert.equal(words({ bank: { send: { to_address: "n1a", amount: [coin("0"), coin("5", "NYM")] } } }), "send 0 NYM and (denom: NYM, amount: 5) to n1a");
  assert.equal(words({ custom: 1 }), 'UNKNOWN MESSAGE {"custom":1}');
});

function messagesOf(contract) {
  const { execute } = JSON.parse(readFileSync(join(web, `../../schema/${contract.replace("monitors", "network-monitors")}/api.json`), "utf8"));
  return Object.assign({}, ...execute.oneOf.map(({ properties }) => properties));
}

// common/governance/src/actions/shared_cases.rs reads the same cases.
test("a message has the effect and the reach that nym-cli gives it, and one without a case can reach stakes", () => {
  const cases = JSON.parse(readFileSync(join(import.meta.dirname, "governance-cases.json"), "utf8"));
  const nameOf = (address) => (address === "other" ? undefined : address);
  const execute = (contract_addr, message) => ({ wasm: { execute: { contract_addr, msg: btoa(JSON.stringify(message)), funds: [] } } });
  for (const [contract, message, reaches, effect] of cases) {
    const words = inWords(execute(contract, message), nameOf, () => "");
    assert.deepEqual([reachesStakes(execute(contract, message), nameOf), words.replace(/^[^:]+: | \(.*/g, "")], [reaches, effect], words);
  }
  for (const contract of Object.keys(SENTENCES)) {
    for (const name of Object.keys(messagesOf(contract)).filter((name) => !cases.some(([its, message]) => its === contract && name in message))) {
      assert.ok(reachesStakes(execute(contract, { [name]: {} }), nameOf), `${contract} ${name}`);
    }
  }
  const others = [{ wasm: { migrate: {} } }, { wasm: { update_admin: {} } }, { custom: 1 }, execute("dkg", { trigger_reset: {}, other: {} }), { bank: { send: {} } }];
  assert.deepEqual(others.map((message) => reachesStakes(message, nameOf)), [true, true, true, true, false]);
  assert.equal(inWords(execute("multisig", { update_rules: { delay_secs: 259_261, voting_period_secs: 0 } }), nameOf), "multisig: change the rules of voting (delay: 3 days 1 min 1 s, voting period: 0 s)");
  assert.equal(inWords(execute("group", { update_members: { add: [{ addr: "n1a", weight: 1 }, { addr: "n1b", weight: 2 }], remove: [] } }), nameOf),
    "group: change the members (add: [n1a, (addr: n1b, weight: 2)])");
  assert.equal(inWords(execute("mixnet", { update_rewarding_params: { updated_params: { reward_pool: "1500000", staking_supply: "2.5", standby: null } } }), nameOf),
    "mixnet: change the rewards or places (updated params: (reward pool: 1.5 NYM, staking supply: 2.5 unym))");
});

test("a move is described only for the mixnet contract, and only if it has one reading", () => {
  const source = '{"redelegate":{"node_id":1,"to_node_id":2,"amount":{"denom":"unym","amount":"1500000"}}}';
  assert.match(meaning("mixnet", btoa(source)), /^move stake .*\(node id: 1, to node id: 2, amount: 1\.5 NYM\)$/);
  assert.equal(meaning(undefined, btoa(source)), undefined);
  for (const other of [source.replace(":2,", ':2,"to_node_id":3,'), "null", '"redelegate"', "{"]) assert.equal(meaning("mixnet", btoa(other)), undefined);
});

test("every sentence names a message of its contract's schema, and only fields of that message", () => {
  for (const [contract, sentences] of Object.entries(SENTENCES)) {
    const messages = messagesOf(contract);
    for (const [name, wordings] of Object.entries(sentences)) {
      assert.ok(messages[name], `${contract} ${name}`);
      for (const [, field] of String(wordings).matchAll(/\{(\w+)\}/g)) assert.ok(field === "funds" || messages[name].properties[field], `${contract} ${name} ${field}`);
    }
  }
});

test("a call is put into a sentence only for the network's contracts, and the sender's values stay apart from it", () => {
  const said = (contract, source) => sentence(contract, btoa(source), ["coins"])?.map((part) => (typeof part === "string" ? part : `<${part.value}>`)).join("");
  assert.equal(said("mixnet", '{"delegate":{"node_id":4,"funds":"a million"}}'), "Delegate <coins> to <4>");
  assert.equal(said("mixnet", '{"redelegate":{"node_id":1,"to_node_id":2,"amount":null}}'), "Move all stake from <1> to <2>");
  assert.equal(said("dkg", '{"offer_admin":{"admin":"n1a"}}'), "Offer the dkg contract to <n1a>");
  for (const name of ["delegate", "constructor"]) assert.equal(said("mixnet", `{"${name}":null}`), `Ask the mixnet contract for <${name}>`);
  assert.equal(said(undefined, '{"delegate":{"node_id":4}}'), undefined);
  for (const source of ['{"delegate":{"node_id":4,"node_id":5}}', '{"a":{},"b":{}}', '{"Send 5 NYM":{}}', '"delegate"', "[]", "{"]) assert.equal(said("mixnet", source), undefined, source);
});

test("new floors are described with their unit", () => {
  assert.match(meaning("mixnet", btoa('{"update_stake_floors":{"layer":"5000000","entry":"7","exit":"0"}}')),
    /^set the least stake .* \(layer: 5 NYM, entry: 0\.000007 NYM, exit: derived from the stakes\)$/);
});

test("only a rise of costs counts, within the contract's limits; moves are asked for from version 1.7.0", async () => {
  globalThis.location = new URL("file:///");
  const [{ costRise, costTerms }, { known }, { waiting }] = await Promise.all(["rewards", "reading", "mixnet"].map((name) => import(`../web/read/${name}.js`)));
  const costs = (margin, amount) => ({ profit_margin_percent: margin, interval_operating_cost: { amount } });
  const limits = { profit_margin: { minimum: "0", maximum: "0.5" }, interval_operating_cost: { minimum: "0", maximum: "100" } };
  const rise = (...queued) => costRise({ limits, coming: new Map([[1, costs(...queued)]]) }, { bond_information: { node_id: 1 }, rewarding_details: { cost_params: costs("0.2", "40") } });
  assert.deepEqual([rise("0.95", "0"), rise("0.1", "41"), rise("0.2", "39")], [{ margin: 0.5 }, { cost: 41 }, undefined]);
  const queued = [{ change_nym_node_cost_params: { node_id: 1, new_costs: "a" } }, { change_mix_cost_params: { mix_id: 2, new_costs: "b" } }, { update_rewarding_params: {} }];
  const mixnet = () => ({ getStateParams: async () => ({}), getPendingIntervalEvents: async () => queued.map((kind) => ({ event: { kind } })) });
  assert.deepEqual([...(await costTerms({ query: mixnet, list: mixnet })).coming], [[1, "a"], [2, "b"]]);

  known.mixnet = "n1m";
  const list = () => ({ getPendingEpochEvents: async () => [], getPendingMoves: async () => [{ event_id: 0, to_node_id: null }] });
  for (const [version, kinds] of [[undefined, []], ["1.5.1", []], ["1.7.0", ["undelegate_part"]], ["1.10.0", ["undelegate_part"]]]) {
    assert.deepEqual((await waiting({ list, selfDescription: async () => ["", version] })).map(({ kind }) => kind), kinds);
  }
});
