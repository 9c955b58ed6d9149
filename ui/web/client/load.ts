/**
 * Loads the run data embedded in the page.
 *
 * @module
 */
import { find } from "./dom.ts";
import type { MessageBlock } from "./messages.ts";
import type { RobotBlock } from "./robots.ts";
import { RunData, type RunMetadata } from "./run.ts";

/**
 * Decodes an element that contains base64-encoded, gzipped JSON, and removes the element to free
 * memory.
 */
export async function unpack(block: Element): Promise<unknown> {
  const packed = atob(block.textContent);
  block.remove();
  const bytes = new Uint8Array(packed.length);
  for (let i = 0; i < packed.length; i++) bytes[i] = packed.charCodeAt(i);
  const plain = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
  return new Response(plain).json();
}

/** Loads the embedded run without its messages. */
export async function loadRun(): Promise<RunData> {
  const run = new RunData((await unpack(find("#metadata"))) as RunMetadata);
  for (const block of unpackAll(".robots-block")) run.robots.add((await block) as RobotBlock);
  return run;
}

/**
 * Loads the embedded messages into `run`. This is a separate step because it is slow for large
 * runs.
 */
export async function readMessages(run: RunData): Promise<void> {
  for (const block of unpackAll(".messages-block")) {
    run.addMessages((await block) as MessageBlock);
  }
  run.messages.end(run.metadata.endS, run.metadata.isReported);
}

/**
 * Starts decoding the data in all elements that match `selector`. Decompression runs in the
 * background while the script continues.
 */
function unpackAll(selector: string): Promise<unknown>[] {
  return [...document.querySelectorAll(selector)].map(unpack);
}
