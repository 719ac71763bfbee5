// The dialogs that change who leads a group.

import { useState } from "preact/hooks";
import { plural } from "../lib/format.js";
import { useLoad } from "../lib/hooks.js";
import { ErrorNote, Field, Note, Scroll } from "../ui/index.js";
import { useSwitchover, Verdict } from "./choice.jsx";
import { groupFailback, groupPath, groupSwitchover, isReversible, promotingGroup } from "./group-plans.js";
import { PlanDialog } from "./plan-dialog.jsx";

export function GroupPromoteDialog({ model, group: opened, ...dialog }) {
  const group = model.groups.find(({ key }) => key === opened.key) ?? opened;
  const { name, site, peer: leader, definition } = group;
  const followers = model.followers.filter((follower) => follower.site === site && follower.group === name);
  const isDelayed = definition.apply_delay !== "0s";
  const [moment, setMoment] = useState("");

  const [forces, setForces] = useState(false);
  const moments = useLoad(() => isDelayed && site.cluster.get(groupPath(name, "/_moments")), [isDelayed]).data?.moments ?? [];
  const body = { moment: moment ? Number(moment) : undefined, accept_two_leaders: forces || undefined };
  const trial = useLoad(() => moment && site.cluster.post(groupPath(name, "/_promote?dry_run=true"), { moment: Number(moment) }), [moment]);
  const canSwitch = leader.isLive && isReversible(group) && followers.every(({ isRunning, isCutOff }) => isRunning && !isCutOff);
  const [wantsSwitch, switchField] = useSwitchover(canSwitch, site, leader);
  const switches = wantsSwitch && !moment;
  const steps = switches ? groupSwitchover({ site, leader, group, connections: model.connections }) : [promotingGroup(site, name, body)];
  const done = `${site.name} takes the writes now. Point the writers at it.`;
  const hasVotes = definition.failover?.mode === "automatic";
  return (
    <PlanDialog
      title={`Promote the group ${name} in ${site.name}`}
      submit="Promote"
      danger={!switches}
      disabled={trial.loading || (switches && !canSwitch)}
      {...{ steps, done, ...dialog }}
    >
      {isDelayed && (
        <Field label="Open it as it was" hint="Later operations leave the indices, and are saved in files">
          <select value={moment} onChange={(event) => setMoment(event.target.value)}>
            <option value="">with everything that has arrived</option>
            {moments
              .filter(({ common }) => common)
              .reverse()
              .map(({ moment, at, before_deletion_of: deleted }) => (
                <option key={moment} value={moment}>
                  at {new Date(at).toLocaleString("en-GB")}
                  {deleted && `, before ${deleted.join(", ")} was deleted`}
                </option>
              ))}
          </select>
        </Field>
      )}
      <ErrorNote error={trial.error} />
      {moment ? (
        !trial.loading &&
        !trial.error && <Note tone="warn">This gives up {plural(trial.data?.way_back?.dropped_operations ?? 0, "operation")}.</Note>
      ) : (
        <Losses followers={followers} />
      )}
      {!moment && switchField}
      {!switches && (!hasVotes || forces) && (
        <Note tone="warn">
          <strong>Make sure that nobody writes to {leader.name} any more.</strong> {site.name} will not get those writes.
        </Note>
      )}
      {!switches && hasVotes && (
        <label class="check">
          <input type="checkbox" checked={forces} onChange={() => setForces(!forces)} />
          Promote without a quorum of voters, although both clusters may then take writes
        </label>
      )}
    </PlanDialog>
  );
}

function Losses({ followers }) {
  return (
    <Scroll label="Indices of the group" class="choice">
      <table>
        <thead>
          <tr>
            <th>Index</th>
            <th>A promotion now loses</th>
          </tr>
        </thead>
        <tbody>
          {followers.map(({ index, loss }) => (
            <tr key={index}>
              <td>{index}</td>
              <td>
                <Verdict of={loss} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </Scroll>
  );
}

export function GroupFailbackDialog({ model, splits: [{ site, leader, group }], ...dialog }) {
  const [takesLead, setTakesLead] = useState(true);
  const [now, then] = [site, leader].map((old) => model.sites.find(({ id }) => id === old.id) ?? old);
  const steps = groupFailback({ site: now, leader: then, group, connections: model.connections, takesLead });
  const done = takesLead ? `${leader.name} leads again. Point the writers at it.` : `${leader.name} follows ${site.name}.`;
  return (
    <PlanDialog
      title={`Fail the group ${group.name} back to ${leader.name}`}
      submit="Fail back"
      disabled={!isReversible(group)}
      {...{ steps, done, ...dialog }}
    >
      {!isReversible(group) && (
        <Note tone="bad">This group renames its indices. Delete it in {site.name}, then follow them one by one.</Note>
      )}
      <Note tone="warn">
        <strong>What {site.name} has counts.</strong> Writes to {plural(group.indices.length, "index", "indices")} that only {leader.name}{" "}
        has are dropped there, and saved in files on its nodes. Only the difference is copied.
      </Note>
      <label class="check">
        <input type="checkbox" checked={takesLead} onChange={() => setTakesLead(!takesLead)} />
        Then make {leader.name} the leader again; writes stop for a moment
      </label>
    </PlanDialog>
  );
}
