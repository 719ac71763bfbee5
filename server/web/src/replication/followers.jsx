// The table of follower indices.

import { useRef, useState } from "preact/hooks";
import { path } from "../lib/api.js";
import { bytes, count, seconds } from "../lib/format.js";
import { useAction, useKeys } from "../lib/hooks.js";
import { Badge, Button, Empty, ErrorNote, Meter, Panel, toast } from "../ui/index.js";
import { Verdict } from "./choice.jsx";
import { Sparkline } from "./curves.jsx";
import { FollowerDetails } from "./details.jsx";
import { PromoteDialog } from "./failover.jsx";
import { GroupPromoteDialog } from "./group-dialogs.jsx";
import { API } from "./model.js";
import { PauseDialog } from "./pause.jsx";
import { FollowDialog } from "./setup.jsx";

const PAGE_ROWS = 50;

export function Followers({ model, history, open, onChanged }) {
  const [filter, setFilter] = useState("");
  const [limit, setLimit] = useState(PAGE_ROWS);
  const input = useRef();
  useKeys({ "/": () => input.current?.focus() });
  const matching = model.followers.filter(({ index, state }) =>
    `${index} ${state.word}`.toLowerCase().includes(filter.trim().toLowerCase()),
  );
  // Rows stay in place while all fit. Otherwise a problem must not hide on a later page.
  if (matching.length > limit) matching.sort((a, b) => (a.state.tone === "ok") - (b.state.tone === "ok"));
  const elsewhere = model.groups.find(({ isFollowed, peer }) => !isFollowed && !peer.isLive)?.peer;
  const actions = (
    <>
      {(model.followers.length > 5 || filter) && (
        <input
          ref={input}
          type="search"
          aria-label="Filter followers"
          placeholder="Filter"
          value={filter}
          onInput={(event) => setFilter(event.target.value)}
        />
      )}
      <Button icon="plus" onClick={() => open(FollowDialog)}>
        Follow indices
      </Button>
    </>
  );
  return (
    <Panel title="Followers" actions={actions}>
      {matching.length ? (
        <table class="cards followers">
          <thead>
            <tr>
              <th>Index</th>
              <th>State</th>
              <th class="number">Lag</th>
              <th class="number">Operations</th>
              <th class="number">Bytes</th>
              <th class="spark">Last minute</th>
              <th>Data loss without the leader</th>
              <th>
                <span class="sr-only">Actions</span>
              </th>
            </tr>
          </thead>
          <tbody>
            {matching.slice(0, limit).map((follower) => (
              <Row key={follower.key} {...{ follower, model, history, open, onChanged }} />
            ))}
          </tbody>
        </table>
      ) : (
        <Empty
          title={
            filter
              ? "No follower matches"
              : elsewhere
                ? `Followers are listed in the console of ${elsewhere.name}`
                : "No follower indices here"
          }
        >
          {!filter && "A follower is a read-only copy of an index of another cluster."}
        </Empty>
      )}
      {matching.length > limit && (
        <div class="pad">
          <Button onClick={() => setLimit(limit + PAGE_ROWS)}>Show more of {count(matching.length)}</Button>
        </div>
      )}
    </Panel>
  );
}

function Row({ follower, model, history, open, onChanged }) {
  const { index, site, leader, leaderIndex, lag, state, isRunning, isCopying } = follower;
  const group = model.groups.find((group) => group.site === site && group.name === follower.group);
  const subject = follower.group ? `group ${follower.group}` : index;
  const toggle = useAction(async () => {
    const target = follower.group ? path`/_group/${follower.group}` : path`/${index}`;
    await site.cluster.post(`${API}${target}/${isRunning ? "_pause" : "_resume"}`, {});
    toast(`${isRunning ? "Paused" : "Resumed"} ${subject}`);
    await onChanged();
  });
  const promote = () =>
    group
      ? open(GroupPromoteDialog, { group })
      : open(PromoteDialog, { link: model.links.find((link) => link.followers.includes(follower)), only: index });
  const mustAsk = isRunning && (follower.group || follower.synchronous);
  const verb = isRunning ? "Pause" : "Resume";
  return (
    <tr>
      <th scope="row">
        <button type="button" class="link" onClick={() => open(FollowerDetails, { follower, history })}>
          {index}
        </button>{" "}
        {follower.group && <Badge>group {follower.group}</Badge>}
        <small class="below">
          {leader.name}
          {leaderIndex !== index && `:${leaderIndex}`} → {site.name}
        </small>
      </th>
      <td class="state">
        <Badge tone={state.tone}>{state.word}</Badge> {follower.synchronous && <Badge>synchronous</Badge>}
        {state.percent != null && <Meter percent={state.percent} />}
        {state.detail && (
          <small class="below clamp" title={state.detail}>
            {state.detail}
          </small>
        )}
        <ErrorNote error={toggle.error} />
      </td>
      <td class="number" data-label="Lag">
        <strong>{seconds(lag?.seconds)}</strong>
      </td>
      <td class="number" data-label="Operations">
        {count(lag?.operations)}
      </td>
      <td class="number" data-label="Bytes">
        {bytes(lag?.bytes)}
      </td>
      <td class={`spark ${state.tone}`}>
        <Sparkline values={history.of(follower.key).seconds} />
      </td>
      <td class="whole" data-label="Data loss without the leader">
        <Verdict of={follower.loss} />
      </td>
      <td class="actions">
        <Button
          small
          icon={isRunning ? "pause" : "play"}
          aria-label={`${verb} ${subject}`}
          busy={toggle.busy}
          disabled={!site.isLive || (isCopying && isRunning)}
          onClick={mustAsk ? () => open(PauseDialog, { site, leader, index, groupName: follower.group }) : toggle.run}
        >
          {verb}
          {follower.group && " group"}
          {mustAsk && "…"}
        </Button>
        <Button small aria-label={`Promote ${subject}`} disabled={!site.isLive || isCopying} onClick={promote}>
          Promote…
        </Button>
      </td>
    </tr>
  );
}
