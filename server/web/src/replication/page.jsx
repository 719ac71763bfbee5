// The Replication page: all clusters at once, what is wrong first, and what to press next.

import "./replication.css";
import { useEffect, useState } from "preact/hooks";
import { useKeys } from "../lib/hooks.js";
import { useObserved } from "../lib/live.js";
import { href } from "../lib/router.js";
import { Headline } from "../status/headline.jsx";
import { PairHeadline } from "../status/pair-headline.jsx";
import { Button } from "../ui/index.js";
import { Curves } from "./curves.jsx";
import { Demo } from "./demo.jsx";
import { partsOf } from "./failback.js";
import { FailbackAllDialog } from "./failback-all.jsx";
import { FailbackDialog, PromoteDialog } from "./failover.jsx";
import { Followers } from "./followers.jsx";
import { GroupFailbackDialog, GroupPromoteDialog } from "./group-dialogs.jsx";
import { AddGroupDialog } from "./group-editor.jsx";
import { Groups } from "./groups.jsx";
import { LostWrites } from "./lost.jsx";
import { Monitor } from "./monitor.js";
import { Operations, ProgressDialog } from "./progress.jsx";
import { Promotions, SeparateDialog } from "./promotions.jsx";
import { Readiness } from "./readiness.jsx";
import { Rehearsals } from "./rehearsals.jsx";
import { Retired } from "./retired.jsx";
import { FollowDialog, RuleDialog } from "./setup.jsx";
import { summary } from "./summary.js";
import { Topology } from "./topology.jsx";
import { Connections, Rules, Splits } from "./wiring.jsx";

/** Outlives the page, so that the curves are still there after a look at another one. */
let monitor;

function Page({ fleet, onAddCluster }) {
  monitor ??= new Monitor(fleet);
  useObserved(monitor);
  useEffect(() => {
    const shown = new AbortController();
    monitor.run(shown.signal);
    return () => shown.abort();
  }, []);
  const model = monitor.read();
  const dismiss = ({ site, index }) =>
    open(SeparateDialog, { site, splits: site.answers.promotions.splits.filter((split) => split.index === index) });

  const [dialog, setDialog] = useState();
  const open = (Dialog, props) => setDialog({ Dialog, props });
  // A form closes itself when it is done, also if it has opened the next dialog.
  const close = () => setDialog((present) => (present === dialog ? undefined : present));
  const shared = { model, fleet, open, history: monitor.history, onChanged: () => monitor.refresh() };
  const news = summary(model);
  // Neither an empty cluster nor one in the middle of a switch takes writes.
  const busy = news.running?.operation;
  const splits = model.splits.filter(({ group, index, leaderIndex }) =>
    group
      ? group !== news.rebuilt?.group && group.name !== busy?.group
      : !busy?.indices?.some((one) => [index, leaderIndex].includes(one.index)),
  );
  const promote = (link) => {
    const group =
      link?.followers.every(({ group }) => group) &&
      model.groups.find(({ site, name }) => site === link.site && name === link.followers[0].group);
    if (link) open(group ? GroupPromoteDialog : PromoteDialog, { link, group });
  };
  const failBack = (splits) => splits && open(splits[0].group ? GroupFailbackDialog : FailbackDialog, { splits });
  const failBackAll = (some) => {
    const parts = some ? partsOf({ ...model, splits }, some[0]) : [];
    if (parts.length > 1) open(FailbackAllDialog, { split: some[0], parts });
    else failBack(some);
  };
  useKeys({
    f: () => open(FollowDialog),
    r: () => open(RuleDialog),
    g: () => open(AddGroupDialog),
    p: () => promote(news.link ?? model.links[0]),
    b: () => failBackAll(news.splits),
  });

  return (
    <div class="replication">
      <PairHeadline status={news.status}>
        <Headline tone={news.tone} title={news.title} text={news.text}>
          {model.pairs.length > 0 && (
            <a class="button" href={href("status", { cluster: fleet.keyOf(model.pairs[0].sites[0].cluster) })}>
              Show the status
            </a>
          )}
          {news.link && (
            <Button kind="danger" onClick={() => promote(news.link)}>
              Promote {news.link.site.name}…
            </Button>
          )}
          {news.splits && (
            <Button kind="primary" onClick={() => failBackAll(news.splits)}>
              Fail back to {news.splits[0].leader.name}…
            </Button>
          )}
          {news.twoLeaders && <Button onClick={() => open(SeparateDialog, news.twoLeaders)}>Separate…</Button>}
          {news.rebuilt && (
            <Button kind="primary" onClick={() => open(GroupFailbackDialog, { splits: [news.rebuilt], onlyFollows: true })}>
              Rejoin {news.rebuilt.leader.name}…
            </Button>
          )}
          {news.running && (
            <Button kind="primary" onClick={() => open(ProgressDialog, news.running)}>
              Show the progress
            </Button>
          )}
          {news.isFollowing && model.links.length === 1 && <Button onClick={() => promote(model.links[0])}>Switch over…</Button>}
        </Headline>
      </PairHeadline>
      <Topology {...shared} onAddCluster={onAddCluster} />
      {fleet.config.demo_url && (
        <Demo url={fleet.config.demo_url} leader={model.pairs[0]?.status.leader.name} followers={model.followers} />
      )}
      {model.links.length > 0 && (
        <Curves
          history={monitor.history}
          lines={model.links.map(({ key, leader, site }) => ({ key, name: `${leader.name} → ${site.name}` }))}
        />
      )}
      <Splits {...shared} model={{ ...model, splits }} onFailBack={failBack} onDismiss={dismiss} />
      <Readiness {...shared} />
      <LostWrites {...shared} />
      <Groups {...shared} />
      <Followers {...shared} />
      <Operations {...shared} />
      <Promotions {...shared} />
      <Rehearsals {...shared} />
      <Retired {...shared} />
      <div class="halves">
        <Rules {...shared} />
        <Connections {...shared} />
      </div>
      {dialog && <dialog.Dialog {...shared} {...dialog.props} onClose={close} />}
    </div>
  );
}

export default {
  id: "replication",
  title: "Replication",
  showsAllClusters: true,
  Page,
  keys: [
    ["f", "Follow indices"],
    ["r", "Add a rule"],
    ["g", "Add a group"],
    ["p", "Plan a promotion"],
    ["b", "Plan a failback"],
    ["/", "Filter a long list of followers"],
  ],
};
