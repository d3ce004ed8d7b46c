# Alerts of a node's operator. Checked with `promtool check rules`; the job name is that of prometheus.yml.
groups:
  - name: node
    rules:
      - alert: NodeDown
        expr: up{job="nym-node"} == 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "node {{ $labels.instance }} does not answer"
          what_to_do: "journalctl -u nym-node says why; a node that delivers nothing loses its role and its delegators"
          runbook: "docs/troubleshooting.md#a-node-is-down-or-gets-no-traffic"
      - alert: NodeNotListed
        expr: nym_node_network_listed == 0
        for: 15m
        labels: { severity: page }
        annotations:
          summary: "nobody finds node {{ $labels.instance }}"
          what_to_do: "nym-node doctor names the cause: bond, address, port or clock"
          runbook: "docs/troubleshooting.md#a-node-is-down-or-gets-no-traffic"
      - alert: NodeImpaired
        expr: nym_node_impaired{cause!="disk_low"} == 1
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "node {{ $labels.instance }} has a fault: {{ $labels.cause }}"
          what_to_do: "disk: make room; unreachable: open its HTTP port; second_copy: correct the bond, or stop this copy; task_stalled: check the disk and restart it"
          runbook: "docs/troubleshooting.md#a-node-is-down-or-gets-no-traffic"
      - alert: NodeDiskNearlyFull
        expr: nym_node_impaired{cause="disk_low"} == 1
        for: 15m
        labels: { severity: notice }
        annotations:
          summary: "node {{ $labels.instance }} has less than 500 MB of free disk space"
          what_to_do: "make room on the disk of /var/lib/nym-node"
          runbook: "docs/troubleshooting.md#a-node-drops-packets-or-clients"
      - alert: NodeScoreLow
        expr: nym_node_network_score < 0.9
        for: 3h
        labels: { severity: page }
        annotations:
          summary: "node {{ $labels.instance }} has a score of {{ $value }}"
          what_to_do: "nym-node doctor tests its addresses, its ports and TLS"
          runbook: "docs/troubleshooting.md#a-node-is-down-or-gets-no-traffic"
      - alert: NodeScoreFactorLow
        expr: nym_node_score_factor ^ 20 < 0.5
        for: 1h
        labels: { severity: notice }
        annotations:
          summary: "the factor {{ $labels.factor }} leaves node {{ $labels.instance }} {{ $value | humanizePercentage }} of its chance of a role"
          what_to_do: "nym-node doctor shows each factor of upstream's score, and its remedy"
          runbook: "docs/upstream/node.md#version-and-score"
      - alert: NodeTopologyStale
        expr: nym_node_topology_age_seconds > 3600
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "the chain has not confirmed the topology of node {{ $labels.instance }} for an hour"
          what_to_do: "nym-node doctor checks its chain endpoints; until they answer it uses the last verified list of nodes"
          runbook: "docs/troubleshooting.md#an-rpc-node-fails-or-lies"
      - alert: NodeReplayFilterFull
        expr: nym_node_replay_filters_full > 0
        labels: { severity: page }
        annotations:
          summary: "node {{ $labels.instance }} has a full replay filter, and drops a growing share of new packets"
          what_to_do: "limit the address that floods the mix port; the filter is replaced at the next key rotation"
          runbook: "docs/troubleshooting.md#a-node-drops-packets-or-clients"
      - alert: NodeWithoutPackets
        expr: >
          increase(nym_node_mixnet_ingress_forward_packets_received[30m]) + increase(nym_node_mixnet_ingress_final_hop_packets_received[30m]) == 0
          and on (instance) nym_node_network_role{role!~"none|standby|unknown"} == 1
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "node {{ $labels.instance }} has a role, and no packet has come in half an hour"
          what_to_do: "see whether a firewall closes its port for packets (1789)"
          runbook: "docs/troubleshooting.md#a-node-is-down-or-gets-no-traffic"
      - alert: NodeOverloaded
        expr: >
          sum by (instance) (rate(nym_node_packets_dropped{reason=~"too_many_delayed|queue_full"}[15m]))
          > 0.02 * sum by (instance) (rate(nym_node_mixnet_ingress_forward_packets_received[15m]))
        for: 15m
        labels: { severity: notice }
        annotations:
          summary: "node {{ $labels.instance }} drops more than one packet in fifty because it cannot keep up"
          what_to_do: "see processors and connection; packets that are dropped count against its performance"
          runbook: "docs/troubleshooting.md#a-node-drops-packets-or-clients"
      - alert: NextHopsUnreachable
        expr: >
          sum by (instance) (rate(nym_node_packets_dropped{reason=~"unreachable|unknown_next_hop"}[15m]))
          > 0.1 * sum by (instance) (rate(nym_node_mixnet_ingress_forward_packets_received[15m]))
        for: 30m
        labels: { severity: notice }
        annotations:
          summary: "node {{ $labels.instance }} cannot pass on one packet in ten"
          what_to_do: "see whether a firewall stops outgoing connections, and whether mixnet.nym_api_urls answer"
          runbook: "docs/troubleshooting.md#a-node-is-down-or-gets-no-traffic"
      - alert: MessagesNotStored
        expr: increase(nym_node_packets_dropped{reason="not_stored"}[5m]) > 0
        labels: { severity: notice }
        annotations:
          summary: "gateway {{ $labels.instance }} cannot store its clients' messages"
          what_to_do: "make room on the disk of /var/lib/nym-node; the node goes on by itself"
          runbook: "docs/troubleshooting.md#a-node-drops-packets-or-clients"
      - alert: VpnTurnsClientsAway
        expr: increase(nym_node_wireguard_dropped{reason=~"no_room|no_way_on|not_stored"}[15m]) > 0
        for: 30m
        labels: { severity: notice }
        annotations:
          summary: "gateway {{ $labels.instance }} turns clients of the VPN away: {{ $labels.reason }}"
          what_to_do: "no_way_on: see whether its exit policy and the list of nodes can be read; not_stored: make room on its disk"
          runbook: "docs/troubleshooting.md#a-node-drops-packets-or-clients"
      - alert: LoopsVanish
        expr: increase(nym_node_loops_lost_unexplained[15m]) > 0
        for: 30m
        labels: { severity: notice }
        annotations:
          summary: "node {{ $labels.instance }} loses more of its own packets than its links explain"
          what_to_do: "somebody may block what comes to it; if the explorer shows no other bad node, ask your provider"
          runbook: "docs/troubleshooting.md#a-node-drops-packets-or-clients"
      - alert: PayoutsDelayed
        expr: nym_node_payouts_delayed == 1 and nym_node_tickets_waiting > 0
        for: 30m
        labels: { severity: notice }
        annotations:
          summary: "the ticket payouts of gateway {{ $labels.instance }} are delayed"
          what_to_do: "nym-node earnings names the cause"
          runbook: "docs/troubleshooting.md#tickets-are-not-paid"
      - alert: TicketsUnpaid
        expr: nym_node_tickets_oldest_waiting_days > 2
        for: 30m
        labels: { severity: page }
        annotations:
          summary: "gateway {{ $labels.instance }} has tickets that have been unpaid for three days"
          what_to_do: "nym-node earnings names the cause; tickets are lost after 14 days"
          runbook: "docs/troubleshooting.md#tickets-are-not-paid"
      - alert: TicketsLost
        expr: sum by (instance) (delta(nym_node_tickets_lost{reason!="double_spent"}[6h])) > 0
        labels: { severity: page }
        annotations:
          summary: "gateway {{ $labels.instance }} has served tickets that will never be paid"
          what_to_do: "nym-node earnings shows how many and why"
          runbook: "docs/troubleshooting.md#tickets-are-not-paid"
