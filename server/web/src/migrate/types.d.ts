// The answers of /_plugins/_replication/_migration.

import type { Cluster } from "../lib/api.js";

export type IndexStatus = {
  index: string;
  state: string;
  reason?: string;
  write_lag_millis?: number;
  delete_lag_millis?: number;
  pending_operations?: number;
};

export type Status = {
  alias: string;
  phase: string;
  settled: boolean;
  push: boolean;
  patterns: string[];
  definitions: string[];
  copied_documents: number;
  total_documents: number;
  time_left_millis?: number;
  detail?: string;
  failure?: string;
  indices: IndexStatus[];
};

export type Overview = { connections: string[]; migrations: Status[] };
export type PlanNote = { verdict: string; subject: string; reason: string };
export type PlanItem = { kind: string; name: string; verdict: string; documents?: number; size_in_bytes?: number; notes: PlanNote[] };
export type LeftBehind = { kind: string; count?: number; names: string[]; advice: string };
export type MigrationPlan = { server: string; refused: number; items: PlanItem[]; left_behind?: LeftBehind[]; warnings: string[] };
export type Compared = {
  difference?: string;
  refused_by_both?: string;
  unequal_estimate?: string;
  overlap?: number;
  old_took_millis?: number;
  new_took_millis?: number;
};

/** Posts a step of one migration, such as "plan". */
export type Send = (step: string, body: object) => ReturnType<Cluster["post"]>;
