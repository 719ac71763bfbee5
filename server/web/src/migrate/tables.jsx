// @ts-check
// The tables of the Migrate page.

import { bytes, count, seconds } from "../lib/format.js";
import { Badge, Note, Scroll } from "../ui/index.js";

/** @import { ComponentChildren } from "preact" */
/** @import { Tone } from "../ui/index.js" */
/** @import { Compared, IndexStatus, MigrationPlan, PlanNote } from "./types.js" */

/** @type {Record<string, Tone>} */
const TONES = { same: "ok", translated: "info", without_effect: "warn", refused: "bad", paused: "bad", following: "ok", pushing: "ok" };

/** Further names of one kind are folded. */
const NAMES_SHOWN = 5;

const words = (/** @type {string} */ name) => name.replaceAll("_", " ");
const badge = (/** @type {string} */ name) => <Badge tone={TONES[name]}>{words(name)}</Badge>;
const duration = (/** @type {number | undefined} */ millis) => seconds(typeof millis === "number" ? millis / 1000 : undefined);

/** @param {{label: string, columns: string[], rows: ComponentChildren[][]}} props the first cell of a row is its heading */
function Table({ label, columns, rows }) {
  return (
    <Scroll label={label}>
      <table>
        <thead>
          <tr>
            {columns.map((column) => (
              <th key={column} scope="col">
                {column}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(([heading, ...cells], row) => (
            <tr key={row}>
              <th scope="row">{heading}</th>
              {cells.map((cell, column) => (
                <td key={column}>{cell}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </Scroll>
  );
}

/** @param {{indices: IndexStatus[]}} props */
export function Indices({ indices }) {
  const rows = indices.map((one) => [
    one.index,
    badge(one.state),
    duration(one.write_lag_millis),
    duration(one.delete_lag_millis),
    count(one.pending_operations),
    one.reason,
  ]);
  return <Table label="Progress" columns={["Index", "State", "Write lag", "Delete lag", "To push", "Reason"]} rows={rows} />;
}

/** @param {{plan: MigrationPlan}} props */
export function Plan({ plan }) {
  /** @type {(note: PlanNote, place: number) => ComponentChildren} */
  const note = ({ verdict, subject, reason }, place) => <div key={place}>{`${subject} (${words(verdict)}): ${reason}`}</div>;
  const rows = plan.items.map((item) => [
    item.name,
    words(item.kind),
    badge(item.verdict),
    count(item.documents),
    bytes(item.size_in_bytes),
    item.notes.map(note),
  ]);
  return (
    <>
      <Table label={`Plan for ${plan.server}`} columns={["Name", "Kind", "Verdict", "Documents", "Size", "Reasons"]} rows={rows} />
      <StaysBehind plan={plan} />
      {plan.warnings.map((warning) => (
        <Note key={warning} tone="warn">
          {warning}
        </Note>
      ))}
    </>
  );
}

/** @param {{plan: MigrationPlan}} props */
export function StaysBehind({ plan }) {
  const rows = (plan.left_behind ?? []).map((one) => [
    words(one.kind),
    one.count === undefined ? "not known" : count(one.count),
    one.names.length > NAMES_SHOWN ? (
      <details>
        <summary>{one.names.slice(0, NAMES_SHOWN).join(", ")}, …</summary>
        {one.names.slice(NAMES_SHOWN).join(", ")}
      </details>
    ) : (
      one.names.join(", ")
    ),
    one.advice,
  ]);
  return rows.length ? <Table label="Stays behind" columns={["Stays behind", "Number", "Names", "Advice"]} rows={rows} /> : null;
}

/** @param {{searches: Compared[]}} props */
export function Comparison({ searches }) {
  /** @param {Compared} compared */
  const result = ({ difference, refused_by_both: refusal, unequal_estimate: estimate, overlap }) => {
    if (difference) return difference;
    if (refusal) return `Both refuse it: ${refusal}`;
    if (estimate) return `Close; ${estimate}`;
    return overlap === undefined ? "Same" : `Same; ${Math.round(100 * overlap)}% of the top hits in common`;
  };
  const rows = searches.map((one, place) => [place + 1, count(one.old_took_millis), count(one.new_took_millis), result(one)]);
  return <Table label="Comparison" columns={["Search", "Old (ms)", "New (ms)", "Result"]} rows={rows} />;
}
