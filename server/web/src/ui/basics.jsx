// Buttons, fields, badges and boxes. A `tone` is one of "ok", "warn", "bad", "info" and "muted".

import { cloneElement, toChildArray } from "preact";
import { useId } from "preact/hooks";
import { failure as inWords } from "../lib/format.js";
import { explainRefusal } from "../lib/permissions.js";
import { Icon } from "./icon.jsx";

/** `kind` is "primary", "danger" or "quiet". `label` names a button that has only an icon. A busy button keeps the focus. */
export function Button({ kind = "", small, icon, label, busy, onClick, class: extra = "", children, ...rest }) {
  return (
    <button
      type="button"
      class={`button ${kind} ${small ? "small" : ""} ${extra}`}
      aria-label={label}
      title={label}
      aria-disabled={busy || undefined}
      onClick={busy ? (event) => event.preventDefault() : onClick}
      {...rest}
    >
      {busy ? <span class="spinner" /> : icon && <Icon name={icon} />}
      {children}
    </button>
  );
}

export function Badge({ tone = "muted", children, ...rest }) {
  return (
    <span class={`badge ${tone}`} {...rest}>
      {children}
    </span>
  );
}

/** Labels its only child, which is an input, a select or a textarea. */
export function Field({ label, hint, children }) {
  const id = useId();
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {cloneElement(children, { id, "aria-describedby": hint ? `${id}-hint` : undefined })}
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

export function Panel({ title, actions, class: extra = "", children }) {
  const id = useId();
  return (
    <section class={`panel ${extra}`} aria-labelledby={id}>
      <header>
        <h2 id={id}>{title}</h2>
        {actions && <div class="row">{actions}</div>}
      </header>
      {children}
    </section>
  );
}

/** Its text often quotes the server, whose reasons it rewords. */
export function Note({ tone = "info", children, ...rest }) {
  return (
    <div class={`note ${tone}`} {...rest}>
      {toChildArray(children).map((child) => (typeof child === "string" ? inWords(child) : child))}
    </div>
  );
}

/** Shows an error next to the thing that it is about, or nothing. */
export function ErrorNote({ error }) {
  if (!error) return null;
  const refusal = explainRefusal(error);
  if (refusal)
    return (
      <Note tone="warn" role="alert">
        {refusal}
      </Note>
    );
  return (
    <Note tone="bad" role="alert">
      {error.message ?? String(error)} {error.type && error.status > 0 && <code>{error.type}</code>}
    </Note>
  );
}

export function Empty({ title, children }) {
  return (
    <div class="empty">
      <strong>{title}</strong>
      {children}
    </div>
  );
}

/** A box for a wide table or a long text, which the keyboard can scroll. */
export function Scroll({ label, class: extra = "", children }) {
  return (
    <section class={`scroll ${extra}`} aria-label={label} tabIndex={0}>
      {children}
    </section>
  );
}

/** A bar for a percentage. The figure belongs in a text beside it. */
export function Meter({ percent, tone = "info" }) {
  return (
    <span class={`meter ${tone}`} aria-hidden="true">
      <span style={{ width: `${Math.max(0, Math.min(100, percent || 0))}%` }} />
    </span>
  );
}

/** Links to the views of a page: `tabs` is a list of `{id, title, href}`. */
export function Tabs({ label, tabs, current }) {
  return (
    <nav class="tabs" aria-label={label}>
      {tabs.map((tab) => (
        <a key={tab.id} href={tab.href} aria-current={tab.id === current ? "page" : undefined}>
          {tab.title}
        </a>
      ))}
    </nav>
  );
}
