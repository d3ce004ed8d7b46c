// Finds file work that async code does on its own thread. It follows calls within one source file.

/** The crates whose async threads serve somebody, without their commands and tests. */
export const SERVING = /^(?!.*\/(commands|founding|released)[/.])(base\/net|client|common|credential-proxy|node|nym-api|nyxd-client)\//;

const FILE_WORK = /\b(fs::[a-z_]+|File::(open|create)|nym_files::read\w*|(write|create)_private|write_public|wipe|sync_all|sync_data)\(/;
const ELSEWHERE = /\b(blocking|block_on_thread|(home|store)\.with|saver\.save)\(/g;

/**
 * The index after the bracket that closes the one at `start`.
 * @type {(code: string, start: number) => number}
 */
function closing(code, start) {
  let depth = 0;
  for (let index = start; index < code.length; index++) {
    if ("({".includes(code[index])) depth++;
    if (")}".includes(code[index]) && --depth === 0) return index + 1;
  }
  return code.length;
}

/**
 * The names of the async functions that do file work, themselves or through the file's other functions.
 * @type {(source: string) => string[]}
 */
export function blockingFunctions(source) {
  let code = source.replace(/'(\\.|[^'\\])'|"(\\[^]|[^"\\])*"|\/\/.*/g, "");
  for (const call of [...code.matchAll(ELSEWHERE)].reverse()) {
    code = code.slice(0, call.index) + code.slice(closing(code, call.index + call[0].length - 1));
  }
  const functions = [...code.matchAll(/\b(async )?fn (\w+)(?:[^{;[]|\[[^\]]*\])*\{/g)].map((head) => {
    const start = head.index + head[0].length - 1;
    const body = code.slice(start, closing(code, start));
    return { name: head[2], body, isAsync: Boolean(head[1]) || /\basync\b/.test(body) };
  });
  const blocking = new Set(functions.filter(({ body }) => FILE_WORK.test(body)));
  // The loop also visits what it adds.
  for (const callee of blocking) {
    const call = new RegExp(`(self\\.|Self::|[^\\w.:])${callee.name}\\(`);
    if (!callee.isAsync) functions.filter(({ body }) => call.test(body)).forEach((caller) => blocking.add(caller));
  }
  return functions.filter((one) => one.isAsync && blocking.has(one)).map(({ name }) => name);
}
