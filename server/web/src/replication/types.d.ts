// The answers of the replication API, and the part of `overview` in model.js that the type-checked files use.

import type { ComponentType } from "preact";
import type { GroupProtection, PairStatus } from "../status/types.js";
import type { Tone } from "../ui/index.js";
import type { LostListing } from "./lost.js";

export type Roles = { leader_cluster_role?: string; follower_cluster_role?: string };

/** The body of `PUT _group/{name}`. A newer server may know more fields. */
export type Definition = {
  leader_alias?: string;
  pattern?: string;
  follower_index_pattern?: string;
  use_roles?: Roles;
  failover?: { mode?: string; witnesses?: string[]; [field: string]: unknown };
  [field: string]: unknown;
};

export type RetiredIndex = { id: string; index: string; group: string; reason: string; retired_at: string; size_in_bytes?: number | null };

/** The answer of `_promote`. */
export type Promotion = {
  indices?: Record<
    string,
    {
      leader?: string;
      warning?: string;
      error?: { reason: string };
      shards?: { missing_operations: number | null }[];
      lacks?: Record<string, string[]>;
    }
  >;
  not_promoted?: Record<string, string>;
  way_back?: { dropped_operations: number };
};

export type Operation = {
  /** `null` in a dry run, and if nothing was left to do. */
  id: string | null;
  type: "switchover" | "failback" | "rejoin" | "handover";
  state: "planned" | "running" | "cancelling" | "done" | "failed" | "cancelled";
  group?: string;
  indices?: { index: string }[];
  peer: { cluster_name: string };
  cancellable?: boolean;
  started_at?: string;
  steps: { name: string; description: string; state: string; detail?: string }[];
  warnings?: string[];
  error?: { type: string; reason: string };
  promotion?: Promotion;
  resynced?: Record<string, { node: string; dropped: number; brought_back: number; saved?: string }[]>;
};

/** What `_readiness` says of a group and of a whole leader alike. */
export type Readiness = {
  ready: boolean;
  reachable: boolean;
  /** What was found when the leader last answered, if it does not answer now. */
  last_known?: Pick<Readiness, "ready" | "problems" | "lag" | "not_covered" | "not_followed"> & { at: string };
  will_be_missing?: string[];
  /** The one of those sentences that is about the writes since the last contact. */
  late_writes?: string;
  problems: { kind: string; reason: string }[];
  lag?: { operations: number | null; seconds: number | null } | null;
  not_covered?: string[] | null;
  not_followed?: Record<string, string>;
  definitions?: Record<string, { missing?: string[]; different?: string[]; extra?: string[]; withheld?: number }> | null;
  takeover?: { automatic: boolean; would_happen: boolean; reason: string };
};
export type LeaderReadiness = Readiness & { leader_alias: string; cluster_name?: string; groups: (Readiness & { group: string })[] };

/** An entry of `promotions` in `_promotions`. */
export type PromotionRecord = {
  number: number;
  at: string;
  cause: string;
  group?: string;
  leader_alias: string;
  promoted: number;
  indices: string[];
  missing?: Record<string, string>;
  last_readiness?: { problems: { reason: string }[] };
};
/** An entry of its `splits`. */
export type StoredSplit = { group?: string; index?: string; peer: { cluster_name: string }; promoted_here: boolean; two_leaders: boolean };

// biome-ignore lint/suspicious/noExplicitAny: like JSON.parse, a call leaves the type of its answer to the caller.
type Json = any;

/** A `Member` of shell/fleet.js. */
export type Client = {
  state: "connecting" | "up" | "down" | "locked";
  secured: boolean;
  health?: { status: string };
  get(target: string, options?: object): Promise<Json>;
  post(target: string, body?: unknown, options?: object): Promise<Json>;
  put(target: string, body?: unknown, options?: object): Promise<Json>;
  delete(target: string, body?: unknown, options?: object): Promise<Json>;
};

export type Rehearsal = {
  id: string;
  group: string;
  prefix: string;
  status: "opening" | "open" | "ended" | "failed";
  reason?: string;
  user?: string;
  test_users?: string[];
  started_at: string;
  opened_in_millis?: number;
  expires_at?: string;
  ended_at?: string;
  branch?: { moment_at: string; indices: number; left_out: Record<string, string> };
  would_have_lost?: {
    acknowledged_writes: boolean;
    leader_reachable: boolean;
    lag_known: boolean;
    lag_operations: number;
    problems: { kind: string; reason: string }[];
    trials?: { count: number };
  };
  tried: { total: { writes: number; gets: number; shard_searches: number } };
};

/** A cluster that the browser talks to. */
export type Site = {
  id: string;
  name: string;
  cluster: Client;
  isLive: boolean;
  seeds: string[];
  indices: Set<string>;
  answers: {
    pair?: import("../status/types.js").PairStatus | null;
    remotes?: Record<string, unknown>;
    groups?: unknown;
    leases?: { indices?: Record<string, { follower_cluster: string }[]> };
    indices?: unknown;
    retired?: { retired: RetiredIndex[] };
    rehearsals?: { rehearsals: Rehearsal[]; schedules: { group: string; next_at: string }[] };
    lost?: LostListing;
    operations?: { operations: Operation[] };
    promotions?: { promotions: PromotionRecord[]; splits: StoredSplit[] };
    readiness?: { leaders: LeaderReadiness[] };
  };
  errors: Record<string, Error | undefined>;
};
/** A cluster that may be known only as a connection. */
export type Peer = Omit<Site, "cluster"> & { cluster?: Client };

export type Follower = {
  index: string;
  site: Site;
  leader: Peer;
  group?: string;
  raw: { leader_alias: string };
  state: { tone: Tone; word: string; detail?: string };
  isCutOff: boolean;
  isRunning: boolean;
  synchronous?: string;
};
export type Group = {
  name: string;
  site: Site;
  peer: Peer;
  isFollowed: boolean;
  promotions?: number;
  definition: Definition;
  indices: string[];
  status?: { status: string; tandem?: { protection?: GroupProtection } };
};
export type Connection = { site: Site; alias: string; target: Peer };
export type Link = { site: Site; leader: Peer; followers: Follower[] };
/** Something that `site` has taken over, and that `leader` does not follow yet. */
export type Split = { site: Site; leader: Peer; group?: Group; index?: string; leaderIndex?: string };
export type Model = {
  sites: Site[];
  connections: Connection[];
  groups: Group[];
  followers: Follower[];
  links: Link[];
  splits: Split[];
  pairs: { status: PairStatus; sites: Site[] }[];
};

/** What the page gives to each of its parts. `open` shows a dialog in place of the present one. */
export type PageProps = {
  model: Model;
  open: <Props>(Dialog: ComponentType<Props>, props?: Omit<Props, keyof DialogProps>) => void;
  onChanged: () => Promise<unknown>;
};
export type DialogProps = PageProps & { onClose: () => void };
