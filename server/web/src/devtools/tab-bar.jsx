// The row of tabs above the editor.

import { useState } from "preact/hooks";
import { Button, Field, FormDialog } from "../ui/index.js";

export function TabBar({ tabs }) {
  const [dialog, setDialog] = useState();
  const { current } = tabs;
  const dismiss = () => setDialog();
  const close = () => (current.text.trim() && current.text !== current.savedText ? setDialog("close") : tabs.close(current.id));
  return (
    <div class="devtools-tabs">
      <nav aria-label="Tabs">
        {tabs.tabs.map((tab) => (
          <span key={tab.id} class={tab === current ? "current" : ""}>
            <button
              type="button"
              aria-current={tab === current || undefined}
              title={tab === current ? "Rename this tab" : undefined}
              onClick={() => (tab === current ? setDialog("rename") : tabs.select(tab.id))}
            >
              {tab.title}
            </button>
            {tab === current && <Button small kind="quiet" icon="close" label="Close this tab" onClick={close} />}
          </span>
        ))}
      </nav>
      <Button small kind="quiet" icon="plus" label="New tab" onClick={() => tabs.add()} />
      {dialog === "rename" && (
        <FormDialog title="Rename the tab" submit="Rename" onSubmit={({ title }) => tabs.change(current.id, { title })} onClose={dismiss}>
          <Field label="Title">
            <input name="title" required autofocus autocomplete="off" pattern=".*\S.*" maxLength={200} defaultValue={current.title} />
          </Field>
        </FormDialog>
      )}
      {dialog === "close" && (
        <FormDialog
          title={`Close ${current.title}?`}
          submit="Close the tab"
          danger
          onSubmit={() => tabs.close(current.id)}
          onClose={dismiss}
        >
          <p>Its text is not saved. The requests that you have sent stay in the history.</p>
        </FormDialog>
      )}
    </div>
  );
}
