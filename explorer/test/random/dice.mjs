import { createHash } from "node:crypto";

/** Random choices that depend only on `names`. */
export function dice(...names) {
  let draws = 0;
  const share = () => createHash("sha256").update(JSON.stringify([names, draws++])).digest().readUInt32BE() / 2 ** 32;
  const below = (limit) => Math.floor(share() * limit);
  return {
    below,
    chance: (probability) => share() < probability,
    pick: (list) => list[below(list.length)],
    shuffle: (list) => list.map((item) => [share(), item]).sort(([a], [b]) => a - b).map(([, item]) => item),
  };
}
