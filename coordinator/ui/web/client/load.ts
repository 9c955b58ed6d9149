/**
 * Reads the data in the page.
 *
 * @module
 */
import { type Browser, find, type PageElement } from "./dom.ts";
import type { MessageBlock } from "./messages.ts";
import type { RobotBlock } from "./robots.ts";
import { Run, type RunFacts } from "./run.ts";

/** The JSON in an element that holds gzip in base64. The element gives its text back. */
export async function unpack(block: PageElement): Promise<unknown> {
  const packed = atob(block.textContent ?? "");
  block.remove();
  const bytes = new Uint8Array(packed.length);
  for (let i = 0; i < packed.length; i++) bytes[i] = packed.charCodeAt(i);
  const plain = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
  return new Response(plain).json();
}

/** The run that was recorded in the page, without its messages. */
export async function recordedRun(browser: Browser): Promise<Run> {
  const run = new Run((await unpack(find(browser, "#facts"))) as RunFacts);
  for (const block of unpackAll(browser, ".robots-block"))
    run.robots.add((await block) as RobotBlock);
  return run;
}

/** A million messages take a while. */
export async function readMessages(browser: Browser, run: Run): Promise<void> {
  for (const block of unpackAll(browser, ".messages-block")) {
    run.addMessages((await block) as MessageBlock);
  }
  run.messages.end(run.facts.endS);
}

/** All at once, because a browser unpacks beside the script. */
function unpackAll(browser: Browser, selector: string): Promise<unknown>[] {
  return [...browser.document.querySelectorAll(selector)].map(unpack);
}
