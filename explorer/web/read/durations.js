// Lengths of time in words. None is rounded up: a delay that reads longer than it is would make stakers leave too late.
const [MINUTE, HOUR, DAY] = [60, 3600, 86_400];

/** Exactly, as in `3 days 1 s`. @param {number} seconds */
export function period(seconds) {
  const days = Math.floor(seconds / DAY);
  const parts = [[days, days === 1 ? "day" : "days"], [Math.floor(seconds / HOUR) % 24, "h"], [Math.floor(seconds / MINUTE) % 60, "min"], [Math.floor(seconds) % MINUTE, "s"]];
  return parts.filter(([number]) => number).flat().join(" ") || "0 s";
}

/** For ages and countdowns: without the units that are too small to matter. @param {number} seconds */
export function roughPeriod(seconds) {
  const unit = seconds < 2 * MINUTE ? 1 : seconds < DAY ? MINUTE : seconds < 30 * DAY ? HOUR : DAY;
  return period(seconds - (seconds % unit));
}
