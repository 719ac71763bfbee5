// Numbers, sizes and times as people read them. An unknown value is a dash.

const UNKNOWN = "–";
const known = (format) => (value) => (value == null || !Number.isFinite(Number(value)) ? UNKNOWN : format(Number(value)));
const short = (value) => String(value < 10 ? Math.round(value * 10) / 10 : Math.round(value));

/** 1234567 is "1,234,567". */
export const count = known((value) => value.toLocaleString("en-US"));

/** 1536 is "1.5 KiB". */
export const bytes = known((value) => {
  const power = Math.min(5, Math.floor(Math.log2(Math.max(1, value)) / 10));
  return `${short(value / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB", "PiB"][power]}`;
});

/** 0.25 is "0.3 s", 200 is "3 min 20 s". */
export const seconds = known((value) => {
  if (value < 59.5) return `${short(value)} s`;
  const whole = Math.round(value);
  const two = (large, largeUnit, small, smallUnit) =>
    `${Math.floor(large)} ${largeUnit}${small >= 1 ? ` ${Math.floor(small)} ${smallUnit}` : ""}`;
  if (whole < 3600) return two(whole / 60, "min", whole % 60, "s");
  if (whole < 86_400) return two(whole / 3600, "h", (whole % 3600) / 60, "min");
  return two(whole / 86_400, "d", (whole % 86_400) / 3600, "h");
});

/** Epoch milliseconds or an ISO date as "2026-05-04 14:04:59 UTC", like the times in the server's sentences. */
export const dateTime = (time) => exactDateTime(time).replace(/\.\d+/, "");

/** Like `dateTime`, with milliseconds, which tell restore points apart. */
export function exactDateTime(time) {
  const date = new Date(time ?? Number.NaN);
  return Number.isNaN(date.getTime()) ? UNKNOWN : date.toISOString().replace("T", " ").replace("Z", " UTC");
}

/** The time of day, "14:04:59 UTC", for the axis of a chart. */
export const clock = (time) => dateTime(time).replace(/^\S+ /, "");

/** plural(2, "index", "indices") is "2 indices". */
export function plural(value, one, many = `${one}s`) {
  return `${count(value)} ${Number(value) === 1 ? one : many}`;
}

/** Rewords the reasons in a text that have the form of OpenSearch, as `plain` in common/src/wording.rs does for the command line. */
export function failure(reason) {
  return reason
    ?.replace(/AutoPaused: (?: \+ \[\[.*? - "(.*?)"\], ?)?/gs, "$1")
    .replace(/\[[^[\]]*\]\[(\S+?)\] connect_exception/g, "there is no connection to $1")
    .replace(/(?<=^| )\[(\S+)\] transport error/g, "the connection to $1 has failed");
}

/** Rewords every text of an answer. The `reason` of a pause stays, since only its form tells that the pause was automatic. */
export function withPlainReasons(answer) {
  if (typeof answer === "string") return failure(answer);
  if (Array.isArray(answer)) return answer.map(withPlainReasons);
  if (!answer || typeof answer !== "object") return answer;
  const plain = ([key, value]) => [key, key === "reason" && answer.status === "PAUSED" ? value : withPlainReasons(value)];
  return Object.fromEntries(Object.entries(answer).map(plain));
}
