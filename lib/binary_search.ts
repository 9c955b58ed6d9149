/**
 * Binary search over anything that has indexes, like Go's `sort.Search`.
 *
 * @module
 */

/**
 * Returns the first index below `length` that satisfies `predicate`, or `length` if none does.
 *
 * @param predicate Once it is true for an index, it must be true for all higher ones.
 */
export function binarySearch(length: number, predicate: (index: number) => boolean): number {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (predicate(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
