// Protobuf by field numbers, which is all that a dozen messages need.
import { text, utf8 } from "./bytes.js";

/** A message that was read. A field that is missing has its default. */
export class Message {
  /** @type {[number, bigint | Uint8Array][]} */
  fields = [];

  /** @param {Uint8Array} bytes */
  constructor(bytes) {
    let at = 0;
    const take = (/** @type {number} */ length) => {
      if (!(at + length <= bytes.length)) throw new RangeError("damaged protobuf");
      return bytes.subarray(at, (at += length));
    };
    const number = () => {
      for (let value = 0n, shift = 0n; shift < 70n; shift += 7n) {
        const [byte] = take(1);
        value |= BigInt(byte & 127) << shift;
        if (byte < 128) return value;
      }
      throw new RangeError("damaged protobuf");
    };
    while (at < bytes.length) {
      const key = Number(number());
      const kind = key & 7;
      this.fields.push([key >>> 3, kind === 0 ? number() : take(kind === 2 ? Number(number()) : ({ 1: 8, 5: 4 }[kind] ?? NaN))]);
    }
  }

  /** @param {number} field */
  repeated(field) {
    return this.fields.flatMap(([number, value]) => (number === field && typeof value !== "bigint" ? [value] : []));
  }

  /** The last of several counts, as on the chain. @param {number} field */
  bytes(field) {
    return this.repeated(field).at(-1) ?? new Uint8Array();
  }

  /** @param {number} field */
  text(field) {
    return text(this.bytes(field));
  }

  /** In digits. @param {number} field */
  number(field) {
    return String(this.fields.findLast(([number, value]) => number === field && typeof value === "bigint")?.[1] ?? 0);
  }

  /** @param {number} field */
  one(field) {
    return new Message(this.bytes(field));
  }

  /** @param {number} field */
  all(field) {
    return this.repeated(field).map((bytes) => new Message(bytes));
  }

  /** Of a page of a module's list: where the next one starts. */
  nextKey() {
    const key = this.one(2).bytes(1);
    return key.length ? key : undefined;
  }

  /** @param {number} field @returns {Coin[]} */
  coins(field) {
    return this.all(field).map((coin) => ({ denom: coin.text(1), amount: coin.text(2) }));
  }
}

/** Defaults are left out. @param {Fields} fields @returns {Uint8Array} */
export function encode(fields) {
  const written = Object.entries(fields).flatMap(([field, values]) =>
    (Array.isArray(values) ? values : [values]).flatMap((value) => {
      const key = BigInt(field) * 8n;
      if (!value || (value instanceof Uint8Array && !value.length)) return [];
      if (typeof value === "number" || typeof value === "bigint") return [...varint(key), ...varint(BigInt(value))];
      const bytes = typeof value === "string" ? utf8(value) : value instanceof Uint8Array ? value : encode(value);
      return [...varint(key + 2n), ...varint(BigInt(bytes.length)), ...bytes];
    }));
  return Uint8Array.from(written);
}

/** @param {bigint} value @returns {number[]} */
const varint = (value) => (value < 128n ? [Number(value)] : [Number(value & 127n) | 128, ...varint(BigInt.asUintN(64, value) >> 7n)]);
