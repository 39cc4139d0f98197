// The steps of a person in the navigation, on a phone or a desktop.

import type { Locator, Page } from "playwright-core";

export function masthead(page: Page): Locator {
  return page.locator(".masthead");
}

/** Follows an entry of the navigation, and then one of its tabs. */
export async function navigate(page: Page, entry: string, tab?: string): Promise<void> {
  await masthead(page).waitFor();
  const item = page.locator(".menu-item", { has: page.getByText(entry, { exact: true }) });
  if (!(await item.isVisible())) await masthead(page).getByRole("button", { name: "More" }).click();
  await item.click();
  if (tab === undefined) return;
  await page.getByRole("navigation", { name: "Tabs" }).getByRole("link", { name: tab }).click();
}

export function signOut(page: Page): Promise<void> {
  return navigate(page, "Sign out");
}

/** The names of all entries, including those behind "More". */
export async function offered(page: Page): Promise<string[]> {
  await masthead(page).waitFor();
  return page.locator("a.menu-item > span").allTextContents();
}
