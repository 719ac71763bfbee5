// @ts-check
// Asks before a pause that reaches further than its button: to a whole group, or to the leader's writes.

import { path } from "../lib/api.js";
import { plural } from "../lib/format.js";
import { FormDialog, Note } from "../ui/index.js";
import { API } from "./model.js";
import { groupPath, PATIENT } from "./requests.js";

/** @import { DialogProps, Peer, Site } from "./types.js" */

/** @param {DialogProps & {site: Site, leader: Peer, groupName?: string, index?: string}} props */
export function PauseDialog({ model, site, leader, groupName, index, onChanged, onClose }) {
  const group = model.groups.find((one) => one.site.id === site.id && one.name === groupName);
  const members = model.followers.filter((one) => one.site.id === site.id && one.group === groupName);
  const mayStopWrites = !group || Boolean(group.definition.synchronous) || members.some(({ synchronous }) => synchronous);
  const pause = async () => {
    await site.cluster.post(groupName ? groupPath(groupName, "/_pause") : API + path`/${index}/_pause`, {}, PATIENT);
    onChanged();
  };
  return (
    <FormDialog
      title={groupName ? `Pause the whole group ${groupName}` : `Pause ${index}`}
      submit={groupName ? "Pause the whole group" : "Pause"}
      danger
      onSubmit={pause}
      onClose={onClose}
    >
      <p>
        {groupName && index && `${index} cannot be paused alone. `}
        {site.name} stops replicating {groupName ? `the whole group (${plural(members.length, "index", "indices")})` : index} until you
        resume it. A failover would lose what {leader.name} acknowledges meanwhile.
      </p>
      {mayStopWrites && (
        <Note tone="bad">
          <strong>This can stop all writes to {groupName ? "the group" : index}.</strong> With synchronous replication, {leader.name} waits
          for {site.name}, and refuses writes unless it is set to fall back to asynchronous replication.
        </Note>
      )}
      {group?.definition.standby === true && group.definition.failover && (
        <p>To suspend only automatic failover, start maintenance on the Status page.</p>
      )}
    </FormDialog>
  );
}
