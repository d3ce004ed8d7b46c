// What the generated clients stand on.
import { coins, type Coin, type StdFee } from "@cosmjs/amino";
import { CosmWasmClient, type ExecuteInstruction, type ExecuteResult, type SigningCosmWasmClient } from "@cosmjs/cosmwasm";
import type { OfflineSigner } from "@cosmjs/proto-signing";
import { connectComet } from "@cosmjs/tendermint-rpc";

import { SendingClient, type SenderOptions } from "./sending.js";

export type { Coin, ExecuteInstruction, ExecuteResult };

/** What queries need of a chain: every CosmWasm client of CosmJS has it. */
export type Querier = Pick<CosmWasmClient, "queryContractSmart">;

/** Connects to a chain's RPC, for reading. */
export function connect(rpc: string): Promise<CosmWasmClient> {
  return CosmWasmClient.connect(rpc);
}

/** Funds of so many millionths of a NYM. Throws unless the amount is whole, exact and not negative. */
export function unym(amount: bigint | number | string): Coin[] {
  return coins(typeof amount === "bigint" ? amount.toString() : amount, "unym");
}

/** What a transaction has besides its messages. */
export interface TransactionOptions {
  /** A fee, or the factor for the gas that a simulation uses; CosmJS's factor unless given. */
  fee?: StdFee | number;
  /** A note that everybody can read. */
  memo?: string;
}

/** What a transaction of one message has besides it. */
export interface ExecuteOptions extends TransactionOptions {
  /** Coins that go to the contract. */
  funds?: readonly Coin[];
}

/** An account that signs. Its clients of all contracts share one. */
export class Sender {
  #latest: Promise<unknown> = Promise.resolve();

  /** Prefer `connect`. With a client of your own, transactions have no timeout height, and a network error leaves the outcome open. */
  constructor(readonly chain: SigningCosmWasmClient, readonly address: string) {}

  /** Connects the first account of a wallet. It signs directly if the wallet can, and amino JSON otherwise. */
  static async connect(rpc: string, wallet: OfflineSigner, options: SenderOptions = {}): Promise<Sender> {
    const [account] = await wallet.getAccounts();
    if (!account) throw new Error("the wallet has no account: unlock it, or make one");
    return new Sender(new SendingClient(await connectComet(rpc), wallet, options), account.address);
  }

  /**
   * Sends messages in one transaction, so that all take effect or none, and waits for its block. Rejects with the contract's words
   * if it refuses one. After CosmJS's `TimeoutError` the transaction may still take effect: look for its `txId` before repeating it.
   * After any other error the messages have had no effect.
   */
  send(instructions: readonly ExecuteInstruction[], { fee, memo }: TransactionOptions = {}): Promise<ExecuteResult> {
    // One after the other: CosmJS gives transactions that it signs at once the same sequence number.
    const sent = this.#latest.then(() => this.chain.executeMultiple(this.address, instructions, fee ?? "auto", memo));
    this.#latest = sent.catch(() => undefined);
    return sent;
  }
}

/** A contract at its address. */
export class Contract<Query> {
  constructor(readonly chain: Querier, readonly address: string) {
    if (!address) throw new Error("the contract's address is missing: find it in the network's env file");
  }

  protected ask<Answer>(query: Query): Promise<Answer> {
    return this.chain.queryContractSmart(this.address, query);
  }
}

/** What all pages have in their array `member`. An empty page is not the end: contracts that filter answer with such. */
export async function* items<Member extends string, Cursor, Item>(
  member: Member,
  start: Cursor,
  ask: (after: Cursor) => Promise<Record<NoInfer<Member>, Item[]> & { start_next_after?: Cursor }>,
): AsyncGenerator<Item, void> {
  for (let after = start; ; ) {
    const page = await ask(after);
    const next = page.start_next_after;
    if (next != null && JSON.stringify(next) === JSON.stringify(after)) {
      throw new Error(`pagination does not advance past ${JSON.stringify(after)}: use another endpoint`);
    }
    yield* page[member];
    if (next == null) return;
    after = next;
  }
}
