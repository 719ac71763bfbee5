// @ts-check
// Tells a failover from a switchover. A node's history records only that the roles have changed, so the cause comes from other records. Pure.

/** @import { PromotionRecord } from "../replication/types.js" */
/** @import { PairStatus } from "../status/types.js" */
/** @import { HistoryEvent, Mark } from "./model.js" */

/**
 * @typedef {object} Causes either part is absent if the cluster has not given it
 * @property {Pick<PromotionRecord, "at" | "cause" | "group" | "indices">[]} [promotions]
 * @property {Pick<PairStatus, "group" | "answered_by" | "events">} [pair]
 */
/** @typedef {[title: string, tone: Mark["tone"]]} Label */

/** How far a node's time of an event may be from that of its record. */
const TOLERANCE_MILLIS = 10_000;

/** @type {Record<string, Label>} */
const PROMOTIONS = {
  takeover: ["Automatic failover to this cluster", "bad"],
  promote: ["Manual failover to this cluster", "bad"],
  stop: ["Manual failover to this cluster", "bad"],
  switchover: ["Switchover to this cluster", "info"],
  cutover: ["Cutover to this cluster", "info"],
};
/** @type {Record<string, Label>} */
const DEMOTIONS = {
  automatic_failover: ["Became the standby after an automatic failover", "bad"],
  manual_failover: ["Became the standby after a manual failover", "bad"],
  switchover: ["Became the standby by a switchover", "info"],
};

/**
 * Returns nothing if no record explains the event.
 *
 * @param {HistoryEvent} event
 * @param {Causes} causes
 * @returns {Label | undefined}
 */
export function labelByCause(event, { promotions = [], pair }) {
  if (event.kind === "group_promoted" || event.kind === "index_promoted") return promotionLabel(event, promotions);
  if (event.kind === "group_demoted" && pair?.group && event.names.includes(pair.group)) return demotionLabel(event, pair);
  return undefined;
}

/** @type {(event: HistoryEvent, promotions: NonNullable<Causes["promotions"]>) => Label | undefined} */
function promotionLabel({ time_millis: millis, kind, names }, promotions) {
  /** @param {{at: string}} record */
  const distance = ({ at }) => Math.abs(Date.parse(at) - millis);
  const [nearest] = promotions
    .filter(({ group, indices }) => names.some((name) => (kind === "group_promoted" ? name === group : indices.includes(name))))
    .filter((record) => distance(record) < TOLERANCE_MILLIS)
    .sort((a, b) => distance(a) - distance(b));
  return nearest && PROMOTIONS[nearest.cause];
}

/**
 * A former leader may rejoin days after a failover, so the cause is the change that ended its last time as the leader.
 *
 * @type {(event: HistoryEvent, pair: NonNullable<Causes["pair"]>) => Label | undefined}
 */
function demotionLabel({ time_millis: millis }, { answered_by: here, events }) {
  const ledSince = events.find((change) => change.leader === here && change.at_millis < millis)?.at_millis ?? 0;
  const cause = events.findLast((change) => change.leader !== here && change.at_millis > ledSince);
  return cause && cause.at_millis < millis + TOLERANCE_MILLIS ? DEMOTIONS[cause.kind] : undefined;
}
