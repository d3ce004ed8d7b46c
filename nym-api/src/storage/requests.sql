-- Small batches count by provider, since a signer's account requests payouts for many.
ALTER TABLE redemption ADD COLUMN provider_id INTEGER;
UPDATE redemption SET provider_id = (SELECT provider_id FROM verified_tickets WHERE redemption = proposal_id);
CREATE INDEX redemption_provider ON redemption (provider_id, claimed_at);

-- Identities that this signer has seen bonded, and when it saw that bond gone.
CREATE TABLE bond (identity BLOB NOT NULL PRIMARY KEY, ended_at INTEGER) WITHOUT ROWID;

-- Payout requests that this signer has sent for providers. The proposal is NULL while the outcome is unknown.
CREATE TABLE payout_request (
    id INTEGER PRIMARY KEY,
    identity BLOB NOT NULL,
    has_bond INTEGER NOT NULL,
    commitment TEXT NOT NULL,
    first_sent_at INTEGER NOT NULL,
    last_sent_at INTEGER NOT NULL,
    proposal_id INTEGER
);
CREATE INDEX payout_request_identity ON payout_request (identity, first_sent_at);
CREATE INDEX payout_request_time ON payout_request (has_bond, first_sent_at);
