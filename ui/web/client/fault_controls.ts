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

export function showNetwork(network: FaultSliderValues): void {
  for (const [name, unit, scale] of SLIDERS) {
    showSlider(name, Math.round(network[name] * scale), unit);
  }
}

/**
 * Binds the fault controls so that each user action sends a command to the server.
 *
 * @param currentRun Returns the latest state of the run.
 */
export function bindFaultControls(
  player: RunPlayer,
  currentRun: () => RunData | undefined,
  address: string,
): void {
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
  const isDownNow = (robot: number): boolean => {
    const run = currentRun();
    return run?.robots.at(robot, run.endS).condition === "down";
  };
  const stateNow = (): Parameters<typeof labelButtons>[0] => {
    const run = currentRun();
    const { selected } = player;
    const endS = run?.endS ?? 0;
    const isPartitioned =
      run?.metadata.faults.some(({ fromS, toS }) => fromS <= endS && endS < toS) ?? false;
    const isDown = selected !== undefined && isDownNow(selected);
    const unselected = run?.metadata.groupSizes === undefined ? undefined : "a group";
    return {
      isPartitioned,
      isDown,
      robot: selected === undefined ? unselected : run?.metadata.nodes[selected],
    };
  };
  player.playhead.onChange(() => labelButtons(stateNow()));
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
    const survivor = currentRun()?.metadata.crashes?.findIndex(({ survivors }) => survivors > 0);
    const slot = (player.selected ??= survivor ?? 0);
    const { isDown, robot } = stateNow();
    const command = { kind: isDown ? "revive" : "kill", robot };
    return { command, isApplied: () => isDownNow(slot) !== isDown };
  });
  for (const button of document.querySelectorAll("#start, #end, #again"))
    onClick(`#${button.id}`, () => ({ command: { kind: button.id }, isApplied: () => false }));
  for (const [id, unit] of SLIDERS) {
    const slider = find(`#${id}`, HTMLInputElement);
    slider.addEventListener("input", () => showSlider(id, Number(slider.value), unit));
    slider.addEventListener("change", () => {
      const set = SLIDERS.map(([name, , scale]) => {
        return [name, Number(find(`#${name}`, HTMLInputElement).value) / scale];
      });
      void send({ kind: "network", ...Object.fromEntries(set) });
    });
  }
}
