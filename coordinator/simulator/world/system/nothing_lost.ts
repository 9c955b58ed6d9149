/**
 * The invariant of a mesh that an acknowledged write stands, or a later or concurrent one does. The later stamp
 * wins, so of all writes to a key only the last acknowledged one need be looked for.
 *
 * Which write knew of which is kept here: in the mesh clocks may leave out what everybody has forgotten.
 *
 * @module
 */
import { compareStamps, type Stamp } from "../../../../robots/crdt/hybrid_logical_clock.ts";
import type { KvHistory } from "../../../../robots/crdt/kv_map.ts";
import type { MeshCore } from "../../../../robots/mesh/mesh_core.ts";
import { KIND, prefixOf } from "../../../../robots/mesh/values.ts";
import type { Invariant } from "./system.ts";

/** A write as its writer made it. */
export interface Write {
  readonly key: string;
  readonly stamp: Stamp;
  /** The stamp of what stood there before. */
  readonly before: Stamp | undefined;
  readonly deleted: boolean;
  /** Whether it is promised to outlive its writer. */
  acknowledged: boolean;
}

export function nothingLost(): Invariant<
  { readonly core: MeshCore; readonly writes: Write[] },
  unknown
> {
  const all = new Map<string, Write[]>();
  return {
    name: "no_lost_write",
    operated({ node }) {
      for (const write of node.writes.splice(0))
        all.set(write.key, [...(all.get(write.key) ?? []), write]);
      return undefined;
    },
    ended([first]) {
      for (const [key, writes] of all) {
        const standing = first!.node.core.state.history(prefixOf(KIND.map, "") + key);
        const lost = lostOf(writes, standing);
        if (lost !== undefined) return `${lost} of ${key}`;
      }
      return undefined;
    },
  };
}

function lostOf(writes: readonly Write[], standing: KvHistory | undefined): string | undefined {
  const last = latest(writes.filter(({ acknowledged }) => acknowledged));
  if (last === undefined) return undefined;
  const what = `an acknowledged ${last.deleted ? "deletion" : "write"} must stand, or a later one`;
  const deletion = latest(writes.filter(({ deleted }) => deleted));
  const isDeletedLater = deletion !== undefined && isLater(deletion, last);
  if (standing === undefined || standing.deleted) {
    return last.deleted || isDeletedLater ? undefined : `${what}: there is nothing`;
  }
  return knew(last, standing.stamp, writes) ? `${what}: an earlier write stands` : undefined;
}

/** Whether the writer of `write` knew of that with this stamp. */
function knew({ before }: Write, stamp: Stamp, all: readonly Write[]): boolean {
  if (before === undefined) return false;
  if (compareStamps(before, stamp) === 0) return true;
  const previous = all.find((write) => compareStamps(write.stamp, before) === 0);
  return previous !== undefined && knew(previous, stamp, all);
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
