/**
 * Buttons and sliders that inject faults. Shared by the live page and the playground.
 *
 * @module
 */
import { find } from "./dom.ts";
import type { RunPlayer } from "./player.ts";
import type { RunData } from "./run.ts";

/** Element ID, display unit and display scale of each slider. */
const SLIDERS = [
  ["loss", "%", 100],
  ["duplicate", "%", 100],
  ["delayMs", " ms", 1],
] as const;

/** Faults applied to all links. Rates range from 0 to 1. */
export type FaultSliderValues = Readonly<Record<(typeof SLIDERS)[number][0], number>>;

/**
 * Request timeout. The server responds in milliseconds, but a browser queues requests while all its
 * connections are busy.
 */
const REQUEST_TIMEOUT_MS = 5000;

/**
 * Maximum time to wait for a command's effect to appear on the page. Robots poll for faults every
 * 250 ms and report their state every 200 ms.
 */
const EFFECT_TIMEOUT_MS = 3000;

interface PendingCommand {
  readonly command: object;
  /** Returns whether the command's effect is visible on the page. */
  readonly isApplied: () => boolean;
}

/** Updates the labels of the partition and kill buttons to match the current state. */
export function labelButtons(now: {
  readonly isPartitioned: boolean;
  readonly isDown: boolean;
  readonly robot: string | undefined;
}): void {
  find("#cut").textContent = now.isPartitioned ? "Heal partition" : "Partition";
  find("#kill").textContent = `${now.isDown ? "Revive" : "Kill"} ${now.robot ?? "a robot"}`;
}

export function showSlider(id: string, value: number, unit: string): void {
  find(`#${id}`, HTMLInputElement).value = String(value);
  find(`#${id}-shown`).textContent = `${value}${unit}`;
}

/**
 * Binds the fault controls so that each user action sends a command to the server.
 *
 * @param currentRun Returns the latest state of the run.
 * @returns A function that shows the server's values on the sliders.
 */
export function bindFaultControls(
  player: RunPlayer,
  currentRun: () => RunData | undefined,
  address: string,
): (network: FaultSliderValues) => void {
  /** Sends a command and resolves to whether the server accepted it. */
  const send = async (command: object): Promise<boolean> => {
    const headers = { "Content-Type": "application/json" };
    const body = JSON.stringify(command);
    // The browser may queue this request. Abort it after a timeout, so that the command cannot take
    // effect long after the user issued it.
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    const errorText = await fetch(address, { method: "POST", headers, body, signal })
      .then((response) => response.text())
      .catch(() => "The server is not responding.");
    find("#command-error").textContent = errorText;
    return errorText === "";
  };
  const conditionNow = (robot: number): string | undefined => {
    const run = currentRun();
    return run?.robots.at(robot, run.endS).condition;
  };
  const isDownNow = (robot: number): boolean => conditionNow(robot) === "down";
  /** Returns the index of the robot that the kill button names. */
  const target = (): number =>
    player.selected ??
    currentRun()?.metadata.crashes?.findIndex(({ survivors }) => survivors > 0) ??
    0;
  const stateNow = (): Parameters<typeof labelButtons>[0] => {
    const run = currentRun();
    const endS = run?.endS ?? 0;
    const isPartitioned =
      run?.metadata.faults.some(({ fromS, toS }) => fromS <= endS && endS < toS) ?? false;
    return { isPartitioned, isDown: isDownNow(target()), robot: run?.metadata.nodes[target()] };
  };
  player.playhead.onChange(() => {
    labelButtons(stateNow());
    // Neither command can change a robot that has crashed for good.
    if (player.playhead.isLive)
      find("#kill", HTMLButtonElement).disabled = conditionNow(target()) === "crashed";
  });
  /** Registers a click handler that ignores further clicks until the command takes effect. */
  const onClick = (selector: string, createCommand: () => PendingCommand): void => {
    const button = find(selector);
    let pending: PendingCommand | undefined;
    /** Re-enables the button unless it has been clicked again in the meantime. */
    const release = (done: PendingCommand): void => {
      if (pending !== done) return;
      pending = undefined;
      button.setAttribute("aria-busy", "false");
    };
    const act = async (now: PendingCommand): Promise<void> => {
      pending = now;
      button.setAttribute("aria-busy", "true");
      if (await send(now.command)) setTimeout(release, EFFECT_TIMEOUT_MS, now);
      else release(now);
    };
    player.playhead.onChange(() => {
      if (pending?.isApplied()) release(pending);
    });
    button.addEventListener("click", () => {
      if (pending === undefined) void act(createCommand());
    });
  };
  onClick("#cut", () => {
    const { isPartitioned } = stateNow();
    return {
      command: { kind: isPartitioned ? "heal" : "cut" },
      isApplied: () => stateNow().isPartitioned !== isPartitioned,
    };
  });
  onClick("#kill", () => {
    const slot = (player.selected = target());
    const { isDown, robot } = stateNow();
    const command = { kind: isDown ? "revive" : "kill", robot };
    return { command, isApplied: () => isDownNow(slot) !== isDown };
  });
  for (const button of document.querySelectorAll("#start, #end, #again"))
    onClick(`#${button.id}`, () => ({ command: { kind: button.id }, isApplied: () => false }));
  const sliders = SLIDERS.map((each) => bindSlider(each, send));
  return (network) => {
    for (const show of sliders) show(network);
  };
}

/**
 * Binds a slider that shows the server's value, except while the user's choice is on its way.
 * Returns a function that takes the server's values.
 */
function bindSlider(
  [name, unit, scale]: (typeof SLIDERS)[number],
  send: (command: object) => Promise<boolean>,
): (network: FaultSliderValues) => void {
  const slider = find(`#${name}`, HTMLInputElement);
  let stored = 0;
  let chosen: number | undefined;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let sending = Promise.resolve();
  let changes = 0;
  const show = (value: number | undefined): void => {
    clearTimeout(timer);
    chosen = value;
    const shown = chosen ?? stored;
    // The options allow more than the slider's range and steps. A fault must never look like 0.
    slider.max = String(Math.max(Number(slider.max), Math.ceil(shown)));
    showSlider(name, shown, unit);
    slider.value = String(Math.ceil(shown));
    slider.ariaValueText = `${shown}${unit}`;
  };
  const releaseAfter = (delayMs: number): void => {
    clearTimeout(timer);
    timer = setTimeout(() => show(undefined), delayMs);
  };
  slider.addEventListener("input", () => show(slider.valueAsNumber));
  // A drag that returns to its start causes no `change` event.
  slider.addEventListener("pointerup", () => releaseAfter(EFFECT_TIMEOUT_MS));
  const submit = async (value: number, change: number): Promise<void> => {
    if (change < changes) return;
    const isAccepted = await send({ kind: name, value: value / scale });
    if (change === changes && chosen === value)
      releaseAfter(isAccepted && stored !== value ? EFFECT_TIMEOUT_MS : 0);
  };
  slider.addEventListener("change", () => {
    const value = slider.valueAsNumber;
    const change = ++changes;
    show(value);
    // Requests in parallel could overtake each other. Of those that wait, only the last matters.
    sending = sending.then(() => submit(value, change));
  });
  return (network) => {
    // Scaling can add a rounding error, as in 7.000000000000001%.
    stored = Number((network[name] * scale).toPrecision(12));
    if (chosen === undefined || chosen === stored) show(undefined);
  };
}
