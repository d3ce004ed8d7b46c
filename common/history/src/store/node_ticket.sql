-- The tickets that were paid in a block, by the node that the payee owned then. Node 0 has those whose payee owned none.
-- A database without this table gets it when it is opened.
CREATE TABLE node_ticket (
    node_id BIGINT NOT NULL,
    time BIGINT NOT NULL,
    height BIGINT NOT NULL,
    tickets BIGINT NOT NULL,
    income BIGINT NOT NULL,
    PRIMARY KEY (node_id, time, height)
) WITHOUT ROWID;
CREATE INDEX node_ticket_time ON node_ticket (time);
