// Routes and contract messages, as facts of the form `in|out NAME.FIELD.FIELD: WHAT`, read from JSON Schema.

/** `open` holds the references above this place, which ends the recursion of types that contain themselves. */
export function* schemaFacts(path, schema, root = schema, open = [], isVariant = false) {
  if (typeof schema !== "object" || schema === null) return;
  if (schema.$ref) {
    const target = schema.$ref.split("/").slice(1).reduce((place, key) => place[key], root);
    if (!open.includes(schema.$ref)) yield* schemaFacts(path, target, root, [...open, schema.$ref], isVariant);
    return;
  }
  for (const type of [schema.type ?? []].flat()) yield `${path}: ${type}`;
  for (const value of schema.enum ?? []) yield `${path}: is ${JSON.stringify(value)}`;
  // The key that selects a variant is required by that variant alone.
  if (!isVariant) for (const key of schema.required ?? []) yield `${path}: requires ${key}`;
  for (const part of schema.allOf ?? []) yield* schemaFacts(path, part, root, open, isVariant);
  const variants = schema.oneOf ?? schema.anyOf ?? [];
  const isOption = variants.length === 2 && variants.some(({ type }) => type === "null");
  for (const variant of variants) yield* schemaFacts(path, variant, root, open, !isOption);
  for (const [key, value] of Object.entries(schema.properties ?? {})) yield* schemaFacts(`${path}.${key}`, value, root, open);
  yield* schemaFacts(`${path}.*`, schema.additionalProperties, root, open);
  for (const [index, item] of [schema.prefixItems ?? schema.items].flat().entries()) yield* schemaFacts(`${path}.${index}`, item, root, open);
}

export function* contractFacts(name, api) {
  for (const kind of ["instantiate", "execute", "query", "migrate", "sudo"]) yield* schemaFacts(`in ${name}.${kind}`, api[kind]);
  for (const [query, schema] of Object.entries(api.responses)) yield* schemaFacts(`out ${name}.${query}`, schema);
}

export function* routeFacts(program, document) {
  for (const [route, methods] of Object.entries(document.paths)) {
    for (const [method, { parameters = [], requestBody, responses }] of Object.entries(methods)) {
      const name = `${program} ${method} ${route}`;
      yield `in ${name}: object`;
      for (const parameter of parameters) {
        if (parameter.required) yield `in ${name}: requires ${parameter.name}`;
        yield* schemaFacts(`in ${name}.${parameter.name}`, parameter.schema, document);
      }
      for (const [direction, body] of [["in", requestBody], ["out", responses[200]]]) {
        for (const [type, { schema }] of Object.entries(body?.content ?? {})) {
          yield `${direction} ${name}: as ${type}`;
          if (type === "application/json") yield* schemaFacts(`${direction} ${name}.body`, schema, document);
        }
      }
    }
  }
}

/** A request may require less than before, and a response may be null less often. The reverse breaks callers. */
export function schemaBreaks(released, current) {
  const [before, now] = [new Set(released), new Set(current)];
  const place = (fact) => fact.split(": ")[0];
  const known = new Set(released.map(place));
  const isDemand = (fact) => /^in .*: requires |^out .*: null$/.test(fact);
  return [
    ...released.filter((fact) => !isDemand(fact) && !now.has(fact)).map((fact) => `gone: ${fact}`),
    ...current.filter((fact) => isDemand(fact) && !before.has(fact) && known.has(place(fact))).map((fact) => `new: ${fact}`),
  ];
}
