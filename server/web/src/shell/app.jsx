// The frame around all pages: navigation, the choice of a cluster, signing in, and the keys that work everywhere.
//
// A page is `{id, title, Page, keys, fill, showsAllClusters, hidesOldAnswers}`.
// `Page` gets the chosen `cluster`, the route's `params` and the `fleet`.

import "./shell.css";
import { useErrorBoundary, useLayoutEffect, useRef, useState } from "preact/hooks";
import { useKeys } from "../lib/hooks.js";
import { useObserved } from "../lib/live.js";
import { href, navigate, useRoute } from "../lib/router.js";
import { Button, Empty, ErrorNote, Icon, Note, Tabs, Toasts } from "../ui/index.js";
import { ClustersDialog } from "./clusters-dialog.jsx";
import { conditionOf } from "./fleet.js";
import { Help } from "./help.jsx";
import { openingOf } from "./opening.js";
import { Role } from "./role.jsx";
import { SignInPanel } from "./sign-in.jsx";
import { toggleTheme } from "./theme.js";

/** Stands in until it is known which page the console opens on. */
const UNDECIDED = { id: "", title: "Console", showsAllClusters: true, Page: () => <Empty title="Connecting…" /> };

export function App({ fleet, sections }) {
  const pages = sections.flatMap((section) => section.pages);
  useObserved(fleet);
  const { page: id, params } = useRoute();
  // It is decided once, so that the page does not change under the user when another cluster appears.
  const opening = useRef();
  const [isPaired, setPaired] = useState();
  const onPairKnown = (answer) => setPaired((first) => first ?? answer);
  opening.current ??= openingOf(fleet);
  const start = isPaired === false ? opening.current : "status";
  const page = pages.find((page) => page.id === id) ?? pages.find((page) => page.id === start) ?? UNDECIDED;
  const section = sections.find((section) => section.pages.includes(page));
  const cluster = page.showsAllClusters ? fleet.home : fleet.find(params.cluster);
  const clusters = fleet.clusters.toSorted((a, b) => a.title.localeCompare(b.title));
  const [dialog, setDialog] = useState(params.clusters ? "clusters" : null);
  const main = useRef();

  const linkTo = (other) => href(page.showsAllClusters ? "cluster" : page.id, { view: params.view, cluster: fleet.keyOf(other) });
  const go = (to) => {
    location.hash = to;
    main.current.focus({ preventScroll: true });
  };
  useKeys({
    ...Object.fromEntries(sections.map(({ pages }, i) => [i, () => go(href(pages[0].id))])),
    c: () => go(linkTo(clusters[(clusters.indexOf(cluster) + 1) % clusters.length])),
    t: toggleTheme,
    "?": () => setDialog("help"),
  });
  useLayoutEffect(() => {
    document.title = [page.title, !page.showsAllClusters && cluster?.name, "Tandem"].filter(Boolean).join(" · ");
  });
  const closeClusters = () => {
    setDialog(null);
    if (params.clusters) navigate(page.id, {}, { replace: true });
  };

  return (
    <>
      <header class="top">
        <Button class="skip" onClick={() => main.current.focus()}>
          Skip to the page
        </Button>
        <span class="brand">
          <svg viewBox="0 0 32 20" aria-hidden="true">
            <circle cx="11" cy="10" r="8" />
            <circle cx="21" cy="10" r="8" />
          </svg>
          <span>Tandem</span>
        </span>
        <nav class="chooser" aria-label="Clusters">
          {clusters.map((other) => (
            <a
              key={other.id}
              href={linkTo(other)}
              aria-current={other === cluster && !page.showsAllClusters}
              title={conditionOf(other).word}
            >
              <span class={`dot ${conditionOf(other).tone}`} />
              {other.title}
              {other.state === "up" && <Role cluster={other} />}
              <span class="sr-only">, {conditionOf(other).word}</span>
            </a>
          ))}
        </nav>
        <div class="tools">
          {fleet.home.state !== "locked" && <Button kind="quiet" icon="plus" label="Add a cluster" onClick={() => setDialog("clusters")} />}
          {cluster?.user && <Account fleet={fleet} user={cluster.user} />}
          <Button kind="quiet" icon="moon" label="Switch between light and dark" onClick={toggleTheme} />
          <Button kind="quiet" icon="help" label="Keyboard shortcuts" class="wide-only" onClick={() => setDialog("help")} />
        </div>
        <nav class="pages" aria-label="Pages">
          {sections.map((other, i) => (
            <a key={other.title} href={href(other.pages[0].id)} aria-current={other === section || undefined} aria-keyshortcuts={`${i}`}>
              <Icon name={other.icon} />
              {other.title}
            </a>
          ))}
        </nav>
      </header>
      <main ref={main} tabIndex={-1} class={page.fill ? "fill" : ""}>
        <h1 class="sr-only">{page.title}</h1>
        {section?.pages.length > 1 && <SectionTabs section={section} page={page} />}
        <Content
          key={`${page.id} ${cluster?.id}`}
          {...{ page, cluster, params, fleet, onPairKnown }}
          onAddCluster={() => setDialog("clusters")}
        />
        {dialog === "help" && <Help sections={sections} page={page} onClose={() => setDialog(null)} />}
        {dialog === "clusters" && ["up", "down"].includes(fleet.home.state) && (
          <ClustersDialog cluster={fleet.home} offered={params.clusters} onClose={closeClusters} />
        )}
      </main>
      <Toasts />
    </>
  );
}

function SectionTabs({ section, page }) {
  const tabs = section.pages.map(({ id, title }) => ({ id, title: title === section.title ? "Overview" : title, href: href(id) }));
  return <Tabs label={`Pages of ${section.title}`} tabs={tabs} current={page.id} />;
}

function Account({ fleet, user }) {
  return (
    <Button kind="quiet" icon="lock" label={`Sign out ${user}`} onClick={() => fleet.signOut()}>
      <span class="wide-only">{user}</span>
    </Button>
  );
}

function Content({ page, cluster, params, fleet, onAddCluster, onPairKnown }) {
  const [error, retry] = useErrorBoundary((error) => reportError(error));
  if (error) {
    return (
      <Empty title="This page has failed">
        <ErrorNote error={error} />
        <Button onClick={retry}>Try again</Button>
      </Empty>
    );
  }
  if (!cluster) {
    return (
      <Empty title={`Looking for the cluster ${params.cluster}`}>
        <a href={href(page.id, { cluster: "" })}>Go to {fleet.home.title}</a>
      </Empty>
    );
  }
  if (cluster.state === "locked") return <SignInPanel cluster={cluster} />;
  if (cluster.state === "connecting") return <Empty title="Connecting…" />;
  return (
    <>
      {cluster.state === "down" && !page.showsAllClusters && !page.hidesOldAnswers && (
        <Note tone="bad" role="alert">
          <strong>{cluster.title} does not answer.</strong> This is what it said last. The console keeps trying{" "}
          {cluster.urls.toSorted().join(", ")}.
        </Note>
      )}
      <page.Page {...{ cluster, params, fleet, onAddCluster, onPairKnown }} />
    </>
  );
}
