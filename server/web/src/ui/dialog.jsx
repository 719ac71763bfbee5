// Modal dialogs. The browser's own element traps the focus and closes on Escape.

import { useId, useLayoutEffect, useRef } from "preact/hooks";
import { useAction } from "../lib/hooks.js";
import { Button, ErrorNote } from "./basics.jsx";

/** Is open for as long as it is rendered. `kind` is "wide" or "side". The focus goes to the element with `autofocus`, and back at the end. */
export function Dialog({ title, kind = "", onClose, children }) {
  const dialog = useRef();
  const id = useId();
  useLayoutEffect(() => {
    const [element, opener] = [dialog.current, document.activeElement];
    element.showModal();
    return () => {
      element.close();
      (opener?.isConnected ? opener : document.querySelector("main"))?.focus({ preventScroll: true });
    };
  }, []);
  const cancel = (event) => {
    event.preventDefault();
    onClose();
  };
  return (
    <dialog ref={dialog} class={kind} aria-labelledby={id} onCancel={cancel}>
      <header>
        <h2 id={id}>{title}</h2>
        <Button kind="quiet" icon="close" label="Close" onClick={onClose} />
      </header>
      {children}
    </dialog>
  );
}

/**
 * A dialog with a form. `onSubmit` gets the values of the named fields. The dialog shows what it throws, and closes when it resolves,
 * unless it `staysOpen` for a further step.
 */
export function FormDialog({ title, kind, submit, dismiss = "Cancel", danger, disabled, staysOpen, onSubmit, onClose, children }) {
  const action = useAction(async (form) => {
    await onSubmit(Object.fromEntries(new FormData(form)));
    if (!staysOpen) onClose();
  });
  const send = (event) => {
    event.preventDefault();
    action.run(event.currentTarget);
  };
  return (
    <Dialog title={title} kind={kind} onClose={onClose}>
      <form class="stack" onSubmit={send}>
        {children}
        <ErrorNote error={action.error} />
        <footer>
          <Button onClick={onClose}>{dismiss}</Button>
          <Button type="submit" kind={danger ? "danger" : "primary"} busy={action.busy} disabled={disabled}>
            {submit}
          </Button>
        </footer>
      </form>
    </Dialog>
  );
}
