// The editor's tabs, which the browser keeps for each user. All windows share them, so that one cannot overwrite another's work.

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { store, stored } from "../lib/hooks.js";
import { withoutSecrets } from "./secrets.js";

const WELCOME = `# Ctrl+Enter sends the request under the cursor, or all that are selected.
# Ctrl+Space completes. A pasted curl command becomes a request.
GET _cluster/health

GET _cat/indices?v

GET _search
{
  "size": 3,
  "query": {
    "match_all": {}
  }
}
`;

function newTab(tabs, fields) {
  let number = 1;
  while (tabs.some((tab) => tab.title === `Tab ${number}`)) number++;
  return { id: Math.random().toString(36).slice(2), title: `Tab ${number}`, text: "", ...fields };
}

/** The tabs that this window has saved last, with their secrets, by the key of their storage. */
const unredacted = new Map();

/** Reads the stored tabs. One that has not changed since this window saved it has its secrets back. */
export function load(key) {
  const isTab = (tab) => [tab?.id, tab?.title, tab?.text].every((part) => typeof part === "string");
  const tabs = [stored(key, [])].flat().filter(isTab);
  // Earlier releases stored the secrets too.
  if (tabs.some((tab) => withoutSecrets(tab.text) !== tab.text)) save(key, tabs);
  const withSecrets = (tab) => {
    const own = unredacted.get(key)?.find(({ id }) => id === tab.id);
    return own && withoutSecrets(own.text) === tab.text ? { ...tab, text: own.text } : tab;
  };
  return tabs.length > 0 ? tabs.map(withSecrets) : [newTab([], { id: "first", text: WELCOME })];
}

/** Stores the tabs without their secrets, because the storage outlasts the sign-in. Returns false if it refuses. */
export function save(key, tabs) {
  unredacted.set(key, tabs);
  const redacted = tabs.map((tab) => ({ ...tab, text: withoutSecrets(tab.text) }));
  return store(key, redacted);
}

/** Returns the tabs, each `{id, title, text, savedAs}`, and what can be done with them. `isKept` is false while the storage refuses. */
export function useTabs(user = "") {
  const key = `console.tabs.${user}`;
  const [state, setState] = useState(() => ({ tabs: load(key), isKept: true }));
  const [currentId, setCurrentId] = useState(() => stored(key, undefined, "sessionStorage"));
  // Several changes may come before the next rendering.
  const latest = useRef(state.tabs);
  useLayoutEffect(() => {
    const adopt = (event) => {
      if (event.storageArea !== localStorage || !event.key?.endsWith(key)) return;
      latest.current = load(key);
      setState({ tabs: latest.current, isKept: true });
    };
    addEventListener("storage", adopt);
    return () => removeEventListener("storage", adopt);
  }, [key]);
  const set = (tabs) => {
    latest.current = tabs;
    setState({ tabs, isKept: save(key, tabs) });
  };
  const select = (id) => {
    setCurrentId(id);
    store(key, id, "sessionStorage");
  };
  return {
    ...state,
    current: state.tabs.find((tab) => tab.id === currentId) ?? state.tabs[0],
    select,
    change: (id, fields) => set(latest.current.map((tab) => (tab.id === id ? { ...tab, ...fields } : tab))),
    add(fields) {
      const tab = newTab(latest.current, fields);
      set([...latest.current, tab]);
      select(tab.id);
    },
    close(id) {
      const at = latest.current.findIndex((tab) => tab.id === id);
      const others = latest.current.filter((tab) => tab.id !== id);
      set(others.length > 0 ? others : [newTab([])]);
      select(latest.current[Math.max(0, at - 1)].id);
    },
  };
}
