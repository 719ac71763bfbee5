// One follower in depth: its curves and shards, and what is done less often.

import { useState } from "preact/hooks";
import { path } from "../lib/api.js";
import { bytes, count, dateTime, failure as inWords, plural, seconds } from "../lib/format.js";
import { useAction, useLoad } from "../lib/hooks.js";
import { href } from "../lib/router.js";
import { Badge, Button, Dialog, ErrorNote, Note, Scroll } from "../ui/index.js";
import { Verdict } from "./choice.jsx";
import { Curves } from "./curves.jsx";
import { API, leaseOf } from "./model.js";
import { PATIENT } from "./requests.js";
import { ConfirmDialog } from "./setup.jsx";

export function FollowerDetails({ model, follower: opened, history, fleet, open, onClose }) {
  const follower = model.followers.find(({ key }) => key === opened.key) ?? opened;
  const { index, site, leader, leaderIndex, state, raw } = follower;
  const own = API + path`/${index}`;
  const status = useLoad((signal) => site.cluster.get(`${own}/_status?verbose=true`, { signal }), [own], { every: 1000 });
  const [verified, setVerified] = useState();
  const verify = useAction(async () => setVerified(await site.cluster.get(`${own}/_verify?timeout=1h`, PATIENT)));
  const lease = leaseOf(follower);
  const failure = raw.tandem?.last_failure;
  const stop = () =>
    open(ConfirmDialog, {
      title: `Stop following ${index}`,
      text: `${index} keeps its documents and takes writes in ${site.name}. It catches up first, unless it is paused or ${leader.name} is silent. ${leader.name} is left as it is.`,
      submit: "Stop following",
      act: () => site.cluster.post(`${own}/_stop`, {}, PATIENT),
    });
  const force = () =>
    open(ConfirmDialog, {
      title: `Resync ${index}`,
      text: `${index} is brought to the state that ${leader.name} has. Documents that only ${site.name} has leave the index, and are saved in files.`,
      submit: "Resync and resume",
      act: () => site.cluster.post(`${own}/_resume`, { force_resume: true }, PATIENT),
    });
  return (
    <Dialog title={index} kind="side" onClose={onClose}>
      <div class="stack">
        <dl class="facts">
          <dt>State</dt>
          <dd>
            <Badge tone={state.tone}>{state.word}</Badge> {state.detail !== inWords(failure?.reason) && state.detail}
          </dd>
          <dt>Follows</dt>
          <dd>
            {leaderIndex} of {leader.name}, through the connection {raw.leader_alias}
          </dd>
          <dt>Data loss without the leader</dt>
          <dd>
            <Verdict of={follower.loss} />
          </dd>
          {lease && (
            <>
              <dt>{leader.name} retains</dt>
              <dd>
                {plural(lease.retained_operations, "operation")}, {bytes(lease.retained_bytes)}
              </dd>
            </>
          )}
        </dl>
        {failure && (
          <Note tone="bad">
            {failure.at_millis && `${dateTime(failure.at_millis)}: `}
            {inWords(failure.reason)}
          </Note>
        )}
        <div class="row">
          <a class="button" href={href("search", { cluster: fleet.keyOf(site.cluster), index })}>
            Documents
          </a>
          <Button busy={verify.busy} onClick={verify.run}>
            Compare with the leader
          </Button>
          {!follower.isRunning && !follower.group && <Button onClick={force}>Resync…</Button>}
          {!follower.group && <Button onClick={stop}>Stop following…</Button>}
        </div>
        <div role="status">{verified && !verify.busy && <Comparison answer={verified} />}</div>
        <ErrorNote error={verify.error ?? status.error} />
        <Curves history={history} lines={[{ key: follower.key, name: "" }]} />
        <Shards shards={status.data?.shard_replication_details ?? []} />
        {raw.tandem?.delta && <Delta shards={raw.tandem.delta.shards} />}
      </div>
    </Dialog>
  );
}

function Comparison({ answer: { equal, shards } }) {
  const documents = shards.reduce((sum, shard) => sum + shard.follower_documents, 0);
  if (equal) return <Note tone="ok">Equal: {plural(documents, "document")} on both sides.</Note>;
  const places = shards
    .filter((shard) => !shard.equal)
    .map(({ shard_id, first_difference: at }) => `${shard_id} from sequence number ${at.from_seq_no} to ${at.to_seq_no}`);
  return <Note tone="bad">They differ: {places.join("; ")}.</Note>;
}

function Figures({ label, headings, rows }) {
  if (!rows.length) return null;
  return (
    <Scroll label={label}>
      <h3>{label}</h3>
      <table>
        <thead>
          <tr>
            {headings.map((heading, i) => (
              <th key={heading} class={i ? "number" : ""}>
                {heading}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((cells) => (
            <tr key={cells[0]}>
              {cells.map((cell, i) => (
                <td key={headings[i]} class={i ? "number" : ""}>
                  {cell}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </Scroll>
  );
}

function Shards({ shards }) {
  const row = ({ shard_id: id, syncing_task_details: at, tandem }) => {
    const lag = tandem?.lag;
    return [
      /\d+(?=\]$)/.exec(id)?.[0],
      count(at?.leader_checkpoint),
      count(at?.follower_checkpoint),
      seconds(lag?.seconds),
      count(lag?.operations),
      bytes(lag?.bytes),
    ];
  };
  return <Figures label="Shards" headings={["Shard", "Leader at", "Follower at", "Lag", "Operations", "Bytes"]} rows={shards.map(row)} />;
}

function Delta({ shards }) {
  const row = ({ shard, documents, bytes_moved: moved, saved, node }) => [
    shard,
    bytes(moved),
    count(documents?.dropped),
    count(documents?.brought_back),
    saved ? `${saved} on ${node}` : "–",
  ];
  return <Figures label="Last resync" headings={["Shard", "Moved", "Dropped", "Brought back", "Saved in"]} rows={shards.map(row)} />;
}
