export type Bytes = Uint8Array<ArrayBuffer>;

const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];

export const encode = (text: string): Bytes => encoder.encode(text);
export const decode = (bytes: Uint8Array) => decoder.decode(bytes);
/** One character for each byte, as in HTTP's headers and for `btoa`. */
export const toLatin1 = (bytes: Uint8Array) => Array.from(bytes, (byte) => String.fromCharCode(byte)).join("");
export const fromLatin1 = (text: string): Bytes => Uint8Array.from(text, (character) => character.charCodeAt(0));
export const view = (bytes: Uint8Array) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
export const random = (length: number): Bytes => crypto.getRandomValues(new Uint8Array(length));

/** In base64. */
export const digest = async (hash: string, bytes: Bytes) =>
  btoa(toLatin1(new Uint8Array(await crypto.subtle.digest(hash, bytes))));

/** In hex. */
export const sha256 = async (bytes: Bytes): Promise<string> =>
  toHex(new Uint8Array(await crypto.subtle.digest("SHA-256", bytes)));

export function concat(parts: ArrayLike<number>[]): Bytes {
  const whole = new Collector(Infinity);
  for (const part of parts) whole.add(part);
  return whole.bytes();
}

/** Puts together what somebody else sends, in however small parts. */
export class Collector {
  private buffer = new Uint8Array();
  private length = 0;

  constructor(private readonly most: number) {}

  /** Fails if so many more bytes would be too many. */
  expect(length: number) {
    if (this.length + length > this.most)
      throw new Error(`the response is longer than ${this.most} bytes (maxResponseBytes)`);
  }

  add(part: ArrayLike<number>) {
    this.expect(part.length);
    if (this.length + part.length > this.buffer.length) {
      const larger = new Uint8Array(Math.min(2 * this.buffer.length + part.length, this.most));
      larger.set(this.buffer);
      this.buffer = larger;
    }
    this.buffer.set(part, this.length);
    this.length += part.length;
  }

  bytes(): Bytes {
    return this.buffer.slice(0, this.length);
  }
}

export async function collect(stream: ReadableStream<Uint8Array>, most: number): Promise<Bytes> {
  const [reader, whole] = [stream.getReader(), new Collector(most)];
  for (let part; (part = (await reader.read()).value);) whole.add(part);
  return whole.bytes();
}

export const toHex = (bytes: ArrayLike<number>): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
