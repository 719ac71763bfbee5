// @ts-check
// The first line of a page, with its buttons as children.

import { Icon } from "../ui/index.js";

/** @import { ComponentChildren } from "preact" */
/** @import { Tone } from "../ui/index.js" */

const ICONS = { ok: "check", info: "clock", muted: "help", warn: "alert", bad: "alert" };

/**
 * `isQuiet` keeps a screen reader from announcing a title that changes all the time.
 *
 * @param {{tone: Tone, title: string, text?: string, isQuiet?: boolean, children?: ComponentChildren}} props
 */
export function Headline({ tone, title, text, isQuiet, children }) {
  return (
    <section class={`headline ${tone}`} aria-label="Summary">
      <span class="sign">
        <Icon name={ICONS[tone]} />
      </span>
      <div class="grow">
        <h2 aria-live={isQuiet ? "off" : "polite"}>{title}</h2>
        <p>{text}</p>
      </div>
      {children}
    </section>
  );
}
