// The list of groups: their common checkpoint, synchronous state, delay and lead.

import { bytes, count, plural, seconds } from "../lib/format.js";
import { useAction } from "../lib/hooks.js";
import { Badge, Button, Empty, ErrorNote, Note, Panel } from "../ui/index.js";
import { SynchronousBadge } from "./followers.jsx";
import { GroupFailbackDialog, GroupPromoteDialog } from "./group-dialogs.jsx";
import { AddGroupDialog, EditGroupDialog } from "./group-editor.jsx";
import { membersOf } from "./missing.js";
import { ProtectDialog } from "./protect.jsx";
import { groupPath, PATIENT } from "./requests.js";
import { ConfirmDialog } from "./setup.jsx";

const STATES = {
  SYNCING: ["ok", "Following"],
  BOOTSTRAPPING: ["info", "Copying"],
  PAUSED: ["warn", "Paused"],
  DEGRADED: ["bad", "Degraded"],
  LEADING: ["info", "Leading"],
};

export function Groups({ model, open, onChanged }) {
  const twinOf = (group) => model.groups.find((other) => other.site === group.peer && other.name === group.name);
  // Both clusters may know a group. It is shown once: as its follower sees it, or else its latest leader.
  const rank = (group) => (group?.site.isLive ? 1 + group.promotions + (group.isFollowed ? 0.5 : 0) : 0);
  const shown = model.groups.filter((group) => !twinOf(group) || rank(group) >= rank(twinOf(group)));
  const add = (
    <>
      <Button onClick={() => open(ProtectDialog)}>Protect…</Button>
      <Button icon="plus" onClick={() => open(AddGroupDialog)}>
        Add a group
      </Button>
    </>
  );
  return (
    <Panel title="Groups" actions={add}>
      {shown.length ? (
        <ul class="entries">
          {shown.map((group) => (
            <Group key={group.key} twin={twinOf(group)} {...{ group, model, open, onChanged }} />
          ))}
        </ul>
      ) : (
        <Empty title="No groups">The indices of a group are followed, paused and promoted as one.</Empty>
      )}
    </Panel>
  );
}

function Group({ group, twin, model, open, onChanged }) {
  const { name, site, peer, definition, status, isFollowed, isPaused } = group;
  const { group: progress, synchronous, delay, lead } = status?.tandem ?? {};
  const members = membersOf(group, model);
  const isCutOff = !isPaused && members.some((member) => member.isCutOff);
  const ailing = status?.status === "SYNCING" && members.find(({ state }) => state.tone !== "ok")?.state;
  const [tone, word] = isCutOff
    ? ["bad", "Disconnected"]
    : ailing
      ? [ailing.tone, ailing.word]
      : (STATES[status?.status] ?? ["muted", "Unknown"]);
  const isPartly = synchronous?.state === "complete" && members.some((member) => member.synchronous !== "complete");
  const waiting = (isFollowed ? twin?.status?.tandem.synchronous : synchronous)?.waiting_writes;
  const verb = isPaused ? "Resume" : "Pause";
  const toggle = useAction(() => site.cluster.post(groupPath(name, `/_${verb.toLowerCase()}`), {}, PATIENT).then(onChanged));
  const remove = () =>
    open(ConfirmDialog, {
      title: `Delete the group ${name} in ${site.name}`,
      text: "Its indices stay. Followers go on following, each by itself, and new indices are no longer followed.",
      submit: "Delete the group",
      act: () => site.cluster.delete(groupPath(name), undefined, PATIENT),
    });
  const figures = [
    progress && [
      "Common checkpoint",
      progress.common ? `${seconds(progress.common.age_seconds)} old` : "none yet",
      progress.waiting_for && `waits for ${progress.waiting_for.join(", ")}`,
    ],
    waiting != null && ["Waiting writes", count(waiting)],
    delay && ["Delay", definition.apply_delay, `holds ${plural(delay.held_operations, "operation")}, ${bytes(delay.held_bytes)}`],
    delay?.earliest && ["Can go back to", new Date(delay.earliest.at).toLocaleString("en-GB")],
    lead && ["Lead", lead.leader ?? "nobody", `epoch ${lead.epoch}, ${lead.state.replaceAll("_", "-")}`],
    lead && ["Voters", <Voters key="voters" voters={lead.voters} />],
  ].filter(Boolean);
  const problems = [
    status?.reason,
    lead?.last_failure,
    lead?.forced && `${lead.leader} leads without a quorum of voters, because somebody has forced it.`,
    !isCutOff && progress?.last_failure?.reason,
    ...Object.entries(progress?.not_followed ?? {}).map(([index, { reason }]) => `${index} is not followed: ${reason}`),
    delay?.held_deletions.length > 0 &&
      `Deleted in ${peer.name}, and still here until the delay is over: ${delay.held_deletions.join(", ")}`,
  ].filter(Boolean);
  return (
    <li class="group">
      <div class="grow">
        <div class="row">
          <strong>{name}</strong>
          <code>{definition.pattern}</code>
          <Badge tone={tone}>{word}</Badge>
          {/* A leader goes on saying `complete` of a follower that it has lost. */}
          {!isFollowed && synchronous?.state === "complete" ? (
            <Badge>synchronous</Badge>
          ) : (
            <SynchronousBadge state={isPartly ? "joining" : synchronous?.state} />
          )}
          {definition.standby && <Badge>standby</Badge>}
          {definition.forward_writes && <Badge>forwards writes</Badge>}
          {definition.failover && <Badge>failover: {definition.failover.mode}</Badge>}
        </div>
        <small class="below">
          {isFollowed ? `${peer.name} → ${site.name}` : `led by ${site.name}`}, {plural(group.indices.length, "index", "indices")}
        </small>
        {figures.length > 0 && (
          <dl class="figures">
            {figures.map(([label, value, note]) => (
              <div key={label}>
                <dt>{label}</dt>
                <dd>
                  {value} {note && <small>{note}</small>}
                </dd>
              </div>
            ))}
          </dl>
        )}
        {problems.map((problem) => (
          <Note key={problem} tone="warn">
            {problem}
          </Note>
        ))}
        <ErrorNote error={toggle.error} />
      </div>
      <div class="row">
        {isFollowed && (
          <>
            <Button
              small
              icon={isPaused ? "play" : "pause"}
              aria-label={`${verb} the group ${name}`}
              busy={toggle.busy}
              disabled={!site.isLive}
              onClick={toggle.run}
            >
              {verb}
            </Button>
            <Button
              small
              aria-label={`Promote the group ${name}`}
              disabled={!site.isLive}
              onClick={() => open(GroupPromoteDialog, { group })}
            >
              Promote…
            </Button>
            <Button small aria-label={`Edit the group ${name}`} disabled={!site.isLive} onClick={() => open(EditGroupDialog, { group })}>
              Edit…
            </Button>
          </>
        )}
        {!isFollowed && site.isLive && peer.isLive && (
          <Button
            small
            aria-label={`Rejoin the group ${name} in ${peer.name}`}
            onClick={() => open(GroupFailbackDialog, { splits: [{ site, leader: peer, group }], onlyFollows: true })}
          >
            Rejoin {peer.name}…
          </Button>
        )}
        <Button small kind="quiet" icon="trash" label={`Delete the group ${name}`} disabled={!site.isLive} onClick={remove} />
      </div>
    </li>
  );
}

function Voters({ voters }) {
  return (
    <span class="row">
      {voters.map(({ name, reachable }) => (
        <Badge key={name} tone={reachable === false ? "bad" : reachable ? "ok" : "muted"}>
          {name}
          {reachable === false && ": unreachable"}
        </Badge>
      ))}
    </span>
  );
}
