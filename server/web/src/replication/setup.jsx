// The forms that set replication up: a connection, followers, and a rule.

import { useState } from "preact/hooks";
import { plural } from "../lib/format.js";
import { Field, FormDialog, Note, toast } from "../ui/index.js";
import { Choice, useDirection, useRoles } from "./choice.jsx";
import { API } from "./model.js";
import { follow, PATIENT } from "./requests.js";

const words = (text = "") => text.split(/[\s,]+/).filter(Boolean);

export function ConnectDialog({ model, onChanged, onClose }) {
  const sites = model.sites.filter(({ cluster }) => cluster?.state === "up");
  const unconnected = (site) =>
    model.sites.find(
      (other) => other !== site && other.seeds.length && !model.connections.some((c) => c.site === site && c.target === other),
    );
  const [id, setId] = useState((sites.find(unconnected) ?? sites[0])?.id);
  const site = sites.find((site) => site.id === id);
  const target = site && unconnected(site);
  const connect = async ({ alias, addresses, proxy, code }) => {
    const way = proxy ? { proxy_address: addresses.trim() } : { seeds: words(addresses) };
    const added = await site.cluster.post("/_remote/_add", { alias, ...way, code: code?.trim() || undefined }, PATIENT);
    toast(`${site.name} is connected to ${added.cluster_name}`);
    onChanged();
  };
  return (
    <FormDialog title="Connect to a cluster" submit="Test and connect" disabled={!site} onSubmit={connect} onClose={onClose}>
      <Field label="From" hint="The cluster that will follow">
        <select autofocus value={id} onChange={(event) => setId(event.target.value)}>
          {sites.map(({ id, name }) => (
            <option key={id} value={id}>
              {name}
            </option>
          ))}
        </select>
      </Field>
      <Field label="Name of the connection" key={`alias ${id}`}>
        <input name="alias" required defaultValue={target?.name} placeholder="east" />
      </Field>
      <Field label="Addresses" hint="Transport ports, 9300 by default, with commas between them" key={`addresses ${id}`}>
        <input name="addresses" required defaultValue={target?.seeds.slice(0, 3).join(", ")} placeholder="east-1:9300, east-2:9300" />
      </Field>
      <label class="check">
        <input type="checkbox" name="proxy" />
        This is one proxy: use no other address
      </label>
      {site?.cluster.secured && (
        <Field label="Pairing code" hint="From “tandem remote invite” at the other cluster. Not needed once the two are paired.">
          <input name="code" autocomplete="off" />
        </Field>
      )}
    </FormDialog>
  );
}

export function FollowDialog({ model, onChanged, onClose }) {
  const [connection, directionField] = useDirection(model);
  const [roles, roleFields] = useRoles(connection?.site);
  const [chosen, setChosen] = useState([]);
  const [typed, setTyped] = useState("");
  const [pattern, setPattern] = useState("");
  if (!connection) return <NoConnection onClose={onClose} />;
  const { site, target, alias } = connection;
  const isFollowed = (name) =>
    model.followers.some(
      (f) =>
        (f.site === site && f.leader === target && f.leaderIndex === name) || (f.site === target && f.leader === site && f.index === name),
    );
  const offered = [...target.indices].filter((name) => !name.startsWith(".") && !isFollowed(name));
  const names = target.indices.size ? offered.filter((name) => chosen.includes(name)) : words(typed);
  const pairs = names.map((name) => ({ leaderIndex: name, index: pattern.trim().replaceAll("{{leader_index}}", () => name) || name }));
  const existing = pairs.filter(({ index }) => site.indices.has(index)).map(({ index }) => index);
  const start = async () => {
    await follow(site, pairs, alias, roles).finally(onChanged);
    toast(`${site.name} follows ${plural(pairs.length, "more index", "more indices")}`);
  };
  return (
    <FormDialog
      title="Follow indices"
      submit="Start"
      danger={existing.length > 0}
      disabled={!pairs.length}
      onSubmit={start}
      onClose={onClose}
    >
      {directionField}
      {target.indices.size === 0 ? (
        <Field label={`Indices of ${target.name}`} hint="Names, with commas between them">
          <input required value={typed} onInput={(event) => setTyped(event.target.value)} />
        </Field>
      ) : offered.length ? (
        <Choice label={`Indices of ${target.name}`} things={offered} nameOf={String} chosen={chosen} onChange={setChosen} />
      ) : (
        <Note>Every index of {target.name} is replicated already.</Note>
      )}
      <Field label={`Name in ${site.name}`} hint="Empty for the same name. {{leader_index}} stands for the leader's.">
        <input value={pattern} placeholder="{{leader_index}}" onInput={(event) => setPattern(event.target.value)} />
      </Field>
      {existing.length > 0 && (
        <Note tone="warn">
          {site.name} has {existing.join(", ")} already. If the two share a history, writes that only {site.name} has leave the index and
          are saved in files. Otherwise the start is refused.
        </Note>
      )}
      {roleFields}
    </FormDialog>
  );
}

export function RuleDialog({ model, onChanged, onClose }) {
  const [connection, directionField] = useDirection(model);
  const [roles, roleFields] = useRoles(connection?.site);
  if (!connection) return <NoConnection onClose={onClose} />;
  const add = async ({ name, pattern, except, rename, templates }) => {
    const body = {
      leader_alias: connection.alias,
      pattern,
      follower_index_pattern: rename || undefined,
      filters: words(except).length ? { exclude_index: words(except) } : undefined,
      templates: words(templates).length ? words(templates) : undefined,
      use_roles: roles,
    };
    await connection.site.cluster.post(`${API}/_autofollow`, { ...body, name }, PATIENT);
    toast(`The rule ${name} is added`);
    onChanged();
  };
  return (
    <FormDialog title="Add a rule" submit="Add the rule" onSubmit={add} onClose={onClose}>
      {directionField}
      <Field label="Name">
        <input name="name" required />
      </Field>
      <Field label="Pattern" hint="Every index that matches is followed, now and later">
        <input name="pattern" required placeholder="logs-*" />
      </Field>
      <details>
        <summary>Exceptions, names and templates</summary>
        <div class="stack">
          <Field label="Except" hint="Patterns, with commas between them">
            <input name="except" />
          </Field>
          <Field label="Name of each follower">
            <input name="rename" placeholder="{{leader_index}}" />
          </Field>
          <Field label="Templates to copy" hint="Names or patterns">
            <input name="templates" />
          </Field>
        </div>
      </details>
      {roleFields}
    </FormDialog>
  );
}

export function NoConnection({ onClose }) {
  return (
    <FormDialog title="No connection" submit="OK" onSubmit={() => {}} onClose={onClose}>
      <p>A cluster follows another through a connection. Add one under Connections first.</p>
    </FormDialog>
  );
}

/** Asks before something is done that cannot be taken back. */
export function ConfirmDialog({ title, text, submit, act, onChanged, onClose }) {
  return (
    <FormDialog title={title} submit={submit} danger onSubmit={() => act().then(onChanged)} onClose={onClose}>
      <p>{text}</p>
    </FormDialog>
  );
}
