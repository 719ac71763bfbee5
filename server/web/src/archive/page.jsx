// @ts-check
// The Archive page: to which times one cluster can be restored, and the restores from an archive or a snapshot.

import "./archive.css";
import { useRef, useState } from "preact/hooks";
import { Refusal } from "../cluster/common.jsx";
import { path } from "../lib/api.js";
import { dateTime, exactDateTime, failure as inWords, plural } from "../lib/format.js";
import { useAction, useCurrent } from "../lib/hooks.js";
import { RepositoryDialog } from "../snapshots/dialogs.jsx";
import { isWritable } from "../snapshots/model.js";
import { Headline } from "../status/headline.jsx";
import { Problems } from "../status/problems.jsx";
import { useDialog } from "../ui/entries.jsx";
import { Badge, Button, Empty, ErrorNote, Field, Meter, Note, Panel } from "../ui/index.js";
import { RestoreDialog, SnapshotDialog } from "./dialogs.jsx";
import { API, describeArchive, pathOf, rangesOf, timelineAt } from "./model.js";
import { StartDialog } from "./start.jsx";
import { TimeLine } from "./timeline.jsx";

/** @import { Member } from "../indices/types.js" */
/** @import { Form, Restore, Snapshot, Status } from "./types.js" */

const POLL_MILLIS = 2000;
/** For what is read from the repository, which may charge for each request. */
const SLOW_POLL_MILLIS = 60_000;
const PAGE_ROWS = 10;

/**
 * @param {Member} cluster
 * @param {string} target
 * @param {number} every
 * @param {number | string} [round] a change asks again
 */
function useAnswer(cluster, target, every, round) {
  return useCurrent((signal) => cluster.get(target, { signal }), [target, round], every);
}

/** @param {{cluster: Member}} props */
function Page({ cluster }) {
  const status = useAnswer(cluster, API, POLL_MILLIS);
  const restores = useAnswer(cluster, `${API}/_restores`, POLL_MILLIS);
  const repositories = useAnswer(cluster, "/_snapshot", SLOW_POLL_MILLIS);
  const [picked, setPicked] = useState("");
  const check = useAction(() => cluster.post(`${API}/_check`, {}, { timeout: 0 }).then(status.reload));
  /** @type {Status | undefined} */
  const archive = status.data;
  const { tone, title, detail } = describeArchive(cluster.title, archive);
  const names = Object.keys(repositories.data ?? {});
  // It is decided once, so that an open dialog stays while the status is asked again.
  const first = useRef(/** @type {string | undefined} */ (undefined));
  if (archive || status.error) first.current ??= archive?.repository ?? names[0];
  // An archive that has just been started may be in another repository, and its time line is new.
  const timeline = useRef(/** @type {string | undefined} */ (undefined));
  if (archive?.state === "running") {
    first.current = archive.repository;
    timeline.current = archive.timeline;
  }
  const repository = picked || first.current;
  const writable = names.filter((name) => isWritable(repositories.data[name]));
  const canStart = archive?.state === "off" || archive?.state === "stopped";
  const { dialog, show, onClose } = useDialog(() => {
    status.reload();
    repositories.reload();
  });
  return (
    <div class="archive">
      <Headline tone={tone} title={title} text={inWords(detail)} isQuiet>
        {archive?.timeline && (
          <Button icon="check" busy={check.busy} onClick={check.run}>
            Check now
          </Button>
        )}
        {canStart && writable.length > 0 && (
          <Button
            kind="primary"
            icon="play"
            onClick={() => show(<StartDialog {...{ cluster, onClose }} before={archive} repositories={writable} />)}
          >
            Start the archive
          </Button>
        )}
        {repositories.data && writable.length === 0 && (
          <Button icon="plus" onClick={() => show(<RepositoryDialog {...{ cluster, onClose }} />)}>
            Add a repository
          </Button>
        )}
      </Headline>
      {dialog}
      <Refusal error={status.error ?? check.error ?? repositories.error} />
      <Problems problems={archive?.problems ?? []} />
      {restores.data?.off.length > 0 && (
        <Note tone="warn">
          This cluster was restored, and these are off: {restores.data.off.join(", ")}. If it takes the original's place, run{" "}
          <code>tandem archive turn-on</code>.
        </Note>
      )}
      {restores.data?.restores.length > 0 && <Restores restores={restores.data.restores} />}
      {names.length > 1 && (
        <Field label="Repository">
          <select value={repository} onChange={(event) => setPicked(event.currentTarget.value)}>
            {names.map((name) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        </Field>
      )}
      {repository && (
        <Repository key={repository} cluster={cluster} repository={repository} running={timeline.current} onBegun={restores.reload} />
      )}
      {repositories.data && !names.length && (
        <Empty title="No repositories">The archive needs a repository: a bucket, or a folder that all nodes share.</Empty>
      )}
    </div>
  );
}

/** @param {{cluster: Member, repository: string, running?: string, onBegun: () => void}} props */
function Repository({ cluster, repository, running, onBegun }) {
  const [round, setRound] = useState(0);
  const found = useAnswer(cluster, pathOf(repository), SLOW_POLL_MILLIS, `${round} ${running}`);
  const listed = useAnswer(cluster, path`/_snapshot/${repository}/_all`, SLOW_POLL_MILLIS, round);
  const [picked, setPicked] = useState("");
  const [asked, setAsked] = useState(/** @type {{first: Form, timeline?: string} | undefined} */ (undefined));
  const [snapshot, setSnapshot] = useState("");
  const [limit, setLimit] = useState(PAGE_ROWS);
  const ranges = rangesOf(found.data?.timelines ?? []);
  /** @type {Snapshot[]} */
  const snapshots = (listed.data?.snapshots ?? []).toReversed();
  const shown = ranges.find(({ timelines }) => timelines.some(({ id }) => id === (picked || found.data.chosen)));
  const actions = (
    <>
      {(ranges.length > 1 || (ranges.length > 0 && !shown)) && (
        <select aria-label="Timeline" value={shown?.timelines[0].id ?? ""} onChange={(event) => setPicked(event.currentTarget.value)}>
          {!shown && <option value="">Choose a timeline</option>}
          {ranges.map(({ from, to, timelines }) => (
            <option key={timelines[0].id} value={timelines[0].id}>
              {[...new Set(timelines.map((one) => one.cluster_name))].join(" and ")}: {dateTime(from)} to {dateTime(to)}
            </option>
          ))}
        </select>
      )}
      <Button kind="quiet" icon="refresh" label="Read the repository again" busy={found.loading} onClick={() => setRound(round + 1)} />
    </>
  );
  return (
    <>
      <Panel title={`Time line in ${repository}`} actions={actions}>
        <ErrorNote error={found.error ?? found.data?.problems[0]} />
        {shown ? (
          <TimeLine
            key={shown.timelines.map(({ id }) => id).join()}
            {...{ cluster, repository, snapshots, round, range: shown }}
            // In a single range the cluster finds the timeline, also for a time that is changed in the dialog.
            onRestore={(first) => setAsked({ first, timeline: ranges.length > 1 ? timelineAt(shown, first.at) : undefined })}
          />
        ) : (
          found.data && <Empty title={ranges.length > 0 ? "Choose a timeline" : "No time can be restored from here"} />
        )}
      </Panel>
      <Panel title="Snapshots">
        <ErrorNote error={listed.error} />
        {listed.data && !snapshots.length && <Empty title="No snapshots">The archive needs none.</Empty>}
        <ul class="entries">
          {snapshots.slice(0, limit).map(({ snapshot: name, state, indices, start_time_in_millis: start }) => (
            <li key={name}>
              <div class="grow">
                {name} <Badge tone={state === "SUCCESS" ? "ok" : "warn"}>{state.toLowerCase().replace("_", " ")}</Badge>
                <small class="below">
                  {dateTime(start)}, {plural(indices.length, "index", "indices")}
                </small>
              </div>
              <Button small label={`Restore from ${name}`} onClick={() => setSnapshot(name)}>
                Restore…
              </Button>
            </li>
          ))}
        </ul>
        {snapshots.length > limit && (
          <div class="pad">
            <Button onClick={() => setLimit(limit + PAGE_ROWS)}>Show earlier snapshots</Button>
          </div>
        )}
      </Panel>
      {asked && <RestoreDialog {...{ cluster, repository, onBegun, ...asked }} onClose={() => setAsked(undefined)} />}
      {snapshot && <SnapshotDialog {...{ cluster, repository, snapshot }} onClose={() => setSnapshot("")} />}
    </>
  );
}

/** @param {{restores: Restore[]}} props */
function Restores({ restores }) {
  return (
    <Panel title="Restores">
      <ul class="entries">
        {restores.toReversed().map(({ id, at_millis, state, shards, shards_done, failures }) => (
          <li key={id}>
            <div class="grow">
              To {exactDateTime(at_millis)} <Badge tone={state === "done" ? "ok" : state === "failed" ? "bad" : "info"}>{state}</Badge>
              <small class="below">
                {failures.length > 0 ? `${failures[0].index}: ${failures[0].reason}` : `${shards_done} of ${plural(shards, "shard")}`}
              </small>
            </div>
            {state === "running" && <Meter percent={(100 * shards_done) / shards} />}
          </li>
        ))}
      </ul>
    </Panel>
  );
}

export default { id: "archive", title: "Archive", Page };
