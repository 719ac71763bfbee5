// The entries of the security API, as far as the page reads them.

import type { Member } from "../indices/types.js";

export type SecuredMember = Member & {
  user?: string;
  signOut(): void;
  call(method: string, target: string, body: unknown): Promise<unknown>;
};
export type Values = Record<string, string>;
export type User = {
  opendistro_security_roles: string[];
  backend_roles: string[];
  attributes?: Record<string, string>;
  description?: string;
};
export type IndexPermission = {
  index_patterns: string[];
  allowed_actions: string[];
  dls?: string;
  fls?: string[];
  masked_fields?: string[];
};
export type Role = { cluster_permissions: string[]; index_permissions: IndexPermission[]; description?: string; static?: boolean };
export type MappingLists = { users: string[]; backend_roles: string[]; and_backend_roles: string[]; hosts: string[] };
export type Mapping = MappingLists & { tandem?: { former_users: string[] } };
export type Token = {
  id: string;
  name: string;
  expires_at: number;
  created_by: string;
  cluster_permissions: string[];
  index_permissions: { index_pattern: string[]; allowed_actions: string[] }[];
};
