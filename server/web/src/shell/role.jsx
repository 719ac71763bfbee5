// @ts-check
// A cluster's role in its pair, beside its name in the header.

import { useEffect, useState } from "preact/hooks";
import { roleLabel } from "../status/labels.js";
import { POLL_MILLIS, usePairStatus } from "../status/use-status.js";
import { Badge } from "../ui/index.js";

/** A cluster seldom joins a pair. */
const UNPAIRED_POLL_MILLIS = 10_000;

/**
 * Shows nothing outside a pair, and while the role is unknown.
 *
 * @param {{cluster: import("../indices/types.js").Member}} props
 */
export function Role({ cluster }) {
  const [every, setEvery] = useState(POLL_MILLIS);
  const { status, isForbidden } = usePairStatus(cluster, 0, every);
  useEffect(() => {
    // Repeating a refused request would only fill the audit log.
    if (isForbidden) setEvery(0);
    else if (status) setEvery(status.group ? POLL_MILLIS : UNPAIRED_POLL_MILLIS);
  }, [status, isForbidden]);
  const role = status && roleLabel(status);
  return role ? <Badge tone={role.tone}>{role.text}</Badge> : null;
}
