// @ts-check
// The Snapshots page: the repositories of one cluster, and the snapshots in one of them.

import { useEffect, useState } from "preact/hooks";
import { SnapshotDialog } from "../archive/dialogs.jsx";
import { usePolled } from "../cluster/common.jsx";
import { path } from "../lib/api.js";
import { dateTime, plural } from "../lib/format.js";
import { useAction } from "../lib/hooks.js";
import { href } from "../lib/router.js";
import { Entries, useDialog } from "../ui/entries.jsx";
import { Badge, Button, toast } from "../ui/index.js";
import { RepositoryDialog, TakeDialog } from "./dialogs.jsx";
import { isWritable, locationOf } from "./model.js";

/** @import { Snapshot } from "../archive/types.js" */
/** @import { Member } from "../indices/types.js" */
/** @import { Repository } from "./model.js" */

const RUNNING_POLL_MILLIS = 3000;
/** A repository may charge for each request. */
const IDLE_POLL_MILLIS = 60_000;

/** @param {{cluster: Member, params: {repository?: string}}} props */
function Page({ cluster, params }) {
  const { data, error, reload } = usePolled(cluster, "/_snapshot", IDLE_POLL_MILLIS);
  const { dialog, show, onClose, removal } = useDialog(reload);
  const verify = useAction(async (/** @type {string} */ name) => {
    const { nodes } = await cluster.post(path`/_snapshot/${name}/_verify`, undefined, { timeout: 0 });
    toast(`${name} works on ${plural(Object.keys(nodes).length, "node")}`);
  });
  const names = Object.keys(data ?? {});
  const chosen = names.find((name) => name === params.repository) ?? names[0];
  /** @param {[string, Repository]} entry */
  const entryOf = ([name, repository]) => ({
    name,
    badge: !isWritable(repository) && <Badge>read-only</Badge>,
    lines: [locationOf(repository)],
    actions: (
      <>
        {name !== chosen && (
          <a class="button small" href={href("snapshots", { repository: name })}>
            Show its snapshots
          </a>
        )}
        <Button small label={`Verify ${name}`} busy={verify.busy} onClick={() => verify.run(name)}>
          Verify
        </Button>
        {removal("Remove", name, "The cluster forgets the repository. Its snapshots stay where they are.", () =>
          cluster.delete(path`/_snapshot/${name}`),
        )}
      </>
    ),
  });
  const add = (
    <Button icon="plus" onClick={() => show(<RepositoryDialog {...{ cluster, onClose }} />)}>
      Add a repository
    </Button>
  );
  return (
    <div class="stack column">
      <Entries title="Repositories" entries={data && Object.entries(data).map(entryOf)} error={error ?? verify.error} action={add} />
      {chosen && <Snapshots key={chosen} cluster={cluster} repository={chosen} canWrite={isWritable(data[chosen])} />}
      {dialog}
    </div>
  );
}

/** @param {{cluster: Member, repository: string, canWrite: boolean}} props */
function Snapshots({ cluster, repository, canWrite }) {
  const [every, setEvery] = useState(IDLE_POLL_MILLIS);
  const { data, error, reload } = usePolled(cluster, path`/_snapshot/${repository}/_all`, every);
  const { dialog, show, onClose, removal } = useDialog(reload);
  /** @type {Snapshot[] | undefined} */
  const snapshots = data?.snapshots;
  const isRunning = snapshots?.some(({ state }) => state === "IN_PROGRESS");
  useEffect(() => setEvery(isRunning ? RUNNING_POLL_MILLIS : IDLE_POLL_MILLIS), [isRunning]);
  const entries = snapshots?.toReversed().map(({ snapshot, state, indices, start_time_in_millis: start, failures, tandem }) => ({
    name: snapshot,
    badge: (
      <Badge tone={state === "SUCCESS" ? "ok" : state === "IN_PROGRESS" ? "info" : "warn"}>{state.toLowerCase().replace("_", " ")}</Badge>
    ),
    lines: [
      `${dateTime(start)}, ${plural(indices.length, "index", "indices")}`,
      tandem?.key_id && `Encrypted with the key ${tandem.key_id}`,
      failures?.[0] && `${failures[0].index}: ${failures[0].reason}`,
    ],
    actions: (
      <>
        {(state === "SUCCESS" || state === "PARTIAL") && (
          <Button
            small
            label={`Restore from ${snapshot}`}
            onClick={() => show(<SnapshotDialog {...{ cluster, repository, snapshot, onClose }} />)}
          >
            Restore…
          </Button>
        )}
        {canWrite &&
          removal("Delete", snapshot, "This cannot be undone. Other snapshots stay complete.", () =>
            cluster.delete(path`/_snapshot/${repository}/${snapshot}`, undefined, { timeout: 0 }),
          )}
      </>
    ),
  }));
  const take = (
    <Button kind="primary" icon="plus" onClick={() => show(<TakeDialog {...{ cluster, repository, onClose }} />)}>
      Take a snapshot
    </Button>
  );
  return (
    <>
      <Entries title={`Snapshots in ${repository}`} entries={entries} error={error} action={canWrite && take} />
      {dialog}
    </>
  );
}

export default { id: "snapshots", title: "Snapshots", Page };
