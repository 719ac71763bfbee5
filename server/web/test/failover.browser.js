// A follower is started, its leader killed, the follower promoted and the leader failed back to: by mouse, then by keyboard.

import assert from "node:assert/strict";
import { API, arrived, create, east, settled, urlOf, west, write } from "./demo.js";
import { browserTest, checkLooks, open, screenshot, tabTo, until } from "./harness.js";

/** `press` uses a control, and `look` checks the accessibility of what is shown. */
async function disasterAndBack(page, index, press, look) {
  const button = (name, within = page) => within.getByRole("button", { name });
  const [dialog, summary] = [page.getByRole("dialog"), page.getByRole("region", { name: "Summary" })];
  const rowOf = (name) => page.getByRole("row").filter({ has: page.getByRole("button", { name, exact: true }) });
  await Promise.all([settled(east), settled(west)]);
  await create(east, index, { aliases: { [`${index}-write`]: { is_write_index: true } } });
  await open(page, "replication", urlOf("west-1"));
  await summary.getByText(/Replication is healthy|Something would be missing/).waitFor();

  await press(button("Follow indices"));
  await press(dialog.getByRole("checkbox", { name: index }));
  await press(button("Start", dialog));
  await dialog.waitFor({ state: "detached" });
  await rowOf(index).getByText("Following").waitFor();
  await arrived(west, index, "first");
  await settled(west);

  // This write never reaches west.
  await press(button(`Pause ${index}`));
  await rowOf(index).getByText("Paused", { exact: true }).waitFor();
  await write(east, index, "lost");
  await press(button("Stop leader"));
  await summary.getByText("west cannot reach east").waitFor();
  await page.getByRole("article", { name: "east" }).getByText("unreachable").waitFor();
  await look("leader-lost");

  await press(button("Promote west", summary));
  await dialog.getByText("Make sure that nobody writes to east").waitFor();
  assert.equal((await west.get(`${API}/${index}/_status`)).status, "PAUSED", "the plan alone changes nothing");
  await look("promote-plan");
  await press(button("Promote", dialog));
  await press(button("Done", dialog));
  await summary.getByText("west has taken over").waitFor();
  await write(west, index, "meanwhile");

  await press(button("Start east"));
  await settled(east);
  await summary.getByText("Both east and west take writes").waitFor();
  await press(button("Fail back to east", summary));
  await dialog.getByText("Stop writes in west").waitFor();
  await screenshot(page, "failback-plan");
  await press(button("Fail back", dialog));
  await dialog.getByText("east leads again").waitFor();
  await dialog.getByText(/that only east had are under Lost writes/).waitFor();
  await look("failback-done");
  await press(button("Done", dialog));
  await summary.getByText(/Replication is healthy|Something would be missing/).waitFor();
  await rowOf(index).getByText("east → west").waitFor();

  await arrived(east, index, "meanwhile");
  await until("the lost write is gone", async () => (await east.request("GET", `/${index}/_doc/lost`)).status === 404);
  await write(east, `${index}-write`, "after");
  await arrived(west, index, "after");
  await until(
    "the alias has its write index",
    async () => (await east.get(`/${index}/_alias`))[index].aliases[`${index}-write`].is_write_index,
  );
  await screenshot(page, "after-failback");
}

browserTest("a disaster and the way back take nothing but the mouse", (page) =>
  disasterAndBack(
    page,
    "by-mouse",
    (control) => control.click(),
    (name) => checkLooks(page, name),
  ),
);

browserTest("a disaster and the way back take nothing but the keyboard", (page) => {
  const press = async (control) => {
    await tabTo(page, control);
    await page.keyboard.press("Space");
  };
  return disasterAndBack(page, "by-keyboard", press, () => {});
});
