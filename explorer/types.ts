// The types that comments in `web/` name. Those of the contracts come from their schemas, by `scripts/typescript`.
import type * as schema from "../schema/typescript/dist/index.js";

declare global {
  type Coin = schema.Mixnet.Coin;
  type NodeDetails = schema.Mixnet.NymNodeDetails;
  type Role = schema.Mixnet.Role;
  type MixnetMessage = schema.Mixnet.ExecuteMsg;
  type DealerProgress = schema.Dkg.DealerProgress;
  type NameDetails = schema.Names.NameDetails;

  interface Clients {
    mixnet: schema.Mixnet.QueryClient;
    vesting: schema.Vesting.QueryClient;
    dkg: schema.Dkg.QueryClient;
    ecash: schema.Ecash.QueryClient;
    multisig: schema.Multisig.QueryClient;
    names: schema.Names.QueryClient;
    services: schema.Services.QueryClient;
  }
  /** A client's lists, each as one array. */
  type Lists<List> = {
    [Name in keyof List]: List[Name] extends (...fields: infer Fields) => AsyncGenerator<infer Item> ? (...fields: Fields) => Promise<Item[]> : never;
  };

  type Reading = import("./web/read/reading.js").Reading;
  type Queued = import("./web/read/mixnet.js").Queued;
  type Message = import("./web/read/protobuf.js").Message;
  type Transaction = ReturnType<typeof import("./web/read/transactions.js").transaction>;
  type ChainEvent = { type: string; attributes: { key: string; value: string }[] };
  type Outcome = { code: number; log: string; gas_used: string; events: ChainEvent[] | null };
  type Fields = { [number: number]: string | number | bigint | Uint8Array | Fields | Fields[] | undefined };

  /** What may stand in an element. All but nodes become text. */
  type Content = Node | string | number | false | null | undefined | Content[];
  type Tone = "good" | "warn" | "bad" | "info" | "accent" | "quiet";
  /** `name` follows the title in the heading. */
  type Page = { title: string; name?: Content; lead?: Content; parts: Content[] };
  /** A `wide` column is left out on a phone, and a `spare` one on all but the widest screens. The `lead` column is the heading of a card. */
  type Column<Row> = { head: string; cell: (row: Row) => Content; by?: (row: Row) => number | string; figure?: boolean; wide?: boolean; spare?: boolean; lead?: boolean };
  /** What a reader has done to a table; it outlasts the table's rows. */
  type TableState = { head?: string; descending?: boolean; shown?: number; changed?: () => void };

  /** A row of `/v1/nym-nodes/table`, as far as it is used. */
  type TableRow = NodeDetails & Partial<Record<"saturation" | "score" | "expected_yield" | "yield_if_active", string | null>>
    & { role?: Role | null; cost_rise?: { queued: NodeDetails["rewarding_details"]["cost_params"] } | null };

  // Scores are in hundredths (docs/protocol/scores.md).
  type Configuration = { score: number; behind: number | null; no_terms?: boolean; other_binary?: boolean };
  type Score = { score: number | null; delivery: number | null; configuration: Configuration | null };
  type Measurement = { fault?: string; direct?: number[]; via?: number; traffic?: { own: number[]; peers: number[] }; stress?: number; clock?: number };
  type Explanation = Score & {
    epoch: number;
    listed: number;
    history: Record<string, number>;
    monitors: { monitor: string; mean: number | null; observations: { epoch: number; value: number | null; measurement: Measurement }[] }[];
  };

  // The answer of `/v1/nym-nodes/hops`. Amounts are whole NYM. A hop without `stake` is chosen evenly, and a `floor` of 0 is not set.
  type StakeGroup = { name: string | null; node_id?: number | null; stake: number };
  type Hop = Record<"operators" | "subnets" | "countries", StakeGroup[]> & { hop: string; stake: number | null; floor: number; nodes: { node_id: number; stake: number }[] };
  type Hops = { epoch: number; hops: Hop[]; price: Record<"routes" | "tunnels" | "routes_with_signers" | "tunnels_with_signers", number | null> };

  // The answers of `/v1/history` (common/history/src/types.rs), as far as they are used. Times are in seconds.
  type Coverage = { denom: string; first_height: number; first_time: number; height: number; time: number; checked_height: number | null; differences: number; gaps: { from_time: number; to_time: number }[] };
  type Holdings = Record<"balance" | "vesting" | "staked" | "rewards", string>;
  type Movement = Record<"kind" | "description" | "amount" | "fee" | "reward", string> & Record<"counterparty" | "transaction" | "memo", string | null>
    & { time: number; node_id: number | null; change: Holdings };
  type Statement = { since: string; until: string; zone?: string; opening: Holdings; closing: Holdings; rows: Movement[]; coverage: Coverage };
  type DayFigures = Record<"date" | "pledged" | "delegated" | "operator_reward" | "delegator_reward", string> & { partial?: boolean; delegations: number };
  type NodeDay = DayFigures & { growth: number | null; roles: Record<string, number>; tickets?: number | null; ticket_income?: string | null };
  type NetworkDay = DayFigures & Record<"nodes" | "ticketbooks" | "tickets", number>;
  /** `days` are those on which `yearly` rests. `roleShare` includes standby, and `activeShare` does not. */
  type Realised = Partial<Record<"yearly" | "days" | "roleShare" | "activeShare" | "costChanges" | "costRises", number>>;
  type RealisedYields = { until: string; costsSince?: number; nodes: Map<number, Map<number, Realised>> };
  type Day<Row> = { date: string; row?: Row };

  /** What is signed, as amino JSON (docs/protocol/faces.md §7.1). */
  type SignDoc = { account_number: string; chain_id: string; fee: { amount: Coin[]; gas: string }; memo: string; msgs: unknown[]; sequence: string; timeout_height: string };
  type Signer = { address: string; publicKey: Uint8Array; sign(document: SignDoc): Promise<{ signed: SignDoc; signature: Uint8Array }> };
  interface Window {
    keplr?: {
      experimentalSuggestChain(chain: unknown): Promise<void>;
      enable(chainId: string): Promise<void>;
      getKey(chainId: string): Promise<{ bech32Address: string; pubKey: Uint8Array }>;
      signAmino(chainId: string, signer: string, document: SignDoc, options: { preferNoSetFee: boolean }): Promise<{ signed: SignDoc; signature: { signature: string } }>;
    };
  }
}
