// Command lines, as facts of the form `COMMAND: WHAT`, read from --help.
import { spawnSync } from "node:child_process";
import { join } from "node:path";

export function help(programs, command, ...flags) {
  const [program, ...words] = command.split(" ");
  const result = spawnSync(join(programs, program), [...words, ...flags, "--help"], { encoding: "utf8", env: {}, timeout: 60_000 });
  if (result.error) throw result.error;
  return result;
}

export function pageFacts(command, page) {
  const facts = ["exists"];
  const usage = page.match(/^Usage: .*/m)[0];
  for (const [, flag] of usage.matchAll(/ (--[\w-]+)/g)) facts.push(`requires ${flag}`);
  const positionals = page.match(/^ {2}[<[][A-Z_\d]+[>\]]/gm) ?? [];
  positionals.forEach((positional, index) => {
    facts.push(`argument ${index + 1}`);
    if (positional.includes("<")) facts.push(`requires argument ${index + 1}`);
  });
  for (const entry of page.split(/^(?= {2}(?:-\w,| {3}) --)/m).slice(1)) {
    const [, short, flag, value] = entry.match(/^ +(?:(-\w), )?(--[\w-]+)( <)?/);
    facts.push(flag + (value ? "=1" : ""));
    if (short) facts.push(`${flag} is ${short}`);
    const variable = entry.match(/\[env: (\w+)/);
    if (variable) facts.push(`${flag} reads ${variable[1]}`);
    const values = entry.match(/\[possible values: (.*?)\]/)?.[1].split(", ") ?? entry.match(/(?<=^ {10}- )[\w-]+/gm) ?? [];
    facts.push(...values.map((choice) => `${flag} takes ${choice}`));
  }
  return facts.map((fact) => `${command}: ${fact}`);
}

/** Defaults that are values. Those that are described in words can be reworded. */
export function defaultFacts(command, page) {
  return page.split(/^(?= {2}(?:(?:-\w,| {3}) --|[<[][A-Z]))/m).slice(1).flatMap((entry) => {
    const value = entry.match(/\[default: (\S+?)\](?:\s|$)/)?.[1];
    return value ? [`${command}: ${entry.match(/--[\w-]+|[<[]\w+[>\]]/)[0]} is ${value}`] : [];
  });
}

/** The help pages of a command and of all below it, as pairs of command and page. */
export function pages(programs, command) {
  const page = help(programs, command).stdout;
  const commands = page.match(/^Commands:\n(.+\n)+/m)?.[0].match(/(?<=^ {2})[\w-]+/gm) ?? [];
  return [[command, page], ...commands.filter((name) => name !== "help").flatMap((name) => pages(programs, `${command} ${name}`))];
}

/** `ask(command, ...flags)` runs --help. It finds the commands, flags and values that the pages hide. */
export function flagBreaks(released, current, ask) {
  const [before, now] = [new Set(released), new Set(current)];
  const stillWorks = (fact) => {
    const [command, what] = fact.split(": ");
    const page = ask(command);
    if (page.status !== 0) return false;
    if (pageFacts(command, page.stdout).includes(fact)) return true;
    if (what.includes(" takes ")) return ask(command, what.replace(" takes ", "=")).status === 0;
    return /^--\S+$/.test(what) && !/unexpected (argument|value)|value is required/.test(ask(command, what).stderr);
  };
  const isDemand = (fact) => fact.includes(": requires ");
  return [
    ...released.filter((fact) => !isDemand(fact) && !now.has(fact) && !stillWorks(fact)).map((fact) => `gone: ${fact}`),
    ...current.filter((fact) => isDemand(fact) && !before.has(fact) && before.has(`${fact.split(": ")[0]}: exists`)).map((fact) => `new: ${fact}`),
  ];
}
