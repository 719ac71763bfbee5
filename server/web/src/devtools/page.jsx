// The Dev Tools page: an editor for requests, and their answers.

import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { useKeys } from "../lib/hooks.js";
import { navigate } from "../lib/router.js";
import { Button, copy, Note, toast } from "../ui/index.js";
import { Answers, download } from "./answers.jsx";
import { complete } from "./complete.js";
import { fromCurl, isCurl, toCurl } from "./curl.js";
import { HistoryDialog, ReferenceDialog } from "./dialogs.jsx";
import { chosen } from "./editor.js";
import { parse, RequestError, reformat, toHttp } from "./language.js";
import { Live } from "./live.js";
import { OpenDialog, SaveDialog } from "./saved.jsx";
import { useSender } from "./send.js";
import { TabBar } from "./tab-bar.jsx";
import { useTabs } from "./tabs.js";
import { useEditor } from "./use-editor.js";
import "./devtools.css";

const IMPORT_BYTES_MAX = 2 << 20;

/** Any client can save an object, so its shape is not trusted. */
const textOf = (content) => String(content.text ?? "").replace(/\r\n?/g, "\n");
const summary = (content) =>
  parse(textOf(content))
    .map(({ method, target }) => `${method} ${target}`)
    .join(", ");

function Workspace({ cluster, params }) {
  const tabs = useTabs(cluster.user);
  const tab = tabs.current;
  const live = useMemo(() => new Live(cluster), [cluster]);
  const sender = useSender(
    cluster,
    () => live.routes(),
    () => live.forgetNames(),
  );
  const [dialog, setDialog] = useState();
  const [problem, setProblem] = useState();
  const file = useRef();

  /** Returns a command for the chosen requests. It shows the first mistake in them, and puts the cursor there. */
  const withChosen = (act) => async () => {
    const { state } = view.current;
    const requests = chosen(state);
    setProblem(requests.length === 0 ? "There is no request under the cursor. One begins with a method, as in GET _search." : undefined);
    try {
      if (requests.length > 0) await act(requests, state.doc.toString());
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      setProblem(`Line ${state.doc.lineAt(error.at).number}: ${error.message}.`);
      view.current.dispatch({ selection: { anchor: error.at }, scrollIntoView: true });
      view.current.focus();
    }
  };
  /** Adds requests after the one under the cursor. */
  const insert = (text) => {
    const { doc, selection } = view.current.state;
    const from = doc.lineAt(Math.max(selection.main.to, chosen(view.current.state).at(-1)?.to ?? 0)).to;
    const gap = doc.lineAt(from).text.trim() ? "\n\n" : "";
    const added = view.current.state.toText(gap + text);
    view.current.dispatch({ changes: { from, insert: added }, selection: { anchor: from + added.length }, scrollIntoView: true });
  };
  const actions = {
    send: withChosen((requests, text) =>
      sender.send(
        tab.id,
        requests.map((request) => ({ text: text.slice(request.from, request.to), http: toHttp(request) })),
      ),
    ),
    indent: withChosen((requests, text) => {
      const changes = view.current.state.changes(requests.map((one) => ({ from: one.from, to: one.to, insert: reformat(text, one) })));
      const [anchor, head] = [changes.mapPos(requests[0].from, -1), changes.mapPos(requests.at(-1).to, 1)];
      view.current.dispatch({ changes, selection: requests.length > 1 ? { anchor, head } : { anchor } });
    }),
    save: () => setDialog({ name: "save" }),
    complete: async (text, at) => complete(text, at, await live.routes(), live),
    changed(text) {
      setProblem();
      if (text !== tab.text) tabs.change(tab.id, { text });
    },
    paste(text) {
      if (!isCurl(text)) return false;
      try {
        const requests = fromCurl(text);
        if (view.current.state.selection.main.empty) insert(requests);
        else view.current.dispatch(view.current.state.replaceSelection(requests));
        return true;
      } catch (error) {
        toast(`The command is pasted as it is: ${error.message}`, "warn");
        return false;
      }
    },
  };
  const { parent, view } = useEditor(tab, actions);
  const copyCurl = withChosen((requests) => {
    const commands = requests.map((request) => toCurl(toHttp(request), cluster.url, cluster.user));
    return copy(commands.join("\n"), "Copied as curl");
  });
  const explain = withChosen(async ([{ method, target }]) => {
    const routes = await live.routes();
    const operation = routes?.find(method, target);
    if (operation) setDialog({ name: "reference", routes, operation });
    else setProblem(routes ? `No route serves ${method} ${target}.` : "The cluster does not describe its API.");
  });
  const importFile = async ({ target }) => {
    const [picked] = target.files;
    if (picked?.size > IMPORT_BYTES_MAX) return toast("The file is larger than 2 MiB", "bad");
    if (picked) tabs.add({ title: picked.name, text: textOf({ text: await picked.text() }) });
    setDialog();
  };

  // A link may bring a request. It opens in a tab of its own and is never sent unasked.
  useLayoutEffect(() => {
    if (!params.request) return;
    tabs.add({ text: textOf({ text: params.request }) });
    navigate("devtools", {}, { replace: true });
  }, [params.request]);
  useEffect(() => void live.routes(), [live]);
  useEffect(() => setProblem(), [tab.id]);
  // What a dialog has put into the editor gets the focus, once the dialog has given it back.
  useLayoutEffect(() => void (dialog?.name === "editor" && view.current.focus()), [dialog]);
  const step = (by) => tabs.select(tabs.tabs.at((tabs.tabs.indexOf(tab) + by) % tabs.tabs.length).id);
  useKeys({
    "/": () => view.current.focus(),
    h: () => setDialog({ name: "history" }),
    o: () => setDialog({ name: "open" }),
    n: () => {
      tabs.add();
      view.current.focus();
    },
    "[": () => step(-1),
    "]": () => step(1),
  });

  const close = () => setDialog();
  const isBusy = sender.isBusy(tab.id);
  return (
    <div class="devtools">
      <section class="devtools-editor panel" aria-label="Editor">
        <TabBar tabs={tabs} />
        <div class="devtools-tools row">
          <Button
            small
            kind={isBusy ? "" : "primary"}
            icon={isBusy ? "stop" : "play"}
            onClick={isBusy ? () => sender.cancel(tab.id) : actions.send}
          >
            {isBusy ? "Stop waiting" : "Send"}
          </Button>
          <Button small kind="quiet" onClick={actions.indent}>
            Indent
          </Button>
          <Button small kind="quiet" onClick={copyCurl}>
            Copy as curl
          </Button>
          <Button small kind="quiet" onClick={explain}>
            Reference
          </Button>
          <span class="grow" />
          <Button small kind="quiet" icon="clock" onClick={() => setDialog({ name: "history" })}>
            History
          </Button>
          <Button small kind="quiet" icon="star" onClick={() => setDialog({ name: "open" })}>
            Open
          </Button>
          <Button small kind="quiet" icon="save" onClick={actions.save}>
            Save
          </Button>
        </div>
        <div ref={parent} class="devtools-text" />
        {problem && (
          <Note tone="bad" role="alert">
            {problem}
          </Note>
        )}
        {!tabs.isKept && <Note tone="warn">The browser's storage is full or turned off. These tabs will not survive a reload.</Note>}
      </section>
      <Answers answers={sender.answers[tab.id]} />
      {dialog?.name === "history" && (
        <HistoryDialog
          user={cluster.user}
          onClose={close}
          onPick={(text) => {
            insert(text);
            setDialog({ name: "editor" });
          }}
        />
      )}
      {dialog?.name === "reference" && <ReferenceDialog routes={dialog.routes} operation={dialog.operation} onClose={close} />}
      {dialog?.name === "save" && (
        <SaveDialog
          cluster={cluster}
          kind="request"
          name={tab.savedAs}
          content={{ text: tab.text }}
          onSaved={(name) => tabs.change(tab.id, { title: name, savedAs: name, savedText: tab.text })}
          onClose={close}
        />
      )}
      {dialog?.name === "open" && (
        <OpenDialog
          cluster={cluster}
          kind="request"
          title="Saved requests"
          describe={summary}
          onClose={close}
          onOpen={({ name, content }) => {
            const text = textOf(content);
            const same = tabs.tabs.find((other) => other.savedAs === name && other.text === text);
            if (same) tabs.select(same.id);
            else tabs.add({ title: name, text, savedAs: name, savedText: text });
            setDialog({ name: "editor" });
          }}
        >
          <footer>
            <input ref={file} type="file" hidden onChange={importFile} />
            <Button onClick={() => file.current.click()}>Import a file</Button>
            <Button onClick={() => download(`${tab.title}.txt`, tab.text)}>Export this tab</Button>
          </footer>
        </OpenDialog>
      )}
    </div>
  );
}

export default {
  id: "devtools",
  title: "Dev Tools",
  fill: true,
  Page: (props) => <Workspace key={props.cluster.user} {...props} />,
  keys: [
    ["Ctrl+Enter", "Send the request under the cursor, or the selected ones"],
    ["Ctrl+Space", "Complete"],
    ["Ctrl+I", "Indent, or put each value on one line"],
    ["Ctrl+↑ ↓", "Go to the previous or next request"],
    ["Ctrl+Shift+[ ]", "Fold or unfold"],
    ["Ctrl+F", "Find in the editor or in an answer"],
    ["Ctrl+S", "Save the tab in the cluster"],
    ["Tab", "Leave the editor"],
    ["/", "Go to the editor"],
    ["n", "New tab"],
    ["[ ]", "Previous or next tab"],
    ["h", "History"],
    ["o", "Open a saved request"],
  ],
};
