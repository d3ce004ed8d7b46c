// The module of one contract: its types, and a method for every query, list and message.
import { camelCase, comment, pascalCase, referenced, typeOf } from "./types.mjs";

/** The TypeScript source for an `api.json`. */
export function contractModule(api) {
  const queries = variantsOf(api.query);
  const lists = queries.flatMap((query) => listMethod(query, answerTo(query, api)) ?? []);
  return `// Generated from the schema of ${api.contract_name} ${api.contract_version} by build.mjs.
import * as runtime from "../runtime.js";

${declarations(api)}

/** Reads ${api.contract_name}. */
export class QueryClient extends runtime.Contract<QueryMsg> {
  /** Every query. */
  readonly query = {
${queries.map((query) => queryMethod(query, answerTo(query, api))).join("\n")}
  };

  /** The items of all pages of a query; a page is asked for when the one before it is used up. */
  readonly list = {
${lists.join("\n")}
  };
}

/** Reads ${api.contract_name} and sends it the messages of one account. */
export class SigningClient extends QueryClient {
  constructor(readonly sender: runtime.Sender, address: string) {
    super(sender.chain, address);
  }

  /** A message for \`Sender.send\`, which puts several into one transaction. */
  instruction(msg: ExecuteMsg, funds?: readonly runtime.Coin[]): runtime.ExecuteInstruction {
    return { contractAddress: this.address, msg, funds };
  }

  /** Every message, as a transaction of its own. */
  readonly execute = {
${variantsOf(api.execute).map(executeMethod).join("\n")}
  };
}
`;
}

/** The variants of a message, each with the schema of its `fields`; one that is a bare string has none. */
export function variantsOf(message) {
  return message.oneOf.flatMap(({ description, enum: names, properties }) => {
    if (names) return names.map((name) => ({ name, description }));
    const [[name, fields]] = Object.entries(properties);
    return { name, description, fields: fields.$ref ? message.definitions[referenced(fields)] : fields };
  });
}

function answerTo(query, api) {
  if (!api.responses[query.name]) throw new Error(`${api.contract_name} lists no answer to ${query.name}: call its variant as it is called on the wire`);
  return api.responses[query.name];
}

/** Every schema of a contract repeats the definitions that it needs: each is declared once. */
function declarations(api) {
  const messages = { InstantiateMsg: api.instantiate, ExecuteMsg: api.execute, QueryMsg: api.query, MigrateMsg: api.migrate };
  const answers = Object.values(api.responses);
  const named = [
    ...Object.entries(messages),
    ...answers.filter(hasName).map((answer) => [answer.title, answer]),
    ...[...Object.values(messages), ...answers].flatMap(({ definitions = {} }) => Object.entries(definitions)),
  ];
  const declared = new Map();
  for (const [name, schema] of named) {
    if (declared.has(name) && typeOf(declared.get(name)) !== typeOf(schema)) {
      throw new Error(`${api.contract_name} has two types called ${name}: rename one`);
    }
    declared.set(name, schema);
  }
  return [...declared].map(([name, schema]) => `${comment(schema)}export type ${pascalCase(name)} = ${typeOf(schema)};`).join("\n\n");
}

/** Structures and enumerations have; titles like `String` and `Nullable_Coin` are made up. */
const hasName = (answer) => Boolean(answer.properties ?? answer.oneOf);

function queryMethod(query, answer) {
  const type = hasName(answer) ? pascalCase(answer.title) : typeOf(answer);
  return `${head(query)}): Promise<${type}> => this.ask(${messageOf(query)}),`;
}

/** For queries that answer with one array and with where the next page starts. */
function listMethod(query, answer) {
  const { start_next_after: next, ...members } = answer.properties ?? {};
  const arrays = Object.entries(members).filter(([, member]) => member.type === "array");
  const cursor = ["start_after", "start_next_after"].find((name) => query.fields?.properties?.[name]);
  if (!next || !cursor || arrays.length !== 1) return undefined;
  const [[member, { items }]] = arrays;
  const page = `(${cursor}) => this.query.${camelCase(query.name)}({ ...fields, ${cursor} })`;
  return `${head(query)}): AsyncGenerator<${typeOf(items)}, void> => runtime.items("${member}", fields.${cursor}, ${page}),`;
}

function executeMethod(message) {
  return `${head(message)}, options: runtime.ExecuteOptions = {}): Promise<runtime.ExecuteResult> =>
    this.sender.send([this.instruction(${messageOf(message)}, options.funds)], options),`;
}

function head({ name, description, fields = { type: "object" } }) {
  const optional = fields.type === "object" && !fields.required?.length;
  return `${comment({ description })}${camelCase(name)}: (fields: ${typeOf(fields)}${optional ? " = {}" : ""}`;
}

const messageOf = ({ name, fields }) => (fields ? `{ ${name}: fields }` : `"${name}"`);
