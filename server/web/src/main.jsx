// The entry point: finds the clusters and renders the shell.

import "./styles/tokens.css";
import "./styles/base.css";
import "./styles/components.css";
import { render } from "preact";
import { App } from "./shell/app.jsx";
import { Fleet } from "./shell/fleet.js";
import { takeAnswer } from "./shell/openid.js";
import { SECTIONS } from "./shell/sections.js";
import { followTheme } from "./shell/theme.js";

followTheme();
const fleet = new Fleet(location.origin);
fleet.start(takeAnswer());
render(<App fleet={fleet} sections={SECTIONS} />, document.getElementById("app"));
