/**
 * DOM helpers shared by all page scripts.
 *
 * @module
 */
import { splitAtRightToLeft } from "./direction.ts";

/**
 * Returns the first element that matches `selector`.
 *
 * @param type Expected element class. Defaults to `HTMLElement`.
 * @throws Error if the element is missing or has another type.
 */
export function find(selector: string): HTMLElement;
export function find<T extends HTMLElement>(selector: string, type: new () => T): T;
export function find(selector: string, type: new () => HTMLElement = HTMLElement): HTMLElement {
  const found = document.querySelector(selector);
  if (found instanceof type) return found;
  throw new Error(`no ${type.name} matches the selector ${selector}`);
}

/** Creates an element. `text` is never parsed as HTML. */
export function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  text = "",
  className = "",
): HTMLElementTagNameMap[Tag] {
  const created = document.createElement(tag);
  created.textContent = text;
  if (className !== "") created.className = className;
  return created;
}

/** Returns the nodes for a text that contains JSON, in which each string keeps its own direction. */
export function jsonNodes(text: string): (string | HTMLElement)[] {
  return splitAtRightToLeft(text).map((part, i) => (i % 2 === 0 ? part : element("bdi", part)));
}
