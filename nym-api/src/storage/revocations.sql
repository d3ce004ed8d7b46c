-- Tickets of a revoked key stay payable if they were recorded by this time, in Unix seconds.
ALTER TABLE ended_generation ADD COLUMN payable_until INTEGER NOT NULL DEFAULT 0;
