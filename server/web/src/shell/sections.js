// @ts-check
// The tabs of the header. Each is a section of one or more pages, and a page's address does not depend on its section.

import archive from "../archive/page.jsx";
import cluster from "../cluster/page.jsx";
import devtools from "../devtools/page.jsx";
import doctor from "../doctor/page.jsx";
import history from "../history/page.jsx";
import indices from "../indices/page.jsx";
import load from "../load/page.jsx";
import migrate from "../migrate/page.jsx";
import queries from "../queries/page.jsx";
import replication from "../replication/page.jsx";
import search from "../search/page.jsx";
import security from "../security/page.jsx";
import snapshots from "../snapshots/page.jsx";
import status from "../status/page.jsx";

/** A tab opens the first of its pages. */
export const SECTIONS = [
  { title: "Status", icon: "shield", pages: [status, replication, doctor] },
  { title: "Cluster", icon: "grid", pages: [cluster, history, queries] },
  { title: "Indices", icon: "stack", pages: [indices, load, migrate] },
  { title: "Search", icon: "search", pages: [search] },
  { title: "Dev Tools", icon: "terminal", pages: [devtools] },
  { title: "Backup", icon: "save", pages: [archive, snapshots] },
  { title: "Security", icon: "lock", pages: [security] },
];
