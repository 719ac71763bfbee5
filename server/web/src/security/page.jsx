// @ts-check
// The Security page: who may do what in one cluster.

import "./security.css";
import { href } from "../lib/router.js";
import { Empty, Tabs } from "../ui/index.js";
import { Roles } from "./roles.jsx";
import { Tokens } from "./tokens.jsx";
import { Users } from "./users.jsx";

const VIEWS = [
  { id: "users", title: "Users", View: Users },
  { id: "roles", title: "Roles", View: Roles },
  { id: "tokens", title: "Tokens", View: Tokens },
];

/** @param {{cluster: import("./types.js").SecuredMember, params: {view?: string}}} props */
function Page({ cluster, params }) {
  if (!cluster.secured) {
    return (
      <Empty title={`Security is off in ${cluster.title}`}>
        <p>
          It has no users, and whoever reaches it may do everything. To turn security on, see <code>tandem certs init --help</code>.
        </p>
      </Empty>
    );
  }
  const { id, View } = VIEWS.find((view) => view.id === params.view) ?? VIEWS[0];
  return (
    <div class="stack column">
      <Tabs label="Views of security" current={id} tabs={VIEWS.map((view) => ({ ...view, href: href("security", { view: view.id }) }))} />
      <View cluster={cluster} />
    </div>
  );
}

export default { id: "security", title: "Security", Page };
