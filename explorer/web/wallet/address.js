// Accounts' addresses (BIP 173).
import { fromHex, hex, utf8 } from "../read/bytes.js";

const DIGITS = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";

/** @param {string} prefix @param {Uint8Array} bytes twenty */
export function bech32(prefix, bytes) {
  const fives = (/** @type {bigint | number} */ number, /** @type {number} */ length) => [...number.toString(32).padStart(length, "0")].map((digit) => parseInt(digit, 32));
  const [letters, data] = [[...utf8(prefix)], fives(BigInt(`0x${hex(bytes)}`), 32)];
  const generator = [0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3];
  const checked = [...letters.map((letter) => letter >> 5), 0, ...letters.map((letter) => letter & 31), ...data, ...fives(0, 6)];
  const rest = checked.reduce((sum, value) => generator.reduce((next, term, bit) => ((sum >> (25 + bit)) & 1 ? next ^ term : next), ((sum & 0x1ffffff) << 5) ^ value), 1);
  return `${prefix}1${[...data, ...fives(rest ^ 1, 6)].map((value) => DIGITS[value]).join("")}`;
}

/** Whether it is the address of an account with a key, with a right checksum. @param {string} address */
export function isAccount(address) {
  if (!new RegExp(`^n1[${DIGITS}]{38}$`).test(address)) return false;
  const number = [...address.slice(2, -6)].reduce((sum, digit) => sum * 32n + BigInt(DIGITS.indexOf(digit)), 0n);
  return bech32("n", fromHex(number.toString(16).padStart(40, "0"))) === address;
}
