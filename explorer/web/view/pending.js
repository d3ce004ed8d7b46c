// The banner about proposals that can still take effect. It shows what their messages do, and none of the proposer's text.
import { pending } from "../read/governance.js";
import { api } from "../read/reading.js";
import { clip, fill, h, set } from "./elements.js";
import { ago, date, duration } from "./format.js";
import { feedLink, link } from "./links.js";
import { panel } from "./panel.js";
import { badge, folded } from "./parts.js";

/** The others are folded, so that the page stays in sight. */
const SHOWN_PROPOSALS = 3;
const SHOWN_ACTIONS = 3;
const MAX_ACTION_LENGTH = 240;

/** @typedef {import("../read/governance.js").Pending} Pending */

/** It is hidden while all could be read and nothing is pending. */
export function pendingBanner() {
  const feed = h("span");
  /** @type {HTMLElement} */
  const section = panel("Pending governance", async (ask) => {
    const { proposals, gaps } = await pending(ask);
    const [first, others] = [proposals.slice(0, SHOWN_PROPOSALS), proposals.slice(SHOWN_PROPOSALS)];
    section.hidden = !proposals.length && !gaps.length;
    section.className = proposals[0]?.reachesStakes ? (proposals[0].passed ? "urgent" : "serious") : "";
    if (!section.hidden && !feed.hasChildNodes()) fill(feed, atomFeed());
    return [
      first.map(entry),
      others.length > 0 && folded(`${others.length} more, of which ${others.filter((one) => one.reachesStakes).length} can reach stakes`, () => others.map(entry)),
      gaps.map((gap) => h("p.warn", gap)),
    ];
  }, { every: 20, controls: feed });
  return set(section, { id: "pending", hidden: "" });
}

/** A link that appears once a nym-api is found. */
export function atomFeed(lead = "") {
  const place = h("span");
  api().then((url) => fill(place, lead, feedLink(url, "Atom feed"), lead && "."), () => undefined);
  return place;
}

/** @param {Pending} proposal */
function entry(proposal) {
  const { name, id, passed, reachesStakes, actions } = proposal;
  const more = actions.length - SHOWN_ACTIONS;
  return h("article",
    h("div.row", h("strong", link("governance", id ?? "", name)), badge(passed ? "Passed" : "Open", passed ? "warn" : "info"),
      reachesStakes ? badge("Can reach stakes", "bad") : badge("Cannot reach stakes", "quiet"), h("span", earliestTime(proposal))),
    h("ul", actions.slice(0, SHOWN_ACTIONS).map((action) => h("li", clip(action, MAX_ACTION_LENGTH))),
      !actions.length && h("li", "no messages: it changes nothing by itself"), more > 0 && h("li", link("governance", id ?? "", `and ${more} more`))));
}

/** @param {Pending} proposal @returns {Content} */
function earliestTime({ passed, earliest, votingEnds, delay }) {
  if (earliest === undefined) return undefined;
  if (passed || delay === undefined) return [`Can take effect from ${date(earliest)} (`, ago(earliest), ")"];
  return [`Can take effect ${delay ? `${duration(delay)} after` : "as soon as"} it passes`, votingEnds && ["; voting ends ", ago(votingEnds)]];
}
