// The clusters side by side, with what flows between them.

import { count, dateTime, seconds } from "../lib/format.js";
import { href } from "../lib/router.js";
import { conditionOf } from "../shell/fleet.js";
import { SignInDialog } from "../shell/sign-in.jsx";
import { Sites } from "../status/sites.jsx";
import { Badge, Button, Icon } from "../ui/index.js";

/** Returns the rows of the picture: each pair of sites that replicate, then the rest in twos. A witness is only listed as a connection. */
function rowsOf({ sites, links, groups }) {
  const ties = [...links, ...groups.map(({ site, peer }) => ({ site, leader: peer }))];
  const replicate = (a, b) => ties.some(({ site, leader }) => [site, leader].every((end) => end === a || end === b));
  const rows = sites.flatMap((a, i) =>
    sites
      .slice(i + 1)
      .filter((b) => replicate(a, b))
      .map((b) => [a, b]),
  );
  const hasPair = rows.length > 0 || sites.filter(({ cluster }) => cluster).length > 1;
  const rest = sites.filter((site) => !rows.flat().includes(site) && (site.cluster || !hasPair));
  while (rest.length) rows.push(rest.splice(0, 2));
  return rows;
}

export function Topology({ model, fleet, open, onAddCluster }) {
  const paired = model.groups
    .filter(({ site, name }) => model.pairs.some(({ sites, status }) => sites.includes(site) && status.group === name))
    .flatMap(({ site, peer }) => [site, peer]);
  const isDrawn = (site) =>
    site.cluster?.state !== "locked" && (paired.includes(site) || model.pairs.some(({ status }) => status.witness?.name === site.name));
  const rows = rowsOf(model).filter((row) => !row.every(isDrawn));
  const card = (site) => <SiteCard {...{ site, model, fleet, open, onAddCluster }} />;
  return (
    <section class="stack" aria-label="Clusters and what flows between them">
      {model.pairs.map(({ status }) => (
        <Sites key={status.leader.uuid} status={status} />
      ))}
      {rows.map(([left, right]) => (
        <div class="pair" key={`${left.id} ${right?.id}`}>
          {card(left)}
          <Flows
            links={model.links.filter(({ site, leader }) => [site, leader].every((end) => end === left || end === right))}
            left={left}
            right={right}
          />
          {right ? (
            card(right)
          ) : (
            <div class="site vacant">
              <Button icon="plus" onClick={onAddCluster}>
                Show another cluster
              </Button>
            </div>
          )}
        </div>
      ))}
      {fleet.strangers.length > 0 && (
        <small>
          No answer from {fleet.strangers.toSorted().join(", ")}: down, not trusted by this browser, or without this page's address in its
          console.clusters.
        </small>
      )}
    </section>
  );
}

function Flows({ links, left, right }) {
  if (!links.length) {
    return (
      <div class="flows">
        <div class="flow idle">
          <span class="wire" />
          <small>{right && (left.isLive && right.isLive ? "no follower is reported" : "not known here")}</small>
        </div>
      </div>
    );
  }
  return (
    <div class="flows">
      {links.map(({ key, leader, site, followers, lag, rate, state }) => (
        <div
          key={key}
          class={`flow ${state.tone === "muted" ? "idle" : state.tone} ${leader === left ? "" : "back"} ${rate > 0 ? "moving" : ""}`}
        >
          <strong>
            <span class="sr-only">
              From {leader.name} to {site.name}:{" "}
            </span>
            {lag ? `${seconds(lag.seconds)} behind` : state.word}
          </strong>
          <span class="wire">
            <Icon name="right" />
            {followers.some(({ isCutOff }) => isCutOff) && (
              <span class="cut">
                <Icon name="close" />
              </span>
            )}
          </span>
          <small>{state.tone === "bad" ? state.word.toLowerCase() : lag && `${count(Math.round(rate))} operations/s`}</small>
        </div>
      ))}
    </div>
  );
}

function SiteCard({ site, model, fleet, open, onAddCluster }) {
  const { cluster, name } = site;
  const inward = model.connections.filter(({ target, site: from }) => target === site && from.isLive);
  const seen = inward.some(({ info }) => info.connected) ? { tone: "ok", word: "connected" } : { tone: "bad", word: "unreachable" };
  const { tone, word } = cluster ? conditionOf(cluster) : seen;
  const led = new Set([
    ...model.groups
      .filter((group) => group.site === site && group.status?.tandem?.protection?.takes_writes)
      .flatMap(({ indices }) => indices),
    ...model.followers.filter(({ leader }) => leader === site).map(({ leaderIndex }) => leaderIndex),
    ...model.splits.filter((split) => split.site === site).flatMap(({ index, group }) => group?.indices ?? index),
  ]);
  const followed = model.followers.filter((follower) => follower.site === site);
  const role = [led.size > 0 && "Leader", followed.length > 0 && "Follower"].filter(Boolean).join(" and ");
  const health = cluster?.state === "up" && cluster.health;
  return (
    <article class={`site ${tone}`} aria-label={name}>
      <header>
        <h2>{cluster ? <a href={href("cluster", { cluster: fleet.keyOf(cluster) })}>{name}</a> : name}</h2>
        <span class="grow muted">{role}</span>
        <Badge tone={tone}>
          <span class={`dot ${tone}`} />
          {word}
        </Badge>
      </header>
      {health ? (
        <dl class="figures">
          <Figure label="Nodes" value={health.number_of_nodes} />
          <Figure
            label="Shards"
            value={health.active_shards}
            note={health.unassigned_shards > 0 && `${count(health.unassigned_shards)} unassigned`}
          />
          <Figure label="Leads" value={led.size} />
          <Figure label="Follows" value={followed.length} />
        </dl>
      ) : cluster?.state === "locked" ? (
        <Button icon="lock" onClick={() => open(SignInDialog, { cluster })}>
          Sign in to {name}
        </Button>
      ) : cluster ? (
        <p class="muted">
          {cluster.state === "down" &&
            `No node has answered this browser${cluster.downSince ? ` since ${dateTime(cluster.downSince)}` : ""}.`}
        </p>
      ) : (
        <p class="muted">
          Known only as a connection.{" "}
          <button type="button" class="link" onClick={onAddCluster}>
            Add its URLs
          </button>{" "}
          to see it and to fail back.
        </p>
      )}
    </article>
  );
}

function Figure({ label, value, note }) {
  return (
    <div>
      <dt>{label}</dt>
      <dd>
        {count(value)} {note && <small class="toned warn">{note}</small>}
      </dd>
    </div>
  );
}
