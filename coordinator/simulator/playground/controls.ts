/**
 * The sliders, menus and fields of the playground: they show settings, and say what was changed.
 *
 * @module
 */
import { type Browser, find } from "../../ui/web/client/dom.ts";
import { showSlider } from "../../ui/web/client/orders.ts";
import type { Settings } from "./settings.ts";

/** A slider over all sizes would have no room for the small ones. */
const SIZES = [2, 5, 10, 20, 40, 100, 200, 500, 1000];

/** Sliders whose value is the setting itself, and its unit. */
const SLIDERS = [
  ["words", ""],
  ["fanout", ""],
  ["loss", " %"],
  ["duplicate", " %"],
  ["delayMs", " ms"],
  ["quietMs", " ms"],
] as const;

export function listenToControls(
  browser: Browser,
  change: (changed: Partial<Settings>) => void,
): void {
  const robots = find(browser, "#robots");
  robots.addEventListener("input", () => change({ robots: SIZES[Number(robots.value)]! }));
  for (const [name] of SLIDERS) {
    const slider = find(browser, `#${name}`);
    slider.addEventListener("input", () => change({ [name]: Number(slider.value) }));
  }
  for (const name of ["exchange", "finding"] as const) {
    const menu = find(browser, `#${name}`);
    menu.addEventListener("change", () => change({ [name]: menu.value }));
  }
  const seed = find(browser, "#seed");
  seed.addEventListener("change", () => change({ seed: seed.value || "1" }));
  find(browser, "#reseed").addEventListener("click", () =>
    change({ seed: String((Number(seed.value) || 0) + 1) }),
  );
}

export function showControls(browser: Browser, settings: Settings): void {
  const { robots, exchange, finding, seed } = settings;
  find(browser, "#robots").value = String(SIZES.findLastIndex((size) => size <= robots));
  find(browser, "#robots-shown").textContent = String(robots);
  for (const [name, unit] of SLIDERS) {
    showSlider(browser, name, settings[name], unit);
  }
  find(browser, "#exchange").value = exchange;
  find(browser, "#exchange").disabled = finding !== "known";
  find(browser, "#finding").value = finding;
  find(browser, "#seed").value = seed;
}
