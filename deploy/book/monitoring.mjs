// The pages of metrics and alerts.
import { codeBlock, page, prose } from "./markdown.mjs";

/** @typedef {{ name: string, fields: Record<string, string> }} Alert */

/** Reads YAML as far as the rules in deploy/prometheus use it: a value is on its key's line, or folded below it. @param {string} rules @returns {Alert[]} */
export function readAlerts(rules) {
  return rules.split(/^ *- alert: /m).slice(1).map((rule) => {
    const pairs = rule.replace(/^( *)(\w+): [>|]-?((?:\n\1 .*)+)/gm, (_, indent, key, lines) => `${indent}${key}:${lines.replace(/\n +/g, " ")}`).matchAll(/^ +(\w+): (.*)/gm);
    const fields = Object.fromEntries(Array.from(pairs, ([, key, value]) => [key, value.startsWith('"') ? JSON.parse(value) : value]));
    const name = rule.split("\n")[0];
    fields.severity = rule.match(/\bseverity: (\w+)/)?.[1];
    const missing = ["expr", "severity", "summary", "what_to_do"].filter((key) => !fields[key]);
    if (missing.length) throw new Error(`the alert ${name} needs ${missing.join(", ")}`);
    return { name, fields };
  });
}

/** @param {string} program @param {Alert[]} alerts */
export function alertsPage(program, alerts) {
  /** @param {string} text */
  const filled = (text) => prose(text.replace(/\{\{.*?\$(?:labels\.)?(\w+).*?\}\}/g, (_, name) => name.toUpperCase()));
  const sections = alerts.flatMap(({ name, fields }) => [
    `## ${name}`,
    [
      `- Meaning: ${filled(fields.summary)}`,
      `- What to do: ${filled(fields.what_to_do)}`,
      ...Object.keys(fields).filter((key) => key.startsWith("runbook")).map((key) => `- More: ${prose(fields[key])}`),
      `- Severity: \`${fields.severity}\`, ${fields.for ? `after ${fields.for}` : "at once"}`,
    ].join("\n"),
    codeBlock("text", fields.expr),
  ]);
  const file = `deploy/prometheus/${program}.rules.yml`;
  return page(`reference/alerts/${program}.md`, `Alerts of ${program}`, [`From [\`${file}\`](/${file}).`, ...sections]);
}

/** @param {string} program @param {string} scrape Prometheus's text format @param {Alert[]} alerts */
export function metricsPage(program, scrape, alerts) {
  const entries = Array.from(scrape.matchAll(/^# HELP (\w+) (.*)\n# TYPE \1 (\w+)\n(?:\w+\{(.*)\})?/gm), ([, name, help, type, labels = ""]) => {
    const keys = Array.from(labels.matchAll(/(\w+)="/g), ([, key]) => key).filter((key) => key !== "le");
    const users = alerts.filter(({ fields }) => fields.expr.split(/\W+/).includes(name));
    const links = users.map((alert) => `[${alert.name}](/reference/alerts/${program}.md#${alert.name.toLowerCase()})`);
    return `\`${name}${keys.length ? `{${keys.join(", ")}}` : ""}\`\n: ${prose(help)} (${type})${links.length ? `. Alerts: ${links.join(", ")}` : ""}`;
  });
  if (entries.length === 0) throw new Error(`${program} has served no metrics`);
  return page(`reference/metrics/${program}.md`, `Metrics of ${program}`, entries);
}
