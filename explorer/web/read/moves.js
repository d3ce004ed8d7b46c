// A statement has two rows for a redelegation, one for each node. To a reader it is one move, and nothing comes in or goes out.

/** @param {Movement[]} rows oldest first @returns {(Movement & { to_node_id?: number | null })[]} */
export function withMovesJoined(rows) {
  const isMove = (/** @type {number} */ at) => rows[at]?.kind === "redelegated_from" && rows[at + 1]?.kind === "redelegated_to" && rows[at].transaction === rows[at + 1].transaction;
  return rows.flatMap((row, at) => (isMove(at) ? [joined(row, rows[at + 1])] : isMove(at - 1) ? [] : [row]));
}

/** Its amount is what arrives at the second node. @param {Movement} from @param {Movement} to */
function joined(from, to) {
  const add = (/** @type {string} */ a, /** @type {string} */ b) => String(BigInt(a) + BigInt(b));
  const change = /** @type {Holdings} */ (Object.fromEntries(Object.entries(from.change).map(([name, amount]) => [name, add(amount, to.change[/** @type {keyof Holdings} */ (name)])])));
  return { ...from, kind: "redelegated", to_node_id: to.node_id, amount: to.amount, fee: add(from.fee, to.fee), change };
}
