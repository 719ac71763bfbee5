// The plans of plans.js for a group, whose indices act as one.

import { path } from "../lib/api.js";
import { plural } from "../lib/format.js";
import { API } from "./model.js";
import { blocking, catchingUp, connecting, isClose, missingOf, PATIENT, preceded, reportOf } from "./plans.js";

export const groupPath = (name, verb = "") => API + path`/_group/${name}` + verb;

/** Failing back needs the same names on both sides: a pattern of names cannot be turned round. */
export const isReversible = ({ definition }) => !definition.follower_index_pattern;

/** The step that promotes a group. `body` may name a moment to go back to. */
export function promotingGroup(site, name, body = {}) {
  const step = {
    title: `Open the group ${name} in ${site.name} for writes`,
    call: `${site.name}: POST ${API}/_group/${name}/_promote`,
    async run({ tell }) {
      step.hasBegun = true;
      step.answer = await site.cluster.post(groupPath(name, "/_promote"), body, PATIENT);
      const [text, tone] = reportOf(step.answer);
      const dropped = step.answer.way_back?.dropped_operations;
      const left = Object.entries(step.answer.not_promoted ?? {}).map(([index, why]) => `${index} is not promoted: ${why}.`);
      const first = dropped > 0 ? `${plural(dropped, "later operation")} given up, and saved in the folder dropped/ of the nodes.` : text;
      tell([first, ...left].join(" "), left.length ? "warn" : tone);
    },
  };
  return step;
}

/** The steps that make `site` follow the group of `leader`, and wait until it has caught up. */
function followingGroup(site, leader, { name, definition, indices }, alias) {
  const pairs = indices.map((index) => ({ index, leaderIndex: index }));
  const put = {
    title: `Make the group ${name} in ${site.name} follow ${leader.name}`,
    call: `${site.name}: PUT ${API}/_group/${name}`,
    run: () => site.cluster.put(groupPath(name), { ...definition, leader_alias: alias }, PATIENT),
  };
  return [put, catchingUp(site, pairs, `Wait until ${site.name} has caught up`, isClose, { tellsDrops: true })];
}

/** `site` takes the lead of the group, and `leader` follows it. With failover, the votes stop the old leader, which may rejoin by itself. */
export function groupSwitchover({ site, leader, group, connections }) {
  const { failover } = group.definition;
  const back = connecting(leader, site, connections);
  const promotion = promotingGroup(site, group.name);
  const pairs = group.indices.map((index) => ({ index, leaderIndex: index }));
  const [put, wait] = followingGroup(leader, site, group, back.alias);
  if (failover?.mode === "automatic") return [promotion, ...(failover.rejoin ? [] : [put]), wait];
  const refuseLoss = () => {
    if (missingOf(promotion.answer))
      throw new Error(`${leader.name} has writes that ${site.name} lacks. It is left as it is, with writes blocked.`);
  };
  return [...back.steps, blocking(leader, pairs, promotion), promotion, preceded(refuseLoss, put), wait];
}

/** The former leader follows the promoted group, and with `takesLead` then gets the lead back. */
export function groupFailback({ site, leader, group, connections, takesLead }) {
  const back = connecting(leader, site, connections);
  // A delay is for the cluster that stays the follower.
  const meanwhile = takesLead ? { ...group, definition: { ...group.definition, apply_delay: "0s" } } : group;
  return [
    ...back.steps,
    ...followingGroup(leader, site, meanwhile, back.alias),
    ...(takesLead ? groupSwitchover({ site: leader, leader: site, group, connections }) : []),
  ];
}
