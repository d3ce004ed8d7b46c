// As much of gRPC and protobuf as it takes to compare bytes and descriptors.
import { connect } from "node:http2";

/** One message to a method: status, its text, and the message that comes back. */
export function call(url, path, message) {
  const session = connect(url);
  return new Promise((resolve, reject) => {
    const [prefix, chunks, told] = [Buffer.alloc(5), [], {}];
    prefix.writeUInt32BE(message.length, 1);
    const headers = { ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers" };
    const stream = session.on("error", reject).request(headers, { signal: AbortSignal.timeout(60_000) });
    for (const event of ["response", "trailers"]) stream.on(event, (headers) => Object.assign(told, headers));
    stream.on("error", reject).on("data", (chunk) => chunks.push(chunk));
    stream.on("close", () => {
      resolve({ status: told["grpc-status"], text: told["grpc-message"] ?? "", bytes: Buffer.concat(chunks).subarray(5) });
    });
    stream.end(Buffer.concat([prefix, message]));
  }).finally(() => session.close());
}

/** A message of short texts and small numbers, by field number. */
export function encode(fields) {
  const field = ([number, value]) =>
    typeof value === "number" ? [number * 8, value] : [number * 8 + 2, value.length, ...Buffer.from(value)];
  return Buffer.from(Object.entries(fields).flatMap(field));
}

/** All values at a path of field numbers, in a message of varints and strings. */
function values(bytes, number, ...deeper) {
  let at = 0;
  const varint = () => (bytes[at] > 127 ? bytes[at++] - 128 + 128 * varint() : bytes[at++]);
  const found = [];
  while (at < bytes.length) {
    const [key, next] = [varint(), varint()];
    const value = key % 8 === 2 ? bytes.subarray(at, (at += next)) : next;
    if (Math.floor(key / 8) === number) found.push(value);
  }
  return deeper.length ? found.flatMap((inner) => values(inner, ...deeper)) : found;
}

/** What a node says of all its types. */
export async function typesOfNode(url) {
  const { bytes } = await call(url, "/cosmos.reflection.v1.ReflectionService/FileDescriptors", encode({}));
  return types(values(bytes, 1));
}

/** What reflection says of the services that it lists, and of `more` symbols. */
export async function reflectedTypes(url, more) {
  const path = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";
  const ask = async (fields) => (await call(url, path, encode(fields))).bytes;
  const files = [];
  for (const symbol of [...values(await ask({ 7: "*" }), 6, 1, 1), ...more]) {
    files.push(...values(await ask({ 4: symbol }), 4, 1));
  }
  return types(files.filter((file) => !["faces", "google.protobuf"].includes(String(values(file, 2)))));
}

/** Messages, enums and methods by name, each as text. The numbers are those of protobuf's descriptor.proto. */
function types(files) {
  const all = {};
  const facts = (bytes, numbers) => numbers.map((number) => values(bytes, number)).join(" ");
  const add = (scope, type, numbers) => {
    all[`${scope}.${values(type, 1)}`] = values(type, 2).map((member) => facts(member, numbers)).sort().join("; ");
  };
  const addMessage = (scope, message) => {
    add(scope, message, [1, 3, 4, 5, 6, 9]);
    for (const inner of values(message, 3)) addMessage(`${scope}.${values(message, 1)}`, inner);
  };
  for (const file of files) {
    const scope = values(file, 2);
    for (const message of values(file, 4)) addMessage(scope, message);
    for (const enumeration of values(file, 5)) add(scope, enumeration, [1, 2]);
    for (const service of values(file, 6)) {
      for (const method of values(service, 2)) all[`${scope}.${values(service, 1)}/${values(method, 1)}`] = facts(method, [2, 3]);
    }
  }
  return all;
}
