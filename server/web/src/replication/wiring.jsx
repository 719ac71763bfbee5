// The lists below the followers: indices that no longer replicate, rules, and connections.

import { failure as inWords, plural } from "../lib/format.js";
import { useAction } from "../lib/hooks.js";
import { Badge, Button, Empty, ErrorNote, Panel } from "../ui/index.js";
import { API, nameBehind, pairKey } from "./model.js";
import { ConfirmDialog, ConnectDialog, RuleDialog } from "./setup.jsx";

const connectionSettings = (alias) => ({ [`cluster.remote.${alias}.*`]: null });

export function Splits({ model, onFailBack, onDismiss }) {
  if (!model.splits.length) return null;
  return (
    <Panel title="Promoted">
      <ul class="entries">
        {model.splits.map((split) => (
          <li key={split.group?.key ?? pairKey(split)}>
            <div class="grow">
              <strong>{split.group ? `group ${split.index}` : split.index}</strong> <Badge tone="warn">not replicated</Badge>
              <small class="below">
                takes writes in {split.site.name};{" "}
                {split.hasTwoLeaders
                  ? `so does ${split.leaderIndex} in ${split.leader.name}`
                  : `${split.leader.name} does not follow it yet`}
              </small>
            </div>
            <Button small aria-label={`Fail back ${split.index}`} disabled={!split.leader.isLive} onClick={() => onFailBack([split])}>
              Fail back…
            </Button>
            {!split.group && (
              <Button small kind="quiet" icon="close" label={`Leave ${split.index} as it is`} onClick={() => onDismiss(split)} />
            )}
          </li>
        ))}
      </ul>
    </Panel>
  );
}

export function Rules({ model, open, onChanged }) {
  const rules = model.sites.flatMap((site) => (site.answers.rules?.rules ?? []).map((rule) => ({ site, rule })));
  const add = (
    <Button icon="plus" onClick={() => open(RuleDialog)}>
      Add a rule
    </Button>
  );
  return (
    <Panel title="Rules" actions={add}>
      {rules.length ? (
        <ul class="entries">
          {rules.map(({ site, rule }) => (
            <Rule key={`${site.id} ${rule.leader_alias} ${rule.name}`} {...{ model, site, rule, open, onChanged }} />
          ))}
        </ul>
      ) : (
        <Empty title="No rules">A rule follows every index that matches a pattern, now and later.</Empty>
      )}
    </Panel>
  );
}

function Rule({ model, site, rule, open, onChanged }) {
  const id = { leader_alias: rule.leader_alias, name: rule.name };
  const stats = site.answers.ruleStats?.autofollow_stats.find(
    ({ name, leader_alias: alias }) => name === rule.name && alias === rule.leader_alias,
  );
  const refused = Object.entries(stats?.tandem?.indices ?? {}).filter(([, { reason }]) => reason);
  const failure = stats?.tandem?.leader_failure ?? stats?.tandem?.template_failure;
  const verb = rule.paused ? "Resume" : "Pause";
  const toggle = useAction(() => site.cluster.post(`${API}/_autofollow/_${verb.toLowerCase()}`, id).then(onChanged));
  const remove = () =>
    open(ConfirmDialog, {
      title: `Delete the rule ${rule.name}`,
      text: "The followers that it has started go on. New indices are no longer followed.",
      submit: "Delete the rule",
      act: () => site.cluster.delete(`${API}/_autofollow`, id),
    });
  const except = rule.filters?.exclude_index;
  return (
    <li>
      <div class="grow">
        <strong>{rule.name}</strong> <code>{rule.pattern}</code> {rule.paused && <Badge tone="warn">paused</Badge>}
        <small class="below">
          {nameBehind(model, site, rule.leader_alias)} → {site.name}
          {except && `, except ${except.join(", ")}`}
        </small>
        {failure && !rule.paused && <small class="below clamp toned bad">{inWords(failure)}</small>}
        {refused.length > 0 && (
          <details>
            <summary class="toned warn">{plural(refused.length, "index", "indices")} not started</summary>
            {refused.map(([index, { reason }]) => (
              <small key={index} class="below">
                {index}: {reason}
              </small>
            ))}
          </details>
        )}
        <ErrorNote error={toggle.error} />
      </div>
      <Button
        small
        icon={rule.paused ? "play" : "pause"}
        aria-label={`${verb} the rule ${rule.name}`}
        busy={toggle.busy}
        disabled={!site.isLive}
        onClick={toggle.run}
      >
        {verb}
      </Button>
      <Button small kind="quiet" icon="trash" label={`Delete the rule ${rule.name}`} disabled={!site.isLive} onClick={remove} />
    </li>
  );
}

export function Connections({ model, open }) {
  const add = (
    <Button icon="plus" onClick={() => open(ConnectDialog)}>
      Connect
    </Button>
  );
  return (
    <Panel title="Connections" actions={add}>
      {model.connections.length ? (
        <ul class="entries">
          {model.connections.map((connection) => (
            <Connection key={`${connection.site.id} ${connection.alias}`} {...{ connection, model, open }} />
          ))}
        </ul>
      ) : (
        <Empty title="No connections">A follower pulls from its leader, so the follower's cluster connects.</Empty>
      )}
    </Panel>
  );
}

function Connection({ connection: { site, alias, info, target }, model, open }) {
  const users = model.followers.filter((follower) => follower.site === site && follower.raw.leader_alias === alias);
  const remove = () =>
    open(ConfirmDialog, {
      title: `Remove the connection ${alias}`,
      text: users.length
        ? `${plural(users.length, "follower")} in ${site.name} will pause until it is back.`
        : `No follower in ${site.name} uses it. A connection that a pair needs, to its other cluster or its witness, cannot be removed.`,
      submit: "Remove the connection",
      act: () => site.cluster.put("/_cluster/settings", { persistent: connectionSettings(alias), transient: connectionSettings(alias) }),
    });
  const [tone, word] = !site.isLive ? ["muted", "unknown"] : info.connected ? ["ok", "connected"] : ["bad", "unreachable"];
  const { round_trip_millis: millis, last_error: error } = info.tandem ?? {};
  return (
    <li>
      <div class="grow">
        <strong>
          {site.name} to {target.name}
        </strong>{" "}
        {alias !== target.name && <span class="muted">(connection {alias}) </span>}
        <Badge tone={tone}>{word}</Badge> {tone === "ok" && millis != null && <small>{millis.toFixed(1)} ms</small>}
        <small class="below">{info.proxy_address ? `proxy ${info.proxy_address}` : info.seeds?.join(", ")}</small>
        {tone === "bad" && error && <small class="below clamp toned bad">{inWords(error.reason ?? error)}</small>}
      </div>
      <Button
        small
        kind="quiet"
        icon="trash"
        label={`Remove the connection from ${site.name} to ${alias}`}
        disabled={!site.isLive}
        onClick={remove}
      />
    </li>
  );
}
