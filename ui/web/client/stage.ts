/**
 * Canvas that shows a time range of a run, with pointer and keyboard controls for panning and
 * zooming.
 *
 * @module
 */
import { type Surface, createSurface } from "./surface.ts";
import { formatSeconds, ticks, type View } from "./view.ts";

/** Left margin for lane labels, in pixels. */
export const LEFT_MARGIN = 76;
/** Top margin for time labels, in pixels. */
export const TOP_MARGIN = 20;

/** Pointer movement below this distance counts as a click rather than a drag. */
const CLICK_PIXELS = 4;
/**
 * Zoom sensitivity of the mouse wheel. Scrolling three notches roughly halves the visible time
 * range.
 */
const WHEEL_ZOOM = 0.0022;
const KEY_PAN = 0.2;
const KEY_ZOOM = 0.6;

export interface Sheet extends Surface {
  readonly view: View;
}

export interface Scene {
  /** Returns the height in CSS pixels. Browsers limit canvases to 32,767 pixels. */
  readonly height: () => number;
  readonly draw: (sheet: Sheet) => void;
  readonly click: (x: number, y: number, sheet: Sheet) => void;
  readonly hover?: (x: number, y: number, sheet: Sheet) => void;
  /** Selects the next (1) or previous (-1) item. */
  readonly step: (direction: 1 | -1) => void;
}

/** Draws a scene on a canvas. Returns a function that redraws it, at most once a frame. */
export function createStage(canvas: HTMLCanvasElement, view: View, scene: Scene): () => void {
  const { redraw, current } = createSurface(canvas, scene.height, (blank) =>
    scene.draw({ ...blank, view }),
  );
  view.onChange(redraw);
  listen(canvas, view, scene, () => {
    const blank = current();
    return blank && { ...blank, view };
  });
  return redraw;
}

export function xOf(atS: number, { width, view }: Sheet): number {
  return LEFT_MARGIN + ((atS - view.fromS) / view.widthS) * (width - LEFT_MARGIN);
}

/** Draws the background: fault shading, grid lines and time labels. */
export function drawTimes(
  sheet: Sheet,
  faults: readonly { kind: string; fromS: number; toS: number; what: string }[],
): void {
  const { context, width, height, view, color } = sheet;
  context.font = "11px system-ui, sans-serif";
  context.textBaseline = "middle";
  // Use transparency so that overlapping faults stay visible.
  context.globalAlpha = 0.6;
  for (const { kind, fromS, toS } of faults) {
    if (toS < view.fromS || fromS > view.toS) continue;
    const from = Math.max(LEFT_MARGIN, xOf(fromS, sheet));
    context.fillStyle = color(`fault-${kind}`);
    context.fillRect(
      from,
      TOP_MARGIN,
      Math.max(1, Math.min(width, xOf(toS, sheet)) - from),
      height - TOP_MARGIN,
    );
  }
  context.globalAlpha = 1;
  context.fillStyle = color("soft");
  context.strokeStyle = color("grid");
  context.lineWidth = 1;
  context.beginPath();
  for (const atS of ticks(view.fromS, view.toS, width / 90)) {
    const x = Math.round(xOf(atS, sheet)) + 0.5;
    context.moveTo(x, TOP_MARGIN);
    context.lineTo(x, height);
    const isLast = x > width - 50;
    context.textAlign = isLast ? "right" : "start";
    context.fillText(
      `${formatSeconds(atS, view.widthS)} s`,
      isLast ? x - 3 : x + 3,
      TOP_MARGIN / 2,
    );
  }
  context.textAlign = "start";
  context.stroke();
}

function listen(
  canvas: HTMLCanvasElement,
  view: View,
  scene: Scene,
  sheet: () => Sheet | undefined,
): void {
  const fractionAt = (x: number): number =>
    Math.max(0, Math.min(1, (x - LEFT_MARGIN) / Math.max(1, canvas.clientWidth - LEFT_MARGIN)));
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
    view.pan((down.last - offsetX) / Math.max(1, canvas.clientWidth - LEFT_MARGIN));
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
  // Without a modifier, the wheel scrolls the page. Touchpad pinch gestures arrive as Ctrl+wheel.
  const onWheel = (event: WheelEvent): void => {
    if (!event.ctrlKey && !event.metaKey) return;
    event.preventDefault();
    view.zoom(Math.exp(event.deltaY * WHEEL_ZOOM), fractionAt(event.offsetX));
  };
  canvas.addEventListener("wheel", onWheel, { passive: false });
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
