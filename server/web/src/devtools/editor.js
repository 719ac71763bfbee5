// The CodeMirror states of the editor and of an answer.

import {
  acceptCompletion,
  autocompletion,
  closeBrackets,
  closeBracketsKeymap,
  closeCompletion,
  completionKeymap,
  pickedCompletion,
  selectedCompletion,
  selectedCompletionIndex,
} from "@codemirror/autocomplete";
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { bracketMatching, foldGutter, foldKeymap, indentOnInput } from "@codemirror/language";
import { searchKeymap } from "@codemirror/search";
import { EditorState, StateField } from "@codemirror/state";
import { Decoration, EditorView, GutterMarker, gutter, keymap, lineNumbers, placeholder } from "@codemirror/view";
import { stepOverClosing } from "./closing.js";
import { parse, selected } from "./language.js";
import { syntax } from "./syntax.js";

const tooltip = { border: "1px solid var(--line)", borderRadius: "6px", background: "var(--surface)", boxShadow: "var(--shadow)" };
const theme = EditorView.theme({
  "&.cm-focused": { outline: "none" },
  ".cm-scroller": { font: "13px / 1.55 var(--mono)" },
  ".cm-content": { padding: "8px 0", caretColor: "var(--text)" },
  ".cm-gutters": { border: "none", background: "var(--surface)", color: "var(--muted)" },
  ".cm-placeholder": { color: "var(--muted)" },
  ".cm-foldPlaceholder": { padding: "0 6px", border: "none", background: "var(--sunken)", color: "var(--muted)" },
  "&.cm-focused .cm-matchingBracket": { background: "var(--accent-fill)" },
  ".cm-tooltip": tooltip,
  ".cm-tooltip.cm-tooltip-autocomplete > ul": { maxHeight: "16em", maxWidth: "min(560px, 90vw)", fontFamily: "var(--mono)" },
  ".cm-tooltip.cm-tooltip-autocomplete > ul > li": { display: "flex", gap: "16px", justifyContent: "space-between", padding: "3px 8px" },
  ".cm-tooltip-autocomplete ul li[aria-selected]": { background: "var(--accent-soft)", color: "var(--text)" },
  ".cm-completionMatchedText": { color: "var(--accent)", fontWeight: "700", textDecoration: "none" },
  ".cm-completionDetail": { color: "var(--muted)", fontStyle: "normal" },
  ".cm-panels": { zIndex: "2", borderColor: "var(--line)", background: "var(--sunken)", color: "var(--text)" },
  ".cm-textfield, .cm-button": { border: "1px solid var(--line-strong)", background: "var(--surface)", fontSize: "13px" },
  ".cm-panel.cm-search [name=close]": { color: "var(--text)" },
  ".cm-searchMatch": { background: "var(--warn-soft)" },
  ".cm-searchMatch-selected": { outline: "1px solid var(--warn)" },
});

const shared = (label) => [
  theme,
  EditorView.lineWrapping,
  EditorView.contentAttributes.of({ "aria-label": label, tabindex: "0" }),
  keymap.of([...searchKeymap, ...foldKeymap]),
];
const folding = () => foldGutter({ openText: "▾", closedText: "▸" });

/** Returns the state that shows an answer. Tables are not wrapped. */
export function answerState(doc, label, isJson) {
  const plain = EditorView.theme({ ".cm-content": { paddingLeft: "8px", whiteSpace: "pre !important" } });
  return EditorState.create({ doc, extensions: [shared(label), EditorState.readOnly.of(true), isJson ? [syntax, folding()] : plain] });
}

const read = (doc) => {
  const text = doc.toString();
  return { text, requests: parse(text) };
};
const parsed = StateField.define({
  create: (state) => read(state.doc),
  update: (value, change) => (change.docChanged ? read(change.newDoc) : value),
});

/** Returns the requests under the cursor or the selection. */
export function chosen(state) {
  const { text, requests } = state.field(parsed);
  return selected(text, requests, state.selection.main.from, state.selection.main.to);
}

const chosenLine = Decoration.line({ class: "devtools-chosen" });
const markChosen = EditorView.decorations.compute(["doc", "selection"], (state) => {
  const lines = [];
  for (const { from, to } of chosen(state)) {
    for (let n = state.doc.lineAt(from).number; n <= state.doc.lineAt(to).number; n++) lines.push(chosenLine.range(state.doc.line(n).from));
  }
  return Decoration.set(lines);
});

const play = new (class extends GutterMarker {
  elementClass = "devtools-play";
  toDOM() {
    return Object.assign(document.createElement("span"), { title: "Send this request" });
  }
})();

function playGutter(send) {
  const startsIn = (view, line) => view.state.field(parsed).requests.find(({ from }) => from >= line.from && from <= line.to);
  return gutter({
    lineMarker: (view, line) => (startsIn(view, line) ? play : null),
    initialSpacer: () => play,
    domEventHandlers: {
      click(view, line) {
        const request = startsIn(view, line);
        if (!request) return false;
        view.dispatch({ selection: { anchor: request.from } });
        send();
        return true;
      },
    },
  });
}

/** Moves the cursor to the next request (1) or the one before (-1). */
const jump = (direction) => (view) => {
  const [{ requests }, { head }] = [view.state.field(parsed), view.state.selection.main];
  const request = direction > 0 ? requests.find(({ from }) => from > head) : requests.findLast(({ from }) => from < head);
  if (request) view.dispatch({ selection: { anchor: request.from }, scrollIntoView: true });
  return true;
};

function completions(complete) {
  const source = async ({ state, pos, explicit }) => {
    const line = state.doc.lineAt(pos);
    // Nothing opens by itself where Enter is meant to start a line: after a comma or a bracket of a body, or between requests.
    if (!explicit && /^(?!\s*\w+ ).*[,{}[\]]\s*$/.test(state.sliceDoc(line.from, pos))) return null;
    const found = await complete(state.field(parsed).text, pos);
    if (!found || (!explicit && found.isMethod && !line.text.trim())) return null;
    const option = ({ label, insert = label, cursor = insert.length, isLive, isRequired, ...rest }) => ({
      ...rest,
      label,
      boost: isLive || isRequired ? 1 : 0,
      apply(view, completion, from, to) {
        const changes = { from: from - (found.from - found.start), to: to + (found.to - pos), insert };
        const selection = { anchor: changes.from + cursor };
        view.dispatch({
          changes,
          selection,
          userEvent: "input.complete",
          annotations: pickedCompletion.of(completion),
          scrollIntoView: true,
        });
      },
    });
    return { from: found.from, options: found.options.map(option) };
  };
  const activateOnCompletion = (completion) => Boolean(completion.goesOn);
  return autocompletion({ override: [source], activateOnCompletion, defaultKeymap: false, icons: false, interactionDelay: 0 });
}

/** On the request line Enter starts a new line, as after `GET /`, unless the user has begun a name or has chosen one with the arrows. */
function closeNeedlessCompletion(view) {
  const { head } = view.state.selection.main;
  const typed = view.state.sliceDoc(view.state.doc.lineAt(head).from, head);
  const isFinished = () => /[/ ]$/.test(typed) || typed.endsWith(selectedCompletion(view.state).label);
  if (selectedCompletionIndex(view.state) === 0 && /^\s*\w+ /.test(typed) && isFinished()) closeCompletion(view);
  return false;
}

/** Returns the state of the editor. `actions` has `send`, `indent`, `save`, `complete(text, at)`, `paste(text)` and `changed(text)`. */
export function editorState(doc, actions) {
  const command = (key, name) => ({
    key,
    run(view) {
      closeCompletion(view);
      actions[name]();
      return true;
    },
  });
  const paste = (event) => actions.paste(event.clipboardData?.getData("text/plain") ?? "");
  const extensions = [
    parsed,
    keymap.of([
      command("Mod-Enter", "send"),
      command("Mod-i", "indent"),
      command("Mod-s", "save"),
      { key: "Mod-ArrowDown", run: jump(1) },
      { key: "Mod-ArrowUp", run: jump(-1) },
      { key: "Enter", run: closeNeedlessCompletion },
      // Without a completion, Tab leaves the editor.
      { key: "Tab", run: acceptCompletion },
      ...completionKeymap,
      ...closeBracketsKeymap,
      ...defaultKeymap,
      ...historyKeymap,
    ]),
    shared("Requests"),
    playGutter(() => actions.send()),
    lineNumbers(),
    folding(),
    syntax,
    markChosen,
    history(),
    indentOnInput(),
    bracketMatching(),
    closeBrackets(),
    stepOverClosing,
    completions((text, at) => actions.complete(text, at)),
    placeholder("Type a request, such as GET _cluster/health, or paste a curl command"),
    EditorView.domEventHandlers({ paste }),
    EditorView.updateListener.of((update) => update.docChanged && actions.changed(update.state.field(parsed).text)),
  ];
  return EditorState.create({ doc, selection: { anchor: parse(doc)[0]?.from ?? 0 }, extensions });
}
