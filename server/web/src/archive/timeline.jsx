// @ts-check
// The times that one range of timelines reaches, with its deletions and gaps, and the snapshots of its repository.

import { useState } from "preact/hooks";
import { path } from "../lib/api.js";
import { exactDateTime } from "../lib/format.js";
import { useCurrent } from "../lib/hooks.js";
import { Badge, Button, ErrorNote, Field, Note } from "../ui/index.js";
import { describe, EMPTY_FORM, iso, pathOf, placeOf, undoOf } from "./model.js";

/** @import { Member } from "../indices/types.js" */
/** @import { Event, Form, Range, Snapshot } from "./types.js" */

/** Each answer reads a mark for every hour of the timeline, or more. */
const POLL_MILLIS = 300_000;
const PAGE_ROWS = 20;

/**
 * @param {{cluster: Member, repository: string, range: Range, snapshots: Snapshot[], round: number,
 *   onRestore: (form: Form) => void}} props a change of `round` reads the events again
 */
export function TimeLine({ cluster, repository, range, snapshots, round, onRestore }) {
  const { from, to, timelines } = range;
  /** @type {(signal: AbortSignal) => Promise<{events: Event[], problems: string[]}>} */
  const read = async (signal) => {
    const targets = timelines.map(({ id, from_millis = from }) => pathOf(repository) + path`/_events?timeline=${id}&from=${from_millis}`);
    const answers = await Promise.all(targets.map((target) => cluster.get(target, { signal, timeout: 0 })));
    return { events: answers.flatMap((answer) => answer.events), problems: answers.flatMap((answer) => answer.problems) };
  };
  const { data, error } = useCurrent(read, [round], POLL_MILLIS);
  const [chosen, setChosen] = useState(Infinity);
  const [limit, setLimit] = useState(PAGE_ROWS);
  const events = (data?.events ?? []).toSorted((a, b) => b.at_millis - a.at_millis);
  const at = chosen >= to ? "latest" : iso(Math.max(chosen, from));
  /** @type {(start: number, end: number) => {left: string, right: string}} */
  const place = (start, end) => ({ left: `${placeOf(start, from, to)}%`, right: `${100 - placeOf(end, from, to)}%` });
  return (
    <>
      <div class="pad stack">
        <div class="span" aria-hidden="true">
          {snapshots
            .filter((one) => one.start_time_in_millis >= from && one.start_time_in_millis <= to)
            .map(({ snapshot, start_time_in_millis: start }) => (
              <span key={snapshot} class="info" style={place(start, start)} title={snapshot} />
            ))}
          {events.map((event, i) => (
            <span
              key={i}
              class={event.type === "gap" ? "bad" : "warn"}
              style={place(event.before_millis, event.at_millis)}
              title={describe(event)}
            />
          ))}
        </div>
        <Field label="Time to restore to">
          <input
            type="range"
            min={Math.floor(from / 1000)}
            max={Math.ceil(to / 1000)}
            value={Math.ceil(Math.min(chosen, to) / 1000)}
            aria-valuetext={at}
            onInput={(event) => setChosen(Number(event.currentTarget.value) * 1000)}
          />
        </Field>
        <div class="row ends">
          <small>{exactDateTime(from)}</small>
          <span class="row">
            <Badge tone="info">snapshot</Badge>
            <Badge tone="warn">deletion</Badge>
            <Badge tone="bad">gap</Badge>
          </span>
          <small>{exactDateTime(to)}</small>
        </div>
        <div>
          <Button kind="primary" onClick={() => onRestore({ ...EMPTY_FORM, at })}>
            Restore to {at}…
          </Button>
        </div>
        <ErrorNote error={error} />
        {data?.problems.map((problem) => (
          <Note key={problem} tone="bad">
            {problem}
          </Note>
        ))}
      </div>
      {events.length > 0 && (
        <ul class="entries" aria-label="Deletions and gaps">
          {events.slice(0, limit).map((event) => (
            <li key={`${event.at_millis} ${event.started_millis} ${describe(event)}`}>
              <div class="grow">
                {describe(event)}
                <small class="below">
                  {exactDateTime(event.before_millis)} to {exactDateTime(event.at_millis)}
                </small>
              </div>
              {event.type !== "gap" && (
                <Button small label={`Undo: ${describe(event)}`} onClick={() => onRestore(undoOf(event))}>
                  Undo…
                </Button>
              )}
            </li>
          ))}
        </ul>
      )}
      {events.length > limit && (
        <div class="pad">
          <Button onClick={() => setLimit(limit + PAGE_ROWS)}>Show earlier ones</Button>
        </div>
      )}
    </>
  );
}
