-- The ticket tables in the database of upstream's nym-api 1.1.94, as SQLite lists them.
CREATE TABLE ticket_providers ( id INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT, gateway_address TEXT NOT NULL UNIQUE, last_batch_verification TIMESTAMP WITHOUT TIME ZONE );
CREATE TABLE verified_tickets ( id INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT, ticket_data BLOB NOT NULL, serial_number BLOB NOT NULL UNIQUE, spending_date DATE NOT NULL, verified_at TIMESTAMP WITHOUT TIME ZONE NOT NULL, gateway_id INTEGER NOT NULL REFERENCES ticket_providers(id) );
CREATE TABLE issued_ticketbook ( deposit_id INTEGER NOT NULL PRIMARY KEY, dkg_epoch_id INTEGER NOT NULL, blinded_partial_credential BLOB NOT NULL, joined_private_commitments BLOB NOT NULL, expiration_date DATE NOT NULL, ticketbook_type_repr INTEGER NOT NULL, merkle_leaf BLOB NOT NULL, merkle_index INTEGER NOT NULL );
CREATE TABLE issued_ticketbooks_count ( issuance_date DATE NOT NULL DEFAULT CURRENT_DATE, expiration_date DATE NOT NULL, count INTEGER NOT NULL, UNIQUE (issuance_date, expiration_date) );
CREATE TABLE used_deposit ( deposit_id INTEGER NOT NULL PRIMARY KEY );
