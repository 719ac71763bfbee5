// @ts-check
// The top of a page about a pair: its headline together with its newest leader change.

import { Badge, Icon } from "../ui/index.js";
import { labelFor } from "./labels.js";
import { isAftermath } from "./leader-change.js";

/**
 * `children` is the headline. After a failover it tells of the lost cluster, so the outcome of the failover goes first.
 *
 * @param {{status?: import("./types.js").PairStatus, children: import("preact").ComponentChildren}} props
 */
export function PairHeadline({ status, children }) {
  const change = status?.events[0];
  const isFirst = status !== undefined && isAftermath(status, Date.now());
  return (
    <div class="pair-headline">
      {change && isFirst && (
        <section class={`headline ${change.lossless ? "ok" : "warn"}`} aria-label="Newest leader change">
          <span class="sign">
            <Icon name={change.lossless ? "check" : "alert"} />
          </span>
          <h2 class="grow">{change.description}</h2>
          <Badge>{labelFor(change.kind)}</Badge>
        </section>
      )}
      {children}
      {change && !isFirst && (
        <section class="row" aria-label="Newest leader change">
          <Badge tone={change.lossless ? "muted" : "warn"}>{labelFor(change.kind)}</Badge>
          <span class="grow">{change.description}</span>
        </section>
      )}
    </div>
  );
}
