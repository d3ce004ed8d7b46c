// CosmJS's signing client, changed so that it never reports a failure for a transaction that may take effect.
import type { StdFee } from "@cosmjs/amino";
import { SigningCosmWasmClient } from "@cosmjs/cosmwasm";
import { sha256 } from "@cosmjs/crypto";
import { fixUint8Array, toHex } from "@cosmjs/encoding";
import { decodeTxRaw, type EncodeObject, type OfflineSigner } from "@cosmjs/proto-signing";
import { BroadcastTxError, GasPrice, TimeoutError, calculateFee, fromTendermintEvent, type DeliverTxResponse } from "@cosmjs/stargate";
import type { CometClient } from "@cosmjs/tendermint-rpc";
import { TxMsgData } from "cosmjs-types/cosmos/base/abci/v1beta1/abci";
import { ConfigResponse } from "cosmjs-types/cosmos/base/node/v1beta1/query";
import { TxRaw, type Fee } from "cosmjs-types/cosmos/tx/v1beta1/tx";

/** A transaction is valid for this many blocks, and at most twice as many. */
const LIFETIME = 100;
const GAS_FACTOR = 1.4;
/** The fee follows from the node's simulation, so a false one costs at most 5 NYM at the usual price. As in nyxd-client. */
const MAX_GAS = 200_000_000;
/** The margin that must fit below that limit: a simulation leaves out the payment of the fee. */
const LEAST_GAS_FACTOR = 1.05;
const USUAL_PRICE = GasPrice.fromString("0.025unym");
/** How far the default price follows a node's minimum, in unym. */
const [MAX_GAS_PRICE, MAX_FEE] = [1, 5_000_000];
const POLLS_PER_BROADCAST = 10;
const INSUFFICIENT_FUNDS = 5;
const INSUFFICIENT_FEE = 13;
const EXPIRED = 30;
const WRONG_SEQUENCE = 32;
/**
 * SDK codes that reject the bytes themselves: encoding, signature, gas, memo and size. Any other rejection may answer a
 * proxy's second attempt, after the first was accepted. That includes an insufficient fee, because each node has its own minimum.
 */
const INVALID = [2, 4, 11, 12, 21];

/** How an account deals with its chain. */
export interface SenderOptions {
  /** Unless given, `0.025unym`, or the node's minimum up to 1 unym and a fee of 5 NYM. */
  gasPrice?: string;
  /** Milliseconds between two looks whether a transaction is in a block; 300 unless given. */
  pollIntervalMs?: number;
  /** Milliseconds after which the outcome is reported as unknown; 60,000 unless given. */
  timeoutMs?: number;
  /** Awaited before each transaction leaves, to store it. If it throws, nothing is sent. */
  onSigned?: (transaction: SignedTransaction) => unknown;
}

/** A transaction, and the blocks that can hold it. */
export interface SignedTransaction {
  readonly hash: string;
  readonly bytes: Uint8Array;
  readonly firstBlock: number;
  /** Its timeout height. */
  readonly lastBlock: number;
}

/** Every method of CosmJS that signs and waits for a block goes through `signAndBroadcast`. */
export class SendingClient extends SigningCosmWasmClient {
  readonly #options: SenderOptions;
  readonly #gasPrice: GasPrice;

  constructor(comet: CometClient, wallet: OfflineSigner, options: SenderOptions) {
    const gasPrice = GasPrice.fromString(options.gasPrice ?? USUAL_PRICE.toString());
    super(comet, wallet, { gasPrice, broadcastPollIntervalMs: options.pollIntervalMs ?? 300 });
    this.#options = options;
    this.#gasPrice = gasPrice;
  }

  override async signAndBroadcast(
    address: string, messages: readonly EncodeObject[], fee: StdFee | "auto" | number, memo = "", timeoutHeight?: bigint,
  ): Promise<DeliverTxResponse> {
    const height = await this.#committedHeight();
    // Timeout and gas vary because signatures do not: equal payments of two programs would otherwise be one transaction.
    const lastBlock = Number(timeoutHeight || height + Math.floor(LIFETIME * (1 + Math.random())));
    if (typeof fee !== "object") {
      const factor = (fee === "auto" ? GAS_FACTOR : fee) * (1 + Math.random() / 50);
      const gas = await this.#gasFor(address, messages, memo, factor);
      fee = calculateFee(gas, await this.#priceOf(gas));
    }
    const bytes = TxRaw.encode(await this.sign(address, messages, fee, memo, undefined, BigInt(lastBlock))).finish();
    // The wallet may have changed what it signed.
    const { body, authInfo: { fee: signedFee } } = decodeTxRaw(bytes);
    for (const { amount, denom } of signedFee?.amount ?? []) {
      const balance = await this.getBalance(signedFee?.granter || signedFee?.payer || address, denom);
      if (BigInt(balance.amount) < BigInt(amount)) throw rejection(INSUFFICIENT_FUNDS, `insufficient funds for the fee of ${amount}${denom}`);
    }
    // Signing can take minutes, so the prices are read again.
    if (signedFee) checkFee(signedFee, await this.#minimumPrices());
    const hash = toHex(sha256(bytes)).toUpperCase();
    const signed = { hash, bytes, firstBlock: height + 1, lastBlock: Number(body.timeoutHeight) || Infinity };
    await this.#options.onSigned?.(signed);
    return this.#deliver(signed);
  }

  /** As in CosmJS, apart from the limit on simulated gas. It does not follow the transaction. */
  override async signAndBroadcastSync(
    address: string, messages: readonly EncodeObject[], fee: StdFee | "auto" | number, memo = "", timeoutHeight?: bigint,
  ): Promise<string> {
    if (typeof fee !== "object") fee = calculateFee(await this.#gasFor(address, messages, memo, fee === "auto" ? GAS_FACTOR : fee), this.#gasPrice);
    return super.signAndBroadcastSync(address, messages, fee, memo, timeoutHeight);
  }

  async #gasFor(address: string, messages: readonly EncodeObject[], memo: string, factor: number): Promise<number> {
    const used = await this.simulate(address, messages, memo);
    if (used * LEAST_GAS_FACTOR <= MAX_GAS) return Math.min(Math.ceil(used * factor), MAX_GAS);
    throw new Error(`The node asks for ${used} gas, and the limit is ${MAX_GAS} with a margin: send fewer messages, use another node or give a fee.`);
  }

  async #priceOf(gas: number): Promise<GasPrice> {
    if (this.#options.gasPrice) return this.#gasPrice;
    const follows = (price: number) => price > this.#gasPrice.amount.toFloatApproximation() && price <= Math.min(MAX_GAS_PRICE, MAX_FEE / gas);
    return (await this.#minimumPrices()).find(({ amount, denom }) => denom === "unym" && follows(amount.toFloatApproximation())) ?? this.#gasPrice;
  }

  /** A node raises its minimum while blocks are full. Older nodes do not report it. */
  #minimumPrices(): Promise<GasPrice[]> {
    return this.forceGetQueryClient().queryAbci("/cosmos.base.node.v1beta1.Service/Config", new Uint8Array())
      .then(({ value }) => ConfigResponse.decode(value).minimumGasPrice.split(",").map((price) => GasPrice.fromString(price)))
      .catch(() => []);
  }

  /** The deadline also covers requests that are never answered. */
  async #deliver(signed: SignedTransaction): Promise<DeliverTxResponse> {
    const deadline = new AbortController();
    const timer = setTimeout(() => deadline.abort(), this.#options.timeoutMs ?? 60_000);
    const late = new Promise<void>((resolve) => deadline.signal.addEventListener("abort", () => resolve()));
    let reason = "";
    const onRejected = ({ log }: BroadcastTxError) => (reason = ` One node rejected it: ${log}`);
    const outcome = await Promise.race([this.#follow(signed, deadline.signal, onRejected), late]);
    clearTimeout(timer);
    if (outcome instanceof BroadcastTxError) throw outcome;
    if (outcome) return outcome;
    const advice = `It may have taken effect, and can until block ${signed.lastBlock}: look it up before sending it again.`;
    throw new TimeoutError(`The outcome of transaction ${signed.hash} is unknown. ${advice}${reason}`, signed.hash);
  }

  async #follow(signed: SignedTransaction, deadline: AbortSignal, onRejected: (error: BroadcastTxError) => void): Promise<Outcome> {
    const broadcast = () => this.broadcastTxSync(signed.bytes).catch((error: unknown) => error);
    const answer = await broadcast();
    if (answer instanceof BroadcastTxError && answer.codespace === "sdk" && INVALID.includes(answer.code)) return answer;
    if (answer instanceof BroadcastTxError) onRejected(answer);
    for (let poll = 1, height = signed.firstBlock; !deadline.aborted; poll++) {
      if (poll % POLLS_PER_BROADCAST === 0) await broadcast();
      await new Promise((resolve) => setTimeout(resolve, this.broadcastPollIntervalMs));
      const indexed = await this.getTx(signed.hash).catch(() => null);
      if (indexed?.hash === signed.hash) return { ...indexed, transactionHash: signed.hash };
      try {
        for (const tip = await this.#committedHeight(); height <= Math.min(tip, signed.lastBlock) && !deadline.aborted; height++) {
          const outcome = await this.#outcomeIn(height, signed);
          if (outcome) return outcome;
        }
      } catch {
        // The node is unreachable or behind. The next poll resumes at this block.
      }
      if (height > signed.lastBlock) return rejection(EXPIRED, "the transaction expired without effect");
    }
    return undefined;
  }

  async #outcomeIn(height: number, signed: SignedTransaction): Promise<Outcome> {
    const [{ header, txs }, slot] = [await this.getBlock(height), slotOf(signed.bytes)];
    if (header.height !== height) throw new Error("the node returned another block");
    for (const [txIndex, bytes] of txs.entries()) {
      if (slotOf(bytes) !== slot) continue;
      const { code, log, data, events, gasUsed, gasWanted } = (await this.forceGetCometClient().blockResults(height)).results[txIndex];
      if (toHex(bytes) === toHex(signed.bytes)) {
        const msgResponses = TxMsgData.decode(data ?? new Uint8Array()).msgResponses.map((one) => ({ ...one, value: fixUint8Array(one.value) }));
        const place = { transactionHash: signed.hash, height, txIndex };
        return { ...place, code, rawLog: log ?? "", events: events.map(fromTendermintEvent), msgResponses, gasUsed, gasWanted };
      }
      if (!code) return rejection(WRONG_SEQUENCE, "account sequence mismatch: another transaction came first, and this one had no effect");
    }
    return undefined;
  }

  async #committedHeight(): Promise<number> {
    return (await this.forceGetCometClient().abciInfo()).lastBlockHeight ?? 0;
  }
}

/** In a block, certain to have no effect, or not known. */
type Outcome = DeliverTxResponse | BroadcastTxError | undefined;

const rejection = (code: number, log: string) => new BroadcastTxError(code, "sdk", log);

/**
 * Throws the node's own error for a fee that covers none of its prices. Only before a broadcast is that certain to be final.
 * nyxd reports a raised price doubled (docs/protocol/transactions.md §6), so half of such a price may be enough.
 */
function checkFee({ amount: paid, gasLimit }: Fee, prices: GasPrice[]): void {
  const cost = ({ amount }: GasPrice, divisor = 1n) => {
    const unit = divisor * 10n ** BigInt(amount.fractionalDigits);
    return (BigInt(amount.atomics) * gasLimit + unit - 1n) / unit;
  };
  const covers = (price: GasPrice) => {
    const mayBeRaised = price.denom !== "unym" || price.amount.isGreaterThan(USUAL_PRICE.amount.plus(USUAL_PRICE.amount));
    return BigInt(paid.find(({ denom }) => denom === price.denom)?.amount ?? 0) >= cost(price, mayBeRaised ? 2n : 1n);
  };
  if (!prices.length || prices.some(covers)) return;
  const [got, required] = [paid.map(({ amount, denom }) => amount + denom), prices.map((price) => cost(price) + price.denom)];
  throw rejection(INSUFFICIENT_FEE, `insufficient fees; got: ${got.join()} required: ${required.join()}: insufficient fee`);
}

/** A transaction's public key and sequence. The chain executes only one with the same. */
function slotOf(bytes: Uint8Array): string | undefined {
  try {
    const [{ publicKey, sequence }] = decodeTxRaw(bytes).authInfo.signerInfos;
    return publicKey && `${toHex(publicKey.value)}/${sequence}`;
  } catch {
    // A proposer may put any bytes into a block.
    return undefined;
  }
}
