// The times of blocks in tables. Only the rows that are shown ask for theirs.
import { timeOf, utc } from "../read/blocks.js";
import { Reading } from "../read/reading.js";
import { fill, set } from "./elements.js";
import { count } from "./format.js";
import { link } from "./links.js";

const MAX_KEPT = 5000;

/** By height. @type {Map<number, Promise<number | undefined>>} */
const times = new Map();

/** A link to the block, named by its time. It keeps the height if the RPC node no longer has the block. @param {number} height */
export function blockTime(height) {
  const name = `Block ${count(height)}`;
  const made = set(link("block", height, name), { title: name });
  if (times.size > MAX_KEPT) times.clear();
  const time = times.get(height) ?? timeOf(new Reading(), height);
  times.set(height, time);
  time.then((known) => fill(made, known ? utc(known) : `${name}, time unknown`)).catch(() => times.delete(height));
  return made;
}
