// The entry point: finds the clusters and renders the shell.

import "./styles/tokens.css";
import "./styles/base.css";
import "./styles/components.css";
import { render } from "preact";
import archive from "./archive/page.jsx";
import cluster from "./cluster/page.jsx";
import devtools from "./devtools/page.jsx";
import doctor from "./doctor/page.jsx";
import history from "./history/page.jsx";
import indices from "./indices/page.jsx";
import load from "./load/page.jsx";
import migrate from "./migrate/page.jsx";
import queries from "./queries/page.jsx";
import replication from "./replication/page.jsx";
import search from "./search/page.jsx";
import security from "./security/page.jsx";
import { App } from "./shell/app.jsx";
import { Fleet } from "./shell/fleet.js";
import { takeAnswer } from "./shell/openid.js";
import { followTheme } from "./shell/theme.js";
import snapshots from "./snapshots/page.jsx";
import status from "./status/page.jsx";

followTheme();
const fleet = new Fleet(location.origin);
fleet.start(takeAnswer());
render(
  <App
    fleet={fleet}
    pages={[status, replication, cluster, search, devtools, load, migrate, indices, doctor, archive, snapshots, security, history, queries]}
  />,
  document.getElementById("app"),
);
