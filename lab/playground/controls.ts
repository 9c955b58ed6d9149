/**
 * Binds the playground's form controls to its settings.
 *
 * @module
 */
import { find } from "../../ui/web/client/dom.ts";
import { showSlider } from "../../ui/web/client/fault_controls.ts";
import { type ControlId, isRevealed } from "./lesson.ts";
import { hasEffect, type Settings } from "./settings.ts";

/**
 * Cluster sizes selectable with the slider. A linear scale would make small clusters hard to
 * select.
 */
const SIZES = [2, 5, 10, 20, 40, 100, 200, 500, 1000];

/** Each slider that maps directly to a setting, and the slider's unit. */
const SLIDERS = [
  ["words", ""],
  ["fanout", ""],
  ["k", ""],
  ["graftAfterMs", " ms"],
  ["children", ""],
  ["degree", ""],
  ["rewire", ""],
  ["links", ""],
  ["loss", "%"],
  ["duplicate", "%"],
  ["delayMs", " ms"],
  ["quietMs", " ms"],
] as const;

const MENUS = ["protocol", "topology", "exchange"] as const;

const CONTROLS: readonly ControlId[] = [
  ...SLIDERS.map(([name]) => name),
  "robots",
  ...MENUS,
  "seed",
  "cut",
  "kill",
];

export function listenToControls(change: (changed: Partial<Settings>) => void): void {
  const robots = find("#robots", HTMLInputElement);
  robots.addEventListener("input", () => change({ robots: SIZES[Number(robots.value)]! }));
  for (const [name] of SLIDERS) {
    const slider = find(`#${name}`, HTMLInputElement);
    slider.addEventListener("input", () => change({ [name]: Number(slider.value) }));
  }
  for (const name of MENUS) {
    const menu = find(`#${name}`, HTMLSelectElement);
    menu.addEventListener("change", () => change({ [name]: menu.value }));
  }
  const seed = find("#seed", HTMLInputElement);
  seed.addEventListener("change", () => change({ seed: seed.value || "1" }));
  find("#reseed").addEventListener("click", () =>
    change({ seed: String((Number(seed.value) || 0) + 1) }),
  );
}

export function showControls(settings: Settings): void {
  const { robots, seed } = settings;
  find("#robots", HTMLInputElement).value = String(SIZES.findLastIndex((size) => size <= robots));
  find("#robots").setAttribute("aria-valuetext", String(robots));
  find("#robots-shown").textContent = String(robots);
  for (const [name, unit] of SLIDERS) {
    showSlider(name, settings[name], unit);
  }
  for (const name of MENUS) find(`#${name}`, HTMLSelectElement).value = settings[name];
  find("#seed", HTMLInputElement).value = seed;
  find("#undo").hidden = settings.faults.length === 0;
  for (const name of CONTROLS) {
    const control = find(`#${name}`);
    (control.closest("label") ?? control).hidden =
      !isRevealed(name, settings) || !hasEffect(name, settings);
  }
}
