// `sources.mjs FOLDER SAVED PROGRAM…` writes mdBook's sources into FOLDER. SAVED holds what ./services has saved, if it could run,
// and rustdoc's pages in `api`, if the site gets them.
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { commandsPage } from "./commands.mjs";
import { codeBlock, overview, page } from "./markdown.mjs";
import { alertsPage, metricsPage, readAlerts } from "./monitoring.mjs";
import { collect } from "./pages.mjs";
import { contractPage, routesPage } from "./schemas.mjs";

const ABOUT_METRICS = `What each service exports when it starts. A metric that gets its labels from events, such as \`nym_api_tickets_total\`,
appears with the first event and is not listed.`;
const ABOUT_CONTRACTS = `From the JSON schemas in \`schema/\`. A message is an object with its name as the only key: \`{"NAME": {"FIELD": …}}\`.
Instantiation and migration take their fields directly.`;

const [folder, saved, ...programs] = process.argv.slice(2);
/** @param {string[]} parts */
const read = (...parts) => readFileSync(join(...parts), "utf8");
/** The names in a folder that have this ending, without it. @param {string} place @param {string} ending */
const named = (place, ending) => readdirSync(place).filter((name) => name.endsWith(ending)).map((name) => basename(name, ending)).sort();

const commands = programs.toSorted().map((file) => commandsPage(basename(file), file));

/** @param {string} program @param {string} place below the home folder */
function writtenSettings(program, place) {
  if (!existsSync(join(saved, place))) return [];
  const files = readdirSync(join(saved, place), { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".toml")).sort();
  const introduction = `The files that \`${program}\` writes in \`~/${place}\`. [Its flags](/reference/commands/${program}.md) explain the settings that they change.`;
  const sections = files.flatMap((name) => [`## \`${name}\``, codeBlock("toml", read(saved, place, name))]);
  return [page(`reference/settings/${program}.md`, `Settings of ${program}`, [introduction, ...sections])];
}

const settings = [
  ...writtenSettings("nym-api", ".nym/nym-api/default"),
  ...writtenSettings("nym-node", ".nym/nym-nodes/default-nym-node"),
  page("reference/settings/nyxd.md", "Settings of nyxd", ["app", "config"].flatMap((name) => [
    `## \`config/${name}.toml\``,
    codeBlock("toml", read(`deploy/config/nyxd-${name}.toml`)),
  ])),
];

const rules = new Map(named("deploy/prometheus", ".rules.yml").map((name) => [name, readAlerts(read(`deploy/prometheus/${name}.rules.yml`))]));
const alerts = Array.from(rules, ([name, entries]) => alertsPage(name, entries));
const metrics = named(saved, ".metrics").map((name) => metricsPage(name, read(saved, `${name}.metrics`), rules.get(name) ?? []));

const routes = [
  ...programs.filter((file) => ["nym-api", "nym-node"].includes(basename(file))).map((file) =>
    routesPage(basename(file), JSON.parse(execFileSync(file, ["openapi"], { encoding: "utf8", env: {}, maxBuffer: 1 << 26 })))),
  ...named(saved, ".json").map((name) => routesPage(name, JSON.parse(read(saved, `${name}.json`)))),
];

const contracts = readdirSync("schema").sort().filter((name) => existsSync(`schema/${name}/api.json`))
  .map((name) => ({ ...contractPage(name, JSON.parse(read(`schema/${name}/api.json`))), source: `schema/${name}/api.json` }));

const libraries = [["nym-sdk", "client"], ["nyxd-client", "nyxd-client"]].map(([name, place]) => {
  const start = `api/${name.replace("-", "_")}/index.html`;
  const link = existsSync(join(saved, start)) ? `[Open the pages of \`${name}\`](/${start}).` : "This site was built without them; `scripts/book --api` adds them.";
  const text = `Rustdoc's pages describe every public item. ${link} In a checkout, \`cargo doc -p ${name} --open\` also shows those of its dependencies.`;
  return { ...page(`reference/rust/${name}.md`, `Rust API of ${name}`, [text]), source: `${place}/src/lib.rs` };
});

const reference = [
  overview("reference/commands.md", "Commands", "Each program's `--help`. Its global options apply to all its commands.", commands),
  overview("reference/settings.md", "Settings", "Configuration files, with the values of a new installation. Public IP addresses and contract addresses are examples.", settings),
  overview("reference/metrics.md", "Metrics", ABOUT_METRICS, metrics),
  overview("reference/alerts.md", "Alerts", "The rules for Prometheus.", alerts),
  overview("reference/routes.md", "HTTP routes", "Each service's OpenAPI document.", routes),
  { ...overview("reference/contracts.md", "Contract messages", ABOUT_CONTRACTS, contracts), source: "schema" },
  // Rustdoc's help and settings link to this path.
  overview("api/index.md", "Rust API", "The SDK and the chain client.", libraries),
];

for (const [path, content] of collect(reference)) {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), content);
}
