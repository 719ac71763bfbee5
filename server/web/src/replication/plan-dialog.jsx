// Shows a plan, and runs it step by step once the user has agreed.

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Button, copy, Dialog, ErrorNote, Icon, toast } from "../ui/index.js";

const MARKS = { done: <Icon name="check" />, failed: <Icon name="alert" />, running: <span class="spinner" /> };

/**
 * `steps` may change until the plan starts; `children` are shown until then. `done` is what to say at the end. Closing the dialog stops
 * the plan after the present call, and undoes what can be undone.
 */
export function PlanDialog({ title, submit, danger, disabled, steps, done, onChanged, onClose, children }) {
  const [run, setRun] = useState();
  const stop = useRef(new AbortController());
  const working = useRef(Promise.resolve());
  const latest = useRef();
  const isRunning = run?.phase === "running";

  const carryOut = async ({ steps, at, told }) => {
    const show = (phase, error) => {
      latest.current = { steps, at, told, phase, error };
      setRun(latest.current);
    };
    try {
      for (; at < steps.length; at++) {
        stop.current.signal.throwIfAborted();
        show("running");
        const tell = (text, tone) => {
          told[at] = { text, tone };
          show("running");
        };
        await steps[at].run({ signal: stop.current.signal, tell });
      }
      show("done");
    } catch (error) {
      show("failed", error);
    }
    onChanged();
  };
  const start = (event) => {
    event.preventDefault();
    if (run?.phase === "done") onClose();
    else if (latest.current?.phase !== "running") working.current = carryOut(run ?? { steps, at: 0, told: [] });
  };
  const giveUp = async () => {
    stop.current.abort();
    await working.current;
    const { steps = [], at, phase } = latest.current ?? {};
    if (phase !== "failed") return;
    try {
      for (const step of steps.slice(0, at + 1).reverse()) await step.undo?.();
      toast(`Stopped at: ${steps[at].title}`, "warn");
    } catch (error) {
      toast(`Writes may still be blocked: ${error.message}`, "bad");
    }
    onChanged();
  };
  useLayoutEffect(() => () => void giveUp(), []);
  useLayoutEffect(() => {
    const warn = (event) => run && run.phase !== "done" && event.preventDefault();
    addEventListener("beforeunload", warn);
    return () => removeEventListener("beforeunload", warn);
  }, [run]);

  const shown = run?.steps ?? steps;
  const answer = shown.find((step) => step.answer)?.answer;
  const stateOf = (i) => (!run || i > run.at ? "waiting" : i < run.at ? "done" : run.phase);
  return (
    <Dialog title={title} kind="wide" onClose={onClose}>
      <form class="stack" onSubmit={start}>
        {!run && children}
        <h3>{run ? "Progress" : "The plan"}</h3>
        <ol class="plan">
          {shown.map((step, i) => (
            <li key={step.title} class={stateOf(i)}>
              <span class="mark">{MARKS[stateOf(i)] ?? i + 1}</span>
              <div class="grow">
                {step.title}
                {run && <span class="sr-only">: {stateOf(i)}</span>}
                <code>{step.call}</code>
                {run?.told[i]?.text && <p class={`toned ${run.told[i].tone}`}>{run.told[i].text}</p>}
              </div>
            </li>
          ))}
        </ol>
        <ErrorNote error={run?.error} />
        <div role="status">{run?.phase === "done" && <div class="note ok">{done}</div>}</div>
        <footer>
          {answer && (
            <Button icon="copy" onClick={() => copy(JSON.stringify(answer, null, 2))}>
              Copy the report
            </Button>
          )}
          {run?.phase !== "done" && <Button onClick={onClose}>{run ? "Stop here" : "Cancel"}</Button>}
          <Button key="go" type="submit" kind={danger && !run ? "danger" : "primary"} busy={isRunning} disabled={disabled && !run}>
            {{ done: "Done", failed: "Try again" }[run?.phase] ?? submit}
          </Button>
        </footer>
      </form>
    </Dialog>
  );
}
