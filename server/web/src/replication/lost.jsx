// @ts-check
// The lost writes and definitions of all clusters, and the dialogs that decide on them.

import { useState } from "preact/hooks";
import { path } from "../lib/api.js";
import { count, dateTime, plural } from "../lib/format.js";
import { useAction, useLoad } from "../lib/hooks.js";
import { Badge, Button, Dialog, ErrorNote, FormDialog, Note, Panel, toast } from "../ui/index.js";
import { outcomeOf, STATES, toTheEnd } from "./lost.js";
import { API } from "./model.js";
import { PATIENT } from "./requests.js";

/** @import { LostDefinition, LostIndex, LostRetired, LostWrite, NodeFailure, Total } from "./lost.js" */
/** @import { DialogProps, PageProps, Site } from "./types.js" */
/** @typedef {DialogProps & {site: Site, lost: LostIndex}} IndexProps */
/**
 * @template T
 * @typedef {{data?: T, error?: unknown, loading: boolean, reload: () => void}} Loaded
 */

const PAGE_ROWS = 20;

/** @param {{index: string}} lost */
const routeOf = (lost) => API + path`/_lost_writes/${lost.index}`;

/** @param {PageProps} props */
export function LostWrites({ model, open }) {
  const [limit, setLimit] = useState(PAGE_ROWS);
  const rows = model.sites.flatMap((site) => {
    const { indices = [], retired = [], definitions = [] } = site.answers.lost ?? {};
    return [
      ...indices.map((lost) => <IndexRow key={`${site.id} index ${lost.index}`} site={site} lost={lost} open={open} />),
      ...retired
        .filter(({ pending }) => pending)
        .map((lost) => <RetiredRow key={`${site.id} ${lost.id}`} site={site} lost={lost} open={open} />),
      ...definitions.map((lost) => <DefinitionRow key={`${site.id} ${lost.id}`} site={site} lost={lost} open={open} />),
    ];
  });
  // A node that is away matters here only where writes may have been given up.
  const silent = model.sites.filter(({ answers: { lost } }) => lost?.failures.length && (rows.length || model.splits.length));
  if (!rows.length && !silent.length) return null;
  return (
    <Panel title="Lost writes">
      {silent.map((site) => (
        <div key={site.id} class="pad">
          <Failures failures={site.answers.lost?.failures} />
        </div>
      ))}
      <ul class="entries">{rows.slice(0, limit)}</ul>
      {rows.length > limit && (
        <div class="pad">
          <Button onClick={() => setLimit(limit + PAGE_ROWS)}>Show more</Button>
        </div>
      )}
    </Panel>
  );
}

/** @param {{failures?: NodeFailure[]}} props */
function Failures({ failures = [] }) {
  if (!failures.length) return null;
  return <Note tone="warn">No answer from {failures.map(({ node }) => node).join(", ")}, where there may be more.</Note>;
}

/** @param {{site: Site, lost: LostIndex, open: PageProps["open"]}} props */
function IndexRow({ site, lost, open }) {
  /** @type {[string, (props: IndexProps) => import("preact").VNode][]} */
  const actions = lost.pending
    ? [
        ["Review", ReviewDialog],
        ["Replay", ReplayDialog],
        ["Discard", DiscardDialog],
      ]
    : [["Purge", PurgeDialog]];
  return (
    <li class="group">
      <div class="grow">
        <strong>{lost.index}</strong> <Badge tone={lost.pending ? "warn" : "ok"}>{count(lost.pending)} pending</Badge>
        <small class="below">
          in {site.name}, since {dateTime(lost.saved_at)}: {count(lost.replayed)} replayed, {count(lost.discarded)} discarded
          {lost.unreadable_lines > 0 && `, ${plural(lost.unreadable_lines, "damaged line")}`}
        </small>
      </div>
      <div class="row">
        {actions.map(([verb, dialog]) => (
          <Button
            key={verb}
            small
            aria-label={`${verb} the lost writes of ${lost.index} in ${site.name}`}
            disabled={!site.isLive}
            onClick={() => open(dialog, { site, lost })}
          >
            {verb}…
          </Button>
        ))}
      </div>
    </li>
  );
}

/** @param {{site: Site, lost: LostRetired, open: PageProps["open"]}} props */
function RetiredRow({ site, lost, open }) {
  return (
    <li class="group">
      <div class="grow">
        <strong>{lost.index}</strong> <Badge tone="warn">unknown number</Badge>
        <small class="below">
          in {site.name}, retired whole: {lost.reason}. To get its writes back, restore it under Retired indices.
        </small>
      </div>
      <Button
        small
        aria-label={`Discard the lost writes of the retired index ${lost.index} in ${site.name}`}
        disabled={!site.isLive}
        onClick={() => open(DiscardRetiredDialog, { site, lost })}
      >
        Discard…
      </Button>
    </li>
  );
}

/** @param {DialogProps & {site: Site, lost: LostRetired}} props */
function DiscardRetiredDialog({ site, lost, onChanged, onClose }) {
  const discard = async () => {
    await toTheEnd(site.cluster, `${routeOf(lost)}/_discard`, {});
    toast(`Discarded the lost writes of ${lost.index}`);
    onChanged();
  };
  return (
    <FormDialog title={`Discard the lost writes of ${lost.index}`} submit="Discard" onSubmit={discard} onClose={onClose}>
      <p>This marks all lost writes of this name as not wanted. The retired index stays, and can still be restored.</p>
    </FormDialog>
  );
}

/** @param {{site: Site, lost: LostDefinition, open: PageProps["open"]}} props */
function DefinitionRow({ site, lost, open }) {
  const state = lost.conflict ? "the leader has another version" : "the leader does not have it";
  return (
    <li class="group">
      <div class="grow">
        <strong>{lost.name}</strong> <Badge>{lost.type.replaceAll("_", " ")}</Badge>
        <small class="below">
          in {site.name}: {lost.deletion ? "deleted here, but the leader has it" : state}
        </small>
      </div>
      <Button
        small
        aria-label={`Review ${lost.name} in ${site.name}`}
        disabled={!site.isLive}
        onClick={() => open(DefinitionDialog, { site, lost })}
      >
        Review…
      </Button>
    </li>
  );
}

/** @param {{lost: unknown, current?: unknown}} props A text stands for a version that is not shown. */
function Versions({ lost, current }) {
  const shown = Object.entries({ Lost: lost, Current: current }).filter(([, version]) => version !== undefined);
  return (
    <div class="halves">
      {shown.map(([label, version]) => (
        <div key={label}>
          <small>{label}</small>
          <pre>{typeof version === "string" ? version : JSON.stringify(version, null, 2)}</pre>
        </div>
      ))}
    </div>
  );
}

/** @param {IndexProps} props */
function ReviewDialog({ site, lost, onChanged, onClose }) {
  const [after, setAfter] = useState("");
  /** @type {Loaded<{writes: LostWrite[], next: string | null, failures: NodeFailure[]}>} */
  const page = useLoad(() => site.cluster.get(routeOf(lost) + path`?size=${PAGE_ROWS}&after=${after}`, PATIENT), [after]);
  const decide = useAction(async (/** @type {string} */ verb, /** @type {object} */ body) => {
    toast(...outcomeOf(await toTheEnd(site.cluster, `${routeOf(lost)}/${verb}`, body)));
    page.reload();
    onChanged();
  });
  const { writes, next, failures } = page.data ?? {};
  return (
    <Dialog title={`Lost writes of ${lost.index} in ${site.name}`} kind="wide" onClose={onClose}>
      <div class="stack">
        <ErrorNote error={page.error ?? decide.error} />
        <Failures failures={failures} />
        {writes?.length === 0 && <p>None is pending here.</p>}
        {writes?.map((write, position) => (
          <Write key={`${position} ${write._id}`} write={write} busy={decide.busy || page.loading} onDecide={decide.run} />
        ))}
        <footer>
          {after && <Button onClick={() => setAfter("")}>First page</Button>}
          {next && <Button onClick={() => setAfter(next)}>Next page</Button>}
          <Button onClick={onClose}>Done</Button>
        </footer>
      </div>
    </Dialog>
  );
}

/** @param {{write: LostWrite, busy: boolean, onDecide: (verb: string, body: object) => unknown}} props */
function Write({ write, busy, onDecide }) {
  const [tone, state] = STATES[write.conflict ?? write.status] ?? ["muted", write.status];
  const ids = [write._id];
  // The version on the screen is the only one that may be overwritten.
  const replay = write.conflict ? { ids, conflicts: "overwrite", if_seq_no: write.current?._seq_no ?? -1 } : { ids };
  const current = write.current ? (write.current._source ?? "Not shown") : "No document";
  return (
    <section class="stack" aria-label={`Document ${write._id}`}>
      <div class="row">
        <div class="grow">
          <strong>{write._id}</strong> <Badge tone={tone}>{state}</Badge>
          {write.error && <small class="below">{write.error.reason}</small>}
        </div>
        <Button small disabled={busy || write.conflict === "index_missing"} onClick={() => onDecide("_replay", replay)}>
          {write.conflict ? "Take the lost one" : "Replay"}
        </Button>
        <Button small disabled={busy} onClick={() => onDecide("_discard", { ids })}>
          {write.conflict ? "Keep the current one" : "Discard"}
        </Button>
      </div>
      <Versions lost={write.lost ? (write.lost._source ?? "Not shown") : "Its deletion"} current={write.conflict && current} />
    </section>
  );
}

/** @param {IndexProps} props */
function ReplayDialog({ site, lost, onChanged, onClose }) {
  /** @type {Loaded<Total>} */
  const plan = useLoad(
    (/** @type {AbortSignal} */ signal) => toTheEnd(site.cluster, `${routeOf(lost)}/_replay?dry_run=true`, {}, signal),
    [],
  );
  const replay = async () => {
    toast(...outcomeOf(await toTheEnd(site.cluster, `${routeOf(lost)}/_replay`, {})));
    onChanged();
  };
  return (
    <FormDialog title={`Replay the lost writes of ${lost.index}`} submit="Replay" disabled={!plan.data} onSubmit={replay} onClose={onClose}>
      <p>They are written in the cluster that leads. A document that has changed since stays as it is, until you review it.</p>
      <ErrorNote error={plan.error} />
      {!plan.error && <p role="status">{plan.data ? `A dry run gives: ${outcomeOf(plan.data)[0]}.` : "Comparing…"}</p>}
      {lost.rolled_back && <Note tone="warn">This index was rolled back. If that undid a mistake, a replay repeats the mistake.</Note>}
    </FormDialog>
  );
}

/** @param {IndexProps} props */
function DiscardDialog({ site, lost, onChanged, onClose }) {
  const discard = async () => {
    toast(...outcomeOf(await toTheEnd(site.cluster, `${routeOf(lost)}/_discard`, {})));
    onChanged();
  };
  return (
    <FormDialog title={`Discard the lost writes of ${lost.index}`} submit="Discard" onSubmit={discard} onClose={onClose}>
      <p>
        This marks {plural(lost.pending, "lost write")} as not wanted, and those in a retired index of this name. The files stay until they
        are purged.
      </p>
    </FormDialog>
  );
}

/** @param {IndexProps} props */
function PurgeDialog({ site, lost, onChanged, onClose }) {
  const purge = async () => {
    const { acknowledged } = await site.cluster.delete(routeOf(lost), undefined, PATIENT);
    if (!acknowledged) throw new Error("A node did not answer, and may still have files.");
    onChanged();
  };
  return (
    <FormDialog title={`Purge the lost writes of ${lost.index}`} submit="Purge" danger onSubmit={purge} onClose={onClose}>
      <p>This deletes their files on all nodes of {site.name}. What was discarded cannot be brought back afterwards.</p>
    </FormDialog>
  );
}

/** @param {DialogProps & {site: Site, lost: LostDefinition}} props */
function DefinitionDialog({ site, lost, onChanged, onClose }) {
  const route = API + path`/_deleted/${lost.id}`;
  const restore = async () => {
    await site.cluster.post(`${route}/_restore`, { overwrite: lost.conflict, if_digest: lost.current_digest }, PATIENT);
    toast(`${lost.deletion ? "Deleted" : "Restored"} ${lost.name}`);
    onChanged();
  };
  const purge = useAction(async () => {
    await site.cluster.delete(route, undefined, PATIENT);
    onChanged();
    onClose();
  });
  const [submit, hidden] = lost.deletion ? ["Delete it again", "Its deletion"] : ["Restore the lost one", "Not shown"];
  return (
    <FormDialog title={`${lost.name} in ${site.name}`} kind="wide" submit={submit} onSubmit={restore} onClose={onClose}>
      {lost.differs.length > 0 && <p>The two differ in {lost.differs.join(", ")}.</p>}
      <Versions lost={lost.lost ?? hidden} current={lost.conflict ? (lost.current ?? "Not shown") : "No definition"} />
      <ErrorNote error={purge.error} />
      <div>
        <Button icon="trash" busy={purge.busy} onClick={() => purge.run()}>
          Purge the lost one for good
        </Button>
      </div>
    </FormDialog>
  );
}
