// The pages of HTTP routes and contract messages. Both describe their values with JSON Schema.
import { page, prose } from "./markdown.mjs";

/**
 * @typedef {{ $ref?: string, title?: string, description?: string, type?: string | string[], format?: string, enum?: unknown[],
 *   default?: unknown, items?: Schema | Schema[] | boolean, prefixItems?: Schema[], properties?: Record<string, Schema>,
 *   required?: string[], additionalProperties?: Schema | boolean, oneOf?: Schema[], anyOf?: Schema[], allOf?: Schema[],
 *   definitions?: Record<string, Schema> }} Schema
 * @typedef {{ description?: string, content?: Record<string, { schema?: Schema }> }} Body
 * @typedef {{ name: string, in: string, required?: boolean, description?: string, schema?: Schema }} Parameter
 * @typedef {{ summary?: string, description?: string, deprecated?: boolean, tags?: string[], parameters?: Parameter[],
 *   requestBody?: Body, responses: Record<string, Body> }} Operation
 * @typedef {{ info: { description?: string }, paths: Record<string, Record<string, Operation>>,
 *   components?: { schemas?: Record<string, Schema> } }} OpenApi
 * @typedef {Partial<Record<keyof MESSAGES, Schema>> & { contract_version: string, responses: Record<string, Schema> }} Contract
 */

const MESSAGES = { execute: "Execute", query: "Query", instantiate: "Instantiate", migrate: "Migrate", sudo: "Sudo" };
/** An error that so many routes share is described once. */
const COMMON = 5;

/** @param {string} name */
const anchor = (name) => `type-${name.replace(/\W/g, "-")}`;
/** @param {Schema} schema */
const partsOf = (schema) => schema.oneOf ?? schema.anyOf ?? schema.allOf ?? [];
/** @param {string} label @param {string} [description] */
const described = (label, description) => (description ? `${label}. ${prose(description)}` : label);

/** A type in a few words. @param {Schema} schema @returns {string} */
function typeOf(schema) {
  const name = schema.$ref?.split("/").at(-1);
  if (name) return `[${prose(name)}](#${anchor(name)})`;
  if (schema.enum) return schema.enum.map((value) => `\`${JSON.stringify(value)}\``).join(" or ");
  if (partsOf(schema).length) return [...new Set(partsOf(schema).map(typeOf))].join(schema.allOf ? " and " : " or ");
  if (Array.isArray(schema.type)) return schema.type.map((type) => typeOf({ ...schema, type })).join(" or ");
  const items = schema.prefixItems ?? schema.items;
  if (schema.type === "array" && Array.isArray(items)) return `\\[${items.map(typeOf).join(", ")}\\]`;
  if (schema.type === "array" && typeof items === "object") return `array of ${typeOf(/** @type {Schema} */ (items))}`;
  if (typeof schema.additionalProperties === "object") return `map to ${typeOf(schema.additionalProperties)}`;
  if (schema.format && schema.type !== "null") return `${schema.type} (${schema.format})`;
  return schema.type ?? "any JSON";
}

/** The fields and variants that a schema spells out, as the lines of a nested list. @param {Schema} schema @returns {string[]} */
function members(schema) {
  /** @type {(label: string, member: Schema, description?: string) => string[]} */
  const item = (label, member, description) => [`- ${described(label, description)}`, ...members(member).map((line) => `  ${line}`)];
  const fields = Object.entries(schema.properties ?? {}).flatMap(([name, field]) => {
    const optional = schema.required?.includes(name) ? "" : ", optional";
    const fallback = field.default === undefined || field.default === null ? "" : `, default \`${JSON.stringify(field.default)}\``;
    // OpenAPI puts the description of an optional reference beside the reference.
    const description = field.description ?? partsOf(field).find((part) => part.$ref)?.description;
    return item(`\`${name}\`: ${typeOf(field)}${optional}${fallback}`, field, description);
  });
  const parts = partsOf(schema).filter((part) => !part.$ref && (part.description || members(part).length));
  const variants = parts.flatMap((part) => (schema.allOf ? members(part) : item(typeOf(part), part, part.description)));
  const items = typeof schema.items === "object" ? [schema.items].flat().flatMap(members) : [];
  return [...fields, ...variants, ...items];
}

/** @param {Record<string, Schema>} definitions */
function types(definitions) {
  const blocks = Object.keys(definitions).sort().flatMap((name) => {
    const schema = definitions[name];
    const hasVariants = schema.oneOf?.every((part) => !part.$ref && (part.description || part.properties));
    const kind = schema.properties ? "" : hasVariants ? "One of:" : `Type: ${typeOf(schema)}.`;
    return [`### ${prose(name)} {#${anchor(name)}}`, prose(schema.description), kind, members(schema).join("\n")];
  });
  return blocks.length ? ["## Types", ...blocks] : [];
}

/** @param {string} name @param {Contract} contract */
export function contractPage(name, contract) {
  /** @type {Record<string, Schema>} */
  const definitions = {};
  /** @type {(key: string, kind: string, variant: Schema) => string[]} */
  const message = (key, kind, variant) => {
    const body = variant.properties?.[key];
    const response = kind === "query" ? contract.responses[key] : undefined;
    if (response?.title) Object.assign(definitions, { [response.title]: response }, response.definitions);
    return [
      `### ${prose(key)} {#${kind}-${key}}`,
      prose(variant.description),
      body ? members(body).join("\n") || (body.type === "object" ? "" : `Value: ${typeOf(body)}.`) : `The message is the string \`"${key}"\`.`,
      response ? `Returns ${typeOf({ $ref: response.title })}.` : "",
    ];
  };
  const sections = Object.entries(MESSAGES).flatMap(([kind, title]) => {
    const schema = contract[/** @type {keyof MESSAGES} */ (kind)];
    if (!schema) return [];
    Object.assign(definitions, schema.definitions);
    const variants = schema.oneOf?.flatMap((variant) => (variant.enum ?? variant.required ?? []).flatMap((key) => message(String(key), kind, variant)));
    return [`## ${title}`, prose(schema.description), ...(variants ?? [members(schema).join("\n") || "No fields."])];
  });
  const introduction = `Version \`${contract.contract_version}\`, from \`schema/${name}/api.json\`.`;
  return page(`reference/contracts/${name}.md`, `The ${name} contract`, [introduction, ...sections, ...types(definitions)]);
}

/** @param {string} label @param {Body} body */
function bodyLines(label, { description, content = {} }) {
  const forms = Object.entries(content).map(([media, { schema = {} }]) => (media === "application/json" ? typeOf(schema) : `\`${media}\``));
  const fields = members(content["application/json"]?.schema ?? {}).map((line) => `  ${line}`);
  return [`- ${described(forms.length ? `${label}: ${forms.join(" or ")}` : label, description)}`, ...fields];
}

/** @param {string} program @param {OpenApi} api */
export function routesPage(program, api) {
  const routes = Object.entries(api.paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({ name: `${method.toUpperCase()} ${path}`, tag: operation.tags?.[0] ?? "Routes", ...operation })),
  );
  /** @param {Operation} route */
  const responses = (route) => Object.entries(route.responses).map(([status, body]) => ({ status, text: bodyLines(`Status ${status}`, body).join("\n") }));
  const errors = routes.flatMap(responses).filter(({ status }) => Number(status) >= 400).map(({ text }) => text);
  const common = [...new Set(errors)].filter((text) => errors.filter((other) => other === text).length >= COMMON).sort();
  /** @param {Operation} route */
  const responseLines = (route) => {
    const statuses = responses(route).filter(({ text }) => common.includes(text)).map(({ status }) => status);
    const own = responses(route).map(({ text }) => text).filter((text) => !common.includes(text));
    return statuses.length ? [...own, `- [Common errors](#common-errors): ${statuses.join(", ")}`] : own;
  };
  const sections = [...new Set(routes.map(({ tag }) => tag))].flatMap((tag) => [
    `## ${prose(tag)}`,
    ...routes.filter((route) => route.tag === tag).flatMap((route) => [
      `### \`${route.name}\` {#${route.name.toLowerCase().replace(/\W+/g, "-").replace(/-$/, "")}}`,
      prose([route.deprecated && "Deprecated.", route.summary, route.description].filter(Boolean).join(" ")),
      [
        ...(route.parameters ?? []).map(({ name, in: place, required, schema = {}, description }) =>
          `- ${described(`\`${name}\` in the ${place}: ${typeOf(schema)}${required ? "" : ", optional"}`, description)}`),
        ...(route.requestBody ? bodyLines("Body", route.requestBody) : []),
        ...responseLines(route),
      ].join("\n"),
    ]),
  ]);
  if (common.length) sections.push("## Common errors", common.join("\n"));
  const definitions = { ...api.components?.schemas };
  for (const [, name] of JSON.stringify(api).matchAll(/"#\/components\/schemas\/([^"]+)"/g)) {
    if (name in definitions) continue;
    console.error(`warning: the OpenAPI document of ${program} uses ${name} without defining it`);
    definitions[name] = { description: "The OpenAPI document does not define this type." };
  }
  return page(`reference/routes/${program}.md`, `Routes of ${program}`, [prose(api.info.description), ...sections, ...types(definitions)]);
}
