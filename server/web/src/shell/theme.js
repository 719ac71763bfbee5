// Light or dark: as the system has it, unless the user has chosen the other.

import { store, stored } from "../lib/hooks.js";

const systemIsDark = () => matchMedia("(prefers-color-scheme: dark)");
const systemTheme = () => (systemIsDark().matches ? "dark" : "light");
let watched;

/** Sets the theme now and whenever the system changes its own. */
export function followTheme() {
  watched = systemIsDark();
  watched.onchange = () => {
    document.documentElement.dataset.theme = stored("theme", systemTheme());
  };
  watched.onchange();
}

export function toggleTheme() {
  const theme = document.documentElement.dataset.theme === "dark" ? "light" : "dark";
  store("theme", theme === systemTheme() ? null : theme);
  document.documentElement.dataset.theme = theme;
}
