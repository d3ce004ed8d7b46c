// Compares the Rust sources with two committed lists: `growth.mjs check`, or `growth.mjs record` to rewrite them.
// Both come from the source text, without compiling. They therefore miss what macros generate, and name `pub` items of private modules.
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";

/** Crates that promise nothing, tests, and the browser's client, which has no sockets. */
const IGNORED = /^(program\/io|tests|client\/typescript)\/|\/(tests|benches|examples|fuzz)\/|\/(tests|build)\.rs$/;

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

const ITEM = /^\s*pub (?:(?:const|async|unsafe|extern "C") )*(fn|struct|enum|trait|type|const|static|mod) (\w+)|^\s*pub use ([^;]+);/gm;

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

/** @type {(source: string) => string[]} */
export function publicItems(source) {
  const items = [...withoutTests(source).matchAll(ITEM)];
  return items.map(([, kind, name, path]) => (path ? `use ${path.replace(/\s+/g, " ")}` : `${kind} ${name}`)).sort();
}

if (process.argv[1] === import.meta.filename) {
  const listed = execFileSync("git", ["ls-files", "--cached", "--others", "--exclude-standard", "*.rs"], { encoding: "utf8" });
  const files = listed.split("\n").filter((file) => existsSync(file) && !IGNORED.test(file)).sort();
  const sources = files.map((file) => ({ file, source: readFileSync(file, "utf8") }));
  const lists = [
    {
      path: "tests/lint/direct-io.txt",
      advice: "take clocks, sockets and HTTP from nym_io",
      lines: sources.flatMap(({ file, source }) => directUses(source).map(([kind, count]) => `${file} ${kind} ${count}`)),
    },
    {
      path: "tests/lint/public-items.txt",
      advice: "keep new items private if you can, because a released item stays for ever",
      lines: sources.flatMap(({ file, source }) => {
        const items = publicItems(source);
        return items.length ? [file, ...items.map((item) => `  ${item}`)] : [];
      }),
    },
  ];
  for (const { path, advice, lines } of lists) {
    const text = `${lines.join("\n")}\n`;
    if (process.argv[2] === "record") {
      writeFileSync(path, text);
    } else if (text !== readFileSync(path, "utf8")) {
      execFileSync("sh", ["-c", 'diff -U0 -F "^[a-z]" "$0" - >&2 || true', path], { input: text, stdio: ["pipe", "inherit", "inherit"] });
      console.error(`error: the sources differ from ${path}: ${advice}. Otherwise run scripts/lint --record`);
      process.exitCode = 1;
    }
  }
}
