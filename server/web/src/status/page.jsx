// @ts-check
// The Status page: the server's assessment of the pair, as `tandem dr status` prints it, and the operations of the pair.

import { dateTime } from "../lib/format.js";
import "./status.css";
import { useLayoutEffect, useState } from "preact/hooks";
import { href } from "../lib/router.js";
import { Demo } from "../replication/demo.jsx";
import { Badge, Empty, Panel } from "../ui/index.js";
import { Actions } from "./actions.jsx";
import { Headline } from "./headline.jsx";
import { failoverLabel, labelFor, lossLabel, pairTone } from "./labels.js";
import { OperationDialog } from "./operation-dialog.jsx";
import { PairHeadline } from "./pair-headline.jsx";
import { Problems, Sentence } from "./problems.jsx";
import { Sites } from "./sites.jsx";
import { usePairStatus } from "./use-status.js";

/** @import { Member } from "../indices/types.js" */
/** @import { PairAction } from "./actions.jsx" */
/** @import { PairStatus } from "./types.js" */

/** @param {{cluster: Member, fleet: {config: {demo_url?: string}}, onPairKnown: (isPaired: boolean) => void}} props */
function Page({ cluster, fleet, onPairKnown }) {
  const [round, setRound] = useState(0);
  const [action, setAction] = useState(/** @type {PairAction | undefined} */ (undefined));
  const { status, receivedAt = 0, failure, isForbidden } = usePairStatus(cluster, round);
  useLayoutEffect(() => {
    if (status || isForbidden) onPairKnown(Boolean(status?.group));
  }, [status, isForbidden]);
  const isAlone = status?.group === null;
  return (
    <div class="pair-status">
      <PairHeadline status={status}>
        {status ? (
          <Headline tone={pairTone(status)} title={status.headline} text={`Reported by ${status.answered_by} at ${dateTime(receivedAt)}`}>
            <a class="button" href={href("replication")}>
              {isAlone ? "Set up replication" : "Indices and connections"}
            </a>
          </Headline>
        ) : (
          <Headline
            tone="muted"
            title={failure ? `Unknown: ${cluster.title} gives no status` : `Asking ${cluster.title}…`}
            text={failure}
          />
        )}
      </PairHeadline>
      <div class="columns">
        <div class="main-column">
          {status && <Sites status={status} />}
          {status && <Facts status={status} />}
          {status && <Problems problems={status.problems} />}
          {status?.group && <Events events={status.events} />}
          {failure && (
            <div class="panel">
              <Empty title="The console keeps asking">
                The other cluster of a pair has the same page.
                <a href={href("doctor")}>Open the doctor</a>
              </Empty>
            </div>
          )}
        </div>
        {!isAlone && (status || failure || round > 0) && (
          <div class="side-column">
            <Actions status={status} onChoose={setAction} />
            {fleet.config.demo_url && <Demo url={fleet.config.demo_url} leader={status?.leader.name} />}
          </div>
        )}
      </div>
      {action && (
        <OperationDialog {...{ cluster, action }} onChanged={() => setRound((last) => last + 1)} onClose={() => setAction(undefined)} />
      )}
    </div>
  );
}

/** @param {{status: PairStatus}} props */
function Facts({ status: { data_loss: loss, failover, archive, leader } }) {
  const restorable = archive?.restorable_to ? `; restorable to ${dateTime(archive.restorable_to)}` : "";
  return (
    <div class="pair-facts">
      <Fact title={`Data loss if ${leader.name} were lost now`} {...lossLabel(loss)} />
      <Fact title="Automatic failover" {...failoverLabel(failover)} />
      <Fact
        title="Archive"
        text={labelFor(archive?.state ?? "none")}
        detail={archive ? `in the repository ${archive.repository}${restorable}` : "there is no point-in-time recovery"}
      />
    </div>
  );
}

/** @param {{title: string, tone?: string, text: string, detail?: string}} props */
function Fact({ title, tone, text, detail = "" }) {
  return (
    <section class="panel pad" aria-label={title}>
      <h2>{title}</h2>
      <strong class={tone && `toned ${tone}`}>{text}</strong>
      <small class="below">
        <Sentence text={detail} />
      </small>
    </section>
  );
}

/** @param {Pick<PairStatus, "events">} props */
function Events({ events }) {
  return (
    <Panel title="Events">
      <ul class="entries">
        {events.map(({ at_millis: at, kind, lossless, description }) => (
          <li key={at}>
            <span class="grow">{description}</span>
            <Badge tone={lossless ? "muted" : "warn"}>{labelFor(kind)}</Badge>
          </li>
        ))}
        {!events.length && <li class="muted">No failover or switchover is reported.</li>}
      </ul>
    </Panel>
  );
}

export default { id: "status", title: "Status", hidesOldAnswers: true, Page };
