/**
 * Canvas wrapper that handles high-DPI scaling, reads theme colors from CSS and redraws at most
 * once per frame.
 *
 * @module
 */

export interface Surface {
  readonly context: CanvasRenderingContext2D;
  readonly width: number;
  readonly height: number;
  /** Returns the color of a CSS custom property, such as `ok` for `--ok`. */
  readonly color: (name: string) => string;
}

export interface Drawing {
  /** Schedules a redraw for the next frame. */
  readonly redraw: () => void;
  /** Returns the current drawing surface, or `undefined` if no 2D context is available. */
  readonly current: () => Surface | undefined;
}

/**
 * Attaches `draw` to a canvas and schedules the first frame.
 *
 * @param height Returns the height in CSS pixels. Browsers limit canvases to 32,767 pixels.
 */
export function createSurface(
  canvas: HTMLCanvasElement,
  height: () => number,
  draw: (surface: Surface) => void,
): Drawing {
  let isScheduled = false;
  let colors = new Map<string, string>();
  const color = (name: string): string => {
    let found = colors.get(name);
    if (found === undefined) {
      const style = getComputedStyle(document.documentElement);
      colors.set(name, (found = style.getPropertyValue(`--${name}`).trim()));
    }
    return found;
  };
  const current = (): Surface | undefined => {
    const context = canvas.getContext("2d");
    if (context === null) return undefined;
    return { context, width: canvas.clientWidth, height: height(), color };
  };
  const render = (): void => {
    isScheduled = false;
    const blank = current();
    if (blank === undefined) return;
    const ratio = window.devicePixelRatio;
    // Resize only when necessary, because resizing is slower than clearing.
    const width = Math.round(blank.width * ratio);
    const pixels = Math.round(blank.height * ratio);
    if (canvas.width !== width) canvas.width = width;
    if (canvas.height !== pixels) canvas.height = pixels;
    canvas.style.height = `${blank.height}px`;
    blank.context.setTransform(ratio, 0, 0, ratio, 0, 0);
    blank.context.clearRect(0, 0, blank.width, blank.height);
    draw(blank);
  };
  const redraw = (): void => {
    if (isScheduled) return;
    isScheduled = true;
    requestAnimationFrame(render);
  };
  window.addEventListener("resize", redraw);
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => {
    colors = new Map();
    redraw();
  });
  redraw();
  return { redraw, current };
}
