// The frame: which page an address means, search, theme, the banner, and the watch on the node.
import { head } from "./read/blocks.js";
import { reason } from "./read/http.js";
import { Reading } from "./read/reading.js";
import { settings, stored } from "./read/settings.js";
import { element, fill, h } from "./view/elements.js";
import { ago, count, renewAges } from "./view/format.js";
import { path } from "./view/links.js";
import { refresh } from "./view/panel.js";
import { pendingBanner } from "./view/pending.js";
import { outboxBanner } from "./wallet/notices.js";

/** Each is a module in `pages/`, and stands under an entry of the navigation. */
const PAGES = new Map(Object.entries({
  overview: "", nodes: "nodes", node: "nodes", hops: "hops", blocks: "blocks", block: "blocks", tx: "blocks", contracts: "contracts",
  contract: "contracts", quorum: "quorum", governance: "governance", tickets: "tickets", names: "names", validators: "validators",
  sources: "sources", account: undefined, search: undefined,
}));
const LOOK_EVERY_MS = 2000;

const systemIsDark = matchMedia("(prefers-color-scheme: dark)");
const main = element("main");
const search = /** @type {HTMLInputElement} */ (element("#search input"));

addEventListener("hashchange", async () => {
  document.querySelector("dialog")?.close();
  await show();
  main.focus({ preventScroll: true });
  scrollTo(0, 0);
});
addEventListener("keydown", (event) => {
  if (event.key !== "/" || document.activeElement?.matches("input, textarea")) return;
  event.preventDefault();
  search.focus();
});
element("#search").addEventListener("submit", (event) => {
  event.preventDefault();
  location.hash = path("search", search.value.trim());
  search.value = "";
});
element("#skip").addEventListener("click", () => main.focus());
element("#wallet").addEventListener("click", async () => (await import("./wallet/dialogs.js")).openWallet());
element("#theme").addEventListener("click", () => {
  const theme = element("#theme").ariaPressed === "true" ? "light" : "dark";
  stored.set("theme", theme);
  paint(theme);
});
systemIsDark.addEventListener("change", () => paint(stored.get("theme")));
paint(stored.get("theme"));
setInterval(renewAges, 1000);
main.before(outboxBanner());
show();
if (settings.rpc) {
  main.before(pendingBanner());
  watch();
}

async function show() {
  const { hash } = location;
  const [, wanted, argument = ""] = hash.split("?")[0].split("/");
  const name = settings.rpc ? wanted || "overview" : "sources";
  /** @type {Page} */
  let page;
  try {
    if (!PAGES.has(name)) throw new Error("There is no such page. Try the search above.");
    page = (await import(`./pages/${name}.js`)).default(decodeURIComponent(argument));
  } catch (error) {
    page = { title: "Not found", parts: [h("p.problem", reason(error))] };
  }
  if (hash !== location.hash) return;
  document.title = `${page.title} · Nym explorer`;
  fill(main, h("div", h("h1", page.title, page.name), h("div.row.quiet", page.lead)), page.parts);
  for (const link of document.querySelectorAll("nav a")) {
    link.ariaCurrent = link.getAttribute("href") === `#/${PAGES.get(name)}` ? "page" : null;
  }
}

async function watch() {
  for (;;) {
    if (!document.hidden && element("#live").matches(":checked")) await look();
    await new Promise((resolve) => setTimeout(resolve, LOOK_EVERY_MS));
  }
}

async function look() {
  let words;
  try {
    const tip = await head(new Reading());
    fill(element("#tip"), `${tip.chainId} · block ${count(tip.height)}, `, ago(tip.time));
    words = tip.doubt;
    refresh(tip.height);
  } catch (error) {
    words = `${reason(error)} The data shown may be old or wrong. Retrying; you can choose another node under Sources.`;
  }
  const trouble = element("#trouble");
  trouble.hidden = !words;
  // A screen reader reads an alert whenever it is written.
  if (trouble.textContent !== words) fill(trouble, words);
}

/** @param {string} theme `light`, `dark`, or nothing for the system's */
function paint(theme) {
  document.documentElement.className = theme;
  element("#theme").ariaPressed = String(theme ? theme === "dark" : systemIsDark.matches);
}
