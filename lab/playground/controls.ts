/**
 * Binds the playground's form controls to its settings.
 *
 * @module
 */
import type { ProtocolChoice } from "../../robots/protocols/choice.ts";
import { element, find } from "../../ui/web/client/dom.ts";
import { showSlider } from "../../ui/web/client/fault_controls.ts";
import { type ControlId, isRevealed } from "./lesson.ts";
import {
  hasEffect,
  isEditable,
  OWN_PROTOCOL,
  publishEveryMsOf,
  type Settings,
} from "./settings.ts";

/**
 * Cluster sizes selectable with the slider. A linear scale would make small clusters hard to
 * select.
 */
export const SIZES = [2, 5, 10, 20, 40, 100, 200, 500, 1000];

/** Each slider that maps directly to a setting, and the slider's unit. */
const SLIDERS = [
  ["words", ""],
  ["fanout", ""],
  ["publishEveryMs", " ms"],
  ["crash", "%"],
  ["crashAtMs", " ms"],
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

export const CONTROLS: readonly ControlId[] = [
  ...SLIDERS.map(([name]) => name),
  "robots",
  ...MENUS,
  "seed",
  "cut",
  "kill",
];

export interface ControlListener {
  /** Receives a changed setting. `isDragging` says that more values of a slider may follow. */
  readonly change: (changed: Partial<Settings>, isDragging?: boolean) => void;
  /** Called when the user lets go of a slider. */
  readonly release: () => void;
  readonly chooseProtocol: (name: string) => void;
}

export function listenToControls({ change, release, chooseProtocol }: ControlListener): void {
  for (const name of [...SLIDERS.map(([each]) => each), "robots"]) {
    const slider = find(`#${name}`, HTMLInputElement);
    slider.addEventListener("input", () => {
      const value = Number(slider.value);
      change({ [name]: name === "robots" ? SIZES[value] : value }, true);
    });
    slider.addEventListener("change", release);
  }
  for (const name of MENUS) {
    const menu = find(`#${name}`, HTMLSelectElement);
    menu.addEventListener("change", () =>
      name === "protocol" ? chooseProtocol(menu.value) : change({ [name]: menu.value }),
    );
  }
  find("#parameters").addEventListener("change", () => {
    const entries = parameterFields().map(({ name, value }) => [name, value.trim()] as const);
    change({ parameters: Object.fromEntries(entries) });
  });
  const seed = find("#seed", HTMLInputElement);
  seed.addEventListener("change", () => change({ seed: seed.value || "1" }));
  find("#reseed").addEventListener("click", () =>
    change({ seed: String((Number(seed.value) || 0) + 1) }),
  );
}

/** @param protocol The protocol, once it has loaded. */
export function showControls(settings: Settings, protocol: ProtocolChoice | undefined): void {
  const { robots, seed } = settings;
  find("#robots", HTMLInputElement).value = String(SIZES.findLastIndex((size) => size <= robots));
  find("#robots").setAttribute("aria-valuetext", String(robots));
  find("#robots-shown").textContent = String(robots);
  const values = { ...settings, publishEveryMs: publishEveryMsOf(settings, protocol) };
  for (const [name, unit] of SLIDERS) {
    showSlider(name, values[name], unit);
  }
  if (values.publishEveryMs === 0) {
    find("#publishEveryMs-shown").textContent = "off";
    find("#publishEveryMs").setAttribute("aria-valuetext", "off");
  }
  const canEdit = isEditable(settings.protocol);
  find("#edit").hidden = !canEdit || settings.protocol === OWN_PROTOCOL;
  find("#edit").textContent = settings.isEditing ? "Close the editor" : "Edit the source";
  find("#not-editable").hidden = canEdit;
  showParameters(settings.parameters, canEdit ? protocol?.parameters : {});
  for (const name of MENUS) find(`#${name}`, HTMLSelectElement).value = settings[name];
  find("#seed", HTMLInputElement).value = seed;
  find("#undo").hidden = settings.faults.length === 0;
  for (const name of CONTROLS) {
    const control = find(`#${name}`);
    (control.closest("label") ?? control).hidden =
      !isRevealed(name, settings) || !hasEffect(name, settings, protocol);
  }
}

/** Shows a field for each parameter. An empty one follows the default, which a draft may change. */
function showParameters(
  given: Settings["parameters"],
  resolved: ProtocolChoice["parameters"] = {},
): void {
  // A parameter that the protocol no longer has keeps its field, so that the user can clear it.
  const names = Object.keys({ ...resolved, ...given });
  const shownNames = parameterFields().map(({ name }) => name);
  // Replacing the fields would lose the focus.
  if (names.join() !== shownNames.join()) {
    const labels = names.map((name) => {
      const label = element("label", name, "slider");
      label.append(Object.assign(element("input"), { name, autocapitalize: "off" }));
      return label;
    });
    find("#parameters").replaceChildren(...labels);
  }
  for (const field of parameterFields()) {
    field.placeholder = String(resolved[field.name] ?? "");
    const value = given[field.name] ?? "";
    // A result may arrive while the user is typing, so write only a setting that has changed.
    if (field.defaultValue !== value) Object.assign(field, { value, defaultValue: value });
  }
}

function parameterFields(): HTMLInputElement[] {
  return [...find("#parameters").querySelectorAll("input")];
}
