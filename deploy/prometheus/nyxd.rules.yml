# Alerts for the operator of a validator or an RPC node. Checked with `promtool check rules`; the job names are those of
# prometheus.yml.
groups:
  - name: nyxd
    rules:
      - alert: NyxdDown
        expr: up{job="nyxd"} == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "nyxd {{ $labels.instance }} does not answer"
          what_to_do: "journalctl -u nyxd says why; never start a second validator with the same key"
          runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
      - alert: ChainHalted
        expr: changes(cometbft_consensus_height{job="nyxd"}[90s]) == 0 and on (instance) up{job="nyxd"} == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "no new block on {{ $labels.instance }}"
          what_to_do: "if other nodes advance, this one is cut off or still syncing; otherwise over two thirds of the voting power have to run"
          runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
      - alert: ValidatorsMissing
        expr: cometbft_consensus_missing_validators_power{job="nyxd"} / cometbft_consensus_validators_power{job="nyxd"} > 0.2
        for: 90s
        labels: { severity: page }
        annotations:
          summary: "a fifth of the voting power does not sign"
          what_to_do: "at a third the chain halts"
          runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
      - alert: ValidatorMissesBlocks
        expr: delta(cometbft_consensus_validator_missed_blocks{job="nyxd"}[2m]) > 5
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "validator {{ $labels.instance }} misses blocks"
          what_to_do: "check its clock, peers, load and signer before it is jailed"
          runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
      - alert: ValidatorNotSigning
        # A jailed validator has left the set, so it misses no blocks.
        expr: cometbft_consensus_height{job="nyxd"} - on (instance) group_right cometbft_consensus_validator_last_signed_height{job="nyxd"} > 20
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "validator {{ $labels.instance }} has signed none of the last {{ $value }} blocks"
          what_to_do: "if it is jailed, remove the cause and unjail it (docs/validator.md)"
          runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
      - alert: ValidatorNeverSigned
        # The series appears with the process's first signature, so a restart ends ValidatorNotSigning.
        expr: up{job="nyxd", role="validator"} == 1 unless on (instance) cometbft_consensus_validator_last_signed_height{job="nyxd"}
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "validator {{ $labels.instance }} has signed no block since it started"
          what_to_do: "check whether it is jailed, still syncs or has another key; if it is no validator, remove its label `role` in prometheus.yml"
          runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
      - alert: ClockBehind
        expr: nyxd_block_time_ahead_seconds{job="nyxd"} > 5
        for: 30s
        labels: { severity: page }
        annotations:
          summary: "the clock of {{ $labels.instance }} is behind the validators'"
          what_to_do: "synchronise it: at 60 s nyxd stops following the chain until it is restarted"
          runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
      - alert: ClockNotSynchronised
        expr: node_timex_sync_status{job="node-exporter"} == 0
        for: 15m
        labels: { severity: notice }
        annotations:
          summary: "nothing synchronises the clock of {{ $labels.instance }}"
          what_to_do: "start systemd-timesyncd or chrony"
          runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
      - alert: FewPeers
        # The series appears with the first peer.
        expr: (cometbft_p2p_peers{job="nyxd"} or on (instance) 0 * (up{job="nyxd"} == 1)) < 2
        for: 10m
        labels: { severity: notice }
        annotations:
          summary: "nyxd {{ $labels.instance }} has fewer than two peers"
          what_to_do: "check p2p.persistent_peers, and that port 26656 is open"
          runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
      - alert: DiskFillingUp
        # nyxd exports nothing about its disk.
        expr: node_filesystem_avail_bytes{job="node-exporter", fstype=~"ext4|xfs|btrfs|zfs", mountpoint!~"/boot.*"} < 0.1 * node_filesystem_size_bytes
        for: 15m
        labels: { severity: page }
        annotations:
          summary: "less than a tenth of {{ $labels.mountpoint }} is free on {{ $labels.instance }}"
          what_to_do: "prune or enlarge the disk: nyxd stops when it cannot write"
          runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
