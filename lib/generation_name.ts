/**
 * Names for the generations (process starts) of a node: the node ID, a dot and the generation number
 * in base 36, such as `a.0000000001k`.
 *
 * @module
 */

const RADIX = 36;
/** Number of base-36 digits needed to write the largest safe integer. */
const DIGITS = 11;

/**
 * Returns a node's name for one generation (process start). Later generations sort higher.
 * `id` may contain dots.
 */
export function generationName({
  id,
  generation,
}: {
  readonly id: string;
  readonly generation: number;
}): string {
  return `${id}.${generation.toString(RADIX).padStart(DIGITS, "0")}`;
}

/** Extracts the node ID from a name of the form `<node ID>.<generation>`. */
export function nodeOf(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf(".")));
}
