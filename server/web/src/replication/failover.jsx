// The dialogs that change who leads: promote, switch over, and fail back.

import { useState } from "preact/hooks";
import { FormDialog, Note } from "../ui/index.js";
import { Choice, useRoles, useSwitchover, Verdict } from "./choice.jsx";
import { API } from "./model.js";
import { usePlan } from "./plan.jsx";
import { PromotedDialog } from "./promoted.jsx";
import { WillBeMissing } from "./readiness.jsx";
import { PATIENT } from "./requests.js";

/** `only` names the index that is chosen at first; without it all are. */
export function PromoteDialog({ model, link: opened, only, open, onChanged, onClose }) {
  const { site, leader, followers: all } = model.links.find(({ key }) => key === opened.key) ?? opened;
  const followers = all.filter(({ group, isCopying }) => !group && !isCopying);
  const [chosen, setChosen] = useState(only ? [only] : followers.map(({ index }) => index));

  const [roles, roleFields] = useRoles(site);
  const pairs = followers.filter(({ index }) => chosen.includes(index));
  const canSwitch = leader.cluster?.state !== "down" && pairs.every(({ isRunning, isCutOff }) => isRunning && !isCutOff);
  const [switches, switchField] = useSwitchover(canSwitch, site, leader);
  const request = switches && pairs.length ? { type: "switchover", site, leader, pairs, roles } : undefined;
  const plan = usePlan(request, { model, open, onChanged });
  const promote = async () => {
    const answer = await site.cluster.post(`${API}/_promote`, { indices: pairs.map(({ index }) => index) }, PATIENT).finally(onChanged);
    open(PromotedDialog, { site, answer });
  };
  return (
    <FormDialog
      title={`Promote ${site.name}`}
      kind="wide"
      submit={switches ? "Switch over" : "Promote"}
      danger={!switches}
      disabled={!pairs.length || (switches && !plan.isReady)}
      onSubmit={switches ? plan.run : promote}
      onClose={onClose}
    >
      <Choice
        label="Indices to promote"
        things={followers}
        chosen={chosen}
        onChange={setChosen}
        columns={{ "Data loss without the leader": ({ loss }) => <Verdict of={loss} /> }}
      />
      {followers.length < all.length && <small>Indices of groups, and indices that are still being copied, are left out.</small>}
      {!switches && <WillBeMissing site={site} alias={all[0].raw.leader_alias} />}
      {switchField}
      {switches ? (
        roleFields
      ) : (
        <Note tone="warn">
          <strong>Make sure that nobody writes to {leader.name} any more.</strong> {site.name} cannot stop it from taking writes, and will
          not get them. Aliases here have no write index until you set one.
        </Note>
      )}
      {plan.view}
    </FormDialog>
  );
}

export function FailbackDialog({ model, splits, open, onChanged, onClose }) {
  const [{ site, leader }] = splits;
  const [chosen, setChosen] = useState(splits.map(({ index }) => index));
  const [takesLead, setTakesLead] = useState(true);
  const [roles, roleFields] = useRoles(leader);
  const pairs = splits
    .filter(({ index }) => chosen.includes(index))
    .map(({ index, leaderIndex }) => ({ index: leaderIndex, leaderIndex: index }));
  const [now, then] = [site, leader].map((old) => model.sites.find(({ id }) => id === old.id) ?? old);
  const request = { type: takesLead ? "failback" : "rejoin", site: then, leader: now, pairs, roles };
  const plan = usePlan(pairs.length ? request : undefined, { model, open, onChanged });
  return (
    <FormDialog
      title={`Fail back to ${leader.name}`}
      kind="wide"
      submit={takesLead ? "Fail back" : "Rejoin"}
      disabled={!plan.isReady}
      onSubmit={plan.run}
      onClose={onClose}
    >
      <Choice label="Indices to fail back" things={splits} chosen={chosen} onChange={setChosen} />
      <p>
        <strong>What {site.name} has counts.</strong> Only the difference is copied.
      </p>
      <label class="check">
        <input type="checkbox" checked={takesLead} onChange={() => setTakesLead(!takesLead)} />
        Then make {leader.name} the leader again; writes stop for a moment
      </label>
      {roleFields}
      {plan.view}
    </FormDialog>
  );
}
