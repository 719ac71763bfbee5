// @ts-check
// Fills in dialogs.

/** @import { Page } from "playwright-core" */

/**
 * Opens a dialog with the button `name`, and fills its fields.
 *
 * @param {Page} page
 * @param {string} name
 * @param {Record<string, string>} [values] by label
 */
export async function fillDialog(page, name, values = {}) {
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await page.getByRole("button", { name, exact: true }).click();
  for (const [label, value] of Object.entries(values)) await page.getByRole("dialog").getByLabel(label, { exact: true }).fill(value);
}

/** @param {Page} page */
export const submit = (page) => page.locator("dialog [type=submit]").click();
