"""What a user of cosmpy writes; all gas is estimated."""

import json
import sys

from cosmpy.aerial.client import LedgerClient, NetworkConfig
from cosmpy.aerial.contract import LedgerContract
from cosmpy.aerial.wallet import LocalWallet

url, chain_id, words, wasm, stranger = sys.argv[1:]
client = LedgerClient(
    NetworkConfig(chain_id=chain_id, url=url, fee_minimum_gas_price=0.025, fee_denomination="unym", staking_denomination="unyx")
)
wallet = LocalWallet.from_mnemonic(words, prefix="n")
client.send_tokens(stranger, 7, "unym", wallet).wait_to_complete()

group = LedgerContract(wasm, client)
group.deploy({"admin": str(wallet.address()), "members": []}, wallet)
group.execute({"update_members": {"add": [{"addr": stranger, "weight": 5}], "remove": []}}, wallet).wait_to_complete()

balance = client.query_bank_balance(stranger, "unym")
print(json.dumps({"balance": balance, "group": group.query({"total_weight": {}}), "height": client.query_height()}))
