// Parts of forms that several dialogs have.

import { useState } from "preact/hooks";
import { Field, Note, Scroll } from "../ui/index.js";
import { DEFAULT_ROLES } from "./requests.js";

/** A table of things with a check box each. `chosen` is a list of names; `columns` maps a heading to a function that renders a cell. */
export function Choice({ label, things, nameOf = (thing) => thing.index, chosen, onChange, columns = {} }) {
  const names = things.map(nameOf);
  const isAll = names.every((name) => chosen.includes(name));
  const toggle = (name) => onChange(chosen.includes(name) ? chosen.filter((other) => other !== name) : [...chosen, name]);
  return (
    <Scroll label={label} class="choice">
      <table>
        <thead>
          <tr>
            <th>
              {things.length > 1 ? (
                <label class="check">
                  <input type="checkbox" checked={isAll} onChange={() => onChange(isAll ? [] : names)} />
                  All {things.length} indices
                </label>
              ) : (
                "Index"
              )}
            </th>
            {Object.keys(columns).map((heading) => (
              <th key={heading}>{heading}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {things.map((thing, i) => (
            <tr key={names[i]}>
              <td>
                <label class="check">
                  <input type="checkbox" checked={chosen.includes(names[i])} onChange={() => toggle(names[i])} />
                  {names[i]}
                </label>
              </td>
              {Object.entries(columns).map(([heading, cell]) => (
                <td key={heading}>{cell(thing)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </Scroll>
  );
}

/** Returns `use_roles` for a replication into `site`, and the fields that change it. An open cluster has neither. */
export function useRoles(site) {
  const [roles, setRoles] = useState(DEFAULT_ROLES);
  if (!site?.cluster.secured) return [undefined, null];
  const field = (label, key) => (
    <Field label={label}>
      <input required value={roles[key]} onInput={(event) => setRoles({ ...roles, [key]: event.target.value })} />
    </Field>
  );
  return [
    roles,
    <details key="roles">
      <summary>Roles that the replication runs under</summary>
      <div class="stack">
        {field("In the leader cluster", "leader_cluster_role")}
        {field("In the follower cluster", "follower_cluster_role")}
      </div>
    </details>,
  ];
}

/** Returns the chosen connection, and the field that chooses it: which cluster follows which. */
export function useDirection({ connections, links }) {
  const usable = connections.filter(({ site }) => site.isLive);
  const keyOf = ({ site, alias }) => `${site.id} ${alias}`;
  const inUse = usable.find(({ site, target }) => links.some((link) => link.site === site && link.leader === target));
  const [key, setKey] = useState(inUse && keyOf(inUse));
  const chosen = usable.find((connection) => keyOf(connection) === key) ?? usable[0];
  return [
    chosen,
    <Field key="direction" label="Direction">
      <select autofocus value={chosen && keyOf(chosen)} onChange={(event) => setKey(event.target.value)}>
        {usable.map((connection) => (
          <option key={keyOf(connection)} value={keyOf(connection)}>
            {connection.site.name} follows {connection.target.name}
            {connection.alias !== connection.target.name && ` (connection ${connection.alias})`}
          </option>
        ))}
      </select>
    </Field>,
  ];
}

/** Returns whether the user wants a switchover, and the check box. A switchover never turns into a plain promotion by itself. */
export function useSwitchover(canSwitch, site, leader) {
  const [switches, setSwitches] = useState(canSwitch);
  return [
    switches,
    (canSwitch || switches) && (
      <>
        <label class="check">
          <input type="checkbox" checked={switches} onChange={() => setSwitches(!switches)} />
          Switch over: stop writes in {leader.name} first, and make it follow {site.name}
        </label>
        {!canSwitch && (
          <Note tone="bad">
            For a switchover {leader.name} has to answer, and {site.name} has to be following it.
          </Note>
        )}
      </>
    ),
  ];
}

/** What a promotion would lose, or another `{tone, text, detail}`. */
export function Verdict({ of: { tone, text, detail } }) {
  return (
    <>
      <span class={`toned ${tone}`}>{text}</span>
      {detail && <small class="below">{detail}</small>}
    </>
  );
}
