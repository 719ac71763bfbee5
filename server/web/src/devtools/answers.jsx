// The answers of a tab, each under the request that made it.

import { EditorView } from "@codemirror/view";
import { useLayoutEffect, useMemo, useRef } from "preact/hooks";
import { bytes, count } from "../lib/format.js";
import { Badge, Button, copy, Empty, Note } from "../ui/index.js";
import { answerState } from "./editor.js";
import { pretty } from "./language.js";

/** A longer answer would freeze the page. */
const SHOWN_CHARS_MAX = 2_000_000;
const REQUEST_CHARS_MAX = 10_000;

export const toneOf = (status) => (status < 300 ? "ok" : status < 500 ? "warn" : "bad");

/** Offers a text as a file. */
export function download(name, text) {
  const href = URL.createObjectURL(new Blob([text], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

function Viewer({ text, label, isJson }) {
  const parent = useRef();
  useLayoutEffect(() => {
    const view = new EditorView({ parent: parent.current, state: answerState(text, label, isJson) });
    return () => view.destroy();
  }, [text, label, isJson]);
  return <div ref={parent} />;
}

/** Returns the texts of the `Warning` headers, which the browser joins with commas. */
function warnings(response) {
  const quoted = response.headers.get("warning")?.match(/"(?:[^"\\]|\\.)*"/g) ?? [];
  return quoted.map((text) => text.slice(1, -1).replace(/\\(.)/g, "$1"));
}

function Answer({ text, response, failure }) {
  const [line, ...body] = text.slice(0, REQUEST_CHARS_MAX).split("\n");
  const isWhole = response?.text.length <= SHOWN_CHARS_MAX;
  const isJson = isWhole && typeof response.json === "object";
  const shown = useMemo(() => (isJson ? pretty(response.text) : response?.text.slice(0, SHOWN_CHARS_MAX).trimEnd()), [response]);
  return (
    <article class="devtools-answer">
      <header>
        <h3 class="mono grow">{line}</h3>
        {!response && !failure && <span class="spinner" role="img" aria-label="Waiting" />}
        {response && <Badge tone={toneOf(response.status)}>{response.status}</Badge>}
        {response && <small>{count(Math.round(response.millis))} ms</small>}
        {shown && <Button small kind="quiet" icon="copy" label="Copy the answer" onClick={() => copy(isWhole ? shown : response.text)} />}
      </header>
      {body.length > 0 && (
        <details>
          <summary>Request body</summary>
          <pre>{body.join("\n") + (text.length > REQUEST_CHARS_MAX ? "…" : "")}</pre>
        </details>
      )}
      {failure && <Note tone="bad">{failure}</Note>}
      {response && warnings(response).map((warning) => <Note tone="warn">{warning}</Note>)}
      {response && !isWhole && (
        <Note>
          Only the first {bytes(SHOWN_CHARS_MAX)} of {bytes(response.text.length)} are shown.{" "}
          <button type="button" class="link" onClick={() => download("answer.txt", response.text)}>
            Download the answer
          </button>
        </Note>
      )}
      {shown && <Viewer text={shown} label={`Answer to ${line}`} isJson={isJson} />}
      {shown === "" && <p class="pad muted">The answer has no body.</p>}
    </article>
  );
}

export function Answers({ answers = [] }) {
  const isDone = answers.every(({ response, failure }) => response || failure);
  return (
    <section class="devtools-answers panel" aria-labelledby="devtools-answers" tabIndex={0}>
      <h2 id="devtools-answers" class="sr-only">
        Answers
      </h2>
      <p class="sr-only" role="status">
        {isDone && answers.map(({ response, failure }) => (response ? `Status ${response.status}.` : failure)).join(" ")}
      </p>
      {answers.length === 0 && (
        <Empty title="No answer yet">
          <span>
            <kbd>Ctrl</kbd> <kbd>Enter</kbd> sends the request under the cursor.
          </span>
        </Empty>
      )}
      {answers.map((answer, i) => (
        <Answer key={i} {...answer} />
      ))}
    </section>
  );
}
