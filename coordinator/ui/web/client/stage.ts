/**
 * A canvas that shows a part of the run, and how hands and keys move the view.
 *
 * @module
 */
import type { Browser, PageElement, PageEvent } from "./dom.ts";
import { type Surface, surface } from "./surface.ts";
import { moment, ticks, type View } from "./view.ts";

/** Room for the names of lanes. */
export const LEFT = 76;
/** Room for the times. */
export const TOP = 20;

/** A pointer that moved less than this has clicked. */
const CLICK_PIXELS = 4;
/** Of a step of the wheel: three of them about halve the view. */
const WHEEL_ZOOM = 0.0022;
const KEY_PAN = 0.2;
const KEY_ZOOM = 0.6;

export interface Sheet extends Surface {
  readonly view: View;
}

export interface Scene {
  /** In CSS pixels. Browsers refuse canvases of more than 32,767. */
  readonly height: () => number;
  readonly draw: (sheet: Sheet) => void;
  readonly click: (x: number, y: number, sheet: Sheet) => void;
  readonly hover?: (x: number, y: number, sheet: Sheet) => void;
  /** The next one (1) or the one before (-1) of whatever is shown. */
  readonly step: (by: 1 | -1) => void;
}

/** Draws a scene on a canvas. Returns a function that redraws it, at most once a frame. */
export function stage(browser: Browser, canvas: PageElement, view: View, scene: Scene): () => void {
  const { redraw, look } = surface(browser, canvas, scene.height, (blank) =>
    scene.draw({ ...blank, view }),
  );
  view.onChange(redraw);
  listen(canvas, view, scene, () => {
    const blank = look();
    return blank && { ...blank, view };
  });
  return redraw;
}

export function xOf(atS: number, { width, view }: Sheet): number {
  return LEFT + ((atS - view.fromS) / view.widthS) * (width - LEFT);
}

/** The faults' shades and the times above; what is drawn later lies over them. */
export function drawTimes(
  sheet: Sheet,
  faults: readonly { kind: string; fromS: number; toS: number; what: string }[],
): void {
  const { context, width, height, view, color } = sheet;
  context.font = "11px system-ui, sans-serif";
  context.textBaseline = "middle";
  // Faults at the same time shine through each other.
  context.globalAlpha = 0.6;
  for (const { kind, fromS, toS } of faults) {
    if (toS < view.fromS || fromS > view.toS) continue;
    const from = Math.max(LEFT, xOf(fromS, sheet));
    context.fillStyle = color(`fault-${kind}`);
    context.fillRect(from, TOP, Math.max(1, Math.min(width, xOf(toS, sheet)) - from), height - TOP);
  }
  context.globalAlpha = 1;
  context.fillStyle = color("soft");
  context.strokeStyle = color("grid");
  context.lineWidth = 1;
  context.beginPath();
  for (const atS of ticks(view.fromS, view.toS, width / 90)) {
    const x = Math.round(xOf(atS, sheet)) + 0.5;
    context.moveTo(x, TOP);
    context.lineTo(x, height);
    const isLast = x > width - 50;
    context.textAlign = isLast ? "right" : "start";
    context.fillText(`${moment(atS, view.widthS)} s`, isLast ? x - 3 : x + 3, TOP / 2);
  }
  context.textAlign = "start";
  context.stroke();
}

function listen(
  canvas: PageElement,
  view: View,
  scene: Scene,
  sheet: () => Sheet | undefined,
): void {
  const shareOf = (x: number): number =>
    Math.max(0, Math.min(1, (x - LEFT) / Math.max(1, canvas.clientWidth - LEFT)));
  let down: { x: number; y: number; last: number } | undefined;
  canvas.addEventListener("pointerdown", ({ offsetX, offsetY, pointerId }) => {
    down = { x: offsetX, y: offsetY, last: offsetX };
    canvas.setPointerCapture(pointerId);
  });
  canvas.addEventListener("pointermove", ({ offsetX, offsetY, buttons }) => {
    const now = sheet();
    if (down === undefined || buttons === 0) {
      if (now !== undefined) scene.hover?.(offsetX, offsetY, now);
      return;
    }
    view.pan((down.last - offsetX) / Math.max(1, canvas.clientWidth - LEFT));
    down.last = offsetX;
  });
  canvas.addEventListener("pointerup", ({ offsetX, offsetY }) => {
    const from = down;
    down = undefined;
    const now = sheet();
    if (from === undefined || now === undefined) return;
    if (Math.hypot(offsetX - from.x, offsetY - from.y) < CLICK_PIXELS) {
      scene.click(offsetX, offsetY, now);
    }
  });
  canvas.addEventListener("pointercancel", () => (down = undefined));
  // The wheel alone scrolls the page. Two fingers that spread or close on a touchpad come as a wheel with Ctrl.
  const turned = (event: PageEvent): void => {
    if (!event.ctrlKey && !event.metaKey) return;
    event.preventDefault();
    view.zoom(Math.exp(event.deltaY * WHEEL_ZOOM), shareOf(event.offsetX));
  };
  canvas.addEventListener("wheel", turned, { passive: false });
  canvas.addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const action = KEYS[event.key];
    if (action === undefined) return;
    event.preventDefault();
    action(view, scene);
  });
}

const KEYS: Readonly<Record<string, (view: View, scene: Scene) => void>> = {
  ArrowLeft: (view) => view.pan(-KEY_PAN),
  ArrowRight: (view) => view.pan(KEY_PAN),
  "+": (view) => view.zoom(KEY_ZOOM),
  "=": (view) => view.zoom(KEY_ZOOM),
  "-": (view) => view.zoom(1 / KEY_ZOOM),
  Home: (view) => view.show(0, view.endS),
  "0": (view) => view.show(0, view.endS),
  n: (_, scene) => scene.step(1),
  p: (_, scene) => scene.step(-1),
};
