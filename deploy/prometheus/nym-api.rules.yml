# Alerts for the operator of one signer or more; each signer reports what it sees of the others.
# Checked with `promtool check rules`; the job names are those of prometheus.yml.
groups:
  - name: quorum
    rules:
      - alert: SignerDown
        expr: up{job="nym-api"} == 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "signer {{ $labels.instance }} does not answer"
          what_to_do: "read its log (journalctl -u nym-api) and restart it; the quorum issues as long as the threshold of signers answers"
          runbook: "docs/troubleshooting.md#a-signer-is-down-or-cannot-work"
      - alert: SignersMissing
        expr: nym_api_quorum_signers - nym_api_quorum_signers_answering > 0
        for: 90s
        labels: { severity: notice }
        annotations:
          summary: "{{ $value }} of the signers do not answer {{ $labels.instance }}"
          what_to_do: "its log names them: tell their operators; if it names this signer, check the proxy and the certificate"
          runbook: "docs/troubleshooting.md#other-signers-are-missing"
      - alert: QuorumAtItsThreshold
        expr: nym_api_quorum_signers_serving == nym_api_quorum_threshold and nym_api_quorum_signers_serving < nym_api_quorum_signers
        for: 90s
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} sees only {{ $value }} signers sign: one more failure stops issuance"
          what_to_do: "bring the missing signers back before anything else"
          runbook: "docs/troubleshooting.md#other-signers-are-missing"
      - alert: QuorumBelowThreshold
        expr: nym_api_quorum_signers_serving < nym_api_quorum_threshold
        for: 90s
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} sees only {{ $value }} signers sign: too few for a ticketbook"
          what_to_do: "check this machine's connection, then bring the missing signers back"
          runbook: "docs/troubleshooting.md#other-signers-are-missing"
      - alert: SignersServeDifferentKeys
        expr: nym_api_quorum_signers_answering - nym_api_quorum_signers_serving > 0
        for: 15m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} of the signers answer {{ $labels.instance }} but do not sign with its key"
          what_to_do: "its log names them, each with the reason; their operators get the cause as an alert"
          runbook: "docs/troubleshooting.md#other-signers-are-missing"
      - alert: SignerImpaired
        expr: nym_api_impaired == 1
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "signer {{ $labels.instance }} cannot work: {{ $labels.cause }}"
          what_to_do: "disk: make room; clock: set it; node_silent, node_behind: repair its RPC node; share_missing: restore the key share that its log names; records_missing: bring back the signers that its log names, or remove those that are gone for good; second_copy: stop this process, unless it is meant to take over; task_stalled: check the disk and restart it"
          runbook: "docs/troubleshooting.md#a-signer-is-down-or-cannot-work"
      - alert: ClocksDiffer
        expr: nym_api_quorum_signers_other_time > 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} of the signers have another time than {{ $labels.instance }}"
          what_to_do: "its log names them; if it names all others, set this machine's clock"
          runbook: "docs/troubleshooting.md#a-signer-is-down-or-cannot-work"
      - alert: MembersWithoutShare
        expr: nym_api_quorum_members_without_share > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} of the members hold no share of the key, which therefore tolerates fewer losses"
          what_to_do: "nym-api dkg status names them: bring them back, and they begin a resharing by themselves"
          runbook: "docs/troubleshooting.md#a-key-share-or-a-record-is-missing"
      - alert: ShareNotBackedUp
        expr: nym_api_share_backed_up == 0
        for: 5m
        labels: { severity: notice }
        annotations:
          summary: "a key share of {{ $labels.instance }} has no copy"
          what_to_do: "start it with --share-backup DIR, or read in its log why it cannot write there"
          runbook: "docs/troubleshooting.md#a-key-share-or-a-record-is-missing"
      - alert: DepositRecordsIncomplete
        expr: nym_api_memory_pages_missing > 0
        for: 1h
        labels: { severity: notice }
        annotations:
          summary: "{{ $labels.instance }} cannot tell of some earlier deposits whether they are used, and refuses them"
          what_to_do: "start the signers of the previous key; if they are gone for good, remove them from the group and read the runbook"
          runbook: "docs/troubleshooting.md#a-key-share-or-a-record-is-missing"
      - alert: NoKeysInService
        expr: nym_api_keys_in_service_epoch < 0
        for: 30m
        labels: { severity: page }
        annotations:
          summary: "signer {{ $labels.instance }} has no keys"
          what_to_do: "nym-api doctor, then nym-api dkg status"
          runbook: "docs/troubleshooting.md#a-signer-is-down-or-cannot-work"
      - alert: DoubleSpending
        expr: increase(nym_api_double_spenders_total[1h]) > 0
        labels: { severity: notice }
        annotations:
          summary: "{{ $value }} users were found to have spent a ticket twice within an hour"
          what_to_do: "nothing: the quorum votes by itself; many at once point to a client's defect"
          runbook: "docs/troubleshooting.md#tickets-or-deposits-are-abused"
      - alert: DepositsWithTwoRequests
        # A buyer who has lost a request causes one. Somebody who doubles deposits causes many.
        expr: increase(nym_api_conflicting_deposits_total[6h]) > 2
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} and other signers have signed different requests for several deposits"
          what_to_do: "dishonest signers may be doubling deposits: compare the signers' logs, and consider nym-cli quorum propose pause-payouts"
          runbook: "docs/troubleshooting.md#tickets-or-deposits-are-abused"
      - alert: ChainProposalOpen
        expr: max(nym_api_chain_proposals_open) > 0
        labels: { severity: page }
        annotations:
          summary: "the validators are voting on a proposal, which can replace any contract"
          what_to_do: "nym-cli quorum proposals lists it; if it is unexpected, warn the validators and the stakers"
          runbook: "docs/troubleshooting.md#an-unexpected-proposal-is-open"
      - alert: ProposalReachesStakes
        # Each proposal is announced when it opens and when it passes. ChainProposalOpen announces the validators' open ones.
        expr: max by (proposal, state) (nym_api_pending_proposal{reaches_stakes="true"} unless nym_api_pending_proposal{voters="validators", state="open"})
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.proposal }} ({{ $labels.state }}) can reach stakes"
          what_to_do: "nym-cli quorum proposals shows its effect and its earliest time; if it is unexpected, vote no or propose to cancel it, and warn the stakers"
          runbook: "docs/troubleshooting.md#an-unexpected-proposal-is-open"
      - alert: ProposalPending
        expr: max by (proposal, state) (nym_api_pending_proposal{voters="quorum", reaches_stakes="false"})
        labels: { severity: notice }
        annotations:
          summary: "{{ $labels.proposal }} ({{ $labels.state }}) waits for the members"
          what_to_do: "nym-cli quorum proposals shows its effect; vote on it, or execute it after its delay"
          runbook: "docs/troubleshooting.md#an-unexpected-proposal-is-open"
      - alert: ProposalsUnread
        expr: nym_api_pending_proposals_complete == 0
        for: 15m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} cannot read all pending proposals, so one may go unnoticed"
          what_to_do: "its log has the reason; until that is repaired, check nym-cli quorum proposals with another RPC node"
          runbook: "docs/troubleshooting.md#an-unexpected-proposal-is-open"
      - alert: WrongPartsFromSigners
        expr: increase(nym_api_bad_signature_parts_total[15m]) > 0 or increase(nym_api_bad_shard_segments_total[15m]) > 0
        labels: { severity: notice }
        annotations:
          summary: "{{ $labels.instance }} gets wrong parts from other signers"
          what_to_do: "its log names the signer; its operator restores keys or database"
          runbook: "docs/troubleshooting.md#other-signers-are-missing"
      - alert: SlowRequests
        expr: histogram_quantile(0.95, sum by (le, instance) (rate(nym_api_request_seconds_bucket[10m]))) > 2
        for: 10m
        labels: { severity: notice }
        annotations:
          summary: "one request in twenty takes more than two seconds on {{ $labels.instance }}"
          what_to_do: "give it cores, or see whether its chain node lags"
          runbook: "docs/troubleshooting.md#a-signer-is-down-or-cannot-work"
      - alert: AccountShortOfMoney
        expr: nym_api_account_balance < 2 * nym_api_account_balance_minimum
        for: 15m
        labels: { severity: notice }
        annotations:
          summary: "the account of {{ $labels.instance }} holds {{ $value }} base units, less than twice what it should"
          what_to_do: "send it some: without money the signer neither votes nor takes part in key generations"
          runbook: "docs/troubleshooting.md#a-signer-lacks-money-or-disk-space"
      - alert: DiskNearlyFull
        # The database needs as much room again as it has, for a backup or a sale that goes well.
        expr: nym_api_disk_free_bytes < 2e9 or nym_api_disk_free_bytes < nym_api_database_bytes
        for: 15m
        labels: { severity: page }
        annotations:
          summary: "{{ $value | humanize1024 }}B are free where {{ $labels.instance }} keeps its database"
          what_to_do: "make room: a signer that cannot write refuses tickets and ticketbooks"
          runbook: "docs/troubleshooting.md#a-signer-lacks-money-or-disk-space"
      - alert: SignerDoesNotHearTheChain
        expr: nym_api_seconds_since_new_block > 300
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has heard of no new block for {{ $value | humanizeDuration }}"
          what_to_do: "see whether its node runs, has peers and keeps up; until then it signs no ticketbook"
          runbook: "docs/troubleshooting.md#a-signer-is-down-or-cannot-work"
      - alert: NodesDisagree
        expr: increase(nym_api_node_disagreements_total[15m]) > 0
        labels: { severity: page }
        annotations:
          summary: "the two nodes that {{ $labels.instance }} asks say different things of the chain"
          what_to_do: "its log says about what; compare both with a third and replace the one that lies"
          runbook: "docs/troubleshooting.md#an-rpc-node-fails-or-lies"
      - alert: KeyGenerationFailed
        expr: max(nym_api_key_generation_failed) == 1
        for: 5m
        labels: { severity: notice }
        annotations:
          summary: "a key generation has failed and will be repeated"
          what_to_do: "nym-api dkg status says why; get the signers that it misses to run, nym-api doctor helps each"
          runbook: "docs/troubleshooting.md#a-key-share-or-a-record-is-missing"
      - alert: KeyGenerationWaits
        expr: max(nym_api_key_generation_overdue_seconds) > 600
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "a key generation should have gone on {{ $value | humanizeDuration }} ago"
          what_to_do: "any signer moves it on: see in their logs why none can, most likely for want of money"
          runbook: "docs/troubleshooting.md#a-key-share-or-a-record-is-missing"
      - alert: VotesPileUp
        expr: nym_api_votes_waiting > 5
        for: 15m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} votes of {{ $labels.instance }} are decided and not on the chain"
          what_to_do: "providers are not paid without them, and a proposal lives an hour: check its balance and its node"
          runbook: "docs/troubleshooting.md#a-signer-lacks-money-or-disk-space"
      - alert: PayoutsWaiting
        expr: max(nym_api_payouts_waiting) > 0
        for: 15m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} payouts have passed and are not executed"
          what_to_do: "they wait for the end of a pause or for the daily limit, or they are false: nym-cli network check lists them"
          runbook: "docs/troubleshooting.md#payouts-have-passed-and-wait"
      - alert: AccusationsPileUp
        expr: nym_api_accusations_waiting > 100
        for: 1h
        labels: { severity: notice }
        annotations:
          summary: "{{ $value }} accusations of {{ $labels.instance }} wait for the quorum"
          what_to_do: "see whether enough signers vote; many at once are an attack or a client's defect"
          runbook: "docs/troubleshooting.md#tickets-or-deposits-are-abused"
      - alert: ConnectionsRefused
        expr: increase(nym_api_connections_refused_total[10m]) > 100
        for: 10m
        labels: { severity: notice }
        annotations:
          summary: "{{ $labels.instance }} refuses connections of an address that has half of them"
          what_to_do: "if it is your reverse proxy, name it in base.reverse_proxies; otherwise block it"
          runbook: "docs/troubleshooting.md#a-signer-is-down-or-cannot-work"
  - name: epochs
    rules:
      - alert: EpochLate
        expr: max(nym_api_epoch_overdue_seconds) > 600
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "the epoch should have ended more than ten minutes ago"
          what_to_do: "any rewarder can turn it: nym-api doctor and their logs say why none does"
          runbook: "docs/troubleshooting.md#epochs-are-late-or-unpaid"
      - alert: EpochsUnpaid
        expr: max(nym_api_epoch_unpaid) > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "epochs have ended without enough approvals, {{ $value }} so far: roles stay and rewards wait"
          what_to_do: "bring back the members that are down, or read in their logs why they object; at most 168 epochs are paid later"
          runbook: "docs/troubleshooting.md#epochs-are-late-or-unpaid"
      - alert: DescriptionsUnapproved
        expr: nym_api_descriptions_approved == 0 and max_over_time(nym_api_descriptions_approved[7d]) == 1
        for: 15m
        labels: { severity: page }
        annotations:
          summary: "this epoch has no approved node descriptions, or this API lacks them: a list server could give each client other keys"
          what_to_do: "check that two thirds of the rewarders run this release, and reach each other and the nodes"
          runbook: "docs/troubleshooting.md#epochs-are-late-or-unpaid"
      - alert: HopBelowFloor
        expr: nym_api_hop_stake < nym_api_hop_floor
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "the stake of {{ $labels.hop }} is below its floor: clients warn, and watching them costs less than it should"
          what_to_do: "find out whether nodes are down, have left or are kept out by the signers; nym-cli network check shows each hop"
          runbook: "docs/troubleshooting.md#a-hop-is-below-its-floor"
      - alert: TopologyStale
        expr: nym_api_topology_age_seconds > 600
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} serves a topology that the chain has not confirmed for ten minutes"
          what_to_do: "nym-api doctor checks its node of the chain; clients turn to other servers when the epoch changes"
          runbook: "docs/troubleshooting.md#an-rpc-node-fails-or-lies"
      - alert: EpochTurnedWrongly
        expr: count by (rewarder) (nym_api_epoch_findings{verdict="wrong"} > 0)
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.rewarder }} has paid or chosen wrongly"
          what_to_do: "the log names the epoch, nym-api epoch --verify shows it to anybody; have the group's admin remove that member"
          runbook: "docs/troubleshooting.md#an-epoch-or-a-monitor-is-disputed"
      - alert: EpochInDoubt
        expr: count by (rewarder, verdict) (nym_api_epoch_findings{verdict=~"unproven|doubtful"} > 0)
        for: 15m
        labels: { severity: page }
        annotations:
          summary: "an epoch of {{ $labels.rewarder }} is {{ $labels.verdict }}"
          what_to_do: "compare /v1/epochs/N/audit of several members; unless that member is down, ask it why"
          runbook: "docs/troubleshooting.md#an-epoch-or-a-monitor-is-disputed"
      - alert: EpochsNotAudited
        expr: nym_api_epoch_audits_missing > 0
        for: 20m
        labels: { severity: notice }
        annotations:
          summary: "{{ $labels.instance }} cannot audit epochs"
          what_to_do: "its node of the chain has to index transactions"
          runbook: "docs/troubleshooting.md#an-epoch-or-a-monitor-is-disputed"
      - alert: RewarderFails
        expr: increase(nym_api_epoch_failures_total[2h]) > 2
        for: 5m
        labels: { severity: notice }
        annotations:
          summary: "{{ $labels.instance }} fails to turn epochs"
          what_to_do: "check its balance, its disk and its node; the others take its turns meanwhile"
          runbook: "docs/troubleshooting.md#epochs-are-late-or-unpaid"
      - alert: RewardPoolUnderfunded
        expr: max(nym_api_mixnet_shortfall) > 0
        for: 5m
        labels: { severity: notice }
        annotations:
          summary: "the mixnet contract holds less than its reward pool"
          what_to_do: "nym-api doctor names the amount; the admin sends it to the contract, or lowers reward_pool"
          runbook: "docs/troubleshooting.md#the-mixnet-contract-lacks-funds"
      - alert: RewardsRunningOut
        expr: count(nym_api_mixnet_funded_epochs < 72 and nym_api_mixnet_shortfall > 0) > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "the mixnet contract has funds for fewer than 72 full epoch budgets"
          what_to_do: "fund the reward pool: rewards that are reduced for lack of funds are not paid later"
          runbook: "docs/troubleshooting.md#the-mixnet-contract-lacks-funds"
      - alert: StakesNotCovered
        expr: max(nym_api_mixnet_deficit) > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "the mixnet contract owes more than it holds"
          what_to_do: "migrate it if it is outdated, and send it the amount that nym-api doctor names; until then not every stake can be returned"
          runbook: "docs/troubleshooting.md#the-mixnet-contract-lacks-funds"
      - alert: MonitorSilent
        expr: nym_api_monitor_enabled == 1 and increase(nym_api_monitor_reports_total[3h]) == 0
        for: 2h
        labels: { severity: notice }
        annotations:
          summary: "{{ $labels.instance }} signs no reports that count"
          what_to_do: "nym-api doctor says why; most often outgoing connections are blocked"
          runbook: "docs/troubleshooting.md#nodes-are-not-measured"
      - alert: MonitorCannotBuyTickets
        expr: increase(nym_api_monitor_purchase_failures_total[2h]) > 1
        for: 30m
        labels: { severity: notice }
        annotations:
          summary: "the monitor of {{ $labels.instance }} needs tickets and gets none"
          what_to_do: "nym-api doctor and its log say why: the daily limit, the balance or the quorum"
          runbook: "docs/troubleshooting.md#nodes-are-not-measured"
      - alert: MonitorNamed
        expr: nym_api_monitors_named{kind!="deviation"} > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} holds something against a monitor"
          what_to_do: "/v1/scores/findings names it; compare with other members before it is removed"
          runbook: "docs/troubleshooting.md#an-epoch-or-a-monitor-is-disputed"
      - alert: FewMonitors
        expr: nym_api_monitors_voting < 3 and nym_api_monitor_enabled == 1
        for: 2h
        labels: { severity: page }
        annotations:
          summary: "fewer than three monitors count at {{ $labels.instance }}"
          what_to_do: "one member can decide scores now: ask the others to run with --enable-monitor"
          runbook: "docs/troubleshooting.md#nodes-are-not-measured"
      - alert: ValidatorsUnpaid
        expr: nym_api_validator_rewards_unpaid > 0 or increase(nym_api_validator_rewards_failures_total[10m]) > 0
        for: 30m
        labels: { severity: notice }
        annotations:
          summary: "{{ $labels.instance }} does not pay validators and signers"
          what_to_do: "its log and nym-api doctor say why; what is owed is paid later"
          runbook: "docs/troubleshooting.md#a-signer-lacks-money-or-disk-space"
  - name: chain
    rules:
      - alert: RpcNodesMissing
        expr: nym_api_rpc_nodes - nym_api_rpc_nodes_answering > 0
        for: 90s
        labels: { severity: notice }
        annotations:
          summary: "{{ $value }} of the RPC nodes are down or behind, as seen by {{ $labels.instance }}"
          what_to_do: "its log names them: restart your own, or tell their operators"
          runbook: "docs/troubleshooting.md#an-rpc-node-fails-or-lies"
      - alert: ValidatorsAbsent
        expr: nym_api_validators_absent / nym_api_validators > 0.2
        for: 90s
        labels: { severity: notice }
        annotations:
          summary: "{{ $labels.instance }} sees blocks without the votes of over a fifth of the validators"
          what_to_do: "tell their operators: the chain halts without a third of the voting power"
          runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
      - alert: HistoryDiffers
        expr: nym_api_history_last_difference_timestamp_seconds > 0 and time() - nym_api_history_last_difference_timestamp_seconds < 86400
        for: 1m
        labels: { severity: notice }
        annotations:
          summary: "the history of {{ $labels.instance }} has differed from the chain within the last day"
          what_to_do: "its log names the differences; rebuild it from another RPC node, and report a bug if they remain"
          runbook: "docs/troubleshooting.md#the-history-is-wrong-or-stalled"
      - alert: HistoryStalled
        expr: nym_api_history_failures > 0 or (nym_api_history_height > 0 and changes(nym_api_history_height[5m]) == 0)
        for: 15m
        labels: { severity: notice }
        annotations:
          summary: "{{ $labels.instance }} cannot update its history"
          what_to_do: "its log says whether the RPC node or the database fails"
          runbook: "docs/troubleshooting.md#the-history-is-wrong-or-stalled"
