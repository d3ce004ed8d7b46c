-- Earlier releases removed tickets after eight days. None with this spend date or a later one was removed.
ALTER TABLE own_memory ADD COLUMN kept_from TEXT;
UPDATE own_memory SET kept_from = COALESCE(
    (SELECT MIN(spending_date) FROM verified_tickets),
    (SELECT date(MAX(last_spent), '+1 day') FROM provider),
    (SELECT '2100-01-01' FROM deposit_request LIMIT 1)
);
-- For listing a provider's unpaid tickets without reading the paid ones.
CREATE INDEX verified_tickets_provider ON verified_tickets (provider_id, id, redemption, spending_date);
