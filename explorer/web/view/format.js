// Numbers, amounts and times as people read them. Amounts never pass through floating point.
import { chainNow, utc } from "../read/blocks.js";
import { period, roughPeriod } from "../read/durations.js";
import { units } from "../read/mixnet.js";
import { clip, h, set } from "./elements.js";

const DENOMS = new Map([["unym", "NYM"], ["unyx", "NYX"]]);

/** @param {number | bigint | string} number */
export const count = (number) => clip(number, 80).replace(/\B(?=(\d{3})+$)/g, ",");

/** @param {number | string} share of 1 */
export const percent = (share) => `${Number((Number(share) * 100).toFixed(1))}\u00a0%`;

const COUNTRIES = new Intl.DisplayNames("en", { type: "region" });

/** Nothing for what is no code of ISO 3166. @param {string} code */
export const countryName = (code) => (/^[A-Z]{2}$/.test(code) ? (COUNTRIES.of(code) ?? code) : "");

/** `register_dealer` as "Register dealer". @param {string} name */
export const words = (name) => clip(name, 60).replace(/[_-]/g, " ").replace(/^./, (first) => first.toUpperCase());

/** Exact, or cut off after so many places; pointing at it shows all. @param {string | bigint} amount in base units @param {number} [places] */
export function nym(amount, places, unit = "NYM") {
  const whole = units(amount);
  const digits = String(whole).replace("-", "").padStart(7, "0");
  const full = `${whole < 0n ? "−" : ""}${count(digits.slice(0, -6))}.${digits.slice(-6)}`;
  const shown = places === undefined ? full.replace(/0+$/, "") : full.slice(0, full.length - 6 + places);
  return set(h("span", shown.replace(/\.$/, ""), " ", h("span.unit", unit)), { title: `${full} ${unit}` });
}

const SHORT = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 4 });

/** For charts. @param {number} amount in base units */
export const roughNym = (amount) => `${SHORT.format(amount / 1e6)} NYM`;

/** @param {string | bigint} amount in base units */
export const signedNym = (amount) => (units(amount) > 0n ? h("span.good", "+", nym(amount)) : nym(amount));

/** Other denominations stand in quotes: anybody may call one "NYM". @param {Coin[]} list @returns {Content} */
export function coins(list) {
  const one = (/** @type {Coin} */ { amount, denom }) =>
    DENOMS.has(denom) && /^\d{1,80}$/.test(amount) ? nym(amount, undefined, DENOMS.get(denom)) : `${count(amount)} of “${clip(denom, 130)}”`;
  return list.length ? list.slice(0, 100).map((coin, at) => [at > 0 && ", ", one(coin)]) : "none";
}

/** The base units of what somebody has typed. @param {string} typed */
export function parseNym(typed) {
  const [, whole = "0", places = ""] = typed.trim().match(/^(\d{1,15})(?:\.(\d{1,6}))?$/) ?? [];
  const amount = BigInt(whole + places.padEnd(6, "0"));
  if (!amount) throw new Error("Enter a positive amount such as 1000 or 12.5, with at most six decimal places and no commas.");
  return amount;
}

/** In whole seconds. @param {number} ms */
export const duration = (ms) => period(ms / 1000);

/** @param {number} time milliseconds since 1970 */
export const date = (time) => `${utc(time)} UTC`;

/** In UTC. @param {number} time milliseconds since 1970 */
export const day = (time) => utc(time).slice(0, 10);

/** An age that keeps counting. @param {number} time @param {"chain" | "own"} clock whose time it is */
export const ago = (time, clock = "chain") => set(h(`time.${clock}`, age(time, clock)), { datetime: new Date(time).toISOString(), title: date(time) });

export function renewAges() {
  for (const time of document.querySelectorAll("time")) {
    const now = age(Date.parse(time.dateTime), time.className);
    if (time.textContent !== now) time.textContent = now;
  }
}

/** @param {number} time @param {string} clock */
function age(time, clock) {
  const passed = (clock === "chain" ? chainNow() : Date.now()) - time;
  if (Math.abs(passed) < 1500) return "just now";
  return passed > 0 ? `${roughPeriod(passed / 1000)} ago` : `in ${roughPeriod(-passed / 1000)}`;
}
