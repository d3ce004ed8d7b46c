rule_files:
  - nym-credential-proxy.rules.yml
tests:
  - name: a proxy that serves its orders is silent, and one that stops issuing is reported
    interval: 1m
    input_series:
      - { series: nym_credential_proxy_orders_pending, values: 3x90 }
      - { series: nym_credential_proxy_orders_issued, values: 0+1x40 40x50 }
      - { series: nym_credential_proxy_shortage, values: 0x40 1x50 }
      - { series: nym_credential_proxy_transfers_suspended, values: 0x40 1x50 }
      - { series: nym_credential_proxy_disk_low, values: 0x40 1x50 }
      - { series: nym_credential_proxy_task_stalled, values: 0x40 1x50 }
      - { series: 'up{job="nym-credential-proxy"}', values: 1x80 0x10 }
    promql_expr_test:
      - expr: ALERTS
        eval_time: 39m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 85m
        exp_samples:
          - { labels: '{alertname="CredentialProxyDown"}', value: 1 }
          - { labels: '{alertname="CredentialProxyCannotBuy"}', value: 1 }
          - { labels: '{alertname="CredentialProxyTransfersSuspended"}', value: 1 }
          - { labels: '{alertname="CredentialProxyDiskNearlyFull"}', value: 1 }
          - { labels: '{alertname="CredentialProxyTaskStalled"}', value: 1 }
          - { labels: '{alertname="CredentialProxyOrdersWait"}', value: 1 }
