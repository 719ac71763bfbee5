// Why a copy of a shard is where it is, or is nowhere.

import { dateTime, seconds } from "../lib/format.js";
import { useAction, useLoad } from "../lib/hooks.js";
import { Badge, Button, Dialog, ErrorNote, Note, toast } from "../ui/index.js";

const DECISIONS = {
  yes: ["ok", "can take it"],
  no: ["bad", "cannot take it"],
  throttled: ["warn", "busy with other recoveries"],
  worse_balance: ["muted", "would not improve the balance"],
  awaiting_info: ["info", "has not answered yet"],
};
const words = (constant = "") => constant.toLowerCase().replaceAll("_", " ");
const sentence = (text) => `${text[0].toUpperCase()}${text.slice(1)}.`;

export function Explanation({ cluster, copy, onClose }) {
  const { index, shard, primary } = copy;
  const ask = (body, signal) => cluster.post("/_cluster/allocation/explain", { index, shard, primary, ...body }, { signal });
  // A copy that has moved on since the click is still the same shard.
  const load = (signal) => ask({ current_node: primary ? undefined : (copy.node ?? undefined) }, signal).catch(() => ask({}, signal));
  const { data, error } = useLoad(load, [copy], { every: 2000 });
  const retry = useAction(async () => {
    await cluster.post("/_cluster/reroute?retry_failed=true&filter_path=acknowledged");
    toast("Failed allocations are tried again");
  });
  const unassigned = data?.unassigned_info;
  return (
    <Dialog title={`${index}, shard ${shard}, ${primary ? "primary" : "replica"}`} kind="side" onClose={onClose}>
      <div class="stack">
        <ErrorNote error={error ?? retry.error} />
        {data && (
          <>
            <Note
              tone={data.current_state === "unassigned" ? (primary ? "bad" : "warn") : data.current_state === "started" ? "ok" : "info"}
            >
              <strong>{sentence(`${data.current_state}${data.current_node ? ` on ${data.current_node.name}` : ""}`)}</strong>{" "}
              {data.can_remain_on_current_node && (data.can_remain_on_current_node === "yes" ? "It may stay there. " : "It has to leave. ")}
              {[data.allocate_explanation, data.move_explanation, data.rebalance_explanation, data.explanation]
                .filter(Boolean)
                .map(sentence)
                .join(" ")}
            </Note>
            {unassigned && (
              <dl class="facts">
                <dt>Cause</dt>
                <dd>
                  {words(unassigned.reason)}
                  {unassigned.details && `: ${unassigned.details}`}
                </dd>
                <dt>Since</dt>
                <dd>{dateTime(unassigned.at)}</dd>
                {data.remaining_delay_in_millis > 0 && (
                  <>
                    <dt>Waits for its node</dt>
                    <dd>another {seconds(data.remaining_delay_in_millis / 1000)}</dd>
                  </>
                )}
              </dl>
            )}
            {unassigned?.failed_allocation_attempts > 0 && (
              <Button icon="refresh" busy={retry.busy} onClick={retry.run}>
                Try failed allocations again
              </Button>
            )}
            <Reasons deciders={[...(data.can_remain_decisions ?? []), ...(data.can_rebalance_cluster_decisions ?? [])]} />
            {data.node_allocation_decisions?.length > 0 && <h3>{data.current_node ? "The other nodes" : "The nodes"}</h3>}
            {data.node_allocation_decisions?.map((node) => {
              const [tone, text] = DECISIONS[node.node_decision] ?? ["muted", words(node.node_decision)];
              return (
                <div key={node.node_id}>
                  <strong>{node.node_name}</strong> <Badge tone={tone}>{text}</Badge>{" "}
                  {node.store?.in_sync != null && <Badge>{node.store.in_sync ? "has an in-sync copy" : "has a stale copy"}</Badge>}
                  <Reasons deciders={node.deciders ?? []} />
                </div>
              );
            })}
          </>
        )}
      </div>
    </Dialog>
  );
}

function Reasons({ deciders }) {
  return deciders.map(({ decider, explanation }) => (
    <p key={decider} class="muted">
      <code>{decider}</code>: {explanation.replace(/ \[\[.*, a\[id=.*\]\]$/, "")}
    </p>
  ));
}
