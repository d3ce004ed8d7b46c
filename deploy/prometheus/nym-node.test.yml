# `promtool test rules`: each alert that pages comes when it should, and not before.
rule_files:
  - nym-node.rules.yml
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: 'up{job="nym-node", instance="dead"}'
        values: "1x5 0x60"
      - series: 'nym_node_network_listed{instance="lost"}'
        values: "1x10 0x60"
      - series: 'nym_node_mixnet_ingress_forward_packets_received{instance="closed"}'
        values: "0+100x10 1000x60"
      - series: 'nym_node_mixnet_ingress_final_hop_packets_received{instance="closed"}'
        values: "0x70"
      - series: 'nym_node_network_role{instance="closed", role="layer 2"}'
        values: "1x70"
      - series: 'nym_node_mixnet_ingress_forward_packets_received{instance="idle"}'
        values: "0x70"
      - series: 'nym_node_mixnet_ingress_final_hop_packets_received{instance="idle"}'
        values: "0x70"
      - series: 'nym_node_network_role{instance="idle", role="standby"}'
        values: "1x70"
    alert_rule_test:
      - eval_time: 6m
        alertname: NodeDown
        exp_alerts: []
      - eval_time: 9m
        alertname: NodeDown
        exp_alerts:
          - exp_labels: { severity: page, job: nym-node, instance: dead }
            exp_annotations:
              summary: "node dead does not answer"
              what_to_do: "journalctl -u nym-node says why; a node that delivers nothing loses its role and its delegators"
              runbook: "docs/troubleshooting.md#a-node-is-down-or-gets-no-traffic"
      - eval_time: 20m
        alertname: NodeNotListed
        exp_alerts: []
      - eval_time: 30m
        alertname: NodeNotListed
        exp_alerts:
          - exp_labels: { severity: page, instance: lost }
            exp_annotations:
              summary: "nobody finds node lost"
              what_to_do: "nym-node doctor names the cause: bond, address, port or clock"
              runbook: "docs/troubleshooting.md#a-node-is-down-or-gets-no-traffic"
      - eval_time: 30m
        alertname: NodeWithoutPackets
        exp_alerts: []
      - eval_time: 60m
        alertname: NodeWithoutPackets
        exp_alerts:
          - exp_labels: { severity: page, instance: closed }
            exp_annotations:
              summary: "node closed has a role, and no packet has come in half an hour"
              what_to_do: "see whether a firewall closes its port for packets (1789)"
              runbook: "docs/troubleshooting.md#a-node-is-down-or-gets-no-traffic"
  - interval: 1m
    input_series:
      - series: 'nym_node_payouts_delayed{instance="unpaid"}'
        values: "0x10 1x60"
      - series: 'nym_node_payouts_delayed{instance="healthy"}'
        values: "0x10 1x5 0x55"
      - series: 'nym_node_tickets_waiting{instance="unpaid"}'
        values: "5x70"
      - series: 'nym_node_tickets_waiting{instance="healthy"}'
        values: "5x70"
      - series: 'nym_node_tickets_oldest_waiting_days{instance="unpaid"}'
        values: "2x10 3x60"
      - series: 'nym_node_tickets_oldest_waiting_days{instance="healthy"}'
        values: "2x70"
      - series: 'nym_node_tickets_lost{instance="unpaid", reason="expired"}'
        values: "0x10 4x60"
      - series: 'nym_node_tickets_lost{instance="healthy", reason="double_spent"}'
        values: "0+1x70"
      - series: 'nym_node_tickets_lost{instance="restored", reason="expired"}'
        values: "4x5 2x65"
      - series: 'nym_node_tickets_waiting{instance="mixnode"}'
        values: "0x70"
    alert_rule_test:
      - eval_time: 30m
        alertname: PayoutsDelayed
        exp_alerts: []
      - eval_time: 45m
        alertname: PayoutsDelayed
        exp_alerts:
          - exp_labels: { severity: notice, instance: unpaid }
            exp_annotations:
              summary: "the ticket payouts of gateway unpaid are delayed"
              what_to_do: "nym-node earnings names the cause"
              runbook: "docs/troubleshooting.md#tickets-are-not-paid"
      - eval_time: 30m
        alertname: TicketsUnpaid
        exp_alerts: []
      - eval_time: 45m
        alertname: TicketsUnpaid
        exp_alerts:
          - exp_labels: { severity: page, instance: unpaid }
            exp_annotations:
              summary: "gateway unpaid has tickets that have been unpaid for three days"
              what_to_do: "nym-node earnings names the cause; tickets are lost after 14 days"
              runbook: "docs/troubleshooting.md#tickets-are-not-paid"
      - eval_time: 9m
        alertname: TicketsLost
        exp_alerts: []
      - eval_time: 12m
        alertname: TicketsLost
        exp_alerts:
          - exp_labels: { severity: page, instance: unpaid }
            exp_annotations:
              summary: "gateway unpaid has served tickets that will never be paid"
              what_to_do: "nym-node earnings shows how many and why"
              runbook: "docs/troubleshooting.md#tickets-are-not-paid"
  - interval: 1m
    input_series:
      - { series: 'nym_node_replay_filters_full{instance="flooded"}', values: "0 0 1" }
    alert_rule_test:
      - { eval_time: 1m, alertname: NodeReplayFilterFull, exp_alerts: [] }
      - eval_time: 2m
        alertname: NodeReplayFilterFull
        exp_alerts:
          - exp_labels: { severity: page, instance: flooded }
            exp_annotations:
              summary: "node flooded has a full replay filter, and drops a growing share of new packets"
              what_to_do: "limit the address that floods the mix port; the filter is replaced at the next key rotation"
              runbook: "docs/troubleshooting.md#a-node-drops-packets-or-clients"
  # A healthy node's view is up to ten minutes old.
  - interval: 1m
    input_series:
      - { series: 'nym_node_topology_age_seconds{instance="cut"}', values: "0+60x70" }
      - { series: 'nym_node_topology_age_seconds{instance="healthy"}', values: "600x70" }
    alert_rule_test:
      - { eval_time: 65m, alertname: NodeTopologyStale, exp_alerts: [] }
      - eval_time: 66m
        alertname: NodeTopologyStale
        exp_alerts:
          - exp_labels: { severity: page, instance: cut }
            exp_annotations:
              summary: "the chain has not confirmed the topology of node cut for an hour"
              what_to_do: "nym-node doctor checks its chain endpoints; until they answer it uses the last verified list of nodes"
              runbook: "docs/troubleshooting.md#an-rpc-node-fails-or-lies"
  - interval: 1m
    input_series:
      - { series: 'nym_node_impaired{instance="copy", cause="second_copy"}', values: 0x30 1x220 }
      - { series: 'nym_node_impaired{instance="copy", cause="disk"}', values: 0x250 }
      - { series: 'nym_node_impaired{instance="full", cause="disk_low"}', values: 0x30 1x220 }
      - { series: 'nym_node_network_score{instance="poor"}', values: 1x30 0.14x220 }
      - { series: 'nym_node_network_score{instance="good"}', values: 0.98x250 }
      - { series: 'nym_node_score_factor{instance="poor", factor="account"}', values: 1x30 0.8x220 }
      - { series: 'nym_node_score_factor{instance="good", factor="tests"}', values: 0.98x250 }
      - { series: 'nym_node_score_factor{instance="good", factor="directory"}', values: NaN+0x250 }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 20m, exp_samples: [] }
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 240m
        exp_samples:
          - { labels: '{alertname="NodeImpaired", instance="copy"}', value: 1 }
          - { labels: '{alertname="NodeDiskNearlyFull", instance="full"}', value: 1 }
          - { labels: '{alertname="NodeScoreLow", instance="poor"}', value: 1 }
          - { labels: '{alertname="NodeScoreFactorLow", instance="poor"}', value: 1 }
