// @ts-check
// The retired indices of all clusters, and the dialogs that restore and purge one.

import { useState } from "preact/hooks";
import { path } from "../lib/api.js";
import { bytes, dateTime, plural } from "../lib/format.js";
import { useCurrent } from "../lib/hooks.js";
import { Badge, Button, ErrorNote, Field, FormDialog, Note, Panel, toast } from "../ui/index.js";
import { some } from "./missing.js";
import { API } from "./model.js";
import { PATIENT } from "./requests.js";

/** @import { DialogProps, PageProps, RetiredIndex, Site } from "./types.js" */
/** @typedef {{site: Site, retired: RetiredIndex}} Subject */

const PAGE_ROWS = 20;

/** @param {PageProps} props */
export function Retired({ model, open }) {
  const [limit, setLimit] = useState(PAGE_ROWS);
  const all = model.sites.flatMap((site) => (site.answers.retired?.retired ?? []).map((retired) => ({ site, retired })));
  if (!all.length) return null;
  const actions = (
    <>
      <small>{describeSize(all.map(({ retired }) => retired))}</small>
      {[...new Set(all.map(({ site }) => site))].map((site) => (
        <Button key={site.id} disabled={!site.isLive} onClick={() => open(PurgeByPatternDialog, { site })}>
          Purge by pattern in {site.name}…
        </Button>
      ))}
    </>
  );
  return (
    <Panel title="Retired indices" actions={actions}>
      <ul class="entries">
        {all.slice(0, limit).map(({ site, retired }) => (
          <li key={`${site.id} ${retired.id}`} class="group">
            <div class="grow">
              <strong>{retired.index}</strong> <Badge>{bytes(retired.size_in_bytes)}</Badge>
              <small class="below">
                in {site.name}, group {retired.group}, since {since(retired)}: {retired.reason}
              </small>
            </div>
            <div class="row">
              <Button
                small
                aria-label={`Restore ${retired.index} in ${site.name}`}
                disabled={!site.isLive}
                onClick={() => open(RestoreDialog, { site, retired })}
              >
                Restore…
              </Button>
              <Button
                small
                icon="trash"
                aria-label={`Purge ${retired.index} in ${site.name}`}
                disabled={!site.isLive}
                onClick={() => open(PurgeDialog, { site, retired })}
              >
                Purge…
              </Button>
            </div>
          </li>
        ))}
      </ul>
      {all.length > limit && (
        <div class="pad">
          <Button onClick={() => setLimit(limit + PAGE_ROWS)}>Show more</Button>
        </div>
      )}
    </Panel>
  );
}

/** @param {RetiredIndex} retired */
const since = (retired) => dateTime(retired.retired_at);

/** @param {DialogProps & Subject} props */
function RestoreDialog({ site, retired, onChanged, onClose }) {
  const [typed, setTyped] = useState(retired.index);
  const name = typed.trim();
  const restore = async () => {
    await site.cluster.post(API + path`/_retired/${retired.id}/_restore`, name === retired.index ? {} : { index: name }, PATIENT);
    toast(`Restored ${name} in ${site.name}`);
    onChanged();
  };
  return (
    <FormDialog title={`Restore ${retired.index} in ${site.name}`} submit="Restore" onSubmit={restore} onClose={onClose}>
      <p>It becomes a regular index without aliases, with the documents that it had on {since(retired)}.</p>
      <Field label="Name" hint={`While ${site.name} follows the group ${retired.group}, choose a name outside its pattern`}>
        <input autofocus required value={typed} onInput={(event) => setTyped(event.currentTarget.value)} />
      </Field>
      {site.indices.has(name) && (
        <Note tone="warn">
          {site.name} has an index {name} already.
        </Note>
      )}
    </FormDialog>
  );
}

/** @param {DialogProps & Subject} props */
function PurgeDialog({ site, retired, onChanged, onClose }) {
  const purge = async () => {
    await site.cluster.delete(API + path`/_retired/${retired.id}`, undefined, PATIENT);
    toast(`Purged ${retired.index} in ${site.name}`);
    onChanged();
  };
  return (
    <FormDialog title={`Purge ${retired.index} in ${site.name}`} submit="Purge" danger onSubmit={purge} onClose={onClose}>
      <p>
        This deletes the copy that was retired on {since(retired)}, with {bytes(retired.size_in_bytes)}. It may be the last one, and cannot
        be brought back.
      </p>
    </FormDialog>
  );
}

/** @param {RetiredIndex[]} indices */
function describeSize(indices) {
  const size = indices.reduce((total, retired) => total + (retired.size_in_bytes ?? 0), 0);
  return `${plural(indices.length, "index", "indices")}, ${bytes(size)}`;
}

/** @param {DialogProps & {site: Site}} props */
function PurgeByPatternDialog({ site, onChanged, onClose }) {
  const [typed, setTyped] = useState("");
  const pattern = typed.trim();
  const target = `${API}/_retired/_purge`;
  const dryRun = useCurrent(async () => (pattern ? site.cluster.post(`${target}?dry_run=true`, { pattern }) : undefined), [pattern]);
  /** @type {RetiredIndex[]} */
  const matching = dryRun.data?.retired ?? [];
  const purge = async () => {
    // The ids spare an index that was retired after the dry run.
    const { retired } = await site.cluster.post(target, { pattern, ids: matching.map(({ id }) => id) }, PATIENT);
    toast(`Purged ${plural(retired.length, "index", "indices")} in ${site.name}`);
    onChanged();
  };
  return (
    <FormDialog
      title={`Purge retired indices in ${site.name}`}
      submit="Purge"
      danger
      disabled={!matching.length}
      onSubmit={purge}
      onClose={onClose}
    >
      <Field label="Pattern" hint="Such as logs-*,old">
        <input autofocus value={typed} onInput={(event) => setTyped(event.currentTarget.value)} />
      </Field>
      <ErrorNote error={dryRun.error} />
      {dryRun.data && !matching.length && <p>No retired index matches.</p>}
      {matching.length > 0 && (
        <Note tone="warn">
          This deletes {describeSize(matching)}: {some(matching.map(({ index }) => index))}. They may be the last copies, and cannot be
          brought back.
        </Note>
      )}
    </FormDialog>
  );
}
