// @ts-check
// The five operations of a pair. They stay available while the status is unknown, because the server's plan says what is possible.

import { Button, Panel } from "../ui/index.js";

/** @import { PairRequest } from "./requests.js" */
/** @import { PairStatus } from "./types.js" */

/**
 * @typedef {object} PairAction
 * @property {string} title
 * @property {string} hint
 * @property {PairRequest} request
 * @property {"duration" | "force"} [option] what its dialog asks for
 * @property {boolean} [isDangerous]
 * @property {(status: PairStatus) => boolean} [applies]
 */

/** @type {PairAction[]} */
const ACTIONS = [
  {
    title: "Switch over",
    hint: "Swaps leader and standby, without data loss.",
    request: { method: "post", route: "_switchover", body: {} },
  },
  {
    title: "Fail over",
    hint: "The standby takes over from a leader that is lost.",
    request: { method: "post", route: "_failover", body: {} },
    option: "force",
    isDangerous: true,
  },
  {
    title: "Start maintenance",
    hint: "Suspends automatic failover for a stated time.",
    request: { method: "post", route: "_maintenance", body: {} },
    option: "duration",
    applies: ({ failover }) => failover.automatic,
  },
  {
    title: "End maintenance",
    hint: "Resumes automatic failover before that time.",
    request: { method: "delete", route: "_maintenance" },
    applies: ({ failover }) => Boolean(failover.maintenance_until),
  },
  {
    title: "Remove the pair",
    hint: "Ends replication, and makes the standby read-only.",
    request: { method: "post", route: "_remove", body: {} },
    isDangerous: true,
  },
];

/** @param {{status?: PairStatus, onChoose: (action: PairAction) => void}} props */
export function Actions({ status, onChoose }) {
  return (
    <Panel title="Actions" actions={<small>Each shows its plan first</small>}>
      <ul class="entries pair-actions">
        {ACTIONS.map((action) => (
          <li key={action.title}>
            <Button disabled={status && action.applies?.(status) === false} onClick={() => onChoose(action)}>
              {action.title}…
            </Button>
            <small class="grow">{action.hint}</small>
          </li>
        ))}
      </ul>
    </Panel>
  );
}
