// A key for play money on a localnet: random, in this page's memory only, and gone with it. Browsers have neither secp256k1 nor
// RIPEMD-160. This arithmetic does not take constant time, which is why no key of anybody's can be brought in.
import { fromHex, hex, padded, rotate, sha256, utf8 } from "../read/bytes.js";
import { bech32 } from "./address.js";

/** @typedef {[bigint, bigint]} Point */

// SEC 2, §2.4.1.
const P = 2n ** 256n - 2n ** 32n - 977n;
const N = 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141n;
/** @type {Point} */
const G = [0x79be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798n, 0x483ada7726a3c4655da4fbfc0e1108a8fd17b448a68554199c47d08ffb10d4b8n];

/** @returns {Signer} */
export function playKey() {
  const secret = randomScalar();
  const [x, y] = timesG(secret);
  const publicKey = Uint8Array.of(2 + Number(y & 1n), ...bytesOf(x));
  return {
    publicKey,
    address: bech32("n", ripemd160(sha256(publicKey))),
    async sign(signed) {
      const nonce = randomScalar();
      const r = timesG(nonce)[0] % N;
      const s = (inverse(nonce, N) * (numberOf(sha256(utf8(JSON.stringify(signed, sorted)))) + r * secret)) % N;
      // The chain takes only the lower of the two.
      return { signed, signature: Uint8Array.of(...bytesOf(r), ...bytesOf(s > N / 2n ? N - s : s)) };
    },
  };
}

/** @param {string} _ @param {any} value */
const sorted = (_, value) => (value?.constructor === Object ? Object.fromEntries(Object.keys(value).sort().map((key) => [key, value[key]])) : value);
const numberOf = (/** @type {Uint8Array} */ bytes) => BigInt(`0x${hex(bytes)}`);
const bytesOf = (/** @type {bigint} */ number) => fromHex(number.toString(16).padStart(64, "0"));
const randomScalar = () => (numberOf(crypto.getRandomValues(new Uint8Array(48))) % (N - 1n)) + 1n;
const mod = (/** @type {bigint} */ number, modulus = P) => ((number % modulus) + modulus) % modulus;

/** @param {bigint} number */
function inverse(number, modulus = P) {
  let [a, b, x, y] = [mod(number, modulus), modulus, 1n, 0n];
  while (b) [a, b, x, y] = [b, a % b, y, x - (a / b) * y];
  return mod(x, modulus);
}

/** No step reaches infinity, as the scalar is below the order. @param {bigint} scalar */
const timesG = (scalar) => [...scalar.toString(2).slice(1)].reduce((sum, bit) => (bit === "1" ? add(add(sum, sum), G) : add(sum, sum)), G);

/** @param {Point} first @param {Point} second @returns {Point} */
function add([x1, y1], [x2, y2]) {
  const slope = mod(x1 === x2 ? 3n * x1 * x1 * inverse(2n * y1) : (y2 - y1) * inverse(x2 - x1));
  const x = mod(slope * slope - x1 - x2);
  return [x, mod(slope * (x1 - x) - y1)];
}

/** Of one block, by the tables of Dobbertin, Bosselaers and Preneel, in hex digits. @param {Uint8Array} digest */
function ripemd160(digest) {
  const rho = "74d1a6f3c0952eb8";
  const shifts = ["befc5879bdef6798", "cdbf6997cfbd7877", "dfeb7768dedc5569", "ebce8655fcfe9986", "fcdd9586ebcb8655"];
  const start = [0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0];
  const block = padded(digest, true);
  const [left, right] = [false, true].map((isRight) => {
    let [a, b, c, d, e] = start;
    let order = Array.from({ length: 16 }, (_, at) => (isRight ? (9 * at + 5) % 16 : at));
    for (let round = 0; round < 5; round++) {
      const constant = Math.floor(2 ** 30 * (isRight ? Math.cbrt([2, 3, 5, 7, 0][round]) : Math.sqrt([0, 2, 3, 5, 7][round])));
      for (const word of order) {
        const mixed = [b ^ c ^ d, (b & c) | (~b & d), (b | ~c) ^ d, (b & d) | (c & ~d), b ^ (c | ~d)][isRight ? 4 - round : round];
        const turned = rotate(a + mixed + block.getInt32(4 * word, true) + constant, 32 - parseInt(shifts[round][word], 16));
        [a, b, c, d, e] = [e, (turned + e) | 0, b, rotate(c, 22), d];
      }
      order = order.map((word) => parseInt(rho[word], 16));
    }
    return [a, b, c, d, e];
  });
  const words = start.map((_, at) => start[(at + 1) % 5] + left[(at + 2) % 5] + right[(at + 3) % 5]);
  return Uint8Array.from(words.flatMap((word) => [word, word >> 8, word >> 16, word >> 24]));
}
