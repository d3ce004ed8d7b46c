// The proposals of the quorum and of the validators, and which of them are pending. `common/governance` has the same rules.
import { chainNow, head } from "./blocks.js";
import { base64, fromHex, hex, utf8 } from "./bytes.js";
import { Refusal, reason } from "./http.js";
import { inWords, reachesStakes, request, shown } from "./proposals.js";
import { Missing, addressOf, contracts, nameOf } from "./reading.js";
import { present, stored } from "./values.js";

const DAY_MS = 86_400_000;
/** After its delay a proposal can be executed for so long (docs/protocol/governance.md §2). */
const EXECUTABLE_MS = 7 * DAY_MS;
/** The longest vote, the longest delay, and the time to execute it. */
const MAX_LIFE_MS = 60 * DAY_MS + EXECUTABLE_MS;
const MAX_PROPOSALS = 300;
const MAX_PAGES = 500;
const PAGE = 100;
/** The proposals on a page of the multisig's list. */
const LISTED = 20;
/** So many are read at once, and the page's own requests pass between them. */
const BATCH = 6;
const SCHEDULES = utf8("governance_schedules");
/** `cosmos.gov.v1.PROPOSAL_STATUS_VOTING_PERIOD` */
export const VOTING = 2;

/** @typedef {{ delay_secs: number, passed_at: number | null, previous: number | null }} Schedule */
/** @typedef {Awaited<ReturnType<Clients["multisig"]["query"]["proposalDetails"]>>} Details */
/** @typedef {ReturnType<typeof flat>} Proposal */
/**
 * `actions` are derived from the messages alone. Times are in milliseconds, and an upgrade that waits for its height has neither an `id` nor an `earliest`.
 * @typedef {{ name: string, id?: number, passed: boolean, reachesStakes: boolean, actions: string[], earliest?: number, votingEnds?: number, delay?: number,
 *   votes?: Proposal["votes"], isBlocked?: boolean }} Pending
 */

/** Executed and rejected ones, by number. They never change, so they are read once. @type {Map<number, Proposal>} */
const finished = new Map();

/** What can still take effect, the most urgent first. `gaps` say what could not be read. @param {Reading} ask */
export async function pending(ask) {
  const [{ time }] = await Promise.all([head(ask), contracts()]);
  /** @type {Pending[]} */
  const proposals = [];
  /** @type {string[]} */
  const gaps = [];
  const collect = async (/** @type {string} */ what, /** @type {AsyncGenerator<Pending>} */ source) => {
    try {
      for await (const proposal of source) proposals.push(proposal);
    } catch (error) {
      if (!(error instanceof Missing)) gaps.push(`${what} could not be read completely. ${reason(error)}`);
    }
  };
  await Promise.all([collect("The quorum's proposals", ofQuorum(ask, time)), collect("The validators' proposals", ofValidators(ask)), collect("The chain's upgrade plan", upgrades(ask))]);
  const rank = (/** @type {Pending} */ one) => (one.reachesStakes ? 0 : 2) + (one.passed ? 0 : 1);
  proposals.sort((a, b) => rank(a) - rank(b) || (a.earliest ?? 0) - (b.earliest ?? 0) || (a.id ?? 0) - (b.id ?? 0));
  // A count costs the contract a query for each member, so the list is read without. A proposal whose count fails is still listed.
  await Promise.all(proposals.filter(({ delay }) => delay !== undefined).slice(0, BATCH).map((one) =>
    quorumProposal(ask, Number(one.id)).then(({ votes, isBlocked }) => Object.assign(one, { votes, isBlocked }), () => undefined)));
  return { proposals, gaps };
}

/** The latest first. They are linked in the contract's storage, so no payout is read. @param {Reading} ask @param {number} [first] @returns {AsyncGenerator<Proposal>} */
export async function* governanceProposals(ask, first) {
  for (let id = first || (await stored(ask, "multisig", "governance_last")); id; ) {
    /** @type {Proposal} */
    const proposal = await quorumProposal(ask, id);
    yield proposal;
    const previous = proposal.schedule?.previous;
    if (previous === undefined || (previous && previous >= id)) throw noSchedule(id);
    id = previous;
  }
}

/** @param {Reading} ask @param {number} id @returns {Promise<Proposal>} */
export async function quorumProposal(ask, id) {
  const details = (/** @type {boolean} */ with_votes) => ask.query("multisig").proposalDetails({ proposal_id: id, with_votes }).catch(ifRefused);
  // In a large group the count can exceed a node's gas limit for queries.
  const proposal = finished.get(id) ?? flat((await details(true)) ?? (await details(false)) ?? (await derivedDetails(ask, id)));
  if (["executed", "rejected"].includes(proposal.status)) finished.set(id, proposal);
  return proposal;
}

/** Only a governance proposal has a schedule. It can be executed `from` one time `until` another once it has passed, unless today's members or threshold block it. @param {Details} details */
function flat({ proposal, state, schedule, voting_ends, earliest, latest, votes }) {
  const [votingEnds, from, until] = [voting_ends, earliest, latest].map((seconds) => (seconds == null ? undefined : seconds * 1000));
  return { ...proposal, state, schedule, votingEnds, from, until, votes, isBlocked: state === "passed" && votes?.passes === false };
}

/** For `catch`. A multisig of release 0.4.0 lacks the queries, and its migration must be shown. @param {unknown} error */
function ifRefused(error) {
  if (error instanceof Refusal) return undefined;
  throw error;
}

/** For such a multisig. Of the rejected proposals, only those that had passed are known to be cancelled. @param {Reading} ask @param {number} id @returns {Promise<Details>} */
async function derivedDetails(ask, id) {
  const [proposal, schedule] = await Promise.all([ask.query("multisig").proposal({ proposal_id: id }), stored(ask, "multisig", scheduleKey(id))]);
  const { status, expires } = proposal;
  const voting_ends = "at_time" in expires ? Number(BigInt(expires.at_time) / 1_000_000_000n) : undefined;
  // One that passes by expiring has no deciding vote.
  const passed = schedule?.passed_at ?? (status === "passed" ? voting_ends : undefined);
  const earliest = schedule && passed !== undefined ? passed + schedule.delay_secs : undefined;
  const latest = earliest && earliest + EXECUTABLE_MS / 1000;
  const isLate = status === "passed" && latest * 1000 < chainNow();
  const state = isLate ? "expired" : status === "rejected" && earliest ? "cancelled" : status === "pending" ? "open" : status;
  return { proposal, state, schedule, voting_ends, earliest, latest };
}

/** One line for each `CosmosMsg`. @param {Reading} ask @param {any[]} messages */
export function actionsOf(ask, messages) {
  return Promise.all(messages.map(async (message) => {
    const id = message?.wasm?.migrate?.new_code_id;
    const code = id === undefined ? "" : await describedCode(ask, BigInt(id)).catch(() => "whose checksum was not read");
    return inWords(message, nameOf, () => code);
  }));
}

/** What the values that these messages set are now, one line for each message that has any. @param {Reading} ask @param {any[]} messages */
export async function presentValues(ask, messages) {
  const lines = await Promise.all(messages.flatMap((message) => message?.wasm?.execute ?? []).map(async ({ contract_addr, msg }) => {
    const contract = nameOf(contract_addr);
    const { name, given } = request(contract, msg) ?? {};
    const now = await present(ask, `${contract} ${name}`, given?.action?.[name ?? ""] ?? given);
    return now ? [`${contract}: ${shown(now).replace("new deposit", "price of a ticketbook")}`] : [];
  }));
  return [...new Set(lines.flat())];
}

/** One line for each message of a `cosmos.gov.v1.Proposal`. @param {Reading} ask @param {Message} proposal */
export async function chainActionsOf(ask, proposal) {
  const lines = await Promise.all(proposal.all(2).slice(0, PAGE).map((any) => chainAction(ask, any).catch(() => "DAMAGED MESSAGE")));
  // Each once, so that none can hide behind many copies of another.
  return [...new Set([...lines, ...proposal.all(2).slice(PAGE).map(ofType)])];
}

/** For `catch`, where only the lack of a module means that there is nothing. @param {unknown} error */
export function withoutModule(error) {
  if (error instanceof Refusal && /unknown query path/i.test(error.message)) return undefined;
  throw error;
}

/** @param {Reading} ask @param {number} now @returns {AsyncGenerator<Pending>} */
async function* ofQuorum(ask, now) {
  let page = await ask.query("multisig").pendingProposals().catch(ifRefused);
  if (!page) return yield* fromStorage(ask, now);
  for (let pages = 1; ; pages++) {
    yield* (await Promise.all(page.proposals.map((details) => ifPending(ask, flat(details), now)))).flat();
    if (!page.start_next_after) return;
    if (pages * LISTED >= MAX_PROPOSALS) throw tooMany();
    page = await ask.query("multisig").pendingProposals({ start_after: page.start_next_after });
  }
}

const tooMany = () => new Error("There are too many. Run nym-cli quorum proposals --governance.");

/** A refusal never means that nothing is pending. @param {Reading} ask @param {number} now @returns {AsyncGenerator<Pending>} */
async function* fromStorage(ask, now) {
  const { found, isAll } = await recentSchedules(ask, now);
  // Those that a vote has passed are read first, the oldest leading, so that no number of later proposals hides one.
  const rank = (/** @type {Schedule} */ { passed_at, delay_secs }) => (passed_at == null ? 2 : 0) + (delay_secs ? 0 : 1);
  const candidates = found.filter(({ id, passed_at, delay_secs }) => !finished.has(id) && (passed_at == null || now <= (passed_at + delay_secs) * 1000 + EXECUTABLE_MS))
    .sort((a, b) => rank(a) - rank(b) || (a.passed_at == null ? b.id - a.id : a.id - b.id));
  for (let at = 0; at < Math.min(candidates.length, MAX_PROPOSALS); at += BATCH) {
    yield* (await Promise.all(candidates.slice(at, at + BATCH).map(async ({ id }) => ifPending(ask, await quorumProposal(ask, id), now)))).flat();
  }
  if (!isAll || candidates.length > MAX_PROPOSALS) throw tooMany();
}

/** @param {Reading} ask @param {Proposal} proposal @param {number} now @returns {Promise<Pending[]>} */
async function ifPending(ask, { id, state, msgs, schedule, votingEnds, from }, now) {
  const [passed, delay] = [state === "passed", (schedule?.delay_secs ?? 0) * 1000];
  if (!passed && state !== "open") return [];
  const reaching = msgs.filter((message) => reachesStakes(message, nameOf));
  const actions = await actionsOf(ask, [...new Set([...reaching, ...msgs])]);
  return [{ name: `Proposal ${id}`, id, passed, reachesStakes: reaching.length > 0, actions, earliest: passed ? from : now + delay, votingEnds, delay }];
}

/** From the latest backwards, a page of numbers at a time, until no earlier proposal can be pending. Payouts have no schedule. @param {Reading} ask @param {number} now */
async function recentSchedules(ask, now) {
  /** @type {(Schedule & { id: number })[]} */
  const found = [];
  /** @type {number | null} */
  let last = await stored(ask, "multisig", "governance_last");
  for (let pages = 0; last && pages < MAX_PAGES; pages++) {
    const start = { 1: scheduleKey(Math.max(0, last - PAGE + 1)), 3: PAGE };
    const entries = (await ask.wasm("AllContractState", { 1: await addressOf("multisig"), 2: start }, "multisig contract")).all(1);
    /** The page goes on into whatever is stored next. @type {typeof found} */
    const page = entries.map((entry) => ({ entry, id: parseInt(hex(entry.bytes(1).slice(-8)), 16) }))
      .filter(({ entry, id }) => id <= Number(last) && hex(entry.bytes(1)) === hex(scheduleKey(id))).map(({ entry, id }) => ({ ...JSON.parse(entry.text(2)), id }));
    if (page.at(-1)?.id !== last) throw noSchedule(last);
    found.push(...page);
    // Earlier proposals were made before this vote ended.
    const isOld = !page[0].previous || ((await quorumProposal(ask, page[0].id)).votingEnds ?? now) + MAX_LIFE_MS < now;
    last = isOld ? null : Math.min(Number(page[0].previous), page[0].id - 1);
  }
  return { found, isAll: !last };
}

/** @param {number} id */
const noSchedule = (id) => new Error(`The node has no valid schedule for proposal ${id}: choose another under Sources.`);

/** @param {Reading} ask @returns {AsyncGenerator<Pending>} */
async function* ofValidators(ask) {
  /** @type {Uint8Array | undefined} */
  let key;
  for (let read = 0; read < MAX_PROPOSALS; read += PAGE) {
    const page = await ask.module("/cosmos.gov.v1.Query/Proposals", { 1: VOTING, 4: { 1: key, 3: PAGE } }, "gov module").catch(withoutModule);
    for (const one of page?.all(1).slice(0, PAGE) ?? []) {
      const [id, votingEnds, actions] = [Number(one.number(1)), Number(one.one(9).number(1)) * 1000, await chainActionsOf(ask, one)];
      yield { name: `Chain proposal ${id}`, id, passed: false, reachesStakes: actions.length > 0, actions, earliest: votingEnds, votingEnds };
    }
    if (!(key = page?.nextKey())) return;
  }
  throw new Error(`Only the oldest ${MAX_PROPOSALS} open proposals were read.`);
}

/** @param {Reading} ask @returns {AsyncGenerator<Pending>} */
async function* upgrades(ask) {
  const answer = await ask.module("/cosmos.upgrade.v1beta1.Query/CurrentPlan", {}, "upgrade module").catch(withoutModule);
  for (const plan of answer?.all(1) ?? []) yield { name: `Chain upgrade at block ${plan.number(3)}`, passed: true, reachesStakes: true, actions: [upgrade(plan)] };
}

/** @param {Message} any */
const ofType = (any) => `chain: execute a message of the type ${JSON.stringify(any.text(1).slice(0, 100))}`;

/** The plan's name is the proposer's text, so it is left out. @param {Message} plan */
const upgrade = (plan) => `chain: replace the validators' program at block ${plan.number(3)}`;

/** @param {Reading} ask @param {Message} any */
async function chainAction(ask, any) {
  const [type, value] = [any.text(1), any.one(2)];
  const wasm = async (/** @type {object} */ wasm) => (await actionsOf(ask, [{ wasm }]))[0];
  switch (type) {
    case "/cosmos.upgrade.v1beta1.MsgSoftwareUpgrade": return upgrade(value.one(2));
    case "/cosmwasm.wasm.v1.MsgMigrateContract": return wasm({ migrate: { contract_addr: value.text(2), new_code_id: value.number(3), msg: base64(value.bytes(4)) } });
    case "/cosmwasm.wasm.v1.MsgUpdateAdmin": return wasm({ update_admin: { contract_addr: value.text(3), admin: value.text(2) } });
    case "/cosmwasm.wasm.v1.MsgSudoContract": return `by order of the validators, ${await wasm({ execute: { contract_addr: value.text(2), msg: base64(value.bytes(3)) } })}`;
    default: return ofType(any);
  }
}

/** @param {Reading} ask @param {bigint} id */
async function describedCode(ask, id) {
  const [code] = (await ask.wasm("Codes", { 1: { 1: bigEndian(id), 3: 1 } })).all(1);
  return code?.number(1) === String(id) ? `SHA-256 ${hex(code.bytes(3)).toLowerCase()}, uploaded by ${code.text(2)}` : "which DOES NOT EXIST YET, so it could become anything";
}

/** @param {number | bigint} number */
const bigEndian = (number) => fromHex(number.toString(16).padStart(16, "0"));

/** @param {number} id */
const scheduleKey = (id) => Uint8Array.of(0, SCHEDULES.length, ...SCHEDULES, ...bigEndian(id));
