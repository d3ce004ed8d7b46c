// Which nym-api is asked about the past. Only some of them keep a history.
import { Refusal, fetchJson, reason, remembered } from "./http.js";
import { api, signerUrls } from "./reading.js";
import { settings } from "./settings.js";

const KEPT_MS = 60_000;
/** How long the other signers are waited for, once one has a history. */
const GRACE_MS = 700;
/** A server whose last block is so much older than another's has fallen behind. */
const MAX_LAG_SECONDS = 600;

/** The one that is named for it, or the named nym-api if it has a history, or the signer with the best. Where none has one, it is any nym-api, which refuses. */
export const historyServer = remembered(KEPT_MS, async () =>
  settings.history ?? (settings.api && (await bestOf([settings.api]).catch(() => undefined))) ?? (await bestOf(await signerUrls())) ?? api());

/** Ready before still reading, then up to date before behind, then the most time covered. @template {{ covered: Coverage }} Server @param {Server[]} servers */
export function ranked(servers) {
  const newest = Math.max(...servers.map(({ covered }) => covered.time));
  const merits = (/** @type {Server} */ { covered: { checked_height, first_time, time, gaps } }) =>
    [Number(checked_height != null), Number(time + MAX_LAG_SECONDS >= newest), gaps.reduce((left, gap) => left - (gap.to_time - gap.from_time), newest - first_time)];
  return servers.toSorted((a, b) => merits(b).map((merit, at) => merit - merits(a)[at]).find(Boolean) ?? 0);
}

/** Nothing only if all of them say that they have no history. @param {URL[]} urls */
async function bestOf(urls) {
  /** @type {{ url: URL, covered: Coverage }[]} */
  const found = [];
  /** @type {unknown[]} */
  const failures = [];
  await new Promise((resolve) => Promise.all(urls.map(async (url) => {
    try {
      const covered = await fetchJson(new URL("v1/history/status", url));
      found.push({ url, covered: { ...covered, gaps: [...covered.gaps] } });
      setTimeout(resolve, GRACE_MS);
    } catch (error) {
      if (!(error instanceof Refusal)) failures.push(error);
    }
  })).then(resolve));
  if (!found.length && failures.length) throw new Error(`No history server was found. ${reason(failures[0])} You can set one under Sources.`);
  return ranked(found).at(0)?.url;
}
