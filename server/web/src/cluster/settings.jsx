// The cluster's settings with their descriptions, and changing the dynamic ones.

import { useMemo, useState } from "preact/hooks";
import { errorOf } from "../lib/api.js";
import { count } from "../lib/format.js";
import { Badge, Button, Empty, Field, FormDialog, Panel, toast } from "../ui/index.js";
import { settingsOf } from "./catalogue.js";
import { Filter, matches, Refusal, Toggle, usePolled } from "./common.jsx";

const PAGE_ROWS = 40;
const SOURCES = { transient: ["warn", "transient"], persistent: ["info", "persistent"], node: ["muted", "node's configuration"] };

export function Settings({ cluster }) {
  const definitions = usePolled(cluster, "/_console/settings", 0);
  const values = usePolled(cluster, "/_cluster/settings?flat_settings=true&include_defaults=true", 5000);
  const [filter, setFilter] = useState("");
  const [onlyDynamic, setOnlyDynamic] = useState(false);
  const [limit, setLimit] = useState(PAGE_ROWS);
  const [edited, setEdited] = useState();
  const all = useMemo(
    () => (definitions.data && values.data ? settingsOf(definitions.data.settings, values.data) : []),
    [definitions.data, values.data],
  );
  const shown = all.filter(({ key, description, dynamic }) => matches(`${key} ${description}`, filter) && (dynamic || !onlyDynamic));
  const actions = (
    <>
      <Toggle checked={onlyDynamic} onChange={setOnlyDynamic}>
        Only those that change without a restart
      </Toggle>
      <Filter label="Filter settings" value={filter} onChange={setFilter} />
    </>
  );
  return (
    <Panel title="Settings" actions={actions} class="spacious">
      <Refusal error={definitions.error ?? values.error} />
      {all.length > 0 && !shown.length && <Empty title="No setting matches" />}
      <ul class="entries settings">
        {shown.slice(0, limit).map((setting) => (
          <li key={setting.key}>
            <div class="grow">
              <code>{setting.key}</code>
              <small class="below">{setting.description}</small>
            </div>
            <div class="value">
              <code>{setting.value.replaceAll(",", ", ") || "–"}</code>{" "}
              {SOURCES[setting.source] && <Badge tone={SOURCES[setting.source][0]}>{SOURCES[setting.source][1]}</Badge>}
            </div>
            <div class="change">
              {setting.dynamic ? (
                <Button small aria-label={`Change ${setting.key}`} onClick={() => setEdited(setting)}>
                  Change…
                </Button>
              ) : (
                <small>at start</small>
              )}
            </div>
          </li>
        ))}
      </ul>
      {shown.length > limit && (
        <div class="pad">
          <Button onClick={() => setLimit(shown.length)}>Show all {count(shown.length)}</Button>
        </div>
      )}
      {edited && <Editor cluster={cluster} setting={edited} onChanged={values.reload} onClose={() => setEdited(undefined)} />}
    </Panel>
  );
}

function Editor({ cluster, setting, onChanged, onClose }) {
  const { key, choices, source } = setting;
  const [resets, setResets] = useState(false);
  const save = async ({ value }) => {
    const given = resets
      ? null
      : setting.list
        ? value
            .split(",")
            .map((item) => item.trim())
            .filter(Boolean)
        : value;
    // A transient value would hide the new one.
    const body = { persistent: { [key]: given }, transient: source === "transient" ? { [key]: null } : {} };
    const response = await cluster.request("PUT", "/_cluster/settings", body);
    if (!response.ok) throw errorOf(response);
    const warning = /"(.*)"/.exec(response.headers.get("warning") ?? "")?.[1];
    toast(warning ?? `${key} is ${resets ? "reset" : "changed"}`, warning ? "warn" : "ok");
    onChanged();
  };
  return (
    <FormDialog title={key} submit={`Save in ${cluster.title}`} onSubmit={save} onClose={onClose}>
      <p>{setting.description}</p>
      <Field label="Value" hint={`Default: ${setting.default || "none"}. The change is persistent.`}>
        {choices.length ? (
          <select name="value" autofocus disabled={resets}>
            {choices.map((choice) => (
              <option key={choice} defaultSelected={choice.toLowerCase() === setting.value.toLowerCase()}>
                {choice}
              </option>
            ))}
          </select>
        ) : (
          <input name="value" class="mono" autofocus disabled={resets} defaultValue={setting.value} />
        )}
      </Field>
      {(source === "persistent" || source === "transient") && (
        <Toggle checked={resets} onChange={setResets}>
          Remove the value
        </Toggle>
      )}
    </FormDialog>
  );
}
