// Shows the current tab in one CodeMirror view.

import { EditorView } from "@codemirror/view";
import { useLayoutEffect, useRef } from "preact/hooks";
import { editorState } from "./editor.js";

/** Returns `{parent, view}`, both refs. Each tab keeps its cursor, folds and undo history while the page is open. */
export function useEditor(tab, actions) {
  const [parent, view, latest] = [useRef(), useRef(), useRef()];
  const states = useRef(new Map());
  latest.current = actions;
  useLayoutEffect(() => {
    view.current = new EditorView({ parent: parent.current });
    return () => view.current.destroy();
  }, []);
  useLayoutEffect(() => {
    const current = Object.keys(actions).map((name) => [name, (...args) => latest.current[name](...args)]);
    view.current.setState(states.current.get(tab.id) ?? editorState(tab.text, Object.fromEntries(current)));
    return () => states.current.set(tab.id, view.current.state);
  }, [tab.id]);
  // Another window has changed the tab.
  useLayoutEffect(() => {
    const { doc } = view.current.state;
    if (doc.toString() !== tab.text) view.current.dispatch({ changes: { from: 0, to: doc.length, insert: tab.text } });
  }, [tab.id, tab.text]);
  return { parent, view };
}
