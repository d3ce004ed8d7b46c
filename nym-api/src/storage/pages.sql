-- A payment has one row, whose end fills an overflow page of 1,024 bytes. payment_end only keeps its earlier rows until they are
-- erased.
DROP VIEW ticket;
ALTER TABLE payment_start RENAME TO payment;
CREATE VIEW ticket AS
    SELECT t.id, t.serial_number, t.spending_date, t.verified_at, t.provider_id, t.presenter,
        COALESCE(CAST(p.bytes || COALESCE(e.bytes, x'') || t.ticket_data AS BLOB), t.ticket_data) AS ticket_data
    FROM verified_tickets t LEFT JOIN payment p ON p.id = t.id LEFT JOIN payment_end e ON e.id = t.id;

-- A ticket's entry in its shard counts it as a record, which saves its commit the page of own_memory. All records are the sum of
-- own_memory.records and these entries. Only whole days are removed, so the last position of a day tells its length.
CREATE VIEW shard_entries AS
    WITH RECURSIVE day (number) AS (
        SELECT MIN(spending_day) FROM spent_shard
        UNION ALL
        SELECT (SELECT MIN(spending_day) FROM spent_shard WHERE spending_day > number) FROM day WHERE number IS NOT NULL
    )
    SELECT COALESCE(SUM((SELECT MAX(position) + 1 FROM spent_shard WHERE spending_day = number)), 0) AS entries FROM day;
UPDATE own_memory SET records = records - (SELECT entries FROM shard_entries);
CREATE TRIGGER keep_count AFTER DELETE ON spent_shard BEGIN
    UPDATE own_memory SET records = records + 1;
END;
