// The list of groups: their common checkpoint, synchronous state, delay and lead.

import { bytes, count, dateTime, plural, seconds } from "../lib/format.js";
import { useAction } from "../lib/hooks.js";
import { labelFor, toneFor } from "../status/labels.js";
import { Badge, Button, Empty, ErrorNote, Note, Panel } from "../ui/index.js";
import { GroupFailbackDialog, GroupPromoteDialog } from "./group-dialogs.jsx";
import { AddGroupDialog, EditGroupDialog } from "./group-editor.jsx";
import { PauseDialog } from "./pause.jsx";
import { ProtectDialog } from "./protect.jsx";
import { groupPath, PATIENT } from "./requests.js";
import { ConfirmDialog } from "./setup.jsx";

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
            <Group key={group.key} twin={twinOf(group)} {...{ group, open, onChanged }} />
          ))}
        </ul>
      ) : (
        <Empty title="No groups">The indices of a group are followed, paused and promoted as one.</Empty>
      )}
    </Panel>
  );
}

function Group({ group, twin, open, onChanged }) {
  const { name, site, peer, definition, status, isFollowed, isPaused } = group;
  const { group: progress, synchronous, delay, lead, protection } = status?.tandem ?? {};
  const health = protection?.health ?? "unknown";
  // A leader alone does not know how its follower stands, so its role is not green.
  const role = isFollowed ? <Badge tone="ok">Following</Badge> : <Badge tone="info">Leading</Badge>;
  const waiting = (isFollowed ? twin?.status?.tandem.synchronous : synchronous)?.waiting_writes;
  const verb = isPaused ? "Resume" : "Pause";
  const resume = useAction(() => site.cluster.post(groupPath(name, "/_resume"), {}, PATIENT).then(onChanged));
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
    delay?.earliest && ["Can go back to", dateTime(delay.earliest.at)],
    lead && ["Lead", lead.leader ?? "nobody", `epoch ${lead.epoch}, ${lead.state.replaceAll("_", "-")}`],
    lead && ["Voters", <Voters key="voters" voters={lead.voters} />],
  ].filter(Boolean);
  const notes = [
    !protection && status?.reason,
    !protection?.problems.length && progress?.last_failure?.reason,
    delay?.held_deletions.length > 0 &&
      `Deleted in ${peer.name}, and still here until the delay is over: ${delay.held_deletions.join(", ")}`,
  ].filter(Boolean);
  return (
    <li class="group">
      <div class="grow">
        <div class="row">
          <strong>{name}</strong>
          <code>{definition.pattern}</code>
          {health === "ok" ? role : <Badge tone={toneFor(health)}>{labelFor(health)}</Badge>}
          {definition.synchronous && <Badge>synchronous</Badge>}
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
        {protection?.problems.map(({ severity, message }) => (
          <Note key={message} tone={toneFor(severity)}>
            {message}
          </Note>
        ))}
        {notes.map((note) => (
          <Note key={note} tone="warn">
            {note}
          </Note>
        ))}
        <ErrorNote error={resume.error} />
      </div>
      <div class="row">
        {isFollowed && (
          <>
            <Button
              small
              icon={isPaused ? "play" : "pause"}
              aria-label={`${verb} the group ${name}`}
              busy={resume.busy}
              disabled={!site.isLive}
              onClick={isPaused ? resume.run : () => open(PauseDialog, { site, leader: peer, groupName: name })}
            >
              {isPaused ? "Resume" : "Pause…"}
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
        <Badge key={name} tone={reachable === false ? "bad" : "muted"}>
          {name}
          {reachable === false && ": unreachable"}
        </Badge>
      ))}
    </span>
  );
}
