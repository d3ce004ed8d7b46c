-- A payment is erased long before its ticket, so it has rows of its own. From now on ticket_data holds only the last 84 bytes
-- of the byte form: payment info, day and epoch. Earlier rows stay whole until their tickets are erased, so nothing is copied.
--
-- A page takes only three rows with a whole payment, and an eighth of it stays empty. Four rows with the first 1,009 bytes fill
-- it, and the rest is small enough to pack well.
CREATE TABLE payment_start (
    id INTEGER PRIMARY KEY REFERENCES verified_tickets (id) ON DELETE CASCADE,
    bytes BLOB NOT NULL
);
CREATE TABLE payment_end (
    id INTEGER PRIMARY KEY REFERENCES payment_start (id) ON DELETE CASCADE,
    bytes BLOB NOT NULL
);
-- Tickets with all that is left of their byte form.
CREATE VIEW ticket AS
    SELECT t.id, t.serial_number, t.spending_date, t.verified_at, t.provider_id, t.presenter,
        COALESCE(CAST(s.bytes || e.bytes || t.ticket_data AS BLOB), t.ticket_data) AS ticket_data
    FROM verified_tickets t LEFT JOIN payment_start s ON s.id = t.id LEFT JOIN payment_end e ON e.id = t.id;
