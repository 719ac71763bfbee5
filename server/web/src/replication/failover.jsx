// The dialogs that change who leads: promote, switch over, and fail back.

import { useState } from "preact/hooks";
import { Note } from "../ui/index.js";
import { Choice, useRoles, useSwitchover, Verdict } from "./choice.jsx";
import { PlanDialog } from "./plan-dialog.jsx";
import { failback, promoting, switchover } from "./plans.js";

/** `only` names the index that is chosen at first; without it all are. */
export function PromoteDialog({ model, link: opened, only, ...dialog }) {
  const { site, leader, followers: all } = model.links.find(({ key }) => key === opened.key) ?? opened;
  const followers = all.filter(({ group, isCopying }) => !group && !isCopying);
  const [chosen, setChosen] = useState(only ? [only] : followers.map(({ index }) => index));

  const [roles, roleFields] = useRoles(site);
  const pairs = followers.filter(({ index }) => chosen.includes(index));
  const canSwitch = leader.isLive && pairs.every(({ isRunning, isCutOff }) => isRunning && !isCutOff);
  const [switches, switchField] = useSwitchover(canSwitch, site, leader);
  const steps = switches ? switchover({ site, leader, pairs, connections: model.connections, roles }) : [promoting(site, pairs)];
  const done = `${site.name} takes the writes now. Point the writers at it.`;
  return (
    <PlanDialog
      title={`Promote ${site.name}`}
      submit="Promote"
      danger={!switches}
      disabled={!pairs.length || (switches && !canSwitch)}
      {...{ steps, done, ...dialog }}
    >
      <Choice
        label="Indices to promote"
        things={followers}
        chosen={chosen}
        onChange={setChosen}
        columns={{ "A promotion now loses": ({ loss }) => <Verdict of={loss} /> }}
      />
      {followers.length < all.length && <small>Indices of groups, and indices that are still being copied, are left out.</small>}
      {switchField}
      {switches ? (
        roleFields
      ) : (
        <Note tone="warn">
          <strong>Make sure that nobody writes to {leader.name} any more.</strong> {site.name} cannot stop it from taking writes, and will
          not get them. Aliases here have no write index until you set one.
        </Note>
      )}
    </PlanDialog>
  );
}

export function FailbackDialog({ model, splits, ...dialog }) {
  const [{ site, leader }] = splits;
  const [chosen, setChosen] = useState(splits.map(({ index }) => index));
  const [takesLead, setTakesLead] = useState(true);
  const [roles, roleFields] = useRoles(leader);
  const pairs = splits.filter(({ index }) => chosen.includes(index));
  const [now, then] = [site, leader].map((old) => model.sites.find(({ id }) => id === old.id) ?? old);
  const steps = failback({ site: now, leader: then, pairs, connections: model.connections, roles, takesLead });
  const done = takesLead ? `${leader.name} leads again. Point the writers at it.` : `${leader.name} follows ${site.name}.`;
  return (
    <PlanDialog title={`Fail back to ${leader.name}`} submit="Fail back" disabled={!pairs.length} {...{ steps, done, ...dialog }}>
      <Choice label="Indices to fail back" things={splits} chosen={chosen} onChange={setChosen} />
      <Note tone="warn">
        <strong>What {site.name} has counts.</strong> Writes that only {leader.name} has leave its indices, and are saved in files on its
        nodes. Only the difference is copied.
      </Note>
      <label class="check">
        <input type="checkbox" checked={takesLead} onChange={() => setTakesLead(!takesLead)} />
        Then make {leader.name} the leader again; writes stop for a moment
      </label>
      {roleFields}
    </PlanDialog>
  );
}
