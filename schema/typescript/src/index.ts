export * from "./generated/index.js";
export { ContractEvents } from "./events.js";
export type { ContractEvent, EventContracts, EventFilter, EventType } from "./events.js";
export { HistoryClient, HistoryError } from "./history.js";
export type { HistoryErrorKind, HistoryOptions, HistoryRange, HistoryRows } from "./history.js";
export type * from "./history-types.js";
export { claimDelegatorRewards, claimableRewards } from "./rewards.js";
export type { ClaimOptions, ClaimResult, DelegatorReward } from "./rewards.js";
export { Sender, connect, unym } from "./runtime.js";
export type { Coin, ExecuteOptions, Querier, TransactionOptions } from "./runtime.js";
export type { SenderOptions, SignedTransaction } from "./sending.js";
export { TimeoutError } from "@cosmjs/stargate";
export { connectComet } from "@cosmjs/tendermint-rpc";

// Keys in memory, for amino and direct signing: a page without a bundler has no other way to CosmJS.
export { Secp256k1HdWallet } from "@cosmjs/amino";
export { DirectSecp256k1HdWallet } from "@cosmjs/proto-signing";
