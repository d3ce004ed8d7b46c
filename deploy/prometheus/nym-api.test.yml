# `promtool test rules`: each alert that pages comes when it should, and not before.
rule_files:
  - nym-api.rules.yml
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: 'nym_api_impaired{instance="one", cause="disk"}'
        values: "0x4 1x10"
      - series: 'nym_api_impaired{instance="one", cause="clock"}'
        values: "0x14"
      - series: 'nym_api_quorum_signers_other_time{instance="one"}'
        values: "0x4 2x10"
      - series: 'nym_api_quorum_members_without_share{instance="one"}'
        values: "0x4 1x10"
    alert_rule_test:
      - { eval_time: 6m, alertname: SignerImpaired, exp_alerts: [] }
      - { eval_time: 6m, alertname: ClocksDiffer, exp_alerts: [] }
      - { eval_time: 9m, alertname: MembersWithoutShare, exp_alerts: [] }
      - eval_time: 8m
        alertname: SignerImpaired
        exp_alerts:
          - exp_labels: { severity: page, instance: one, cause: disk }
            exp_annotations:
              summary: "signer one cannot work: disk"
              what_to_do: "disk: make room; clock: set it; node_silent, node_behind: repair its RPC node; share_missing: restore the key share that its log names; records_missing: bring back the signers that its log names, or remove those that are gone for good; second_copy: stop this process, unless it is meant to take over; task_stalled: check the disk and restart it"
              runbook: "docs/troubleshooting.md#a-signer-is-down-or-cannot-work"
      - eval_time: 8m
        alertname: ClocksDiffer
        exp_alerts:
          - exp_labels: { severity: page, instance: one }
            exp_annotations:
              summary: "2 of the signers have another time than one"
              what_to_do: "its log names them; if it names all others, set this machine's clock"
              runbook: "docs/troubleshooting.md#a-signer-is-down-or-cannot-work"
      - eval_time: 11m
        alertname: MembersWithoutShare
        exp_alerts:
          - exp_labels: { severity: page, instance: one }
            exp_annotations:
              summary: "1 of the members hold no share of the key, which therefore tolerates fewer losses"
              what_to_do: "nym-api dkg status names them: bring them back, and they begin a resharing by themselves"
              runbook: "docs/troubleshooting.md#a-key-share-or-a-record-is-missing"
  - interval: 1m
    input_series:
      - series: 'nym_api_conflicting_deposits_total{instance="one"}'
        values: "0x5 1x14 4x10"
      - series: 'nym_api_chain_proposals_open{instance="one"}'
        values: "0x20 1x10"
    alert_rule_test:
      - { eval_time: 15m, alertname: DepositsWithTwoRequests, exp_alerts: [] }
      - { eval_time: 15m, alertname: ChainProposalOpen, exp_alerts: [] }
      - eval_time: 25m
        alertname: DepositsWithTwoRequests
        exp_alerts:
          - exp_labels: { severity: page, instance: one }
            exp_annotations:
              summary: "one and other signers have signed different requests for several deposits"
              what_to_do: "dishonest signers may be doubling deposits: compare the signers' logs, and consider nym-cli quorum propose pause-payouts"
              runbook: "docs/troubleshooting.md#tickets-or-deposits-are-abused"
      - eval_time: 25m
        alertname: ChainProposalOpen
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: "the validators are voting on a proposal, which can replace any contract"
              what_to_do: "nym-cli quorum proposals lists it; if it is unexpected, warn the validators and the stakers"
              runbook: "docs/troubleshooting.md#an-unexpected-proposal-is-open"
  - interval: 1m
    input_series:
      - series: 'nym_api_pending_proposal{instance="one", proposal="proposal 7", voters="quorum", state="open", reaches_stakes="true"}'
        values: "_x5 1x4 stale"
      - series: 'nym_api_pending_proposal{instance="one", proposal="proposal 7", voters="quorum", state="passed", reaches_stakes="true"}'
        values: "_x10 1x19 stale"
      - series: 'nym_api_pending_proposal{instance="two", proposal="proposal 7", voters="quorum", state="passed", reaches_stakes="true"}'
        values: "_x10 1x19 stale"
      - series: 'nym_api_pending_proposal{instance="one", proposal="proposal 8", voters="quorum", state="open", reaches_stakes="false"}'
        values: "_x5 1x30"
      - series: 'nym_api_pending_proposal{instance="one", proposal="chain proposal 3", voters="validators", state="open", reaches_stakes="true"}'
        values: "1x35"
      - series: 'nym_api_pending_proposals_complete{instance="one"}'
        values: "0 1x9 0x24"
    alert_rule_test:
      - { eval_time: 4m, alertname: ProposalReachesStakes, exp_alerts: [] }
      - { eval_time: 4m, alertname: ProposalPending, exp_alerts: [] }
      - { eval_time: 25m, alertname: ProposalsUnread, exp_alerts: [] }
      - { eval_time: 30m, alertname: ProposalReachesStakes, exp_alerts: [] }
      - eval_time: 5m
        alertname: ProposalReachesStakes
        exp_alerts:
          - exp_labels: { severity: page, proposal: proposal 7, state: open }
            exp_annotations:
              summary: "proposal 7 (open) can reach stakes"
              what_to_do: "nym-cli quorum proposals shows its effect and its earliest time; if it is unexpected, vote no or propose to cancel it, and warn the stakers"
              runbook: "docs/troubleshooting.md#an-unexpected-proposal-is-open"
      - eval_time: 10m
        alertname: ProposalReachesStakes
        exp_alerts:
          - exp_labels: { severity: page, proposal: proposal 7, state: passed }
            exp_annotations:
              summary: "proposal 7 (passed) can reach stakes"
              what_to_do: "nym-cli quorum proposals shows its effect and its earliest time; if it is unexpected, vote no or propose to cancel it, and warn the stakers"
              runbook: "docs/troubleshooting.md#an-unexpected-proposal-is-open"
      - eval_time: 5m
        alertname: ProposalPending
        exp_alerts:
          - exp_labels: { severity: notice, proposal: proposal 8, state: open }
            exp_annotations:
              summary: "proposal 8 (open) waits for the members"
              what_to_do: "nym-cli quorum proposals shows its effect; vote on it, or execute it after its delay"
              runbook: "docs/troubleshooting.md#an-unexpected-proposal-is-open"
      - eval_time: 26m
        alertname: ProposalsUnread
        exp_alerts:
          - exp_labels: { severity: page, instance: one }
            exp_annotations:
              summary: "one cannot read all pending proposals, so one may go unnoticed"
              what_to_do: "its log has the reason; until that is repaired, check nym-cli quorum proposals with another RPC node"
              runbook: "docs/troubleshooting.md#an-unexpected-proposal-is-open"
  - interval: 1m
    input_series:
      - series: 'nym_api_epoch_overdue_seconds{instance="one"}'
        values: "0+60x40"
      - series: 'nym_api_epoch_findings{instance="one", rewarder="n1cheat", verdict="wrong"}'
        values: "_x10 1x30"
      - series: 'nym_api_epoch_findings{instance="one", rewarder="n1silent", verdict="unproven"}'
        values: "1x40"
      - series: 'nym_api_epoch_findings{instance="one", rewarder="n1honest", verdict="unchecked"}'
        values: "1x40"
      - series: 'nym_api_epoch_audits_missing{instance="one"}'
        values: "1x40"
      - series: 'nym_api_epoch_failures_total{instance="one"}'
        values: "0x10 1+1x30"
    alert_rule_test:
      - eval_time: 9m
        alertname: EpochLate
        exp_alerts: []
      - eval_time: 30m
        alertname: EpochLate
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: "the epoch should have ended more than ten minutes ago"
              what_to_do: "any rewarder can turn it: nym-api doctor and their logs say why none does"
              runbook: "docs/troubleshooting.md#epochs-are-late-or-unpaid"
      - eval_time: 9m
        alertname: EpochTurnedWrongly
        exp_alerts: []
      - eval_time: 30m
        alertname: EpochTurnedWrongly
        exp_alerts:
          - exp_labels: { severity: page, rewarder: n1cheat }
            exp_annotations:
              summary: "n1cheat has paid or chosen wrongly"
              what_to_do: "the log names the epoch, nym-api epoch --verify shows it to anybody; have the group's admin remove that member"
              runbook: "docs/troubleshooting.md#an-epoch-or-a-monitor-is-disputed"
      - eval_time: 9m
        alertname: EpochInDoubt
        exp_alerts: []
      - eval_time: 30m
        alertname: EpochInDoubt
        exp_alerts:
          - exp_labels: { severity: page, rewarder: n1silent, verdict: unproven }
            exp_annotations:
              summary: "an epoch of n1silent is unproven"
              what_to_do: "compare /v1/epochs/N/audit of several members; unless that member is down, ask it why"
              runbook: "docs/troubleshooting.md#an-epoch-or-a-monitor-is-disputed"
      - eval_time: 9m
        alertname: EpochsNotAudited
        exp_alerts: []
      - eval_time: 30m
        alertname: EpochsNotAudited
        exp_alerts:
          - exp_labels: { severity: notice, instance: one }
            exp_annotations:
              summary: "one cannot audit epochs"
              what_to_do: "its node of the chain has to index transactions"
              runbook: "docs/troubleshooting.md#an-epoch-or-a-monitor-is-disputed"
      - eval_time: 9m
        alertname: RewarderFails
        exp_alerts: []
      - eval_time: 30m
        alertname: RewarderFails
        exp_alerts:
          - exp_labels: { severity: notice, instance: one }
            exp_annotations:
              summary: "one fails to turn epochs"
              what_to_do: "check its balance, its disk and its node; the others take its turns meanwhile"
              runbook: "docs/troubleshooting.md#epochs-are-late-or-unpaid"
  - interval: 1m
    input_series:
      - series: 'up{job="nym-api", instance="one"}'
        values: "1x20"
      - series: 'up{job="nym-api", instance="two"}'
        values: "1x20"
      - series: 'up{job="nym-api", instance="three"}'
        values: "1x20"
      - series: 'up{job="nym-api", instance="four"}'
        values: "1x5 0x14"
    alert_rule_test:
      - eval_time: 5m
        alertname: SignerDown
        exp_alerts: []
      - eval_time: 9m
        alertname: SignerDown
        exp_alerts:
          - exp_labels: { severity: page, job: nym-api, instance: four }
            exp_annotations:
              summary: "signer four does not answer"
              what_to_do: "read its log (journalctl -u nym-api) and restart it; the quorum issues as long as the threshold of signers answers"
              runbook: "docs/troubleshooting.md#a-signer-is-down-or-cannot-work"
  # One signer of four is scraped. At minute 20 another signer, an RPC node and a validator are lost; at minute 30 a third
  # signer stops signing. `pair` is a signer of a healthy quorum that needs both its members.
  - interval: 1m
    input_series:
      - { series: 'up{job="nym-api", instance="one"}', values: "1x60" }
      - { series: 'nym_api_quorum_signers{instance="one"}', values: "4x60" }
      - { series: 'nym_api_quorum_threshold{instance="one"}', values: "3x60" }
      - { series: 'nym_api_quorum_signers_answering{instance="one"}', values: "4x19 3x40" }
      - { series: 'nym_api_quorum_signers_serving{instance="one"}', values: "4x19 3x9 2x30" }
      - { series: 'nym_api_quorum_signers{instance="pair"}', values: "2x60" }
      - { series: 'nym_api_quorum_threshold{instance="pair"}', values: "2x60" }
      - { series: 'nym_api_quorum_signers_answering{instance="pair"}', values: "2x60" }
      - { series: 'nym_api_quorum_signers_serving{instance="pair"}', values: "2x60" }
      - { series: 'nym_api_rpc_nodes{instance="one"}', values: "3x60" }
      - { series: 'nym_api_rpc_nodes_answering{instance="one"}', values: "3x19 2x40" }
      - { series: 'nym_api_validators{instance="one"}', values: "4x60" }
      - { series: 'nym_api_validators_absent{instance="one"}', values: "0x19 1x40" }
      - { series: 'nym_api_monitor_purchase_failures_total{instance="one"}', values: "0x19 1+1x40" }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 19m, exp_samples: [] }
    alert_rule_test:
      - { eval_time: 21m, alertname: SignersMissing, exp_alerts: [] }
      - eval_time: 22m
        alertname: SignersMissing
        exp_alerts:
          - exp_labels: { severity: notice, instance: one }
            exp_annotations:
              summary: "1 of the signers do not answer one"
              what_to_do: "its log names them: tell their operators; if it names this signer, check the proxy and the certificate"
              runbook: "docs/troubleshooting.md#other-signers-are-missing"
      - eval_time: 22m
        alertname: QuorumAtItsThreshold
        exp_alerts:
          - exp_labels: { severity: page, instance: one }
            exp_annotations:
              summary: "one sees only 3 signers sign: one more failure stops issuance"
              what_to_do: "bring the missing signers back before anything else"
              runbook: "docs/troubleshooting.md#other-signers-are-missing"
      - eval_time: 22m
        alertname: RpcNodesMissing
        exp_alerts:
          - exp_labels: { severity: notice, instance: one }
            exp_annotations:
              summary: "1 of the RPC nodes are down or behind, as seen by one"
              what_to_do: "its log names them: restart your own, or tell their operators"
              runbook: "docs/troubleshooting.md#an-rpc-node-fails-or-lies"
      - eval_time: 22m
        alertname: ValidatorsAbsent
        exp_alerts:
          - exp_labels: { severity: notice, instance: one }
            exp_annotations:
              summary: "one sees blocks without the votes of over a fifth of the validators"
              what_to_do: "tell their operators: the chain halts without a third of the voting power"
              runbook: "docs/troubleshooting.md#the-chain-halts-or-a-validator-fails"
      - { eval_time: 29m, alertname: QuorumBelowThreshold, exp_alerts: [] }
      - eval_time: 32m
        alertname: QuorumBelowThreshold
        exp_alerts:
          - exp_labels: { severity: page, instance: one }
            exp_annotations:
              summary: "one sees only 2 signers sign: too few for a ticketbook"
              what_to_do: "check this machine's connection, then bring the missing signers back"
              runbook: "docs/troubleshooting.md#other-signers-are-missing"
      - { eval_time: 44m, alertname: SignersServeDifferentKeys, exp_alerts: [] }
      - eval_time: 45m
        alertname: SignersServeDifferentKeys
        exp_alerts:
          - exp_labels: { severity: page, instance: one }
            exp_annotations:
              summary: "1 of the signers answer one but do not sign with its key"
              what_to_do: "its log names them, each with the reason; their operators get the cause as an alert"
              runbook: "docs/troubleshooting.md#other-signers-are-missing"
      - eval_time: 55m
        alertname: MonitorCannotBuyTickets
        exp_alerts:
          - exp_labels: { severity: notice, instance: one }
            exp_annotations:
              summary: "the monitor of one needs tickets and gets none"
              what_to_do: "nym-api doctor and its log say why: the daily limit, the balance or the quorum"
              runbook: "docs/troubleshooting.md#nodes-are-not-measured"
  # What would stop a signer is told before it does.
  - interval: 1m
    input_series:
      - series: 'nym_api_account_balance{instance="poor"}'
        values: "250x10 150x30"
      - series: 'nym_api_account_balance_minimum{instance="poor"}'
        values: "100x40"
      - series: 'nym_api_disk_free_bytes{instance="full"}'
        values: "9e9x10 5e9x30"
      - series: 'nym_api_database_bytes{instance="full"}'
        values: "6e9x40"
      - series: 'nym_api_seconds_since_new_block{instance="deaf"}'
        values: "5x10 60+60x30"
      - series: 'nym_api_node_disagreements_total{instance="deceived"}'
        values: "0x20 1x20"
      - series: 'nym_api_key_generation_failed{instance="one"}'
        values: "0x10 1x30"
      - series: 'nym_api_key_generation_overdue_seconds{instance="one"}'
        values: "0x10 60+60x30"
      - series: 'nym_api_votes_waiting{instance="one"}'
        values: "3x10 6x30"
      - series: 'nym_api_payouts_waiting{instance="one"}'
        values: "1x5 0x4 2x30"
      - series: 'nym_api_accusations_waiting{instance="one"}'
        values: "99x40"
    alert_rule_test:
      - eval_time: 10m
        alertname: AccountShortOfMoney
        exp_alerts: []
      - eval_time: 30m
        alertname: AccountShortOfMoney
        exp_alerts:
          - exp_labels: { severity: notice, instance: poor }
            exp_annotations:
              summary: "the account of poor holds 150 base units, less than twice what it should"
              what_to_do: "send it some: without money the signer neither votes nor takes part in key generations"
              runbook: "docs/troubleshooting.md#a-signer-lacks-money-or-disk-space"
      - eval_time: 10m
        alertname: DiskNearlyFull
        exp_alerts: []
      - eval_time: 30m
        alertname: DiskNearlyFull
        exp_alerts:
          - exp_labels: { severity: page, instance: full }
            exp_annotations:
              summary: "4.657GiB are free where full keeps its database"
              what_to_do: "make room: a signer that cannot write refuses tickets and ticketbooks"
              runbook: "docs/troubleshooting.md#a-signer-lacks-money-or-disk-space"
      - eval_time: 12m
        alertname: SignerDoesNotHearTheChain
        exp_alerts: []
      - eval_time: 20m
        alertname: SignerDoesNotHearTheChain
        exp_alerts:
          - exp_labels: { severity: page, instance: deaf }
            exp_annotations:
              summary: "deaf has heard of no new block for 10m 0s"
              what_to_do: "see whether its node runs, has peers and keeps up; until then it signs no ticketbook"
              runbook: "docs/troubleshooting.md#a-signer-is-down-or-cannot-work"
      - eval_time: 19m
        alertname: NodesDisagree
        exp_alerts: []
      - eval_time: 25m
        alertname: NodesDisagree
        exp_alerts:
          - exp_labels: { severity: page, instance: deceived }
            exp_annotations:
              summary: "the two nodes that deceived asks say different things of the chain"
              what_to_do: "its log says about what; compare both with a third and replace the one that lies"
              runbook: "docs/troubleshooting.md#an-rpc-node-fails-or-lies"
      - eval_time: 10m
        alertname: KeyGenerationFailed
        exp_alerts: []
      - eval_time: 20m
        alertname: KeyGenerationFailed
        exp_alerts:
          - exp_labels: { severity: notice }
            exp_annotations:
              summary: "a key generation has failed and will be repeated"
              what_to_do: "nym-api dkg status says why; get the signers that it misses to run, nym-api doctor helps each"
              runbook: "docs/troubleshooting.md#a-key-share-or-a-record-is-missing"
      - eval_time: 20m
        alertname: KeyGenerationWaits
        exp_alerts: []
      - eval_time: 30m
        alertname: KeyGenerationWaits
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: "a key generation should have gone on 20m 0s ago"
              what_to_do: "any signer moves it on: see in their logs why none can, most likely for want of money"
              runbook: "docs/troubleshooting.md#a-key-share-or-a-record-is-missing"
      - eval_time: 10m
        alertname: VotesPileUp
        exp_alerts: []
      - eval_time: 30m
        alertname: VotesPileUp
        exp_alerts:
          - exp_labels: { severity: page, instance: one }
            exp_annotations:
              summary: "6 votes of one are decided and not on the chain"
              what_to_do: "providers are not paid without them, and a proposal lives an hour: check its balance and its node"
              runbook: "docs/troubleshooting.md#a-signer-lacks-money-or-disk-space"
      - { eval_time: 20m, alertname: PayoutsWaiting, exp_alerts: [] }
      - eval_time: 30m
        alertname: PayoutsWaiting
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: "2 payouts have passed and are not executed"
              what_to_do: "they wait for the end of a pause or for the daily limit, or they are false: nym-cli network check lists them"
              runbook: "docs/troubleshooting.md#payouts-have-passed-and-wait"
      - eval_time: 40m
        alertname: AccusationsPileUp
        exp_alerts: []
  - interval: 1m
    input_series:
      - { series: 'nym_api_monitor_enabled{instance="ill"}', values: "1x200" }
      - { series: 'nym_api_monitor_enabled{instance="well"}', values: "1x200" }
      - { series: 'nym_api_monitor_reports_total{instance="ill"}', values: "0x200" }
      - { series: 'nym_api_monitor_reports_total{instance="well"}', values: "0+1x200" }
      - { series: 'nym_api_monitors_named{instance="ill"}', values: "1x200" }
      - { series: 'nym_api_monitors_named{instance="well"}', values: "0x200" }
      - { series: 'nym_api_monitors_voting{instance="ill"}', values: "2x200" }
      - { series: 'nym_api_monitors_voting{instance="well"}', values: "3x200" }
      - { series: 'nym_api_validator_rewards_unpaid{instance="ill"}', values: "1x200" }
      - { series: 'nym_api_validator_rewards_unpaid{instance="well"}', values: "0x200" }
    alert_rule_test:
      - eval_time: 3h
        alertname: MonitorSilent
        exp_alerts:
          - exp_labels: { severity: notice, instance: ill }
            exp_annotations:
              summary: "ill signs no reports that count"
              what_to_do: "nym-api doctor says why; most often outgoing connections are blocked"
              runbook: "docs/troubleshooting.md#nodes-are-not-measured"
      - eval_time: 3h
        alertname: MonitorNamed
        exp_alerts:
          - exp_labels: { severity: page, instance: ill }
            exp_annotations:
              summary: "ill holds something against a monitor"
              what_to_do: "/v1/scores/findings names it; compare with other members before it is removed"
              runbook: "docs/troubleshooting.md#an-epoch-or-a-monitor-is-disputed"
      - eval_time: 3h
        alertname: FewMonitors
        exp_alerts:
          - exp_labels: { severity: page, instance: ill }
            exp_annotations:
              summary: "fewer than three monitors count at ill"
              what_to_do: "one member can decide scores now: ask the others to run with --enable-monitor"
              runbook: "docs/troubleshooting.md#nodes-are-not-measured"
      - eval_time: 3h
        alertname: ValidatorsUnpaid
        exp_alerts:
          - exp_labels: { severity: notice, instance: ill }
            exp_annotations:
              summary: "ill does not pay validators and signers"
              what_to_do: "its log and nym-api doctor say why; what is owed is paid later"
              runbook: "docs/troubleshooting.md#a-signer-lacks-money-or-disk-space"
  # Ten minutes each: a small but funded pool, a shortfall, funds running out, a deficit.
  - interval: 1m
    input_series:
      - { series: 'nym_api_mixnet_shortfall{instance="a"}', values: "0x9 5000x29" }
      - { series: 'nym_api_mixnet_funded_epochs{instance="a"}', values: "50x9 72x9 71x9 0x9" }
      - { series: 'nym_api_mixnet_deficit{instance="a"}', values: "0x29 59x9" }
    alert_rule_test:
      - { eval_time: 9m, alertname: RewardsRunningOut, exp_alerts: [] }
      - { eval_time: 9m, alertname: RewardPoolUnderfunded, exp_alerts: [] }
      - eval_time: 19m
        alertname: RewardPoolUnderfunded
        exp_alerts:
          - exp_labels: { severity: notice }
            exp_annotations:
              summary: "the mixnet contract holds less than its reward pool"
              what_to_do: "nym-api doctor names the amount; the admin sends it to the contract, or lowers reward_pool"
              runbook: "docs/troubleshooting.md#the-mixnet-contract-lacks-funds"
      - { eval_time: 19m, alertname: RewardsRunningOut, exp_alerts: [] }
      - eval_time: 29m
        alertname: RewardsRunningOut
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: "the mixnet contract has funds for fewer than 72 full epoch budgets"
              what_to_do: "fund the reward pool: rewards that are reduced for lack of funds are not paid later"
              runbook: "docs/troubleshooting.md#the-mixnet-contract-lacks-funds"
      - { eval_time: 29m, alertname: StakesNotCovered, exp_alerts: [] }
      - eval_time: 39m
        alertname: StakesNotCovered
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: "the mixnet contract owes more than it holds"
              what_to_do: "migrate it if it is outdated, and send it the amount that nym-api doctor names; until then not every stake can be returned"
              runbook: "docs/troubleshooting.md#the-mixnet-contract-lacks-funds"
  # One member loses its chain node; from minute 10 to 19 two epochs are unpaid.
  - interval: 1m
    input_series:
      - { series: 'nym_api_topology_age_seconds{instance="cut"}', values: "0+60x30" }
      - { series: 'nym_api_topology_age_seconds{instance="healthy"}', values: "0x30" }
      - { series: 'nym_api_epoch_unpaid{instance="cut"}', values: "0x30" }
      - { series: 'nym_api_epoch_unpaid{instance="healthy"}', values: "0x9 2x9 0x10" }
      - { series: 'nym_api_descriptions_approved{instance="never"}', values: "0x30" }
      - { series: 'nym_api_descriptions_approved{instance="cut"}', values: "1x4 0x25" }
    alert_rule_test:
      - { eval_time: 12m, alertname: TopologyStale, exp_alerts: [] }
      - eval_time: 13m
        alertname: TopologyStale
        exp_alerts:
          - exp_labels: { severity: page, instance: cut }
            exp_annotations:
              summary: "cut serves a topology that the chain has not confirmed for ten minutes"
              what_to_do: "nym-api doctor checks its node of the chain; clients turn to other servers when the epoch changes"
              runbook: "docs/troubleshooting.md#an-rpc-node-fails-or-lies"
      - { eval_time: 14m, alertname: EpochsUnpaid, exp_alerts: [] }
      - eval_time: 15m
        alertname: EpochsUnpaid
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: "epochs have ended without enough approvals, 2 so far: roles stay and rewards wait"
              what_to_do: "bring back the members that are down, or read in their logs why they object; at most 168 epochs are paid later"
              runbook: "docs/troubleshooting.md#epochs-are-late-or-unpaid"
      - { eval_time: 20m, alertname: EpochsUnpaid, exp_alerts: [] }
      - { eval_time: 19m, alertname: DescriptionsUnapproved, exp_alerts: [] }
      - eval_time: 21m
        alertname: DescriptionsUnapproved
        exp_alerts:
          - exp_labels: { severity: page, instance: cut }
            exp_annotations:
              summary: "this epoch has no approved node descriptions, or this API lacks them: a list server could give each client other keys"
              what_to_do: "check that two thirds of the rewarders run this release, and reach each other and the nodes"
              runbook: "docs/troubleshooting.md#epochs-are-late-or-unpaid"
  - interval: 1m
    input_series:
      - { series: 'nym_api_history_last_difference_timestamp_seconds{instance="a"}', values: "0x9 600x20" }
      - { series: 'nym_api_history_failures{instance="a"}', values: "0x9 1+1x20" }
      - { series: 'nym_api_history_height{instance="a"}', values: "12+12x9 120x20" }
      - { series: 'nym_api_history_height{instance="hanging"}', values: "12+12x5 72x24" }
      - { series: 'nym_api_history_height{instance="current"}', values: "12+12x30" }
      - { series: 'nym_api_history_height{instance="off"}', values: "0x30" }
    alert_rule_test:
      - { eval_time: 9m, alertname: HistoryDiffers, exp_alerts: [] }
      - eval_time: 26m
        alertname: HistoryDiffers
        exp_alerts:
          - exp_labels: { severity: notice, instance: a }
            exp_annotations:
              summary: "the history of a has differed from the chain within the last day"
              what_to_do: "its log names the differences; rebuild it from another RPC node, and report a bug if they remain"
              runbook: "docs/troubleshooting.md#the-history-is-wrong-or-stalled"
      - { eval_time: 9m, alertname: HistoryStalled, exp_alerts: [] }
      - eval_time: 26m
        alertname: HistoryStalled
        exp_alerts:
          - exp_labels: { severity: notice, instance: a }
            exp_annotations:
              summary: "a cannot update its history"
              what_to_do: "its log says whether the RPC node or the database fails"
              runbook: "docs/troubleshooting.md#the-history-is-wrong-or-stalled"
          - exp_labels: { severity: notice, instance: hanging }
            exp_annotations:
              summary: "hanging cannot update its history"
              what_to_do: "its log says whether the RPC node or the database fails"
              runbook: "docs/troubleshooting.md#the-history-is-wrong-or-stalled"
  - interval: 1m
    input_series:
      - { series: 'nym_api_hop_stake{instance="a", hop="layer2"}', values: "900x9 599x20" }
      - { series: 'nym_api_hop_floor{instance="a", hop="layer2"}', values: "600x30" }
      - { series: 'nym_api_hop_stake{instance="a", hop="vpn_exit"}', values: "600x30" }
      - { series: 'nym_api_hop_floor{instance="a", hop="vpn_exit"}', values: "600x30" }
      - { series: 'nym_api_hop_stake{instance="unset", hop="layer2"}', values: "0x30" }
      - { series: 'nym_api_hop_floor{instance="unset", hop="layer2"}', values: "0x30" }
    alert_rule_test:
      - { eval_time: 14m, alertname: HopBelowFloor, exp_alerts: [] }
      - eval_time: 16m
        alertname: HopBelowFloor
        exp_alerts:
          - exp_labels: { severity: page, instance: a, hop: layer2 }
            exp_annotations:
              summary: "the stake of layer2 is below its floor: clients warn, and watching them costs less than it should"
              what_to_do: "find out whether nodes are down, have left or are kept out by the signers; nym-cli network check shows each hop"
              runbook: "docs/troubleshooting.md#a-hop-is-below-its-floor"
