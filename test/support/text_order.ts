/**
 * Finds the order in which a browser draws words.
 *
 * @module
 */
import type { Page } from "playwright-core";

/** Sorts words of one line by where the first element that matches `selector` draws them. */
export function leftToRight(
  page: Page,
  selector: string,
  words: readonly string[],
): Promise<string[]> {
  return page.evaluate<string[]>(`{
    const xOf = (word) => {
      const root = document.querySelector(${JSON.stringify(selector)});
      const nodes = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
      while (nodes.nextNode() && !nodes.currentNode.data.includes(word));
      const at = nodes.currentNode.data.indexOf(word);
      const range = new Range();
      range.setStart(nodes.currentNode, at);
      range.setEnd(nodes.currentNode, at + word.length);
      return range.getBoundingClientRect().x;
    };
    ${JSON.stringify(words)}.sort((a, b) => xOf(a) - xOf(b));
  }`);
}
