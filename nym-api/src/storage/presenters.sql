-- Among upstream's signers: the account that had a ticket verified, and when this signer last voted for its redemption.
ALTER TABLE verified_tickets ADD COLUMN presenter TEXT;
CREATE TABLE counted_redemption (account TEXT NOT NULL PRIMARY KEY, voted_at INTEGER NOT NULL) WITHOUT ROWID;
