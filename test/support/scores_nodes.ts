/**
 * Helper for running `hearsay scores` nodes as child processes.
 *
 * @module
 */
import { eventually } from "./eventually.ts";
import { type HearsayOptions, type Running, startHearsay } from "./hearsay.ts";

/** Starts a node and waits until it is listening. */
export async function startScores(
  args: readonly string[],
  options?: HearsayOptions,
): Promise<Running> {
  const node = startHearsay(["scores", ...args], options);
  await eventually(() => node.stdout().includes("\n") || node.process.exitCode !== null);
  if (node.process.exitCode !== null) throw new Error(node.stderr());
  return node;
}
