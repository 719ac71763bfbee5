// @ts-check
// The leader, the standby and the witness as one picture.

import { plural } from "../lib/format.js";
import { Badge, Icon } from "../ui/index.js";
import { pairTone } from "./labels.js";

/** @import { PairSite, PairStatus } from "./types.js" */

/** @param {{status: PairStatus}} props */
export function Sites({ status }) {
  const { leader, standby, witness, replication, state, answered_by: here } = status;
  if (!standby || !replication) return null;
  const mode = replication.synchronous ? "Synchronous" : "Asynchronous";
  const isCut = leader.reachable === false || standby.reachable === false || state === "split_brain";
  return (
    <section class="sites" aria-label="Sites">
      <div class="pair">
        <SiteCard title="Leader" site={leader} isHere={leader.name === here} text={describeWrites(leader, "Takes no writes")} />
        <div class="flows">
          <div class={`flow ${state === "unknown" ? "idle" : pairTone(status)} ${state === "protected" ? "moving" : ""}`}>
            <strong>{isCut ? "Interrupted" : mode}</strong>
            <span class="wire">
              <Icon name="right" />
              {isCut && (
                <span class="cut">
                  <Icon name="close" />
                </span>
              )}
            </span>
            <small>
              {plural(replication.indices, "index", "indices")}
              {!isCut && replication.without_standby && (
                <span class="below">If the standby is lost, writes {replication.without_standby}</span>
              )}
            </small>
          </div>
        </div>
        <SiteCard title="Standby" site={standby} isHere={standby.name === here} text={describeWrites(standby, "Takes no writes itself")} />
      </div>
      <div class={`votes ${witness ? "" : "absent"}`}>
        {witness ? (
          <SiteCard title="Witness" site={witness} text="Votes on which cluster leads" />
        ) : (
          <p class="site vacant muted">No witness</p>
        )}
      </div>
    </section>
  );
}

/**
 * @param {PairSite} site
 * @param {string} withoutWrites
 */
function describeWrites({ takes_writes: takesWrites, reachable }, withoutWrites) {
  if (takesWrites === false && reachable === false) return "Fenced: takes no writes unless it is forced";
  if (takesWrites === null) return "Whether it takes writes is unknown";
  return takesWrites ? "Takes the writes" : withoutWrites;
}

/** @param {{title: string, site: PairSite, isHere?: boolean, text: string}} props */
function SiteCard({ title, site: { name, reachable }, isHere, text }) {
  // A site that answers is not green, because the pair may still refuse writes.
  return (
    <article class={`site ${reachable === false ? "bad" : ""}`} aria-label={title}>
      <header>
        <span class="grow role">{title}</span>
        {reachable === false ? <Badge tone="bad">unreachable</Badge> : <Badge>{reachable ? "answers" : "unknown"}</Badge>}
      </header>
      <div class="row">
        <h2>{name}</h2>
        {isHere && <small>this cluster</small>}
      </div>
      <p class="muted">{text}</p>
    </article>
  );
}
