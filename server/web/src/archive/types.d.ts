// The answers of the archive's routes, as far as the page reads them. Times are epoch milliseconds.

import type { Problem } from "../status/types.js";

export type Check = { at_millis: number; shards: number; documents: number; problem?: string };

export type Status = {
  state: "off" | "stopped" | "standby" | "starting" | "running" | "incomplete" | "failing";
  repository?: string;
  interval?: string;
  retention?: string;
  retention_millis?: number;
  key_id?: string;
  encrypted?: boolean;
  timeline?: string;
  behind_millis?: number;
  error?: string;
  problems?: Problem[];
  last_check?: Check;
};

export type Timeline = {
  id: string;
  cluster_name: string;
  is_live: boolean;
  from_millis?: number;
  to_millis?: number;
  restorable_from_millis?: number;
  restorable_to_millis?: number;
};

/** Timelines that failovers have joined without a gap, oldest first, and the times that they reach together. */
export type Range = { from: number; to: number; timelines: Timeline[] };

/** A deletion or a gap. `before_millis` is the time to go back to. */
export type Event = {
  type: string;
  name?: string;
  reason?: string;
  documents?: number;
  /** Set for a delete or update by query. */
  target?: string;
  user?: string;
  started_millis?: number;
  may_lack_writes?: boolean;
  at_millis: number;
  before_millis: number;
};

export type Snapshot = {
  tandem?: { key_id: string };
  snapshot: string;
  state: string;
  indices: string[];
  start_time_in_millis: number;
  failures?: { index: string; reason: string }[];
};

export type Plan = {
  timeline: string;
  mark: number;
  at_millis: number;
  whole_cluster: boolean;
  indices: { name: string; source: string }[];
  definitions: { type: string; name: string; action: string }[];
  left_out: { name: string; reason: string }[];
  bytes: number;
  operations: number;
  estimated_millis: number;
  stays_off: string[];
  warnings: string[];
};

export type Restore = {
  id: string;
  at_millis: number;
  state: "running" | "done" | "failed";
  shards: number;
  shards_done: number;
  failures: { index: string; reason: string }[];
};

/** The fields of the restore dialog. */
export type Form = { at: string; indices: string; definitions: string; prefix: string; key: string; overwrite: boolean };

/** The answer to the dry run of a start. It has a `key` if neither the cluster nor the request had one. */
export type StartPlan = {
  repository: string;
  interval: string;
  retention: string;
  retention_millis: number;
  key_id: string;
  key?: string;
  other_key_ids: string[];
  notes?: string[];
};
