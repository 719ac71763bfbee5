// The list of keyboard shortcuts.

import { Fragment } from "preact";
import { store, stored } from "../lib/hooks.js";
import { Dialog } from "../ui/index.js";

export function Help({ sections: tabs, page, onClose }) {
  const everywhere = [
    ...tabs.map(({ title }, i) => [`${i}`, title]),
    ["c", "Next cluster"],
    ["t", "Light or dark"],
    ["?", "This list"],
    ["Esc", "Close a dialog"],
  ];
  const sections = [
    [page.title, page.keys ?? []],
    ["Everywhere", everywhere],
  ];
  return (
    <Dialog title="Keyboard shortcuts" onClose={onClose}>
      <div class="stack">
        {sections.map(([title, keys]) => (
          <Fragment key={title}>
            <h3>{title}</h3>
            <dl class="facts">
              {keys.map(([key, effect]) => (
                <Fragment key={key}>
                  <dt>
                    <kbd>{key}</kbd>
                  </dt>
                  <dd>{effect}</dd>
                </Fragment>
              ))}
            </dl>
          </Fragment>
        ))}
        <label class="check">
          <input
            type="checkbox"
            defaultChecked={stored("singleKeys", true)}
            onChange={(event) => store("singleKeys", event.target.checked)}
          />
          Use shortcuts of a single key
        </label>
      </div>
    </Dialog>
  );
}
