// @ts-check
// The promotions that the clusters have recorded, and the dialog that declares two leaders as meant.

import { useState } from "preact/hooks";
import { path } from "../lib/api.js";
import { dateTime, plural } from "../lib/format.js";
import { Badge, Button, FormDialog, Note, Panel } from "../ui/index.js";
import { some } from "./missing.js";
import { API, nameBehind } from "./model.js";
import { groupPath, PATIENT } from "./requests.js";

/** @import { DialogProps, PageProps, Site, StoredSplit } from "./types.js" */

const PAGE_ROWS = 5;
/** @type {Record<string, string>} */
const CAUSES = { promote: "by hand", takeover: "automatic", stop: "stopped without its leader" };

/** @param {PageProps} props */
export function Promotions({ model }) {
  const [limit, setLimit] = useState(PAGE_ROWS);
  const all = model.sites
    .flatMap((site) => (site.answers.promotions?.promotions ?? []).map((record) => ({ site, record })))
    .sort((a, b) => b.record.at.localeCompare(a.record.at));
  if (!all.length) return null;
  return (
    <Panel title="Promotions">
      <ul class="entries">
        {all.slice(0, limit).map(({ site, record }) => (
          <li key={`${site.id} ${record.number}`}>
            <div class="grow">
              <strong>{record.group ? `group ${record.group}` : some(record.indices)}</strong>{" "}
              <Badge>{CAUSES[record.cause] ?? record.cause}</Badge>
              <small class="below">
                {plural(record.promoted, "index", "indices")} in {site.name}, from {nameBehind(model, site, record.leader_alias)}, at{" "}
                {dateTime(record.at)}
              </small>
              {Object.entries(record.missing ?? {}).map(([index, why]) => (
                <small key={index} class="below">
                  Without {index}: {why}
                </small>
              ))}
              {record.last_readiness?.problems.map(({ reason }, position) => (
                <small key={position} class="below clamp" title={reason}>
                  Before it: {reason}
                </small>
              ))}
            </div>
          </li>
        ))}
      </ul>
      {all.length > limit && (
        <div class="pad">
          <Button onClick={() => setLimit(all.length)}>Show all</Button>
        </div>
      )}
    </Panel>
  );
}

/**
 * @param {Site} site
 * @param {Pick<StoredSplit, "group" | "index">} split
 */
function separate(site, { group, index }) {
  return site.cluster.post(group ? groupPath(group, "/_separate") : API + path`/${index}/_separate`, undefined, PATIENT);
}

/** @param {DialogProps & {site: Site, splits: StoredSplit[]}} props */
export function SeparateDialog({ site, splits, onChanged, onClose }) {
  const other = splits[0].peer.cluster_name;
  const run = async () => {
    for (const split of splits) await separate(site, split);
    await onChanged();
  };
  return (
    <FormDialog title={`Separate ${site.name} and ${other}`} submit="Separate" danger onSubmit={run} onClose={onClose}>
      <Note tone="warn">
        Both go on taking writes to {some(splits.map(({ group, index }) => (group ? `the group ${group}` : `${index}`)))}, and neither gets
        those of the other. That is no longer reported.
      </Note>
    </FormDialog>
  );
}
