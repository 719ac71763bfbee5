// @ts-check
// The period that the pages History and Slow queries show: a preset, or what was dragged over in a chart.

import { dateTime, plural } from "../lib/format.js";
import { href } from "../lib/router.js";
import { Note, Tabs } from "../ui/index.js";

/** @typedef {{from?: string, to?: string}} Period */

const DEFAULT_FROM = "now-1h";
const PRESETS = { "now-15m": "15 minutes", "now-1h": "1 hour", "now-6h": "6 hours", "now-24h": "24 hours" };

/** @param {Period} period */
export const queryOf = ({ from = DEFAULT_FROM, to }) => String(new URLSearchParams(to ? { from, to } : { from }));

/** @param {{page: string, period: Period}} props */
export function PeriodTabs({ page, period: { from = DEFAULT_FROM, to } }) {
  const tabs = Object.entries(PRESETS).map(([id, title]) => ({ id, title, href: href(page, { from: id }) }));
  return (
    <>
      <Tabs label="Period" tabs={tabs} current={from} />
      {to && <p>{`From ${dateTime(Number(from))} to ${dateTime(Number(to))}`}</p>}
    </>
  );
}

/** @param {{failures?: unknown[]}} props */
export function MissingNodes({ failures = [] }) {
  if (failures.length === 0) return null;
  return <Note tone="warn">{`${plural(failures.length, "node")} did not answer, so this page is incomplete.`}</Note>;
}
