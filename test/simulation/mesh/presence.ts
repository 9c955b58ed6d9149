/**
 * The reference model of ephemeral values. They share the hot keys with durable values.
 *
 * @module
 */
import type { Fail } from "./guarantees.ts";

/** A node's view of one key. */
export interface PresenceView {
  readonly key: string;
  /** The visible ephemeral values and the IDs of the nodes that set them. */
  readonly siblings: readonly { readonly value: unknown; readonly origin: string }[];
  /** IDs of the peers that the node considers alive. */
  readonly livePeers: readonly string[];
}

/** A running node and its current ephemeral values. */
export interface Owner {
  readonly id: string;
  readonly ephemeral: ReadonlyMap<string, string>;
}

/**
 * Checks that every visible value has a live owner, and that the values of `owners` are up to date.
 *
 * @param owners The reader itself, and all other nodes once the mesh has converged.
 */
export function checkPresence(
  { key, siblings, livePeers }: PresenceView,
  owners: readonly Owner[],
  fail: Fail,
): void {
  const byOrigin = Map.groupBy(siblings, ({ origin }) => origin);
  for (const [id, { length }] of byOrigin) {
    if (length > 1) fail("ephemeral_keys", `has ${length} values of ${id} at hot/${key}`);
    if (!livePeers.includes(id) && !owners.some((owner) => owner.id === id))
      fail("ephemeral_keys", `has a value of ${id} at hot/${key}, although ${id} is not alive`);
  }
  for (const { id, ephemeral } of owners) {
    const actual = byOrigin.get(id)?.[0]?.value;
    const expected = ephemeral.get(key);
    if (actual !== expected)
      fail(
        "ephemeral_keys",
        `reads ${String(actual)} from ${id} at hot/${key}, expected ${expected}`,
      );
  }
}
