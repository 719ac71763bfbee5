// Hooks for loading, acting, remembering and shortcuts.

import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";

/**
 * Calls `load(signal)` when `deps` change, and again `every` milliseconds after each answer while the tab is visible. Returns
 * `{data, error, loading, reload}`. After a failure `data` is the last good answer.
 */
export function useLoad(load, deps, { every = 0 } = {}) {
  const [state, setState] = useState({ loading: true });
  const [round, setRound] = useState(0);
  const latest = useRef(load);
  latest.current = load;
  useEffect(() => {
    const controller = new AbortController();
    let timer;
    const run = async () => {
      const outcome = await Promise.resolve()
        .then(() => latest.current(controller.signal))
        .then(
          (data) => ({ data, error: undefined }),
          (error) => ({ error }),
        );
      if (controller.signal.aborted) return;
      setState((before) => ({ ...before, ...outcome, loading: false }));
      if (every) wait();
    };
    const wait = () => {
      timer = setTimeout(() => (document.hidden ? wait() : run()), every);
    };
    setState((before) => ({ ...before, loading: true }));
    run();
    return () => {
      controller.abort();
      clearTimeout(timer);
    };
  }, [...deps, every, round]);
  return { ...state, reload: () => setRound((n) => n + 1) };
}

/**
 * Like `useLoad`, for an answer that must not be shown once it may be untrue: after a failure, a change of `deps`, or a time in which the tab
 * was hidden.
 *
 * @template T
 * @param {(signal: AbortSignal) => Promise<T>} load
 * @param {unknown[]} deps
 * @returns {{data?: T, error?: unknown, loading: boolean, reload: () => void}}
 */
export function useCurrent(load, deps, every = 0) {
  const [returns, setReturns] = useState(0);
  useEffect(() => {
    const onChange = () => document.hidden || setReturns((n) => n + 1);
    document.addEventListener("visibilitychange", onChange);
    return () => document.removeEventListener("visibilitychange", onChange);
  }, []);
  const round = useMemo(() => ({}), [...deps, returns]);
  const state = useLoad(async (signal) => ({ round, answer: await load(signal) }), [round], { every });
  return { ...state, data: !state.error && state.data?.round === round ? state.data.answer : undefined };
}

/** Returns `{run, busy, error}`. `run` calls `act`, unless a call is under way, and keeps what it throws in `error`. */
export function useAction(act) {
  const [state, setState] = useState(/** @type {{busy: boolean, error?: unknown}} */ ({ busy: false }));
  const busy = useRef(false);
  const run = async (...args) => {
    if (busy.current) return;
    busy.current = true;
    setState({ busy: true });
    try {
      await act(...args);
      setState({ busy: false });
    } catch (error) {
      setState({ busy: false, error });
    }
    busy.current = false;
  };
  return { ...state, run };
}

/** Reads a value that `store` wrote. */
export function stored(key, fallback, storage = "localStorage") {
  try {
    return JSON.parse(globalThis[storage].getItem(`tandem.${key}`)) ?? fallback;
  } catch {
    return fallback;
  }
}

/** Keeps a value in the browser. Returns false if the storage is full or turned off. */
export function store(key, value, storage = "localStorage") {
  try {
    globalThis[storage].setItem(`tandem.${key}`, JSON.stringify(value));
    return true;
  } catch {
    return false;
  }
}

/** Like `useState`, but the value survives a reload. */
export function useStored(key, fallback) {
  const [value, setValue] = useState(() => stored(key, fallback));
  useLayoutEffect(() => void store(key, value), [key, value]);
  return [value, setValue];
}

/** Whether a key press is meant for a field, a dialog or the browser. */
function isTaken(event) {
  const isTyping = event.composedPath()[0].closest?.("input, textarea, select, [contenteditable], dialog");
  return Boolean(isTyping) || event.ctrlKey || event.metaKey || event.altKey || event.defaultPrevented;
}

/** Binds single keys, `{"/": focusFilter}`, while the component is shown and the user is not typing. */
export function useKeys(bindings) {
  const latest = useRef(bindings);
  latest.current = bindings;
  useLayoutEffect(() => {
    const onKey = (event) => {
      const action = latest.current[event.key];
      if (!action || isTaken(event) || !stored("singleKeys", true)) return;
      event.preventDefault();
      action(event);
    };
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, []);
}
