// The dialogs that change who leads a group.

import { useState } from "preact/hooks";
import { dateTime, plural } from "../lib/format.js";
import { useLoad } from "../lib/hooks.js";
import { ErrorNote, Field, FormDialog, Note, Scroll } from "../ui/index.js";
import { useSwitchover, Verdict } from "./choice.jsx";
import { usePlan } from "./plan.jsx";
import { PromotedDialog } from "./promoted.jsx";
import { WillBeMissing } from "./readiness.jsx";
import { groupPath, PATIENT } from "./requests.js";

export function GroupPromoteDialog({ model, group: opened, open, onChanged, onClose }) {
  const group = model.groups.find(({ key }) => key === opened.key) ?? opened;
  const { name, site, peer: leader, definition } = group;
  const followers = model.followers.filter((follower) => follower.site === site && follower.group === name);
  const isDelayed = definition.apply_delay !== "0s";
  const [moment, setMoment] = useState("");

  const [forces, setForces] = useState(false);
  const moments = useLoad(() => isDelayed && site.cluster.get(groupPath(name, "/_moments")), [isDelayed]).data?.moments ?? [];
  const body = { moment: moment ? Number(moment) : undefined, accept_two_leaders: forces || undefined };
  const trial = useLoad(() => moment && site.cluster.post(groupPath(name, "/_promote?dry_run=true"), { moment: Number(moment) }), [moment]);
  const canSwitch =
    leader.cluster?.state !== "down" &&
    !definition.follower_index_pattern &&
    !group.isPaused &&
    !followers.some(({ isCutOff }) => isCutOff);
  const [wantsSwitch, switchField] = useSwitchover(canSwitch, site, leader);
  const switches = wantsSwitch && !moment;
  const plan = usePlan(switches ? { type: "switchover", site, leader, group } : undefined, { model, open, onChanged });
  const promote = async () => {
    const answer = await site.cluster.post(groupPath(name, "/_promote"), body, PATIENT).finally(onChanged);
    open(PromotedDialog, { site, answer });
  };
  const hasVotes = definition.failover?.mode === "automatic";
  return (
    <FormDialog
      title={`Promote the group ${name} in ${site.name}`}
      kind="wide"
      submit={switches ? "Switch over" : "Promote"}
      danger={!switches}
      disabled={switches ? !plan.isReady : trial.loading}
      onSubmit={switches ? plan.run : promote}
      onClose={onClose}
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
                  at {dateTime(at)}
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
      {!switches && <WillBeMissing site={site} alias={definition.leader_alias} group={name} />}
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
      {plan.view}
    </FormDialog>
  );
}

function Losses({ followers }) {
  return (
    <Scroll label="Indices of the group" class="choice">
      <table>
        <thead>
          <tr>
            <th>Index</th>
            <th>Data loss without the leader</th>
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

/** `leader` is to follow the group that `site` leads. With `onlyFollows` it is not meant to lead afterwards, unless the user says so. */
export function GroupFailbackDialog({ model, splits: [{ site, leader, group }], onlyFollows, open, onChanged, onClose }) {
  const [takesLead, setTakesLead] = useState(!onlyFollows);
  const [now, then] = [site, leader].map((old) => model.sites.find(({ id }) => id === old.id) ?? old);
  const plan = usePlan({ type: takesLead ? "failback" : "rejoin", site: then, leader: now, group }, { model, open, onChanged });
  return (
    <FormDialog
      title={onlyFollows ? `Rejoin the group ${group.name} in ${leader.name}` : `Fail the group ${group.name} back to ${leader.name}`}
      kind="wide"
      submit={takesLead ? "Fail back" : "Rejoin"}
      disabled={!plan.isReady}
      onSubmit={plan.run}
      onClose={onClose}
    >
      <p>
        <strong>What {site.name} has counts.</strong> {leader.name} takes the definition of the group from it, and copies what it lacks.
      </p>
      <label class="check">
        <input type="checkbox" checked={takesLead} onChange={() => setTakesLead(!takesLead)} />
        Then make {leader.name} the leader; writes stop for a moment
      </label>
      {plan.view}
    </FormDialog>
  );
}
