// Statements in named time zones, without a browser and a chain.
import assert from "node:assert/strict";
import { test } from "node:test";

globalThis.location = new URL("file:///");
const [{ totals }, { cut, localTime, spanOf, utcDays, zoneNamed }] = await Promise.all(["statement", "zones"].map((name) => import(`../web/read/${name}.js`)));

const DAY = 86_400;
const seconds = (time) => Date.parse(time) / 1000;
const dateOf = (time) => new Date(time * 1000).toISOString().slice(0, 10);
const held = (balance, rewards = 0) => ({ balance: String(balance), vesting: "0", staked: "0", rewards: String(rewards) });
const row = (time, kind = "received", change = held(1), more = {}) => ({ time, kind, description: kind, amount: "1", fee: "0", reward: "0", change, ...more });

/** What the explorer shows for a period, from a server that knows only whole UTC days. `rows` are in the order of their times. */
function shown(rows, period) {
  const { since, until } = utcDays(period);
  const upTo = (end) => held(...["balance", "rewards"].map((name) => rows.reduce((sum, { time, change }) => sum + (time < end ? Number(change[name]) : 0), 0)));
  const [from, to] = [seconds(since), seconds(until) + DAY];
  const coverage = { denom: "unym", first_height: 1, first_time: 0, time: seconds("2040-01-01"), gaps: [] };
  return cut({ since, until, opening: upTo(from), closing: upTo(to), rows: rows.filter(({ time }) => time >= from && time < to), coverage }, period);
}

/** Every row is in exactly one of the periods, each opens as the one before has closed, and together they equal the whole. */
function checkPartition(rows, zone, firstDays) {
  const period = (first, next) => shown(rows, { since: first, until: dateOf(seconds(next) - DAY), zone });
  const [whole, parts] = [period(firstDays[0], firstDays.at(-1)), firstDays.slice(1).map((next, at) => period(firstDays[at], next))];
  const where = `${zone} ${firstDays}`;
  assert.ok(whole.rows.length > 0 && whole.rows.length < rows.length, where);
  assert.deepEqual(parts.flatMap((part) => part.rows.map((one) => rows.indexOf(one))).sort((a, b) => a - b), whole.rows.map((one) => rows.indexOf(one)), where);
  assert.deepEqual([...parts.map(({ opening }) => opening), whole.closing], [whole.opening, ...parts.map(({ closing }) => closing)], where);
  assert.ok(parts.every((part) => totals(part).reconciles), where);
  return parts;
}

/** Transfers every half hour and a second before it, from two days before each date to two days after, and the earnings of those days. */
function rowsAround(dates) {
  const times = new Set(dates.flatMap((date) => Array.from({ length: 192 }, (_, at) => seconds(date) - 2 * DAY + at * 1800)).flatMap((time) => [time - 1, time]));
  return [...times].sort((a, b) => a - b).flatMap((time) => [row(time), ...((time + 1) % DAY ? [] : [row(time, "earned_as_delegator", held(0, 3))])]);
}

test("in every zone, four quarters add up to the year, and a transfer is in the quarter of its local date", () => {
  let seed = 20_270_105;
  for (const zone of ["UTC", ...Intl.supportedValuesOf("timeZone")]) {
    const year = 2012 + ((seed = (seed * 48_271) % 2_147_483_647) % 24);
    const firstDays = [...["01", "04", "07", "10"].map((month) => `${year}-${month}-01`), `${year + 1}-01-01`];
    const calendar = new Intl.DateTimeFormat("sv", { timeZone: zone });
    for (const { since, until, rows } of checkPartition(rowsAround(firstDays), zone, firstDays)) {
      const transfers = rows.filter(({ kind }) => kind === "received");
      assert.deepEqual([transfers[0], transfers.at(-1)].map(({ time }) => calendar.format(time * 1000)), [since, until], zone);
    }
  }
});

test("days without a midnight, with two, and without any time fit between their neighbours", () => {
  for (const [zone, date, start, hours] of [
    ["America/Asuncion", "2023-10-01", "2023-10-01T04:00Z", 23], ["America/Sao_Paulo", "2018-11-04", "2018-11-04T03:00Z", 23], ["Africa/Cairo", "2024-04-26", "2024-04-25T22:00Z", 23],
    ["America/Havana", "2023-11-05", "2023-11-05T04:00Z", 25], ["America/Sao_Paulo", "2018-02-17", "2018-02-17T02:00Z", 25], ["America/St_Johns", "2010-11-07", "2010-11-07T02:30Z", 25],
    ["Australia/Lord_Howe", "2024-10-06", "2024-10-05T13:30Z", 23.5], ["Pacific/Apia", "2011-12-30", "2011-12-30T10:00Z", 0], ["Asia/Kathmandu", "2027-01-01", "2026-12-31T18:15Z", 24],
  ]) {
    assert.deepEqual(spanOf({ since: date, until: date, zone }), { from: seconds(start), to: seconds(start) + hours * 3600 - 1 }, `${zone} ${date}`);
    checkPartition(rowsAround([date]), zone, [-1, 0, 1, 2].map((days) => dateOf(seconds(date) + days * DAY)));
  }
});

test("in New York, 04:30 UTC belongs to the new quarter in summer and to the old one in winter", () => {
  const [zone, rows] = [zoneNamed(" america/new_york"), [row(seconds("2028-04-01T04:30Z"), "received", held(111)), row(seconds("2029-01-01T04:30Z"), "received", held(222))]];
  const quarters = [["2028-01-01", "2028-03-31"], ["2028-04-01", "2028-06-30"], ["2028-10-01", "2028-12-31"], ["2029-01-01", "2029-03-31"]];
  assert.deepEqual(quarters.map(([since, until]) => totals(shown(rows, { since, until, zone })).change.balance), ["0", "111", "222", "0"]);
  assert.deepEqual(rows.map(({ time }) => localTime(time, zone)), ["2028-04-01 00:30:00", "2028-12-31 23:30:00"]);
  assert.deepEqual([zone, ...["", "Mars/Olympus", "<b>"].map(zoneNamed)], ["America/New_York", "UTC", undefined, undefined]);
  assert.deepEqual(utcDays({ since: "", until: "9999-12-31", zone }), { since: "", until: "9999-12-31" });
});
