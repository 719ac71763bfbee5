// Edits `console.clusters`. Both clusters need the list: one to let the page call out, the other to answer it.

import { useState } from "preact/hooks";
import { useLoad } from "../lib/hooks.js";
import { Dialog, ErrorNote, Field, FormDialog, Note } from "../ui/index.js";

const KEY = "console.clusters";
const words = (text) => text.split(/[\s,]+/).filter(Boolean);

/** Returns the URLs that are set. If there are none: this cluster's nodes, if the browser uses their addresses, or else the page's own. */
async function present(cluster) {
  const { clusters } = await cluster.get("/_console/config");
  if (clusters.length) return clusters;
  const { nodes = {} } = await cluster.get("/_nodes/http").catch(() => ({}));
  const published = Object.values(nodes).map((node) => `${location.protocol}//${node.http.publish_address}`);
  return published.includes(cluster.url) ? published.sort() : [cluster.url];
}

/** `offered` comes from a link on the other cluster's console. */
export function ClustersDialog({ cluster, offered = "", onClose }) {
  const { data: listed, error } = useLoad(() => present(cluster), [cluster]);
  const [edited, setEdited] = useState();
  if (!listed)
    return (
      error && (
        <Dialog title="Add a cluster" onClose={onClose}>
          <ErrorNote error={error} />
        </Dialog>
      )
    );
  const text = edited ?? `${[...new Set([...listed, ...words(offered)])].join("\n")}\n`;
  const urls = [...new Set(words(text))];
  const other = urls.find((url) => !listed.includes(url) && /^https?:\/\/[\w.-]+(:\d+)?\/?$/.test(url))?.replace(/\/$/, "");
  const save = async () => {
    await cluster.put("/_cluster/settings", { persistent: { [KEY]: urls.length ? urls : null }, transient: { [KEY]: null } });
    // The page's content security policy names the URLs, and changes only with a new page.
    history.replaceState(null, "", "#/replication");
    location.reload();
  };
  return (
    <FormDialog title="Add a cluster" submit="Save and reload" onSubmit={save} onClose={onClose}>
      <p>With the URLs of their nodes, the console shows clusters side by side, through whichever node is alive.</p>
      {offered && (
        <Note tone="warn">
          A link has added to this list. Pages from these addresses will be able to call {cluster.title}: save only if they are your own
          nodes.
        </Note>
      )}
      <Field label="URLs of nodes" hint={`One on each line, such as https://west-1:9200. Stored in ${KEY} of ${cluster.title}.`}>
        <textarea class="mono" rows={7} autofocus spellcheck={false} value={text} onInput={(event) => setEdited(event.target.value)} />
      </Field>
      {other && !offered && (
        <Note>
          The other cluster needs the same list.{" "}
          <a href={`${other}/_console#/replication?${new URLSearchParams({ clusters: urls })}`} target="_blank" rel="noreferrer">
            Open this form on {other}
          </a>
        </Note>
      )}
    </FormDialog>
  );
}
