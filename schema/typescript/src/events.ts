// Typed events about stake, rewards, epochs and tickets.
import type { Event } from "@cosmjs/stargate";

import { eventFields, type Field } from "./event-fields.js";

/** The addresses of the contracts whose events are read. */
export type EventContracts = { [Name in keyof Tables]?: string };

/** An event's name on the chain, without the prefix `wasm-`. Later releases may add names. */
export type EventType = keyof Table;

/** An event, discriminated by `type`. Its node is always `node_id`, and its owner, delegator or payee is `account`. */
export type ContractEvent<Type extends EventType = EventType> = { [T in Type]: Flat<{ type: T } & Values<Table[T]>> }[Type];

/** Selects the events of one type whose text and number fields have the given values. */
export type EventFilter<Type extends EventType> = { type: Type } & NoInfer<{
  [Name in keyof Table[Type]]?: Extract<ValueOf<Table[Type][Name]>, string | number>;
}>;

/** Reads the events of a network's contracts. Any other contract can emit the same names, and is ignored. */
export class ContractEvents {
  constructor(readonly contracts: EventContracts) {
    const addresses = Object.values(contracts);
    if (!addresses.length || !addresses.every(Boolean)) throw new Error("a contract's address is missing: find it in the network's env file");
  }

  /** Returns the known events of a transaction, in order. Throws if one of them has a missing or malformed attribute. */
  parse<Type extends EventType = EventType>(events: readonly Event[], filter?: EventFilter<Type>): ContractEvent<Type>[] {
    const wanted = filter ? this.#select(filter).wanted : [];
    return events.flatMap((event) => {
      const known = knownEvents.get(event.type);
      if (!known || (filter && filter.type !== known.type)) return [];
      const emitter = attribute(event, "_contract_address");
      if (!emitter || emitter !== this.contracts[known.contract]) return [];
      const values = readFields(event, known.fields);
      return wanted.every(([name, value]) => String(values[name]) === String(value)) ? [{ type: known.type, ...values }] : [];
    }) as ContractEvent<Type>[];
  }

  /** Builds a query for CosmJS's `searchTx`, `txSearch` and `subscribeTx`. These return whole transactions: give `parse` the same filter. */
  query<Type extends EventType>(filter: EventFilter<Type>): string {
    const { address, fields, wanted } = this.#select(filter);
    const condition = (key: string, value: unknown) => {
      // CometBFT's query language has no escapes.
      if (/['"]/.test(String(value))) throw new RangeError(`a query cannot contain quotes: remove them from ${key}`);
      return `wasm-${filter.type}.${key}='${value}'`;
    };
    const conditions = wanted.map(([name, value]) => condition(fields[name].attributes?.[0] ?? name, value));
    return [condition("_contract_address", address), ...conditions].join(" AND ");
  }

  #select({ type, ...values }: { type: string }) {
    const known = knownEvents.get(`wasm-${type}`);
    if (!known) throw new RangeError(`unknown event ${type}: use a name of EventType, without "wasm-"`);
    const address = this.contracts[known.contract];
    if (!address) throw new RangeError(`${type} is an event of the ${known.contract} contract: give ContractEvents its address`);
    const wanted = Object.entries(values).filter(([, value]) => value !== undefined);
    const wrong = wanted.find(([name, value]) => !Object.hasOwn(known.fields, name) || typeof value === "object");
    if (wrong) throw new RangeError(`${type} cannot be filtered by ${wrong[0]}: use one of its text or number fields`);
    return { address, fields: known.fields, wanted };
  }
}

type Tables = typeof eventFields;
type Table = Tables["mixnet"] & Tables["vesting"] & Tables["ecash"];
type Flat<T> = { [Name in keyof T]: T[Name] };
type ValueOf<F> = F extends Field<infer Value> ? Value : never;
type Values<Fields> = { [Name in keyof Fields as Fields[Name] extends { optional: true } ? never : Name]: ValueOf<Fields[Name]> } & {
  [Name in keyof Fields as Fields[Name] extends { optional: true } ? Name : never]?: ValueOf<Fields[Name]>;
};

const knownEvents = new Map(
  (Object.keys(eventFields) as (keyof Tables)[]).flatMap((contract) =>
    Object.entries<Record<string, Field>>(eventFields[contract]).map(([type, fields]) => [`wasm-${type}`, { type, contract, fields }]),
  ),
);

function attribute(event: Event, name: string): string | undefined {
  return event.attributes.find(({ key }) => key === name)?.value;
}

function readFields(event: Event, fields: Record<string, Field>): Record<string, unknown> {
  const values: Record<string, unknown> = {};
  for (const [name, { read, attributes = [name], optional }] of Object.entries(fields)) {
    const text = attributes.map((key) => attribute(event, key)).find((value) => value !== undefined);
    if (text === undefined && optional) continue;
    values[name] = text === undefined ? undefined : read(text);
    if (values[name] === undefined) throw new Error(`${event.type} has no valid ${attributes[0]}: check the contract's address and version`);
  }
  return values;
}
