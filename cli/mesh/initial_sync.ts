/**
 * Waits for a mesh's data on behalf of a script.
 *
 * @module
 */
import type { JoinState, Mesh } from "../../mesh/mod.ts";

type Waiting = Extract<JoinState, { state: "waiting" }>;

/** How often to check the join state, whose changes emit no event. */
const POLL_MS = 20;

/**
 * Waits until the node has the mesh's data or is closed. Unlike `joined()`, it does not wait for
 * every member to list the node, which takes two seconds if one of them has just crashed.
 *
 * @returns The join state for which `shouldGiveUp` returned true, if there was one.
 */
export async function waitForData(
  mesh: Mesh,
  shouldGiveUp: (join: Waiting) => boolean,
): Promise<Waiting | undefined> {
  for (;;) {
    const signal = AbortSignal.timeout(POLL_MS);
    await mesh.joined({ signal }).catch(() => {});
    if (!signal.aborted) return undefined;
    const { join } = mesh.status();
    if (join.state === "joined" || join.reason === "announcing") return undefined;
    if (shouldGiveUp(join)) return join;
  }
}
