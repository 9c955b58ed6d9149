/**
 * Mesh invariant: an acknowledged write survives unless a later or concurrent write replaces it.
 * The highest timestamp wins, so only the last acknowledged write to each key needs checking.
 *
 * The invariant tracks causality itself, because the mesh's clocks may omit garbage-collected
 * history.
 *
 * @module
 */
import { compareStamps, type HlcTimestamp } from "../../../../robots/crdt/hybrid_logical_clock.ts";
import type { KvHistory } from "../../../../robots/crdt/kv_map.ts";
import type { MeshCore } from "../../../../robots/mesh/mesh_core.ts";
import { KIND, prefixOf } from "../../../../robots/mesh/values.ts";
import type { Invariant } from "./system.ts";

/** A write, as recorded by the node that made it. */
export interface Write {
  readonly key: string;
  readonly stamp: HlcTimestamp;
  /** Timestamp of the version that this write replaced. */
  readonly before: HlcTimestamp | undefined;
  readonly deleted: boolean;
  /** Whether the write was acknowledged as durable. */
  acknowledged: boolean;
}

export function noLostWrite(): Invariant<
  { readonly core: MeshCore; readonly writes: Write[] },
  unknown
> {
  const all = new Map<string, Write[]>();
  return {
    name: "no_lost_write",
    afterOperation({ node }) {
      for (const write of node.writes.splice(0))
        all.set(write.key, [...(all.get(write.key) ?? []), write]);
      return undefined;
    },
    atEnd([first]) {
      for (const [key, writes] of all) {
        const current = first!.node.core.state.history(prefixOf(KIND.map, "") + key);
        const lost = findLostWrite(writes, current);
        if (lost !== undefined) return `${lost} of ${key}`;
      }
      return undefined;
    },
  };
}

function findLostWrite(
  writes: readonly Write[],
  current: KvHistory | undefined,
): string | undefined {
  const last = latest(writes.filter(({ acknowledged }) => acknowledged));
  if (last === undefined) return undefined;
  const problem = `an acknowledged ${last.deleted ? "deletion" : "write"} was lost`;
  const deletion = latest(writes.filter(({ deleted }) => deleted));
  const isDeletedLater = deletion !== undefined && isLater(deletion, last);
  if (current === undefined || current.deleted) {
    return last.deleted || isDeletedLater ? undefined : `${problem}: found no value`;
  }
  return causallyFollows(last, current.stamp, writes)
    ? `${problem}: found an older value`
    : undefined;
}

/** Returns whether a write causally follows the write identified by `stamp`. */
function causallyFollows({ before }: Write, stamp: HlcTimestamp, all: readonly Write[]): boolean {
  if (before === undefined) return false;
  if (compareStamps(before, stamp) === 0) return true;
  const previous = all.find((write) => compareStamps(write.stamp, before) === 0);
  return previous !== undefined && causallyFollows(previous, stamp, all);
}

function isLater(a: Pick<Write, "stamp">, b: Pick<Write, "stamp">): boolean {
  return compareStamps(a.stamp, b.stamp) > 0;
}

function latest(writes: readonly Write[]): Write | undefined {
  return writes.reduce<Write | undefined>(
    (last, write) => (last === undefined || isLater(write, last) ? write : last),
    undefined,
  );
}
