// Routes live in the URL's fragment, `#/page?name=value`, which the browser never sends to a server.

import { useLayoutEffect, useMemo, useState } from "preact/hooks";

/** Parses a fragment into `{page, params}`. */
export function parseRoute(hash) {
  const [, page, query] = /^#?\/?([^?]*)\??(.*)$/s.exec(hash);
  return { page, params: Object.fromEntries(new URLSearchParams(query)) };
}

/** Returns the fragment for a page. Empty parameters are left out. The chosen cluster is kept unless `params` names one. */
export function href(page, params = {}) {
  const { cluster } = parseRoute(globalThis.location?.hash ?? "").params;
  const pairs = Object.entries({ cluster, ...params }).filter(([, value]) => value != null && value !== "");
  return `#/${page}${pairs.length ? `?${new URLSearchParams(pairs)}` : ""}`;
}

/** Goes to a page. With `replace`, the browser's history gets no new entry. */
export function navigate(page, params, { replace = false } = {}) {
  if (replace) location.replace(href(page, params));
  else location.hash = href(page, params);
}

/** Returns the current route, and renders again when it changes. */
export function useRoute() {
  const [hash, setHash] = useState(location.hash);
  useLayoutEffect(() => {
    const update = () => setHash(location.hash);
    update();
    addEventListener("hashchange", update);
    return () => removeEventListener("hashchange", update);
  }, []);
  return useMemo(() => parseRoute(hash), [hash]);
}
