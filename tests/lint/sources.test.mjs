// The choice of stages for a change, and the list of direct I/O.
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { select } from "./changed.mjs";
import { blockingFunctions } from "./files.mjs";
import { directUses, unroutedClients } from "./growth.mjs";

const packages = [
  { name: "nym-node", folder: "node" },
  { name: "nym-exits", folder: "node/exits" },
];

test("a change selects the tests of its crate and of those that depend on it", () => {
  deepEqual(select(["node/exits/src/lib.rs", "node/tests/network/main.rs"], packages), {
    stages: ["formatting", "lints", "documents", "clippy", "tests"],
    filter: "rdeps(=nym-exits) | package(=nym-node)",
  });
  deepEqual(select(["deploy/nginx/node.conf"], packages), { stages: ["documents", "deployment"], filter: "" });
  deepEqual(select(["deploy/a.json"], packages, ["node/src/a.rs"]).filter, "rdeps(=nym-node)");
  deepEqual(select(["Cargo.lock"], packages).filter, "all()");
  deepEqual(select([], packages).stages, []);
});

test("only the system's clocks and sockets count, and not in tests", () => {
  const body = "fn f() { Instant::now(); TcpStream::connect(a); }\n#[cfg(test)]\nmod tests {\n SystemTime::now() }";
  deepEqual(directUses(`use tokio::time::Instant;\nuse nym_io::net::TcpStream;\n${body}`), []);
  deepEqual(directUses(`use std::time::{Duration, Instant};\nuse tokio::net::TcpStream;\n${body}`), [
    ["monotonic-clock", 1],
    ["tcp", 1],
  ]);
});

test("our own wall clock is no direct use", () => {
  deepEqual(directUses("nym_io::clock::now_utc(); clock::now_utc(); now_utc();"), []);
  deepEqual(directUses("time::OffsetDateTime::now_utc(); UtcDateTime::now(); SystemTime::now();"), [["wall-clock", 3]]);
});

test("file work counts in async code, also behind a function, unless it is on another thread", () => {
  const source = `
    fn store(&self, key: [u8; 32]) { write_private(&self.file, b"{") }
    fn keep(&self) { self.store(key) }
    async fn direct() { let _ = '}'; fs::read(file); }
    fn indirect(&self) -> BoxFuture<()> { Box::pin(async { self.keep() }) }
    async fn moved(&self) { blocking(move || { self.keep(); wipe(&file) }).await; other.store(1); direct().await }`;
  deepEqual(blockingFunctions(source), ["direct", "indirect"]);
});

test("only code that runs for a user must name a chain client's route", () => {
  const source = "QueryClient::from_network(a); QueryClient::from_network_via(a, b);";
  deepEqual(unroutedClients("client/src/a.rs", source), ["QueryClient::from_network"]);
  deepEqual(unroutedClients("node/src/a.rs", source), []);
});
