// @ts-check
// The dialogs that add a group and change its definition.

import { useState } from "preact/hooks";
import { Field, FormDialog, Note, toast } from "../ui/index.js";
import { useDirection } from "./choice.jsx";
import { edited, valuesOf } from "./group-form.js";
import { API } from "./model.js";
import { DEFAULT_ROLES, groupPath, PATIENT } from "./requests.js";
import { NoConnection } from "./setup.jsx";

/** @import { ComponentChildren } from "preact" */
/** @import { Values } from "./group-form.js" */
/** @import { Connection, DialogProps, Group, Model, Peer, Site } from "./types.js" */
/**
 * @template Type
 * @typedef {{[Path in keyof Values]: Values[Path] extends Type ? Path : never}[keyof Values]} PathOf
 */

/** @param {DialogProps} props */
export function AddGroupDialog({ model, onChanged, onClose }) {
  const [connection, directionField] = /** @type {[Connection | undefined, ComponentChildren]} */ (useDirection(model));
  const [name, setName] = useState("");
  const [changes, setChanges] = useState(/** @type {Partial<Values>} */ ({}));
  if (!connection) return <NoConnection onClose={onClose} />;
  const { site, target: leader, alias } = connection;
  const blank = { leader_alias: alias, ...(site.cluster.secured && { use_roles: DEFAULT_ROLES }) };
  const values = { ...valuesOf(blank), ...changes };
  const add = async () => {
    const definition = edited(blank, valuesOf(blank), values);
    // `PUT` would replace that group, or make a cluster that leads it follow.
    const { groups } = /** @type {{groups: {name: string}[]}} */ (await site.cluster.get(`${API}/_group`));
    if (groups.some((group) => group.name === name.trim())) throw new Error(`${site.name} has a group ${name.trim()} already.`);
    await site.cluster.put(groupPath(name.trim()), definition, PATIENT).finally(onChanged);
    toast(`The group ${name.trim()} is added`);
  };
  return (
    <FormDialog title="Add a group" kind="wide" submit="Add the group" onSubmit={add} onClose={onClose}>
      <div class="side-by-side">
        {directionField}
        <Field label="Name">
          <input required value={name} onInput={(event) => setName(event.currentTarget.value)} />
        </Field>
      </div>
      <Options {...{ model, site, leader, alias, values }} onChange={(change) => setChanges((before) => ({ ...before, ...change }))} />
    </FormDialog>
  );
}

/** @param {DialogProps & {group: Group}} props */
export function EditGroupDialog({ model, group: { name, site, peer: leader, definition }, onChanged, onClose }) {
  const before = valuesOf(definition);
  const [values, setValues] = useState(before);
  const save = async () => {
    // The group may have been changed while the form was open. On a cluster that leads it by now, `PUT` would be a failback.
    const stored = await site.cluster.get(groupPath(name));
    if (stored.role !== "follower") throw new Error(`${site.name} leads the group now. Edit it where it is followed.`);
    await site.cluster.put(groupPath(name), edited(stored.definition, before, values), PATIENT).finally(onChanged);
    toast(`The group ${name} is saved`);
  };
  return (
    <FormDialog title={`Edit the group ${name} in ${site.name}`} kind="wide" submit="Save" onSubmit={save} onClose={onClose}>
      <Options
        {...{ model, site, leader, values }}
        alias={definition.leader_alias}
        onChange={(change) => setValues((present) => ({ ...present, ...change }))}
      />
    </FormDialog>
  );
}

/** @param {{model: Model, site: Site, leader: Peer, alias?: string, values: Values, onChange: (change: Partial<Values>) => void}} props */
function Options({ model, site, leader, alias, values, onChange }) {
  /**
   * @param {PathOf<string>} path
   * @param {string} label
   * @param {{hint?: string, placeholder?: string, required?: boolean}} [more]
   */
  const text = (path, label, { hint, ...input } = {}) => (
    <Field label={label} hint={hint}>
      <input {...input} value={values[path]} onInput={(event) => onChange({ [path]: event.currentTarget.value })} />
    </Field>
  );
  /**
   * @param {PathOf<boolean>} path
   * @param {string} label
   */
  const flag = (path, label) => (
    <label class="check">
      <input type="checkbox" checked={values[path]} onChange={() => onChange({ [path]: !values[path] })} />
      {label}
    </label>
  );
  const witnesses = model.connections.filter((other) => other.site.id === site.id && other.alias !== alias).map((other) => other.alias);
  const list = "Names or patterns, with commas between them";
  return (
    <>
      <div class="side-by-side">
        {text("pattern", "Pattern", {
          required: true,
          placeholder: "shop-*",
          hint: `Indices of ${site.name} that match are resynced with ${leader.name}'s, or retired`,
        })}
        {text("filters.exclude_index", "Except", { hint: list })}
      </div>
      {flag("synchronous", `Synchronous: writes in ${leader.name} wait for ${site.name}`)}
      {values.synchronous && (
        <small class="nested">
          {leader.name} has to name {site.name} in <code>plugins.replication.leader.may_hold_writes</code>.
        </small>
      )}
      {values.synchronous &&
        text("alone_after", "Fall back to async after", {
          placeholder: "-1",
          hint: `How long ${leader.name} waits for ${site.name}; -1 for ever`,
        })}
      {flag("forward_writes", `Forward writes from ${site.name} to ${leader.name}`)}
      {flag("standby", "Standby of the whole cluster: also users, roles, templates, pipelines and settings")}
      {(values.standby || values.forward_requests) &&
        flag("forward_requests", "Also forward what else applications do: new indices, mappings, aliases and scrolls")}
      {values.standby && (
        <Note tone="warn">
          Those of {site.name} are replaced with {leader.name}'s, so lists of metadata to keep are dropped. Each cluster has to name the
          other in <code>plugins.replication.standby.allowed_clusters</code>.
        </Note>
      )}
      {flag("failover", `Failover: ${site.name} takes over by itself, with the vote of a witness`)}
      {values.failover && (
        <div class="stack nested">
          <div class="side-by-side">
            {text("failover.witnesses", "Witness", {
              required: true,
              hint: witnesses.length ? `A connection of ${site.name}: ${witnesses.join(", ")}` : `Connect ${site.name} to a witness first`,
            })}
            <Field label="Mode">
              <select
                value={values["failover.mode"] || "automatic"}
                onChange={(event) => onChange({ "failover.mode": event.currentTarget.value })}
              >
                <option value="automatic">automatic</option>
                <option value="observe">observe: only tell when it would take over</option>
              </select>
            </Field>
            {text("failover.lease", "Lease", { placeholder: "6s", hint: "How long the leader goes on without votes" })}
            {text("failover.max_loss", "Maximum loss", { placeholder: "0s", hint: "How far behind a follower may be and still take over" })}
          </div>
          {flag("failover.rejoin", "A former leader follows the new one by itself")}
        </div>
      )}
      <div class="side-by-side">
        {text("apply_delay", "Delay", { placeholder: "0s", hint: "Changes are held back this long, so that a mistake can be undone" })}
        {text("follower_index_pattern", "Follower index pattern", {
          placeholder: "{{leader_index}}",
          hint: "A group that renames its indices cannot switch over",
        })}
      </div>
      <details hidden={values.standby}>
        <summary>Cluster metadata to keep</summary>
        <div class="side-by-side">
          {text("templates", "Templates", { hint: list })}
          {text("pipelines", "Ingest pipelines", { hint: list })}
          {text("scripts", "Stored scripts", { hint: list })}
          {text("policies", "Lifecycle policies", { hint: list })}
        </div>
      </details>
      <details>
        <summary>Settings and roles</summary>
        <div class="stack">
          <Field label="Index settings" hint={`JSON. In ${site.name} they override those of the leader's indices.`}>
            <textarea
              class="mono"
              rows={4}
              spellcheck={false}
              placeholder={'{"index.number_of_replicas": 0}'}
              value={values.settings}
              onInput={(event) => onChange({ settings: event.currentTarget.value })}
            />
          </Field>
          <div class="side-by-side">
            {text("use_roles.leader_cluster_role", "Role in the leader cluster", { hint: "Needed between secured clusters" })}
            {text("use_roles.follower_cluster_role", "Role in the follower cluster")}
          </div>
        </div>
      </details>
    </>
  );
}
