groups:
  - name: nym-credential-proxy
    rules:
      - alert: CredentialProxyDown
        expr: up{job="nym-credential-proxy"} == 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: the credential proxy does not answer
          what_to_do: Read `journalctl -u nym-credential-proxy`, and check the token in prometheus.yml.
          runbook: "docs/troubleshooting.md#a-credential-proxy-does-not-sell"
      - alert: CredentialProxyCannotBuy
        expr: nym_credential_proxy_shortage == 1
        for: 5m
        labels: { severity: page }
        annotations:
          summary: the credential proxy cannot buy deposits
          what_to_do: Run the proxy's doctor. Its wallet is empty, its daily limit is reached, or the chain is unreachable.
          runbook: "docs/troubleshooting.md#a-credential-proxy-does-not-sell"
      - alert: CredentialProxyTransfersSuspended
        expr: nym_credential_proxy_transfers_suspended == 1
        for: 5m
        labels: { severity: page }
        annotations:
          summary: the credential proxy offers no credit for transfers
          what_to_do: Run the proxy's doctor. Its RPC endpoints fail, the quorum has no keys, or its folder belongs to another network.
          runbook: "docs/troubleshooting.md#a-credential-proxy-does-not-sell"
      - alert: CredentialProxyDiskNearlyFull
        expr: nym_credential_proxy_disk_low == 1
        for: 15m
        labels: { severity: page }
        annotations:
          summary: the credential proxy has less than 500 MB of free disk space
          what_to_do: Make room on the disk of its folder, because it cannot sell without writing.
          runbook: "docs/troubleshooting.md#a-credential-proxy-does-not-sell"
      - alert: CredentialProxyTaskStalled
        expr: nym_credential_proxy_task_stalled == 1
        for: 5m
        labels: { severity: page }
        annotations:
          summary: a task of the credential proxy has stopped making progress
          what_to_do: Its log names the task. Check that the disk works, and restart the proxy.
          runbook: "docs/troubleshooting.md#a-credential-proxy-does-not-sell"
      - alert: CredentialProxyOrdersWait
        expr: nym_credential_proxy_orders_pending > 0 and delta(nym_credential_proxy_orders_issued[15m]) <= 0
        for: 15m
        labels: { severity: notice }
        annotations:
          summary: orders wait, and none is signed
          what_to_do: Run the proxy's doctor, which says whether enough signers answer.
          runbook: "docs/troubleshooting.md#a-credential-proxy-does-not-sell"
