-- The tables of the history (docs/protocol/history.md §3). PostgreSQL gets them without the rowid clause.
-- Amounts are base units. `time` is in Unix seconds, and `day` is the time at which a UTC day begins.

-- One row for each change of an account's holdings, except for rewards as they accrue.
CREATE TABLE movement (
    account TEXT NOT NULL,
    time BIGINT NOT NULL,
    id BIGINT NOT NULL,
    height BIGINT NOT NULL,
    kind TEXT NOT NULL,
    node_id BIGINT,
    is_vested BIGINT NOT NULL,
    counterparty TEXT,
    balance BIGINT NOT NULL,
    vesting BIGINT NOT NULL,
    staked BIGINT NOT NULL,
    rewards BIGINT NOT NULL,
    fee BIGINT NOT NULL,
    tx_hash TEXT,
    memo TEXT,
    PRIMARY KEY (account, time, id)
) WITHOUT ROWID;
CREATE INDEX correction ON movement (account, time) WHERE kind = 'correction';

-- The sums of a day's movements.
CREATE TABLE account_day (
    account TEXT NOT NULL,
    day BIGINT NOT NULL,
    balance BIGINT NOT NULL,
    vesting BIGINT NOT NULL,
    PRIMARY KEY (account, day)
) WITHOUT ROWID;

-- A pledge or delegation at the end of each day on which it changed.
CREATE TABLE position_day (
    account TEXT NOT NULL,
    node_id BIGINT NOT NULL,
    is_operator BIGINT NOT NULL,
    is_vested BIGINT NOT NULL,
    day BIGINT NOT NULL,
    principal BIGINT NOT NULL,
    queued BIGINT NOT NULL,
    entry_unit_reward TEXT NOT NULL,
    rewards BIGINT NOT NULL,
    PRIMARY KEY (account, node_id, is_operator, is_vested, day)
) WITHOUT ROWID;

-- A node at the end of each day on which it had a role or its stake changed.
CREATE TABLE node_day (
    node_id BIGINT NOT NULL,
    day BIGINT NOT NULL,
    pledged BIGINT NOT NULL,
    delegated BIGINT NOT NULL,
    delegations BIGINT NOT NULL,
    operator_reward BIGINT NOT NULL,
    delegator_reward BIGINT NOT NULL,
    mix_epochs BIGINT NOT NULL,
    entry_epochs BIGINT NOT NULL,
    exit_epochs BIGINT NOT NULL,
    standby_epochs BIGINT NOT NULL,
    unknown_epochs BIGINT NOT NULL,
    exact_pledged TEXT NOT NULL,
    exact_delegated TEXT NOT NULL,
    unit_reward TEXT NOT NULL,
    PRIMARY KEY (node_id, day)
) WITHOUT ROWID;

-- A node just after each of its rewards.
CREATE TABLE node_epoch (
    node_id BIGINT NOT NULL,
    time BIGINT NOT NULL,
    epoch BIGINT NOT NULL,
    role TEXT NOT NULL,
    pledged BIGINT NOT NULL,
    delegated BIGINT NOT NULL,
    delegations BIGINT NOT NULL,
    operator_reward BIGINT NOT NULL,
    delegator_reward BIGINT NOT NULL,
    PRIMARY KEY (node_id, time, epoch)
) WITHOUT ROWID;

CREATE TABLE network_day (
    day BIGINT PRIMARY KEY,
    nodes BIGINT NOT NULL,
    pledged BIGINT NOT NULL,
    delegated BIGINT NOT NULL,
    delegations BIGINT NOT NULL,
    operator_reward BIGINT NOT NULL,
    delegator_reward BIGINT NOT NULL,
    mixnodes BIGINT,
    entries BIGINT,
    exits BIGINT,
    ticketbooks BIGINT NOT NULL,
    tickets BIGINT NOT NULL
) WITHOUT ROWID;

CREATE TABLE network_epoch (
    time BIGINT NOT NULL,
    epoch BIGINT NOT NULL,
    nodes BIGINT NOT NULL,
    pledged BIGINT NOT NULL,
    delegated BIGINT NOT NULL,
    delegations BIGINT NOT NULL,
    operator_reward BIGINT NOT NULL,
    delegator_reward BIGINT NOT NULL,
    mixnodes BIGINT,
    entries BIGINT,
    exits BIGINT,
    ticketbooks BIGINT NOT NULL,
    tickets BIGINT NOT NULL,
    PRIMARY KEY (time, epoch)
) WITHOUT ROWID;

CREATE TABLE gap (
    from_height BIGINT PRIMARY KEY,
    from_time BIGINT NOT NULL,
    to_height BIGINT NOT NULL,
    to_time BIGINT NOT NULL
) WITHOUT ROWID;

-- Empty outside the transaction of a comparison.
CREATE TABLE chain_balance (
    account TEXT PRIMARY KEY,
    balance BIGINT NOT NULL
) WITHOUT ROWID;

-- One row. `state` is the program's own.
CREATE TABLE progress (
    format BIGINT NOT NULL,
    commits BIGINT NOT NULL,
    height BIGINT NOT NULL,
    time BIGINT NOT NULL,
    state TEXT NOT NULL
);
INSERT INTO progress VALUES (1, 0, 0, 0, '');
