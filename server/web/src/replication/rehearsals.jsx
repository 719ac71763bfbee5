// @ts-check
// The rehearsals of all clusters with their reports, and the dialogs that open and end one.

import { useState } from "preact/hooks";
import { path } from "../lib/api.js";
import { dateTime, plural, seconds } from "../lib/format.js";
import { Badge, Button, Field, FormDialog, Panel, toast } from "../ui/index.js";
import { reasonsOf } from "./findings.js";
import { API } from "./model.js";
import { PATIENT } from "./requests.js";

/** @import { DialogProps, Group, PageProps, Rehearsal, Site } from "./types.js" */

const PAGE_ROWS = 5;
const TONES = /** @type {const} */ ({ opening: "info", open: "info", ended: "muted", failed: "bad" });

/** @param {PageProps} props */
export function Rehearsals({ model, open }) {
  const [limit, setLimit] = useState(PAGE_ROWS);
  const all = model.sites.flatMap((site) => (site.answers.rehearsals?.rehearsals ?? []).map((rehearsal) => ({ site, rehearsal })));
  const schedules = model.sites.flatMap((site) => (site.answers.rehearsals?.schedules ?? []).map((schedule) => ({ site, schedule })));
  const followed = model.groups.filter((group) => group.isFollowed && group.site.answers.rehearsals);
  if (!all.length && !followed.length) return null;
  const actions = followed.map((group) => (
    <Button
      key={`${group.site.id} ${group.name}`}
      small
      disabled={!group.site.isLive || all.some(({ site, rehearsal }) => site === group.site && isRunningOf(rehearsal, group))}
      onClick={() => open(OpenDialog, { group })}
    >
      Rehearse {group.name} in {group.site.name}…
    </Button>
  ));
  return (
    <Panel title="DR drills" actions={actions}>
      {!all.length && <p class="pad">A drill opens a writable branch of a group for a test application. Replication goes on.</p>}
      {schedules.map(({ site, schedule }) => (
        <p key={`${site.id} ${schedule.group}`} class="pad">
          The next drill of {schedule.group} in {site.name} is on {dateTime(schedule.next_at)}.
        </p>
      ))}
      <ul class="entries">
        {all.slice(0, limit).map(({ site, rehearsal }) => (
          <li key={`${site.id} ${rehearsal.id}`} class="group">
            <div class="grow">
              <strong>{rehearsal.prefix}*</strong> <Badge tone={TONES[rehearsal.status]}>{rehearsal.status}</Badge>
              {report(site, rehearsal).map((line) => (
                <small key={line} class="below">
                  {line}
                </small>
              ))}
            </div>
            {!rehearsal.ended_at && (
              <Button
                small
                aria-label={`End the drill of ${rehearsal.group} in ${site.name}`}
                disabled={!site.isLive}
                onClick={() => open(EndDialog, { site, rehearsal })}
              >
                End…
              </Button>
            )}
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

/** @param {Rehearsal} rehearsal @param {Group} group */
const isRunningOf = (rehearsal, group) => rehearsal.group === group.name && !rehearsal.ended_at;

/** Returns the sentences of a report. @param {Site} site @param {Rehearsal} rehearsal */
function report(site, rehearsal) {
  const { group, user, started_at, opened_in_millis = 0, expires_at, ended_at, reason, branch, would_have_lost, tried } = rehearsal;
  const lines = [`Group ${group} in ${site.name}, started on ${dateTime(started_at)}${user ? ` by ${user}` : ""}.`];
  if (rehearsal.test_users) lines.push(`Test users: ${rehearsal.test_users.join(", ")}.`);
  if (branch && opened_in_millis) {
    const { writes, gets, shard_searches } = tried.total;
    lines.push(
      `Opened in ${seconds(opened_in_millis / 1000)}, with ${plural(branch.indices, "index", "indices")} as of ${dateTime(branch.moment_at)}.`,
      ...Object.entries(branch.left_out).map(([index, why]) => `Left out: ${index} ${why}.`),
      `Tried: ${plural(writes, "write")}, ${plural(gets, "get")}, ${plural(shard_searches, "shard search", "shard searches")}.`,
    );
  }
  if (would_have_lost) lines.push(loss(would_have_lost), ...would_have_lost.problems.map((problem) => `Not ready: ${problem.reason}`));
  if (would_have_lost?.trials) lines.push(`The readiness rests on ${plural(would_have_lost.trials.count, "preflight check")}.`);
  if (expires_at) lines.push(`Ends on ${dateTime(expires_at)}.`);
  if (reason) lines.push(ended_at ? `Ended on ${dateTime(ended_at)}: ${reason}.` : `Waiting: ${reason}.`);
  return lines;
}

/** @param {NonNullable<Rehearsal["would_have_lost"]>} lost */
function loss({ acknowledged_writes, leader_reachable, lag_known, lag_operations, problems }) {
  if (!acknowledged_writes) return "A failover would have lost no acknowledged write of the group.";
  if (!leader_reachable) return "The leader did not answer, so the loss is not known.";
  if (!lag_known) return "Not every index was following, so the loss is not known.";
  if (reasonsOf(problems, "notCovered").length) return "A failover would have lost the indices that are not covered.";
  return `A failover would have lost ${plural(lag_operations, "operation")}.`;
}

/** @param {DialogProps & {group: Group}} props */
function OpenDialog({ group, onChanged, onClose }) {
  const [prefix, setPrefix] = useState("rehearsal-");
  const [ttl, setTtl] = useState("1h");
  const [users, setUsers] = useState("");
  const start = async () => {
    const names = users.split(",").map((name) => name.trim());
    const testUsers = names.filter(Boolean);
    const body = { prefix: prefix.trim(), ttl: ttl.trim(), ...(testUsers.length > 0 && { test_users: testUsers }) };
    await group.site.cluster.post(API + path`/_group/${group.name}/_rehearsal`, body, PATIENT);
    toast(`The branch of ${group.name} is open in ${group.site.name}`);
    onChanged();
  };
  return (
    <FormDialog title={`Rehearse ${group.name} in ${group.site.name}`} submit="Open the branch" onSubmit={start} onClose={onClose}>
      <p>
        The branch has the indices, aliases and data streams of the group at one consistent point. Nothing that is written to it leaves it.
      </p>
      <p>Test users cannot change templates or pipelines. Without any, a standby forwards no such change during the drill.</p>
      <Field label="Prefix" hint="The test application puts it before every name">
        <input autofocus required value={prefix} onInput={(event) => setPrefix(event.currentTarget.value)} />
      </Field>
      <Field label="Test users" hint="The users of the test application, separated by commas">
        <input value={users} onInput={(event) => setUsers(event.currentTarget.value)} />
      </Field>
      <Field label="Time to live" hint="Then the branch is deleted, and its report stays">
        <input required value={ttl} onInput={(event) => setTtl(event.currentTarget.value)} />
      </Field>
    </FormDialog>
  );
}

/** @param {DialogProps & {site: Site, rehearsal: Rehearsal}} props */
function EndDialog({ site, rehearsal, onChanged, onClose }) {
  const end = async () => {
    await site.cluster.delete(API + path`/_group/${rehearsal.group}/_rehearsal`, undefined, PATIENT);
    toast(`Ended the drill of ${rehearsal.group} in ${site.name}`);
    onChanged();
  };
  return (
    <FormDialog title={`End the drill of ${rehearsal.group} in ${site.name}`} submit="End" danger onSubmit={end} onClose={onClose}>
      <p>This deletes the indices that begin with {rehearsal.prefix}. The report stays.</p>
    </FormDialog>
  );
}
