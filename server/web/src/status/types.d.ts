// The server's assessment and the operations of a pair, as in protection.rs, problem.rs and pair_operations.rs of the `api` crate.

export type Health = "ok" | "pending" | "warning" | "unknown" | "critical";
export type Remedy = { advice: string; commands: { command: string; cluster?: string; cost?: string }[] };
export type Problem = {
  kind: string;
  severity: "note" | "warning" | "unknown" | "critical";
  cluster: string;
  message: string;
  remedy: Remedy;
  /** The kind of the problem of which this is only an effect. */
  caused_by?: string;
};
export type DataLoss = { extent: "none" | "bounded" | "unknown" | "all"; description: string };

export type IndexProtection = { state: string; health: Health; reason?: string; data_loss: DataLoss };
export type GroupProtection = { health: Health; takes_writes: boolean; data_loss: DataLoss; problems: Problem[] };

/** `null` means unknown. */
export type PairSite = { name: string; uuid: string; reachable: boolean | null; takes_writes: boolean | null };
export type LeaderChange = { at_millis: number; kind: string; leader: string; lossless: boolean; description: string };

export type PairStatus = {
  state: "protected" | "degraded" | "unknown" | "unprotected" | "split_brain";
  phase?: string;
  headline: string;
  answered_by: string;
  /** `null` if the cluster is in no pair. */
  group: string | null;
  leader: PairSite;
  standby: PairSite | null;
  witness: PairSite | null;
  replication: { synchronous: boolean; without_standby?: string; indices: number } | null;
  data_loss: DataLoss;
  failover: { automatic: boolean; would_happen: boolean | null; reason: string; maintenance_until?: string };
  archive: { state: string; repository: string; restorable_to?: string } | null;
  problems: Problem[];
  /** The newest first. */
  events: LeaderChange[];
};

export type PairOperation = {
  state: "planned" | "running" | "done";
  summary: string;
  steps: string[];
  warnings: string[];
  must_accept: string[];
  follow_up: Remedy[];
  to?: string;
  data_loss?: DataLoss;
  operation?: string;
};
