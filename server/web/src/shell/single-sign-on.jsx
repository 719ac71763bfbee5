// @ts-check
// The buttons that sign in to a cluster through its OpenID providers.

import { useState } from "preact/hooks";
import { Cluster } from "../lib/api.js";
import { useAction, useLoad } from "../lib/hooks.js";
import { Button, ErrorNote, Note } from "../ui/index.js";
import { leaveForProvider } from "./openid.js";
import { sessionKey } from "./sessions.js";

/** @import { Client } from "./openid.js" */
/** @import { Session, Sessions } from "./sessions.js" */
/** @typedef {Cluster & {id: string, title: string, fleet: {sessions: Sessions}, signInWith(session: Session): Promise<void>}} Member */

const PATIENCE = { timeout: 5000 };

/**
 * Returns the clients that a cluster offers now. One has no `provider` while the node has not reached that.
 *
 * @param {Cluster} cluster
 * @returns {Promise<Client[]>}
 */
async function clientsOf(cluster) {
  return (await cluster.get("/_console/config", PATIENCE)).single_sign_on ?? [];
}

/**
 * Whether a sign-in can end on this page: its node must still serve it, with a content security policy that allows the provider.
 *
 * @param {Client} client
 */
async function canReturnHere(client) {
  const own = await clientsOf(new Cluster([location.origin])).catch(() => []);
  return own.some(({ provider }) => provider?.token_endpoint === client.provider.token_endpoint);
}

/** @param {{cluster: Member, onDone?: () => void}} props */
export function SingleSignOn({ cluster, onDone }) {
  /** @type {{data?: Client[], loading: boolean}} */
  const { data: clients = [] } = useLoad(() => clientsOf(cluster), [cluster], { every: PATIENCE.timeout });
  const [needsOwnConsole, setNeedsOwnConsole] = useState(false);

  const action = useAction(async (/** @type {Client} */ client) => {
    if (!client.provider) throw new Error(`${cluster.title} has not reached its identity provider. The log of the node says why.`);

    // A session that is open needs no redirect, so it also serves when the cluster of this page is lost.
    const session = cluster.fleet.sessions.get(sessionKey(client));
    if (session?.problem) await session.renew();
    if (session && !session.problem) {
      await cluster.signInWith(session);
      return onDone?.();
    }
    if (session?.failure && !session.hasEnded) throw new Error(session.failure);

    if (await canReturnHere(client)) await leaveForProvider(client, cluster.id);
    else setNeedsOwnConsole(true);
  });

  return (
    <>
      {clients.map((client) => (
        <Button key={client.domain} icon="shield" busy={action.busy} onClick={() => action.run(client)}>
          {clients.length === 1 ? "Use single sign-on" : `Use single sign-on with ${client.domain}`}
        </Button>
      ))}
      <ErrorNote error={action.error} />
      {needsOwnConsole && (
        <Note role="alert">
          The sign-in cannot return to this page.{" "}
          <a href={`${cluster.url}/_console`} target="_blank" rel="noreferrer">
            Open the console of {cluster.title}
          </a>
        </Note>
      )}
    </>
  );
}
