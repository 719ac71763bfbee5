// The running tasks, the longest first, and cancelling them.

import { useState } from "preact/hooks";
import { path } from "../lib/api.js";
import { count, seconds } from "../lib/format.js";
import { Badge, Button, Empty, FormDialog, Meter, Panel, toast } from "../ui/index.js";
import { Filter, matches, Refusal, Toggle, usePolled } from "./common.jsx";

const ROWS_MAX = 200;

/** Replication and monitoring are always there, and would hide what somebody is looking for. */
const isRoutine = ({ type, action }) => type === "persistent" || /monitor\/|\/status_check|\/stats/.test(action);

export function Tasks({ cluster }) {
  const { data, error, reload } = usePolled(cluster, "/_tasks?detailed=true&filter_path=-nodes.*.tasks.*.resource_stats", 1000);
  const [filter, setFilter] = useState("");
  const [showsRoutine, setShowsRoutine] = useState(false);
  const [doomed, setDoomed] = useState();
  const tasks = Object.values(data?.nodes ?? {})
    .flatMap(({ name, tasks = {} }) => Object.entries(tasks).map(([id, task]) => ({ ...task, id, node: name })))
    .filter((task) => (showsRoutine || !isRoutine(task)) && matches(`${task.action} ${task.description} ${task.node}`, filter))
    .sort((a, b) => a.start_time_in_millis - b.start_time_in_millis || a.id.localeCompare(b.id));
  const cancel = async () => {
    const answer = await cluster.post(path`/_tasks/${doomed.id}/_cancel`);
    const [failure] = [...(answer.node_failures ?? []), ...(answer.task_failures ?? [])];
    if (failure) throw new Error(failure.caused_by?.reason ?? failure.reason?.reason ?? failure.reason);
    toast("The task is cancelled");
    reload();
  };
  const actions = (
    <>
      <Toggle checked={showsRoutine} onChange={setShowsRoutine}>
        Replication and monitoring
      </Toggle>
      <Filter label="Filter tasks" value={filter} onChange={setFilter} />
    </>
  );
  return (
    <Panel title="Running tasks" actions={actions} class="spacious">
      <Refusal error={error} />
      {data && !tasks.length && <Empty title="Nothing is running">Long searches and reindexing show up here.</Empty>}
      {tasks.length > 0 && (
        <table class="cards">
          <thead>
            <tr>
              <th>Task</th>
              <th>Node</th>
              <th class="number">Running for</th>
              <th>
                <span class="sr-only">Actions</span>
              </th>
            </tr>
          </thead>
          <tbody>
            {tasks.slice(0, ROWS_MAX).map((task) => (
              <Row key={task.id} task={task} onCancel={() => setDoomed(task)} />
            ))}
          </tbody>
        </table>
      )}
      {tasks.length > ROWS_MAX && (
        <p class="pad muted">
          These are the oldest {ROWS_MAX} of {count(tasks.length)}.
        </p>
      )}
      {doomed && (
        <FormDialog
          title="Cancel this task?"
          submit="Cancel the task"
          dismiss="Let it run"
          danger
          onSubmit={cancel}
          onClose={() => setDoomed(undefined)}
        >
          <p>
            <code>{doomed.action}</code> {doomed.description}
          </p>
          <p>
            {doomed.type === "persistent"
              ? "To stop a replication for good, pause or stop it on the Replication page."
              : "What it has written so far stays."}
          </p>
        </FormDialog>
      )}
    </Panel>
  );
}

function Row({ task, onCancel }) {
  const { total, created = 0, updated = 0, deleted = 0, noops = 0 } = task.status ?? {};
  const done = created + updated + deleted + noops;
  return (
    <tr>
      <th scope="row">
        <code>{task.action}</code>
        <small class="below clamp">{task.description}</small>
        {total > 0 && (
          <small class="below gauge">
            {count(done)} of {count(total)} documents
            <Meter percent={(100 * done) / total} />
          </small>
        )}
      </th>
      <td data-label="Node">{task.node}</td>
      <td class="number" data-label="Running for">
        {seconds(task.running_time_in_nanos / 1e9)}
      </td>
      <td class="actions">
        {task.cancelled && <Badge tone="warn">cancelled</Badge>}
        {task.cancellable && !task.cancelled && (
          <Button small aria-label={`Cancel ${task.action} on ${task.node}`} onClick={onCancel}>
            Cancel…
          </Button>
        )}
      </td>
    </tr>
  );
}
