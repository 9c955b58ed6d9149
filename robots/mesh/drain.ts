/**
 * Lets a node without persistent storage replicate its state to a peer before it shuts down, so
 * that the state is not lost.
 *
 * @module
 */
import { exceedsVersions } from "../crdt/version_vector.ts";
import { sleep } from "../platform/deadline.ts";
import type { MeshCore } from "./mesh_core.ts";

/** Interval between anti-entropy rounds while draining. */
const SYNC_INTERVAL_MS = 100;

/**
 * Waits until a peer has received the entire current state of `core`, including writes from other
 * nodes. Resolves immediately if there are no peers.
 *
 * @param timeoutMs Maximum time to wait. A limit is needed because peers that appear alive may have
 *   crashed.
 */
export async function drain(core: MeshCore, timeoutMs: number): Promise<void> {
  const target = core.state.versions.seen();
  const endMs = performance.now() + timeoutMs;
  const isDone = (): boolean => {
    const others = [...core.state.seenBy].filter(([name]) => name !== core.state.node);
    return others.some(([name, seen]) => core.isAlive(name) && !exceedsVersions(target, seen));
  };
  while (!core.isStopped && core.membership.size > 1 && !isDone() && performance.now() < endMs) {
    // Flushing triggers an anti-entropy round, in which the peer reports which writes it has.
    core.flush(() => {});
    await sleep(SYNC_INTERVAL_MS);
  }
}
