/**
 * The part of the DOM that the pages use. The project has the types of Node, which do not include
 * it; tests replace it.
 *
 * @module
 */

export interface Canvas2d {
  fillStyle: string;
  strokeStyle: string;
  lineWidth: number;
  font: string;
  globalAlpha: number;
  textBaseline: string;
  textAlign: string;
  setLineDash(lengths: number[]): void;
  translate(x: number, y: number): void;
  setTransform(a: number, b: number, c: number, d: number, e: number, f: number): void;
  clearRect(x: number, y: number, width: number, height: number): void;
  fillRect(x: number, y: number, width: number, height: number): void;
  strokeRect(x: number, y: number, width: number, height: number): void;
  fillText(text: string, x: number, y: number, widthMax?: number): void;
  beginPath(): void;
  moveTo(x: number, y: number): void;
  lineTo(x: number, y: number): void;
  arc(x: number, y: number, radius: number, from: number, to: number): void;
  closePath(): void;
  stroke(): void;
  fill(): void;
}

export interface PageEvent {
  readonly offsetX: number;
  readonly offsetY: number;
  readonly deltaY: number;
  readonly buttons: number;
  readonly pointerId: number;
  readonly key: string;
  readonly shiftKey: boolean;
  readonly ctrlKey: boolean;
  readonly metaKey: boolean;
  readonly altKey: boolean;
  readonly defaultPrevented: boolean;
  readonly target: { readonly tagName: string };
  preventDefault(): void;
}

export interface PageElement {
  textContent: string | null;
  className: string;
  value: string;
  hidden: boolean;
  disabled: boolean;
  width: number;
  height: number;
  readonly clientWidth: number;
  readonly dataset: Record<string, string | undefined>;
  readonly style: { height: string; left: string };
  append(...children: (PageElement | string)[]): void;
  replaceChildren(...children: (PageElement | string)[]): void;
  remove(): void;
  setAttribute(name: string, value: string): void;
  addEventListener(
    type: string,
    listener: (event: PageEvent) => void,
    options?: { passive: boolean },
  ): void;
  setPointerCapture(pointerId: number): void;
  focus(): void;
  click(): void;
  scrollIntoView(): void;
  getContext(kind: "2d"): Canvas2d | null;
}

export interface Browser {
  readonly document: {
    readonly documentElement: PageElement;
    querySelector(selector: string): PageElement | null;
    querySelectorAll(selector: string): Iterable<PageElement>;
    createElement(name: string): PageElement;
  };
  readonly devicePixelRatio: number;
  readonly innerHeight: number;
  requestAnimationFrame(draw: (nowMs: number) => void): unknown;
  addEventListener(type: "resize" | "hashchange", listener: () => void): void;
  matchMedia(query: string): { addEventListener(type: "change", listener: () => void): void };
  getComputedStyle(element: PageElement): { getPropertyValue(name: string): string };
}

/** The one element that a selector names: our own markup has it. */
export function find(browser: Browser, selector: string): PageElement {
  const found = browser.document.querySelector(selector);
  if (found === null) throw new Error(`the page has no ${selector}`);
  return found;
}

/** A new element with text; never markup. */
export function element(browser: Browser, name: string, text = "", className = ""): PageElement {
  const made = browser.document.createElement(name);
  made.textContent = text;
  if (className !== "") made.className = className;
  return made;
}
