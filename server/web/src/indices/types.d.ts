// What the Indices page reads, and the clusters that it reads from.

import type { Client, LeaderReadiness } from "../replication/types.js";
import type { IndexProtection, PairStatus } from "../status/types.js";
import type { Tone } from "../ui/index.js";

/** A `Member` of shell/fleet.js. */
export type Member = Client & {
  title: string;
  url: string;
  request(method: string, target: string, body?: unknown, options?: object): Promise<{ ok: boolean; status: number; text: string }>;
};

/** A row of `_cat/indices`. Numbers are strings, and `null` where no copy has answered. */
export type Index = {
  index: string;
  uuid: string;
  health: string;
  status: string;
  pri: string;
  rep: string;
  "docs.count": string | null;
  "store.size": string | null;
};

/** An entry of `_followers`. */
export type Lease = { follower_cluster: string; follower_cluster_uuid: string; follower_index: string };

/** An entry of `_status`. That of an index that has just stopped following names no leader. */
export type Status = { leader_alias?: string; leader_index?: string; tandem?: { protection?: IndexProtection } };

/** What another cluster says of itself. */
export type Other = { uuid: string; follows: Record<string, Status>; leaders: Pick<LeaderReadiness, "leader_alias" | "cluster_name">[] };

/** The answers that tell whether an index is protected. A request that has failed leaves its field out. */
export type Evidence = {
  name: string;
  leases?: Record<string, Lease[]>;
  follows?: Record<string, Status>;
  others: Other[];
  pair?: Pick<PairStatus, "state" | "headline" | "group">;
  groups?: { name: string; indices: string[] }[];
};

export type Protection = { tone: Tone; word: string; detail: string };
export type Row = Index & { protection: Protection };

export type RefusedDocument = { id: string; routing?: string; reason: string };

/** The response to a dry run of `_alter`. */
export type AlterPlan = {
  documents: number;
  size_in_bytes: number;
  shards_after: number;
  changes: string[];
  sampled: number;
  refused: RefusedDocument[];
  blockers: string[];
  warnings: string[];
};

export type AlterStatus = {
  state: "running" | "done" | "cancelled" | "failed";
  step?: "prepare" | "copy" | "verify" | "switch" | "retreat";
  waiting_for?: string;
  reason?: string;
  ended_at?: string;
  documents: number;
  copied: number;
  changes_applied: number;
  documents_per_second?: number;
  refused_count: number;
  refused: RefusedDocument[];
  old_index_id?: string;
  old_index_expires_at?: string;
};
