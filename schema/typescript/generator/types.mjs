// JSON Schema, as far as `schemars` writes it, to TypeScript. What is not understood stops the build: nothing becomes `any`.

/** The type of the values that a schema allows. */
export function typeOf(schema) {
  if (schema.$ref) return pascalCase(referenced(schema));
  if (schema.allOf?.length === 1) return typeOf(schema.allOf[0]);
  if (schema.enum) return union(schema.enum.map((value) => JSON.stringify(value)));
  const variants = schema.oneOf ?? schema.anyOf;
  if (variants && !schema.properties) return union(variants.map(typeOf));
  if (Array.isArray(schema.type)) return union(schema.type.map((type) => typeOf({ ...schema, type })));
  if (schema.type === "integer") return "number";
  if (["string", "boolean", "null"].includes(schema.type)) return schema.type;
  if (schema.type === "array") {
    return Array.isArray(schema.items) ? `[${schema.items.map(typeOf).join(", ")}]` : `Array<${typeOf(schema.items)}>`;
  }
  if (schema.type === "object" && !variants) return objectOf(schema);
  throw new Error(`teach generator/types.mjs this kind of schema: ${JSON.stringify(schema)}`);
}

function objectOf({ properties, required = [], additionalProperties }) {
  if (!properties) return `Record<string, ${additionalProperties ? typeOf(additionalProperties) : "never"}>`;
  const members = Object.entries(properties).map(
    ([name, member]) => `${comment(member)}${name}${required.includes(name) ? "" : "?"}: ${typeOf(member)};`,
  );
  return `{\n${members.join("\n")}\n}`;
}

const union = (types) => types.join(" | ") || "never";

/** The name of the definition that a `$ref` points to. */
export const referenced = ({ $ref }) => $ref.replace("#/definitions/", "");

/** A schema's description, as editors show it. */
export const comment = ({ description }) => (description ? `/** ${description.replaceAll("*/", "*\\/")} */\n` : "");

/** `get_state` as `getState`. */
export const camelCase = (name) => name.replace(/[_-](.)/g, (_, letter) => letter.toUpperCase());

/** `network-monitors` as `NetworkMonitors`. */
export const pascalCase = (name) => camelCase(`_${name}`);
