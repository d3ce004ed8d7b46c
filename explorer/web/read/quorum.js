// Who is in the quorum, who can sign now, and whom a ceremony waits for.
import { absent, endpoint, fetchJson } from "./http.js";
import { shared } from "./reading.js";

const MAX_MEMBERS = 300;
/** The most that a page of cw3's lists has. */
const PAGE = 30;
const TIMEOUT_MS = 5000;

/** @typedef {"ready" | "silent" | "unasked" | "keyless" | "disabled" | "no share"} SignerState */
/** @typedef {{ hasSigningKeys: boolean, signerDisabled: boolean, dkgEcashEpochId: number }} SignerStatus */

/** Those with a vote. @param {Reading} ask */
export async function members(ask) {
  const all = await byAddress(async (start_after) => (await ask.query("multisig").listVoters({ limit: PAGE, start_after })).voters, ({ addr }) => addr);
  return all.filter(({ weight }) => weight > 0).map(({ addr }) => addr);
}

/** @param {Reading} ask @param {number} proposal_id */
export const ballots = (ask, proposal_id) =>
  byAddress(async (start_after) => (await ask.query("multisig").listVotes({ proposal_id, limit: PAGE, start_after })).votes, ({ voter }) => voter);

/** The key in service and its accepted shares; nothing before the first ceremony has ended. @param {Reading} ask */
export async function keyInService(ask) {
  const dkg = ask.query("dkg");
  /** Upstream's contract knows only its latest ceremony. */
  const latest = async () => {
    const { epoch_id, state } = await dkg.getCurrentEpochState();
    return state === "in_progress" ? { epoch_id, threshold: Number(await dkg.getEpochThreshold({ epoch_id })) } : undefined;
  };
  const generations = await dkg.getKeyGenerations().catch(absent);
  const key = generations ? generations.in_service : await latest();
  if (!key) return undefined;
  const shares = (await ask.list("dkg").getVerificationKeys({ epoch_id: key.epoch_id })).filter(({ verified }) => verified);
  return { ...key, shares: shares.slice(0, MAX_MEMBERS).sort((a, b) => a.node_index - b.node_index) };
}

/** Every member, and every holder of a share. Each holder is asked itself, so that no signer speaks for another. */
export const quorum = shared(2000, async (ask) => {
  const [voters, key] = await Promise.all([members(ask), keyInService(ask)]);
  const holders = !key ? [] : await Promise.all(key.shares.map(async ({ owner, node_index, announce_address }) =>
    ({ address: owner, index: node_index, url: announce_address, state: await askSigner(announce_address, key.epoch_id) })));
  if (holders.length) ask.sources.set("each signer", new Set(["status"]));
  /** @type {{ address: string, index?: number, url?: string, state: SignerState }[]} */
  const all = [...holders, ...voters.filter((voter) => !holders.some(({ address }) => address === voter)).map((address) => ({ address, state: /** @type {const} */ ("no share") }))];
  return { threshold: key?.threshold, signers: all.map((signer) => ({ ...signer, isMember: voters.includes(signer.address) })) };
});

/** Whether ticketbooks can be issued, and how many signers may still fail. @param {SignerState[]} states of all members @param {number} [threshold] @returns {{ tone: Tone, text: string }} */
export function margin(states, threshold) {
  if (threshold === undefined) return { tone: "bad", text: "The quorum has no key yet, so no ticketbook can be issued." };
  const number = (/** @type {SignerState} */ wanted) => states.filter((state) => state === wanted).length;
  const spare = number("ready") - threshold;
  const found = `Ready to sign: ${number("ready")} of ${states.length}. Needed: ${threshold}.`;
  if (spare + number("unasked") < 0) return { tone: "bad", text: `${found} No ticketbook can be issued${number("silent") ? ", unless only this browser cannot reach the signers" : ""}.` };
  if (number("unasked")) return { tone: "warn", text: `${found} This page cannot ask ${number("unasked")} of them: run nym-cli network check.` };
  if (!spare) return { tone: "warn", text: `${found} If one more fails, no ticketbook can be issued.` };
  return { tone: number("ready") < states.length ? "warn" : "good", text: `${found} Ticketbooks can be issued even if ${spare} more ${spare === 1 ? "fails" : "fail"}.` };
}

/** As `nym-cli status` judges it, without the checks of the signature and the clock. @param {SignerStatus | undefined} status @param {number} epoch of the key in service @returns {SignerState} */
export function stateOf(status, epoch) {
  if (!status) return "silent";
  if (!status.hasSigningKeys || status.dkgEcashEpochId !== epoch) return "keyless";
  return status.signerDisabled ? "disabled" : "ready";
}

/**
 * The accounts that have yet to do their part in a ceremony's phase. In a resharing, only holders of the old key deal.
 * @param {string} phase
 * @param {{ voters: string[], dealers: (DealerProgress & { votes: number })[], dealings: number, holders?: string[] }} ceremony `dealings` are due from each dealer
 */
export function awaited(phase, { voters, dealers, dealings, holders }) {
  if (phase === "public_key_submission") return voters.filter((voter) => !dealers.some(({ dealer }) => dealer === voter));
  return dealers.filter((one) => ({
    dealing_exchange: one.complete_dealings < dealings && (holders?.includes(one.dealer) ?? true),
    verification_key_submission: !one.key_share_submitted,
    verification_key_validation: !one.votes,
    verification_key_finalization: one.key_share_submitted && !one.key_share_verified,
  })[phase]).map(({ dealer }) => dealer);
}

/** The Yes votes that pass a new proposal. cw3 rounds a share down to nine decimals, and then up. @param {Awaited<ReturnType<Clients["multisig"]["query"]["threshold"]>>} threshold */
export function votesNeeded(threshold) {
  if ("absolute_count" in threshold) return { needed: threshold.absolute_count.weight, total: threshold.absolute_count.total_weight };
  const { total_weight: total, ...shares } = "absolute_percentage" in threshold ? threshold.absolute_percentage : threshold.threshold_quorum;
  const billionths = Object.values(shares).map((share) => (BigInt(share.replace(/\.(\d*)|$/, (_, places = "") => places.padEnd(18, "0"))) * BigInt(total)) / 10n ** 9n);
  return { needed: Math.ceil(Math.max(...billionths.map(Number)) / 1e9), total };
}

/** @param {string} announced @param {number} epoch @returns {Promise<SignerState>} */
async function askSigner(announced, epoch) {
  const url = endpoint(announced);
  // A browser lets no secure page ask over plain HTTP.
  if (url?.protocol === "http:" && location.protocol === "https:") return "unasked";
  const late = new Promise((resolve) => setTimeout(resolve, TIMEOUT_MS));
  const answer = url && (await Promise.race([fetchJson(new URL("v1/ecash/signer-status", url)).catch(() => undefined), late]));
  return stateOf(answer?.body, epoch);
}

/** All pages of one of cw3's lists. @template T @param {(after?: string) => Promise<T[]>} page @param {(entry: T) => string} addressOf */
async function byAddress(page, addressOf) {
  /** @type {T[]} */
  const all = [];
  for (let isFull = true; isFull && all.length < MAX_MEMBERS; ) {
    const entries = await page(all.length ? addressOf(all[all.length - 1]) : undefined);
    all.push(...entries);
    isFull = entries.length === PAGE;
  }
  return all;
}
