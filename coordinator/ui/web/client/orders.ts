/**
 * The buttons and sliders that change a run. The playground has the same.
 *
 * @module
 */
import { type Browser, find } from "./dom.ts";
import type { Player } from "./player.ts";
import type { Run } from "./run.ts";

/** In percent and milliseconds, as people set them. */
const SLIDERS = [
  ["loss", " %", 100],
  ["duplicate", " %", 100],
  ["delayMs", " ms", 1],
] as const;

/** What goes wrong everywhere; rates are from 0 to 1. */
export type Network = Readonly<Record<(typeof SLIDERS)[number][0], number>>;

/** An answer takes milliseconds; a browser keeps an order back while its connections are in use. */
const ANSWER_MS_MAX = 5000;

/** Robots look at their faults four times a second, and report five times. */
const SEEN_MS_MAX = 3000;

interface Press {
  readonly order: object;
  /** Whether the page shows what it has done. */
  readonly isSeen: () => boolean;
}

/** Says what a click would do now. */
export function nameButtons(
  browser: Browser,
  now: { readonly isCut: boolean; readonly isDown: boolean; readonly robot: string | undefined },
): void {
  find(browser, "#cut").textContent = now.isCut ? "Heal the cut" : "Cut in two";
  find(browser, "#kill").textContent =
    `${now.isDown ? "Revive" : "Kill"} ${now.robot ?? "a robot"}`;
}

export function showSlider(browser: Browser, id: string, value: number, unit: string): void {
  find(browser, `#${id}`).value = String(value);
  find(browser, `#${id}-shown`).textContent = `${value}${unit}`;
}

export function showNetwork(browser: Browser, network: Network): void {
  for (const [name, unit, scale] of SLIDERS) {
    showSlider(browser, name, Math.round(network[name] * scale), unit);
  }
}

/**
 * Sends what people do to the server at `address`.
 *
 * @param present The run as it is.
 */
export function listenToOrders(
  browser: Browser,
  player: Player,
  present: () => Run | undefined,
  address: string,
): void {
  /** Whether it is done. */
  const send = async (order: object): Promise<boolean> => {
    const headers = { "Content-Type": "application/json" };
    const body = JSON.stringify(order);
    // What has not left by then must not be done later.
    const signal = AbortSignal.timeout(ANSWER_MS_MAX);
    const refusal = await fetch(address, { method: "POST", headers, body, signal })
      .then((answer) => answer.text())
      .catch(() => "The server does not answer.");
    find(browser, "#refusal").textContent = refusal;
    return refusal === "";
  };
  const isDownNow = (robot: number): boolean => {
    const run = present();
    return run?.robots.at(robot, run.endS).condition === "down";
  };
  const stateNow = (): Parameters<typeof nameButtons>[1] => {
    const run = present();
    const { selected } = player;
    const endS = run?.endS ?? 0;
    const isCut = run?.facts.faults.some(({ fromS, toS }) => fromS <= endS && endS < toS) ?? false;
    const isDown = selected !== undefined && isDownNow(selected);
    return {
      isCut,
      isDown,
      robot: selected === undefined ? undefined : run?.facts.nodes[selected],
    };
  };
  player.playhead.onChange(() => nameButtons(browser, stateNow()));
  /** A second click means the same as the first until one sees what that has done. */
  const onClick = (selector: string, press: () => Press): void => {
    const button = find(browser, selector);
    let pressed: Press | undefined;
    /** Lets the button act again, if nobody has pressed it since. */
    const release = (done: Press): void => {
      if (pressed !== done) return;
      pressed = undefined;
      button.setAttribute("aria-busy", "false");
    };
    const act = async (now: Press): Promise<void> => {
      pressed = now;
      button.setAttribute("aria-busy", "true");
      if (await send(now.order)) setTimeout(release, SEEN_MS_MAX, now);
      else release(now);
    };
    player.playhead.onChange(() => {
      if (pressed?.isSeen()) release(pressed);
    });
    button.addEventListener("click", () => {
      if (pressed === undefined) void act(press());
    });
  };
  onClick("#cut", () => {
    const { isCut } = stateNow();
    return { order: { kind: isCut ? "heal" : "cut" }, isSeen: () => stateNow().isCut !== isCut };
  });
  onClick("#kill", () => {
    const place = (player.selected ??= 0);
    const { isDown, robot } = stateNow();
    const order = { kind: isDown ? "revive" : "kill", robot };
    return { order, isSeen: () => isDownNow(place) !== isDown };
  });
  for (const [id, unit] of SLIDERS) {
    const slider = find(browser, `#${id}`);
    slider.addEventListener("input", () => showSlider(browser, id, Number(slider.value), unit));
    slider.addEventListener("change", () => {
      const set = SLIDERS.map(([name, , scale]) => {
        return [name, Number(find(browser, `#${name}`).value) / scale];
      });
      void send({ kind: "network", ...Object.fromEntries(set) });
    });
  }
}
