// A page made with Cosmos Kit. In place of an extension its wallet keeps a key in memory.
import { Secp256k1HdWallet } from "@cosmjs/amino";
import { DirectSecp256k1HdWallet, coins } from "@cosmjs/proto-signing";
import { ChainWalletBase, Logger, MainWalletBase, WalletManager } from "@cosmos-kit/core";

window.pay = async ({ banner: { rpc, rest, chain_id, mnemonic, prefix, gas_price }, mode, to }) => {
  const signer = await (mode === "amino" ? Secp256k1HdWallet : DirectSecp256k1HdWallet).fromMnemonic(mnemonic, { prefix });
  const [{ address }] = await signer.getAccounts();
  class InMemory extends MainWalletBase {
    async initClient() {
      this.initClientDone({ getSimpleAccount: async (chainId) => ({ namespace: "cosmos", chainId, address }), getOfflineSigner: () => signer });
    }
  }
  const main = new InMemory({ name: "memory", prettyName: "In memory", mode: "extension", mobileDisabled: false }, ChainWalletBase);
  const chain = { chain_name: "nyxlet", chain_id, bech32_prefix: prefix, apis: { rpc: [{ address: rpc }], rest: [{ address: rest }] } };
  const signing = { preferredSignType: () => mode, signingStargate: () => ({ gasPrice: gas_price, broadcastPollIntervalMs: 100 }) };
  const assets = [{ chain_name: "nyxlet", assets: [] }];
  const manager = new WalletManager([chain], [main], new Logger("ERROR"), true, false, [], assets, undefined, undefined, signing);
  await main.initClient();

  const wallet = manager.getChainWallet("nyxlet", "memory");
  await wallet.connect();
  const messages = [{ typeUrl: "/cosmos.bank.v1beta1.MsgSend", value: { fromAddress: wallet.address, toAddress: to, amount: coins(7, "unym") } }];
  const { transactionHash } = await wallet.signAndBroadcast(messages, await wallet.estimateFee(messages, "stargate", "", 2));
  return (await fetch(`${await wallet.getRestEndpoint()}/cosmos/tx/v1beta1/txs/${transactionHash}`)).json();
};
