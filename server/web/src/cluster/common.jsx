// What the views of the Cluster page share.

import { useRef } from "preact/hooks";
import { useKeys, useLoad } from "../lib/hooks.js";
import { ErrorNote } from "../ui/index.js";

/**
 * Polls a GET request, or sends it once if `every` is 0.
 *
 * @returns {{data?: any, error?: unknown, loading: boolean, reload: () => void}}
 */
export function usePolled(cluster, target, every = 0) {
  return useLoad((signal) => cluster.get(target, { signal }), [cluster, target], { every });
}

/** Shows a refusal. That the whole cluster is silent is said above the page. */
export function Refusal({ error }) {
  return error?.status === 0 ? null : <ErrorNote error={error} />;
}

/** A search field that the key "/" goes to. */
export function Filter({ label, value, onChange }) {
  const input = useRef();
  useKeys({ "/": () => input.current.focus() });
  return (
    <input
      ref={input}
      type="search"
      aria-label={label}
      placeholder={label}
      value={value}
      onInput={(event) => onChange(event.target.value)}
    />
  );
}

export function Toggle({ checked, onChange, children }) {
  return (
    <label class="check">
      <input type="checkbox" checked={checked} onChange={() => onChange(!checked)} />
      {children}
    </label>
  );
}

/** Whether `text` has every word of `filter`. */
export function matches(text, filter) {
  return filter
    .toLowerCase()
    .split(/\s+/)
    .every((word) => text.toLowerCase().includes(word));
}
