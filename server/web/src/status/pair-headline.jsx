// @ts-check
// The top of a page about a pair: its headline together with its newest leader change.

import { Badge } from "../ui/index.js";
import { labelFor } from "./labels.js";

/**
 * `children` is the headline.
 *
 * @param {{status?: import("./types.js").PairStatus, children: import("preact").ComponentChildren}} props
 */
export function PairHeadline({ status, children }) {
  const change = status?.events[0];
  return (
    <div class="pair-headline">
      {children}
      {change && (
        <section class="row" aria-label="Newest leader change">
          <Badge tone={change.lossless ? "muted" : "warn"}>{labelFor(change.kind)}</Badge>
          <span class="grow">{change.description}</span>
        </section>
      )}
    </div>
  );
}
