// @ts-check
// The Doctor page: what `tandem doctor` finds in one cluster, and what to do about it.

import "./doctor.css";
import { useState } from "preact/hooks";
import { count, failure as inWords } from "../lib/format.js";
import { useCurrent } from "../lib/hooks.js";
import { href } from "../lib/router.js";
import { Headline } from "../status/headline.jsx";
import { toneFor } from "../status/labels.js";
import { Badge, Button, copy, ErrorNote, Panel } from "../ui/index.js";
import { commandFor, verdictOf } from "./report.js";

/** @import { Member } from "../indices/types.js" */
/** @import { Finding, Report } from "./report.js" */

/** An examination reads every mapping and lists every repository. */
const POLL_MILLIS = 30_000;
/** The node gives up after a minute, and tells what it has found by then. */
const PATIENCE_MILLIS = 75_000;
const PAGE_ROWS = 50;

/** @param {{cluster: Member}} props */
function Page({ cluster }) {
  const [limit, setLimit] = useState(PAGE_ROWS);
  /** @type {(signal: AbortSignal) => Promise<Report>} */
  const examine = (signal) => cluster.get("/_console/doctor", { signal, timeout: PATIENCE_MILLIS });
  const { data, error, loading, reload } = useCurrent(examine, [cluster.state, cluster.health?.status], POLL_MILLIS);
  const { tone, title } = verdictOf(cluster.title, data, error);
  const [findings, unchecked] = [data?.findings ?? [], Object.entries(data?.not_checked ?? {})];
  return (
    <div class="doctor">
      <Headline tone={tone} title={title} text="This is about one cluster. The Status page says whether another could take over.">
        <a class="button" href={href("indices")}>
          Show the indices
        </a>
        <Button icon="refresh" busy={loading} onClick={reload}>
          Check again
        </Button>
      </Headline>
      <ErrorNote error={error} />
      {findings.length > 0 && (
        <Panel title="Findings">
          <ul class="entries">
            {findings.slice(0, limit).map((finding) => (
              <Entry key={`${finding.check} ${finding.message}`} finding={finding} url={cluster.url} />
            ))}
          </ul>
          {findings.length > limit && (
            <div class="pad">
              <Button onClick={() => setLimit(limit + PAGE_ROWS)}>Show more of {count(findings.length)}</Button>
            </div>
          )}
        </Panel>
      )}
      {unchecked.length > 0 && (
        <Panel title="Not checked">
          <ul class="entries">
            {unchecked.map(([name, why]) => (
              <li key={name}>
                <div class="grow">
                  {name}
                  <small class="below">{inWords(why)}</small>
                </div>
              </li>
            ))}
          </ul>
        </Panel>
      )}
    </div>
  );
}

/** @param {{finding: Finding, url: string}} props */
function Entry({ finding: { severity, message, advice, commands }, url }) {
  return (
    <li>
      <div class="grow stack">
        <p>
          <Badge tone={toneFor(severity)}>{severity}</Badge> <strong>{inWords(message)}</strong>
        </p>
        {advice.length > 0 && <p>{advice.map(inWords).join(" ")}</p>}
        {commands
          .map((command) => commandFor(command, url))
          .map((command) => (
            <div key={command} class="command">
              <code class="grow">{command}</code>
              <Button small kind="quiet" icon="copy" label="Copy the command" onClick={() => copy(command)} />
            </div>
          ))}
      </div>
    </li>
  );
}

export default { id: "doctor", title: "Doctor", Page };
