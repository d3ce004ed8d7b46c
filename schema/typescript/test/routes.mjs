// Asks a nym-api every GET route of its OpenAPI document, and has a stock validator judge the answers.
import { Ajv2020 } from "ajv/dist/2020.js";

/**
 * `values` fill the required parameters, by name, or by route and name as in `/v1/x/{id} id`.
 * @param {string} api @param {Record<string, string | number>} values
 * @returns {Promise<{ valid: string[], refused: string[], faults: string[] }>} routes that answered as described, with an error, or otherwise
 */
export async function checkRoutes(api, values) {
  /** @type {{ paths: Record<string, { get?: any }>, components: { schemas: Record<string, object> } }} */
  const { paths, components } = await (await fetch(new URL("api-docs/openapi.json", api))).json();
  // OpenAPI adds keywords and formats, which only annotate.
  const ajv = new Ajv2020({ strict: false, validateFormats: false, inlineRefs: false }).addSchema({ $id: "api", paths, components });
  /** @type {{ valid: string[], refused: string[], faults: string[] }} */
  const found = { valid: [], refused: [], faults: [] };
  for (const [name, schema] of Object.entries(components.schemas)) {
    if (!ajv.validateSchema(schema)) found.faults.push(`${name} is no JSON schema: ${ajv.errorsText()}`);
    // An empty map would pass.
    if (/"propertyNames":{[^}]*"integer"/.test(JSON.stringify(schema))) found.faults.push(`${name} has keys that are no strings`);
  }
  for (const [route, { get }] of Object.entries(paths).filter(([, methods]) => methods.get)) {
    const response = await fetch(new URL(address(route, get.parameters ?? [], values), api));
    const [type] = (response.headers.get("content-type") ?? "").split(";");
    const body = await response.text();
    const content = get.responses[response.status]?.content?.[type];
    const place = ["paths", route, "get", "responses", response.status, "content", type, "schema"];
    const validate = content && type === "application/json" && ajv.getSchema(`api#/${place.map(inPointer).join("/")}`);
    if (!content) found.faults.push(`${route} does not describe status ${response.status} as ${type}: ${body.slice(0, 100)}`);
    else if (type === "application/json" && !validate) found.faults.push(`${route} has no schema`);
    else if (validate && !validate(JSON.parse(body))) found.faults.push(`${route}: ${ajv.errorsText(validate.errors)}`);
    else found[response.ok ? "valid" : "refused"].push(route);
  }
  return found;
}

/** @param {string | number} key */
const inPointer = (key) => encodeURIComponent(String(key).replaceAll("~", "~0").replaceAll("/", "~1"));

/** @param {string} route @param {{ name: string, in: string, required?: boolean }[]} parameters @param {Record<string, string | number>} values */
function address(route, parameters, values) {
  const valueOf = (/** @type {string} */ name) => {
    const value = values[`${route} ${name}`] ?? values[name];
    if (value === undefined) throw new Error(`${route} needs a value for ${name}`);
    return encodeURIComponent(value);
  };
  const query = parameters.filter((parameter) => parameter.in === "query" && parameter.required).map(({ name }) => `${name}=${valueOf(name)}`);
  return `${route.replace(/{(\w+)}/g, (_, name) => valueOf(name))}?${query.join("&")}`;
}
