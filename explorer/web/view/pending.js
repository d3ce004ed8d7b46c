// The banner about proposals that can still take effect. It shows what their messages do, and none of the proposer's text.
import { pending } from "../read/governance.js";
import { api } from "../read/reading.js";
import { stored } from "../read/settings.js";
import { clip, fill, h, set } from "./elements.js";
import { ago, date, duration } from "./format.js";
import { feedLink, link } from "./links.js";
import { panel } from "./panel.js";
import { badge, folded } from "./parts.js";
import { stateBadge, voteCount } from "./votes.js";

/** The others are folded, so that the page stays in sight. */
const SHOWN_PROPOSALS = 3;
const SHOWN_ACTIONS = 3;
const MAX_ACTION_LENGTH = 240;

const phone = matchMedia("(max-width: 44rem)");
/** The proposals that were listed when the reader folded the banner. */
let seen = stored.get("folded").split(",");

/** @typedef {import("../read/governance.js").Pending} Pending */

/** The style hides it while all could be read and nothing is pending. */
export function pendingBanner() {
  return set(panel("Pending governance", async (ask) => {
    const { proposals, gaps } = await pending(ask);
    return [proposals.length > 0 && list(proposals), gaps.map((gap) => h("p.warn", gap))];
  }, { every: 20 }), { id: "pending" });
}

/** It begins folded on a phone. What the reader has folded opens again when a proposal is added or passes. @param {Pending[]} proposals */
function list(proposals) {
  const others = proposals.slice(SHOWN_PROPOSALS);
  const reaching = (/** @type {Pending[]} */ some) => some.filter((one) => one.reachesStakes);
  const marks = proposals.map(({ name, passed }) => `${name}:${passed}`);
  const [{ reachesStakes, passed, earliest }] = proposals;
  const summary = h("summary", proposals.length === 1 ? "1 proposal" : `${proposals.length} proposals`,
    reachesStakes ? [", ", h("strong", `${reaching(proposals).length} can reach stakes`)] : ", none can reach stakes",
    reachesStakes && passed && earliest !== undefined && ["; one has passed, earliest effect ", ago(earliest)]);
  const fold = h(`details${reachesStakes ? (passed ? ".urgent" : ".serious") : ""}`, set(summary, { "data-key": "pending" }), h("div.stack",
    proposals.slice(0, SHOWN_PROPOSALS).map(entry),
    others.length > 0 && folded(`${others.length} more, of which ${reaching(others).length} can reach stakes`, () => others.map(entry), "more"),
    atomFeed()));
  summary.addEventListener("click", () => {
    seen = fold.hasAttribute("open") ? marks : [];
    stored.set("folded", seen.join());
  });
  return set(fold, phone.matches || marks.every((mark) => seen.includes(mark)) ? {} : { open: "" });
}

/** A link that appears once a nym-api is found. */
export function atomFeed(lead = "") {
  const place = h("span");
  api().then((url) => fill(place, lead, feedLink(url, "Atom feed"), lead && "."), () => undefined);
  return place;
}

/** @param {Pending} proposal */
function entry(proposal) {
  const { name, id, passed, isBlocked, votes, reachesStakes, actions } = proposal;
  const more = actions.length - SHOWN_ACTIONS;
  return h("article",
    h("div.row", h("strong", link("governance", id ?? "", name)), stateBadge({ state: passed ? "passed" : "open", isBlocked }),
      reachesStakes ? badge("Can reach stakes", "bad") : badge("Cannot reach stakes", "quiet"), h("span", earliestTime(proposal)), votes && h("span.quiet", voteCount(votes))),
    h("ul", actions.slice(0, SHOWN_ACTIONS).map((action) => h("li", clip(action, MAX_ACTION_LENGTH))),
      !actions.length && h("li", "no messages: it changes nothing by itself"), more > 0 && h("li", link("governance", id ?? "", `and ${more} more`))));
}

/** @param {Pending} proposal @returns {Content} */
function earliestTime({ passed, earliest, votingEnds, delay }) {
  if (earliest === undefined) return undefined;
  if (passed || delay === undefined) return [`Can take effect from ${date(earliest)} (`, ago(earliest), ")"];
  return [`Can take effect ${delay ? `${duration(delay)} after` : "as soon as"} it passes`, votingEnds && ["; voting ends ", ago(votingEnds)]];
}
