// @ts-check
// For each leader, the table of what its loss would cost.

import { dateTime } from "../lib/format.js";
import { Badge, Note, Panel } from "../ui/index.js";
import { Verdict } from "./choice.jsx";
import { missingOf, outlookOf } from "./missing.js";

/** @import { PageProps, Site } from "./types.js" */

const COLUMNS = /** @type {const} */ ([
  ["lag", "Lag"],
  ["indices", "Indices not covered"],
  ["definitions", "Cluster metadata that differs"],
  ["takeover", "Failover"],
]);

/** @param {PageProps} props */
export function Readiness({ model }) {
  return missingOf(model).map(({ key, site, leader, error, rows }) => (
    <Panel key={key} title={`If ${leader.name} were lost now, what would be missing in ${site.name}?`}>
      {error && site.isLive && (
        <Note tone="warn">
          {site.name} does not tell: {error.message}
        </Note>
      )}
      <table class="cards readiness">
        <thead>
          <tr>
            <th>Of</th>
            <th>State</th>
            {COLUMNS.map(([column, heading]) => (
              <th key={column}>{heading}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={row.group ?? ""}>
              <th scope="row">{row.group ? `group ${row.group}` : `all of ${leader.name}`}</th>
              <td class="state">
                <Badge tone={row.verdict.tone}>{row.verdict.text}</Badge>
                {row.asOf && (
                  <small class="below">
                    when {leader.name} last answered, at {dateTime(row.asOf)}
                  </small>
                )}
                {row.problems.map((problem) => (
                  <small key={problem} class="below clamp" title={problem}>
                    {problem}
                  </small>
                ))}
              </td>
              {COLUMNS.map(([column, heading]) => (
                <td key={column} class="whole" data-label={heading}>
                  <Verdict of={{ detail: "", ...row[column] }} />
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </Panel>
  ));
}

/**
 * The part of the plan of a promotion that says what will be missing.
 *
 * @param {{site: Site, alias: string, group?: string}} props
 */
export function WillBeMissing({ site, alias, group }) {
  const outlook = outlookOf(site, alias, [group]);
  if (!outlook) return <Note tone="warn">What else will be missing is not known.</Note>;
  const warnings = [
    ...outlook.lateWrites,
    ...outlook.sentences.map((sentence) => `Something will be missing in ${site.name}: ${sentence}.`),
  ];
  return (
    <>
      {warnings.map((warning) => (
        <Note key={warning} tone="warn">
          {warning}
        </Note>
      ))}
      {!outlook.sentences.length && outlook.asOf && <p>Nothing else was missing at {dateTime(outlook.asOf)}.</p>}
    </>
  );
}
