// @ts-check
// The problems that the server reports, each with its remedy.

import { shellQuoted } from "../doctor/report.js";
import { failure as inWords } from "../lib/format.js";
import { Badge, Button, copy, Note, Panel } from "../ui/index.js";
import { toneFor } from "./labels.js";

/** @import { Problem, Remedy } from "./types.js" */

/** @param {{problems: Problem[]}} props */
export function Problems({ problems }) {
  if (!problems.length) return null;
  const causes = problems.filter((problem) => !problem.caused_by);
  /** @param {number} position */
  const effectsOf = (position) => {
    const { kind } = causes[position];
    const isFirstOfKind = causes.findIndex((cause) => cause.kind === kind) === position;
    return isFirstOfKind ? problems.filter((effect) => effect.caused_by === kind) : [];
  };
  return (
    <Panel title="Problems">
      <ul class="entries">
        {causes.map(({ kind, cluster, severity, message, remedy }, position) => (
          <li key={`${cluster} ${kind} ${message}`}>
            <div class="grow remedy">
              <p>
                <Badge tone={toneFor(severity)}>{severity}</Badge> <strong>{message}</strong>
              </p>
              {effectsOf(position).map((effect) => (
                <p key={effect.message} class="muted">
                  As a result, {effect.message}.
                </p>
              ))}
              <Advice remedy={remedy} />
            </div>
          </li>
        ))}
      </ul>
    </Panel>
  );
}

/**
 * Without a target, a pasted command would reach the cluster of the current context, which may be the other one.
 *
 * @param {Remedy["commands"][number]} step
 */
const withTarget = (step) => (step.cluster ? { ...step, command: `${step.command} --context ${shellQuoted(step.cluster)}` } : step);

/** @param {{remedy: Remedy}} props */
export function Advice({ remedy }) {
  return (
    <div class="remedy">
      <p>
        <Sentence text={remedy.advice} />
      </p>
      {remedy.commands.map(withTarget).map(({ command, cluster, cost }) => (
        <div key={`${cluster} ${command}`} class="remedy">
          <div class="command">
            <small>At {cluster ?? "either cluster"}</small>
            <code class="grow">{command}</code>
            <Button small kind="quiet" icon="copy" label="Copy the command" onClick={() => copy(command)} />
          </div>
          {cost && <Note tone="warn">{cost}</Note>}
        </div>
      ))}
    </div>
  );
}

/**
 * Shows a sentence of the server, which puts commands between backticks.
 *
 * @param {{text: string}} props
 */
export function Sentence({ text }) {
  return String(inWords(text))
    .split(/`(tandem [^`]+)`/)
    .map((part, position) => (position % 2 ? <code key={part}>{part}</code> : part));
}
