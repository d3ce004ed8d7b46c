-- Tickets with an earlier spend date, and the votes for them, have been erased.
ALTER TABLE own_memory ADD COLUMN erased_before TEXT;
-- Counts the writes that only check whether the disk takes any.
ALTER TABLE own_memory ADD COLUMN probes INTEGER NOT NULL DEFAULT 0;
