// Time ranges, and the intervals of the histogram. Moments are in epoch milliseconds, and are shown in the browser's time zone.

const UNITS = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const INTERVALS = "1ms 10ms 50ms 100ms 500ms 1s 5s 10s 30s 1m 5m 10m 30m 1h 3h 12h 1d 3d 7d 30d 90d 365d".split(" ");
const BARS_MAX = 100;

export const TIME_ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;

export const RANGES = {
  "": "All time",
  "now-15m": "Last 15 minutes",
  "now-1h": "Last hour",
  "now-24h": "Last 24 hours",
  "now-7d": "Last 7 days",
  "now-30d": "Last 30 days",
  "now-365d": "Last year",
};

function duration(text) {
  const [, number, unit] = /^(\d+)(ms|s|m|h|d)$/.exec(text) ?? [];
  return number * UNITS[unit];
}

/** Reads `now`, `now-15m` or an ISO date. Returns undefined for anything else. */
export function moment(text, now) {
  const millis = text === "now" ? now : text.startsWith("now-") ? now - duration(text.slice(4)) : Date.parse(text);
  return Number.isNaN(new Date(millis).getTime()) ? undefined : millis;
}

/** Returns the smallest round interval that needs at most `BARS_MAX` bars, as `{name, millis}`. */
export function intervalFor(span) {
  const name = INTERVALS.find((name) => span / duration(name) < BARS_MAX) ?? `${Math.ceil(span / UNITS.d / 365 / BARS_MAX) * 365}d`;
  return { name, millis: duration(name) };
}

/** Returns a range as the URL holds it. */
export function absolute(from, to) {
  const iso = (millis) => new Date(Math.max(-8e15, Math.min(8e15, Math.round(millis)))).toISOString();
  return { from: iso(from), to: iso(to) };
}

/** Writes a moment such as "2026-03-01 14:05:09.120". */
export function stamp(millis) {
  const local = new Date(millis - new Date(millis).getTimezoneOffset() * UNITS.m);
  return Number.isNaN(local.getTime()) ? String(millis) : local.toISOString().replace("T", " ").slice(0, -1);
}

/** Writes a moment as precisely as a step of this length needs. */
export function stampFor(millis, step) {
  const cut = step >= UNITS.d ? 13 : step >= UNITS.m ? 7 : step >= UNITS.s ? 4 : 0;
  return stamp(millis).slice(0, -cut || undefined);
}
