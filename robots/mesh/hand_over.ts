/**
 * What a node without a disk does before it leaves: nobody could ask it for anything later.
 *
 * @module
 */
import { exceedsVersions } from "../crdt/version_vector.ts";
import { sleep } from "../platform/deadline.ts";
import type { MeshCore } from "./mesh_core.ts";

/** Between two comparisons with another member. */
const AGAIN_MS = 100;

/**
 * Resolves when another member has all that `core` holds now, whoever wrote it; at once when nobody is there.
 *
 * @param maxMs Others may have gone without a word.
 */
export async function handOver(core: MeshCore, maxMs: number): Promise<void> {
  const all = core.state.versions.seen();
  const endMs = performance.now() + maxMs;
  const isDone = (): boolean => {
    const others = [...core.state.seenBy].filter(([name]) => name !== core.state.node);
    return others.some(([name, seen]) => core.generations(name) && !exceedsVersions(all, seen));
  };
  while (!core.isOver && core.membership.size > 1 && !isDone() && performance.now() < endMs) {
    // It compares what both have.
    core.flush(() => {});
    await sleep(AGAIN_MS);
  }
}
