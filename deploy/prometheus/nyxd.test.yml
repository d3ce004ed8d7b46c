# `promtool test rules`: no alert comes in the ten healthy minutes, and each comes soon after its fault.
rule_files:
  - nyxd.rules.yml
evaluation_interval: 30s
tests:
  - interval: 30s
    input_series:
      - { series: 'up{job="nyxd", instance="dead"}', values: "1x19 0x40" }
      - { series: 'cometbft_p2p_peers{job="nyxd", instance="dead"}', values: "3x19 stale" }
      - { series: 'cometbft_consensus_height{job="nyxd", instance="dead"}', values: "0+6x19 stale" }
      - { series: 'up{job="nyxd", instance="halted"}', values: "1x60" }
      - { series: 'cometbft_consensus_height{job="nyxd", instance="halted"}', values: "0+6x19 120x40" }
      - { series: 'cometbft_p2p_peers{job="nyxd", instance="halted"}', values: "3x19 1x40" }
      - { series: 'up{job="nyxd", instance="jailed"}', values: "1x60" }
      - { series: 'cometbft_p2p_peers{job="nyxd", instance="jailed"}', values: "3x60" }
      - { series: 'cometbft_consensus_height{job="nyxd", instance="jailed"}', values: "0+6x60" }
      - { series: 'cometbft_consensus_validator_last_signed_height{job="nyxd", instance="jailed", validator_address="AB"}', values: "0+6x19 120x40" }
      - { series: 'cometbft_consensus_validator_missed_blocks{job="nyxd", instance="jailed", validator_address="AB"}', values: "0x9 1x9 1+6x10 61x29" }
      - { series: 'cometbft_consensus_validators_power{job="nyxd", instance="jailed"}', values: "40x60" }
      - { series: 'cometbft_consensus_missing_validators_power{job="nyxd", instance="jailed"}', values: "0x19 10x40" }
      - { series: 'node_filesystem_size_bytes{job="node-exporter", instance="full", fstype="ext4", mountpoint="/"}', values: "100x60" }
      - { series: 'node_filesystem_avail_bytes{job="node-exporter", instance="full", fstype="ext4", mountpoint="/"}', values: "11x19 9x40" }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 9m30s, exp_samples: [] }
    alert_rule_test:
      - eval_time: 11m
        alertname: NyxdDown
        exp_alerts:
          - exp_labels: { severity: page, job: nyxd, instance: dead }
            exp_annotations:
              summary: "nyxd dead does not answer"
              what_to_do: "journalctl -u nyxd says why; never start a second validator with the same key"
              runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
      - eval_time: 13m
        alertname: ChainHalted
        exp_alerts:
          - exp_labels: { severity: page, job: nyxd, instance: halted }
            exp_annotations:
              summary: "no new block on halted"
              what_to_do: "if other nodes advance, this one is cut off or still syncing; otherwise over two thirds of the voting power have to run"
              runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
      - eval_time: 12m
        alertname: ValidatorsMissing
        exp_alerts:
          - exp_labels: { severity: page, job: nyxd, instance: jailed }
            exp_annotations:
              summary: "a fifth of the voting power does not sign"
              what_to_do: "at a third the chain halts"
              runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
      - eval_time: 12m
        alertname: ValidatorMissesBlocks
        exp_alerts:
          - exp_labels: { severity: page, job: nyxd, instance: jailed, validator_address: AB }
            exp_annotations:
              summary: "validator jailed misses blocks"
              what_to_do: "check its clock, peers, load and signer before it is jailed"
              runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
      - { eval_time: 20m, alertname: ValidatorMissesBlocks, exp_alerts: [] }
      - eval_time: 20m
        alertname: ValidatorNotSigning
        exp_alerts:
          - exp_labels: { severity: page, job: nyxd, instance: jailed, validator_address: AB }
            exp_annotations:
              summary: "validator jailed has signed none of the last 120 blocks"
              what_to_do: "if it is jailed, remove the cause and unjail it (docs/validator.md)"
              runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
      - { eval_time: 19m, alertname: FewPeers, exp_alerts: [] }
      - eval_time: 20m
        alertname: FewPeers
        exp_alerts:
          - exp_labels: { severity: notice, job: nyxd, instance: halted }
            exp_annotations:
              summary: "nyxd halted has fewer than two peers"
              what_to_do: "check p2p.persistent_peers, and that port 26656 is open"
              runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
      - eval_time: 25m
        alertname: DiskFillingUp
        exp_alerts:
          - exp_labels: { severity: page, job: node-exporter, instance: full, fstype: ext4, mountpoint: / }
            exp_annotations:
              summary: "less than a tenth of / is free on full"
              what_to_do: "prune or enlarge the disk: nyxd stops when it cannot write"
              runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
  # A jailed validator is restarted after ten minutes, and a sentry never finds a peer. Both then lack a series.
  - interval: 30s
    input_series:
      - { series: 'up{job="nyxd", instance="restarted", role="validator"}', values: "1x60" }
      - { series: 'cometbft_p2p_peers{job="nyxd", instance="restarted", role="validator"}', values: "2x60" }
      - { series: 'cometbft_consensus_validator_last_signed_height{job="nyxd", instance="restarted", role="validator"}', values: "120x19 stale" }
      - { series: 'up{job="nyxd", instance="sentry"}', values: "1x60" }
    alert_rule_test:
      - { eval_time: 14m, alertname: ValidatorNeverSigned, exp_alerts: [] }
      - eval_time: 16m
        alertname: ValidatorNeverSigned
        exp_alerts:
          - exp_labels: { severity: page, job: nyxd, instance: restarted, role: validator }
            exp_annotations:
              summary: "validator restarted has signed no block since it started"
              what_to_do: "check whether it is jailed, still syncs or has another key; if it is no validator, remove its label `role` in prometheus.yml"
              runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
      - eval_time: 11m
        alertname: FewPeers
        exp_alerts:
          - exp_labels: { severity: notice, job: nyxd, instance: sentry }
            exp_annotations:
              summary: "nyxd sentry has fewer than two peers"
              what_to_do: "check p2p.persistent_peers, and that port 26656 is open"
              runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
  # A clock loses its source, and from the tenth minute on two seconds a minute. Another node is catching up.
  - interval: 30s
    input_series:
      - { series: 'nyxd_block_time_ahead_seconds{job="nyxd", instance="slow"}', values: "-6x19 -6+1x80" }
      - { series: 'nyxd_block_time_ahead_seconds{job="nyxd", instance="syncing"}', values: "-90000+900x99" }
      - { series: 'node_timex_sync_status{job="node-exporter", instance="slow"}', values: "1x19 0x80" }
    alert_rule_test:
      - { eval_time: 15m, alertname: ClockBehind, exp_alerts: [] }
      - eval_time: 17m
        alertname: ClockBehind
        exp_alerts:
          - exp_labels: { severity: page, job: nyxd, instance: slow }
            exp_annotations:
              summary: "the clock of slow is behind the validators'"
              what_to_do: "synchronise it: at 60 s nyxd stops following the chain until it is restarted"
              runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
      - eval_time: 26m
        alertname: ClockNotSynchronised
        exp_alerts:
          - exp_labels: { severity: notice, job: node-exporter, instance: slow }
            exp_annotations:
              summary: "nothing synchronises the clock of slow"
              what_to_do: "start systemd-timesyncd or chrony"
              runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
