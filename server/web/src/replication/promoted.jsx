// @ts-check
// The report of a promotion, shard by shard. The cluster keeps only a short record.

import { Button, copy, Dialog, Note } from "../ui/index.js";
import { reportOf } from "./requests.js";

/** @import { DialogProps, Promotion, Site } from "./types.js" */

/** @param {DialogProps & {site: Site, answer: Promotion}} props */
export function PromotedDialog({ site, answer, onClose }) {
  const { tone, text, isWhole } = reportOf(answer);
  return (
    <Dialog title={`Promotion of ${site.name}`} kind="wide" onClose={onClose}>
      <div class="stack">
        <Note tone={tone}>{text}</Note>
        {isWhole && <p>{site.name} takes the writes now. Point the writers at it.</p>}
        <footer>
          <Button icon="copy" onClick={() => copy(JSON.stringify(answer, null, 2))}>
            Copy the report
          </Button>
          <Button kind="primary" autofocus onClick={onClose}>
            Done
          </Button>
        </footer>
      </div>
    </Dialog>
  );
}
