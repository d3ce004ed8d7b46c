// Checks whom a user's host has contacted, from a capture of all that it has sent and the notes of privacy.sh. It reads no client's files.
//   node contacts.mjs FOLDER               prints each step's contacts, and fails if one breaks a rule
//   node contacts.mjs FOLDER first-entry   prints the host of the first gateway that was contacted
import { readFileSync } from "node:fs";

const BASE58 = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";
// wss://, the VPN's registration and WireGuard. The host answers late datagrams of a closed tunnel with ICMP.
const ENCRYPTED = ["tcp 9001", "tcp 41264", "udp 51822", "icmp"];
// The alert with which TLS 1.2 or 1.3 closes a connection.
const MAX_CLOSING_BYTES = 31;

const [folder, question] = process.argv.slice(2);
const notes = readFileSync(`${folder}/notes`, "utf8")
    .trim()
    .split("\n")
    .map((line) => line.split("\t"))
    .map(([time, kind, value, name]) => ({ time: Number(time), kind, value, name }));
const noted = (kind) => notes.filter((note) => note.kind === kind);
const gateways = new Map(noted("gateway").map((note) => [note.value, note.name]));
const steps = noted("step");
const stepAt = (time) => steps.findLast((step) => step.time <= time);
const nameOf = (address) => gateways.get(address) ?? address;

/** The Ethernet frames of a little-endian pcap file. The last one may be unfinished. */
function* frames(file) {
    for (let at = 24; at + 16 <= file.length; ) {
        const end = at + 16 + file.readUInt32LE(at + 8);
        if (end > file.length) return;
        yield { time: file.readUInt32LE(at) + file.readUInt32LE(at + 4) / 1e6, frame: file.subarray(at + 16, end) };
        at = end;
    }
}

/** A frame's destination and payload. Packets that only acknowledge or close, and IPv6 on the link itself, are no contact. */
function contact({ time, frame }) {
    const ip = frame.subarray(14);
    if (frame.readUInt16BE(12) !== 0x0800) {
        const isOnLink = ip[0] >> 4 === 6 && [0xff02, 0xfe80].includes(ip.readUInt16BE(24));
        return isOnLink ? [] : [{ time, to: ip.toString("hex", 24, 40), service: "not IPv4", flow: "", payload: ip }];
    }
    const to = ip.subarray(16, 20).join(".");
    const body = ip.subarray((ip[0] & 15) * 4);
    const protocol = { 1: "icmp", 6: "tcp", 17: "udp" }[ip[9]] ?? `protocol ${ip[9]}`;
    const service = ["tcp", "udp"].includes(protocol) ? `${protocol} ${body.readUInt16BE(2)}` : protocol;
    const payload = body.subarray(protocol === "tcp" ? (body[12] >> 4) * 4 : 8);
    const isQuiet = protocol === "tcp" && !(body[13] & 2) && payload.length <= (gateways.has(to) ? 0 : MAX_CLOSING_BYTES);
    return isQuiet ? [] : [{ time, to, service, flow: `${to} ${service} ${body.readUInt16BE(0)}`, payload }];
}

/** What anybody on the path can read of a connection: its bytes, and the contents of its WebSocket frames without their masks. */
function readable(bytes) {
    const parts = [bytes];
    let at = bytes.toString("latin1", 0, 4) === "GET " ? bytes.indexOf("\r\n\r\n") + 4 : bytes.length;
    while (at + 8 <= bytes.length) {
        const isLong = (bytes[at + 1] & 127) === 126;
        const start = at + (isLong ? 8 : 6);
        at = start + (isLong ? bytes.readUInt16BE(at + 2) : bytes[at + 1] & 127);
        parts.push(Uint8Array.from(bytes.subarray(start, at), (byte, index) => byte ^ bytes[start - 4 + (index % 4)]));
    }
    return Buffer.concat(parts);
}

/** The ways in which our protocols write a key. */
function spellings(identity) {
    const number = [...identity].reduce((sum, digit) => sum * 58n + BigInt(BASE58.indexOf(digit)), 0n);
    const bytes = Buffer.from(number.toString(16).padStart(64, "0"), "hex");
    return [identity, bytes, bytes.toString("hex"), bytes.toString("base64"), bytes.join(",")];
}

const packets = [...frames(readFileSync(`${folder}/packets`))].flatMap(contact);
const isLookup = ({ to, service }) => to === noted("resolver")[0].value && service.endsWith(" 53");
const contacts = packets.filter((packet) => !isLookup(packet));
const first = contacts.find(({ to }) => gateways.has(to));
if (!first) throw new Error("the host has contacted no gateway");
if (question === "first-entry") {
    console.log(nameOf(first.to));
    process.exit(0);
}

const faults = new Set();
const seen = new Map(steps.map((step) => [step, new Set()]));
// The clients share one entry, and take one more for each outage. A stored identity also has the gateway of its address.
const entries = new Set();
for (const { time, to, service } of contacts) {
    const step = stepAt(time);
    const fault = (reason) => faults.add(`${step?.value ?? "before the first step"}: ${nameOf(to)} ${service} ${reason}`);
    seen.get(step)?.add(`${nameOf(to)} ${service}`);
    if (!gateways.has(to)) {
        const isFirstReading = step === steps[0] && time < first.time && service === "tcp 443";
        if (!isFirstReading) fault("is contacted directly");
        continue;
    }
    if (!ENCRYPTED.includes(service)) fault("is not encrypted");
    if (noted("own").some((own) => own.value === to && stepAt(own.time) === step)) continue;
    if (entries.size <= noted("outage").filter((outage) => outage.time < time).length) entries.add(to);
    if (!entries.has(to)) fault("is none of the user's entries");
}

const exits = new Set(noted("exit").map((exit) => exit.value));
for (const exit of exits) {
    if (!gateways.has(exit)) faults.add(`the web server was visited by ${exit}, which is no gateway`);
    if (contacts.some(({ to }) => to === exit)) faults.add(`the exit ${nameOf(exit)} has seen the user's address`);
}

const flows = new Map();
for (const { flow, payload } of packets) (flows.get(flow) ?? flows.set(flow, []).get(flow)).push(payload);
const identities = new Set(noted("identity").map((identity) => identity.value));
for (const [flow, payloads] of flows) {
    const bytes = readable(Buffer.concat(payloads));
    for (const identity of identities) {
        if (spellings(identity).some((spelling) => bytes.includes(spelling))) faults.add(`${flow} shows the identity ${identity}`);
    }
}

for (const [step, services] of seen) {
    console.log(`${step.value}: ${[...services].join(", ")}`);
    if (!contacts.some(({ time, to }) => gateways.has(to) && stepAt(time) === step)) faults.add(`${step.value}: no gateway was contacted`);
}
if (exits.size === 0 || identities.size === 0) faults.add("no exit or no identity was noted");
if (entries.size !== noted("outage").length + 1) faults.add(`${entries.size} entries were used, with ${noted("outage").length} outages`);
const list = (addresses) => [...addresses].map(nameOf).join(" ");
console.log(`${contacts.length} packets, ${flows.size} connections, ${identities.size} identities; entries: ${list(entries)}; exits: ${list(exits)}`);
for (const fault of faults) console.error(`error: ${fault}`);
process.exitCode = faults.size === 0 ? 0 : 1;
