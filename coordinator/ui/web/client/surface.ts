/**
 * A canvas that is as sharp as its screen, has the colours of the style sheet, and is drawn at most once a
 * frame.
 *
 * @module
 */
import type { Browser, Canvas2d, PageElement } from "./dom.ts";

export interface Surface {
  readonly context: Canvas2d;
  readonly width: number;
  readonly height: number;
  /** A colour of the style sheet, such as `ok`. */
  readonly color: (name: string) => string;
}

export interface Drawing {
  /** Draws it soon. */
  readonly redraw: () => void;
  /** The canvas as it is; `undefined` where none can be drawn. */
  readonly look: () => Surface | undefined;
}

/** @param height In CSS pixels. Browsers refuse canvases of more than 32,767. */
export function surface(
  browser: Browser,
  canvas: PageElement,
  height: () => number,
  draw: (surface: Surface) => void,
): Drawing {
  let asked = false;
  let colors = new Map<string, string>();
  const color = (name: string): string => {
    let found = colors.get(name);
    if (found === undefined) {
      const style = browser.getComputedStyle(browser.document.documentElement);
      colors.set(name, (found = style.getPropertyValue(`--${name}`).trim()));
    }
    return found;
  };
  const look = (): Surface | undefined => {
    const context = canvas.getContext("2d");
    if (context === null) return undefined;
    return { context, width: canvas.clientWidth, height: height(), color };
  };
  const perform = (): void => {
    asked = false;
    const blank = look();
    if (blank === undefined) return;
    const ratio = browser.devicePixelRatio;
    // A new size also empties the canvas, and costs more than that.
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
    if (asked) return;
    asked = true;
    browser.requestAnimationFrame(perform);
  };
  browser.addEventListener("resize", redraw);
  browser.matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => {
    colors = new Map();
    redraw();
  });
  redraw();
  return { redraw, look };
}
