// What the amount in the delegate dialog would earn.
import { reason } from "../read/http.js";
import { profiles } from "../read/profiles.js";
import { Reading } from "../read/reading.js";
import { costRise, earnings, outlook, rewardTerms, workOf, yearlyYield } from "../read/rewards.js";
import { fill, h, input, set } from "./elements.js";
import { count, duration, nym, parseNym, percent } from "./format.js";
import { facts, hundredths, riseInWords, roleBadge } from "./parts.js";

const MOST_EPOCHS = 100_000;

/** It follows `amount` as it is typed, and never stands in the way of signing. @param {number} node_id @param {HTMLInputElement} amount */
export function estimate(node_id, amount) {
  const place = set(h("div.stack", h("p.quiet", "Reading the node for an estimate…")), { role: "group", "aria-label": "Estimate" });
  loadEstimate(node_id, amount).then((content) => fill(place, content), (error) => fill(place, h("p.warn", `No estimate. ${reason(error)}`)));
  return place;
}

/** The same once it has been read, with the node's name; it throws if there is none. @param {number} node_id @param {HTMLInputElement} amount */
export async function loadEstimate(node_id, amount) {
  const ask = new Reading();
  const [terms, { details }, known] = await Promise.all([rewardTerms(ask), ask.query("mixnet").getNymNodeDetails({ node_id }), profiles(ask)]);
  if (!details || details.bond_information.is_unbonding) throw new Error(`Node ${node_id} is not bonded, or is unbonding: choose another.`);
  const [role, performance] = [terms.assigned.get(node_id), known.get(node_id)?.performance ?? 100];
  const duty = { work: workOf(terms, role), performance: performance / 100 };
  const next = await outlook(ask, terms, details, duty);
  const rise = costRise(terms, details);
  const epochs = input({ inputmode: "numeric", value: String(Math.min(terms.epochsInInterval, MOST_EPOCHS)) });
  const result = set(h("div.stack"), { "aria-live": "polite" });

  function figures() {
    const [units, number] = [Number(parseNym(amount.value)), Number(epochs.value)];
    if (!Number.isInteger(number) || number < 1 || number > MOST_EPOCHS) throw new Error(`Enter 1 to ${count(MOST_EPOCHS)} epochs.`);
    const after = (/** @type {number} */ number) => nym(BigInt(Math.floor(earnings(terms, next, duty, units, number))));
    const yearly = (/** @type {number} */ work) => percent(yearlyYield(terms, { ...next.stake, ...rise }, { ...duty, work }, units));
    const saturation = (next.stake.operator + next.stake.delegates + units) / terms.saturationPoint;
    return facts([
      ["First epoch", after(1)],
      ["In total", [after(number), h("span.quiet", ` in ${duration(number * terms.epochSeconds * 1000)}`)]],
      ["Yield per year", [yearly(duty.work), duty.work !== terms.activeWork && h("span.quiet", `; ${yearly(terms.activeWork)} if active`)]],
      ["Saturation then", h(saturation > 1 ? "span.bad" : "span", percent(saturation))],
    ]);
  }
  function draw() {
    try {
      fill(result, amount.value.trim() ? figures() : h("p.quiet", "Enter an amount to see what it would earn."));
    } catch (error) {
      fill(result, h("p.quiet", `No estimate. ${reason(error)}`));
    }
  }
  for (const field of [amount, epochs]) field.addEventListener("input", draw);
  draw();
  return [
    known.get(node_id)?.name && h("p", `Node ${node_id} calls itself `, h("bdi", known.get(node_id)?.name), "."),
    h("label.field", "Epochs to estimate", epochs),
    result,
    [...ask.caveats].map((caveat) => h("p.warn", caveat)),
    !known.has(node_id) && h("p.warn", "The node's score is unknown. These amounts assume the best one, and the node may earn far less."),
    rise && h("p.warn", riseInWords(rise, terms.intervalEnd)),
    next.later && h("p.quiet", "The amounts include the operator's queued change of costs. The yield includes only a rise."),
    h("p.quiet", "This assumes that the node keeps its role ", roleBadge(role), ` and its score of ${hundredths(performance)}, `,
      "and that the reward budget and the other stakes stay. Roles are drawn anew every epoch."),
  ];
}
