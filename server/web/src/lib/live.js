// Polling outside of components, and state that components watch.

import { useLayoutEffect, useState } from "preact/hooks";

/** Resolves after `millis`, or rejects when `signal` aborts. */
export function sleep(millis, signal) {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = () => reject(signal.reason);
    signal?.addEventListener("abort", abort, { once: true });
    setTimeout(() => {
      signal?.removeEventListener("abort", abort);
      resolve();
    }, millis);
  });
}

/** Calls `work` now, and `millis` after each call has ended, while the tab is visible and until `signal` aborts. */
export async function repeat(millis, work, signal) {
  for (let isFirst = true; !signal?.aborted; isFirst = false) {
    if (isFirst || !globalThis.document?.hidden) await work();
    await sleep(millis);
  }
}

/** Something that tells its listeners when it has changed. */
export class Observable {
  listeners = new Set();

  changed() {
    for (const listener of this.listeners) listener();
  }
}

/** Renders the component again whenever `observable` changes. */
export function useObserved(observable) {
  const [, setVersion] = useState(0);
  useLayoutEffect(() => {
    const listener = () => setVersion((version) => version + 1);
    observable.listeners.add(listener);
    return () => observable.listeners.delete(listener);
  }, [observable]);
}
