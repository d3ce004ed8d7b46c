// Compares the direct uses of clocks, sockets and files with a committed list: `growth.mjs check`, or `growth.mjs record` to rewrite it.
// It also refuses a client without a route in code that runs for a user. It reads the source text, and therefore misses what macros generate.
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { SERVING, blockingFunctions } from "./files.mjs";

/** `nym-io` itself, tests, and the browser's client, which has no sockets. */
const IGNORED = /^(base\/io|tests|client\/typescript)\/|\/(tests|benches|examples|fuzz)\/|\/(tests|build)\.rs$/;

/** Code that runs for a user, whose IP address a direct request would show. */
const FOR_USERS = /^(client|common\/(api-requests|topology))\//;
/** The constructors that take no `Route`, and go direct. */
const UNROUTED = /\b(QueryClient::(connect|connect_with_fallbacks|from_network)|HttpClient::new|CredentialProxy::new|http_builder|http::builder)\b/g;

/**
 * What `nym_io` replaces. Names that are imported count where they are used.
 * @type {[string, RegExp, RegExp?][]} name, use, and an import that the file must have
 */
const DIRECT = [
  ["monotonic-clock", /\bInstant::now\b|\.elapsed\(\)/g, /std::time::(\{[^}]*)?\bInstant\b/],
  ["wall-clock", /\b(SystemTime::now|UtcDateTime::now|OffsetDateTime::now_(utc|local))\b|\bUNIX_EPOCH\.elapsed\(/g],
  ["tcp", /\b(TcpListener::bind|TcpStream::connect|TcpSocket::new_v[46])\b/g, /(std|tokio)::net::(\{[^}]*)?\bTcp/],
  ["udp", /\bUdpSocket::bind\b|\bSocket::new\((socket2::)?Domain/g],
  ["reqwest", /\breqwest::(get|Client::(new|builder))\b|\.chunk\(\)\.await|\.send\(\)\s*\.await/g],
  ["environment", /\benv::vars(_os)?\(/g],
];

/** @type {(source: string) => string} */
const withoutTests = (source) => source.split(/^#\[cfg\(test\)\]\nmod \w+ \{/m)[0].replace(/^\s*\/\/.*/gm, "");

/** @type {(source: string) => [string, number][]} */
export function directUses(source) {
  const code = withoutTests(source);
  return DIRECT.flatMap(([kind, use, needed]) => {
    const count = needed?.test(code) === false ? 0 : (code.match(use)?.length ?? 0);
    return count ? [[kind, count]] : [];
  });
}

/** @type {(file: string, source: string) => string[]} */
export const unroutedClients = (file, source) => (FOR_USERS.test(file) && withoutTests(source).match(UNROUTED)) || [];

if (process.argv[1] === import.meta.filename) {
  const path = "tests/lint/direct-io.txt";
  const listed = execFileSync("git", ["ls-files", "--cached", "--others", "--exclude-standard", "*.rs"], { encoding: "utf8" });
  const files = listed.split("\n").filter((file) => existsSync(file) && !IGNORED.test(file)).sort();
  const lines = files.flatMap((file) => {
    const source = readFileSync(file, "utf8");
    const blocking = SERVING.test(file) ? blockingFunctions(withoutTests(source)) : [];
    return [...directUses(source), ...blocking.map((name) => ["file-work-in", name])].map((use) => `${file} ${use.join(" ")}\n`);
  });
  const text = lines.join("");
  for (const file of files) {
    for (const name of unroutedClients(file, readFileSync(file, "utf8"))) {
      console.error(`error: ${file} calls ${name}, whose requests go direct: build the client from a Route`);
      process.exitCode = 1;
    }
  }
  if (process.argv[2] === "record") {
    writeFileSync(path, text);
  } else if (text !== readFileSync(path, "utf8")) {
    execFileSync("sh", ["-c", 'diff -U0 "$0" - >&2 || true', path], { input: text, stdio: ["pipe", "inherit", "inherit"] });
    console.error(`error: the sources differ from ${path}: take clocks, sockets, HTTP and threads for file work from nym_io, or run scripts/lint --record`);
    process.exitCode = 1;
  }
}
