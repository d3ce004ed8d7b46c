// Tables as CSV (RFC 4180) in which no stranger's text becomes a formula.

/** Numbers and exact decimals are written as they are; all else is text. @typedef {string | number | { decimal: string } | undefined} Cell */

/** With a byte order mark, without which spreadsheets do not read UTF-8. @param {Cell[][]} rows */
export const csv = (rows) => `\ufeff${rows.map((row) => `${row.map(field).join(",")}\r\n`).join("")}`;

/** Base units as NYM, with every digit. @param {bigint} amount @returns {{ decimal: string }} */
export const inNym = (amount) => ({ decimal: amount < 0n ? `-${inNym(-amount).decimal}` : `${amount / 1_000_000n}.${String(amount % 1_000_000n).padStart(6, "0")}` });

/** Puts an apostrophe before a formula. Also after a separator: a spreadsheet that splits at semicolons does not see the quotes. @param {string} text */
const escapeFormulas = (text) => text.replace(/(^|[;,])(?=[\s"\p{Join_Control}]*[=+\-@＝＋－＠])/gu, "$1'");

/** @param {Cell} cell */
function field(cell) {
  if (typeof cell === "number") return Number.isFinite(cell) ? String(cell) : "";
  if (typeof cell === "object" && /^-?\d+\.\d+$/.test(cell?.decimal)) return cell.decimal;
  if (typeof cell !== "string" || !cell) return "";
  // Persian, Indic scripts and emoji need the joiners.
  const visible = cell.replace(/(?!\p{Join_Control})[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, "\ufffd");
  return `"${escapeFormulas(visible).replaceAll('"', '""')}"`;
}
