/**
 * Bitset reconciliation: a replica sends a bitmap of its items, and the peer replies with the
 * missing items. Costs one round trip and one bit per item.
 *
 * @module
 */
import { STRIPES, type UpdateRequest } from "../engine/message.ts";
import type { Bitset } from "./bitset.ts";

/**
 * Selects items that are in `local` but not in `remote`, in index order, up to `bytesMax` in total.
 * Always selects at least one missing item; the rest follow in later exchanges. Runs in O(size / 32
 * + selected).
 *
 * @param bytesOf Returns the encoded size of the item at an index.
 * @returns The selected indexes, empty if nothing is missing.
 */
export function pickMissing(
  local: Bitset,
  remote: Bitset,
  bytesMax: number,
  bytesOf: (index: number) => number,
): number[] {
  const picked: number[] = [];
  let bytes = 0;
  for (
    let index = local.nextBeyond(remote, 0);
    index >= 0;
    index = local.nextBeyond(remote, index + 1)
  ) {
    bytes += bytesOf(index);
    if (picked.length > 0 && bytes > bytesMax) break;
    picked.push(index);
  }
  return picked;
}

/** Like {@linkcode pickMissing}, but follows the stripes, start and size limit of a request. */
export function pickRequested(
  local: Bitset,
  remote: Bitset,
  request: UpdateRequest,
  bytesOf: (index: number) => number,
): number[] {
  const indexes: number[] = [];
  let bytesLeft = request.bytesMax;
  for (let offset = 0; offset < local.size; offset++) {
    const index = (request.start + offset) % local.size;
    const isRequested = ((request.stripes >>> (index % STRIPES)) & 1) === 1;
    if (!isRequested || remote.has(index) || !local.has(index)) continue;
    bytesLeft -= bytesOf(index);
    if (indexes.length > 0 && bytesLeft < 0) break;
    indexes.push(index);
  }
  return indexes.sort((a, b) => a - b);
}
