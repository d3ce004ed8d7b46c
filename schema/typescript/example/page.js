import { DirectSecp256k1HdWallet, Mixnet, Secp256k1HdWallet, Sender, TimeoutError, connect, unym } from "../dist/browser.js";

const { network, delegation } = document.forms;

onSubmit(network, async ({ rpc, contract }) => {
  const mixnet = new Mixnet.QueryClient(await connect(rpc), contract);
  const table = document.querySelector("tbody");
  table.replaceChildren();
  delegation.node.replaceChildren();
  for await (const { bond_information: bond, rewarding_details: stake } of mixnet.list.getNymNodesDetailedPaged()) {
    const nym = Math.floor((Number(stake.operator) + Number(stake.delegates)) / 1e6).toLocaleString();
    const row = table.insertRow();
    // As text: a host is whatever its operator has written.
    for (const text of [bond.node_id, bond.node.host, bond.node.identity_key, nym]) row.insertCell().textContent = text;
    delegation.node.add(new Option(bond.node_id));
  }
  return `${table.rows.length} nodes are bonded.`;
});

onSubmit(delegation, async ({ mnemonic, signing, node, amount }) => {
  const Wallet = signing === "amino" ? Secp256k1HdWallet : DirectSecp256k1HdWallet;
  const sender = await Sender.connect(network.rpc.value, await Wallet.fromMnemonic(mnemonic.trim(), { prefix: "n" }));
  const mixnet = new Mixnet.SigningClient(sender, network.contract.value);
  const sent = await mixnet.execute.delegate({ node_id: Number(node) }, { funds: unym(BigInt(amount) * 1_000_000n) });
  return `${amount} NYM are delegated to node ${node} at the end of the epoch. Transaction ${sent.transactionHash}`;
});

/** Runs `action` with the form's values, and shows what it says or why it has failed. */
function onSubmit(form, action) {
  const [status, button] = [document.querySelector("[role=status]"), form.querySelector("button")];
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    button.disabled = true;
    status.textContent = "Waiting for the chain…";
    try {
      status.textContent = await action(Object.fromEntries(new FormData(form)));
      button.disabled = false;
    } catch (error) {
      // While the outcome is unknown, a second click could pay twice.
      button.disabled = error instanceof TimeoutError;
      status.textContent = button.disabled ? error.message : `Failed: ${error.message}`;
    }
  });
}
