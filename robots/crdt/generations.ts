/**
 * Builds the names (origins) under which a node's writes appear in version vectors. Each start of a
 * node is a new generation. A node that restarts without its state writes under a new name to avoid
 * reusing version numbers. To keep version vectors from growing with each restart, a single entry
 * replaces all of the node's past generations.
 *
 * ```text
 * origin   id "." generation in base 36, ascending: "a.0000000001k"
 * ended    id ".", with a generation as its version: "a." 56
 *          (generations up to 56 have ended, and all of their writes have been seen)
 * ```
 *
 * @module
 */

const RADIX = 36;
/** Number of base-36 digits needed to write the largest safe integer. */
const DIGITS = 11;

/**
 * Returns a node's writer name for one generation (process start). Later generations sort higher.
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

/** Extracts the generation number from a name of the form `<node ID>.<generation>`. */
export function parseGeneration(name: string): number {
  return Number.parseInt(name.slice(name.lastIndexOf(".") + 1), RADIX);
}

/**
 * Returns the highest generation number of node `id` that appears in `vector`, including
 * generations marked as ended. Generations above `upTo` are ignored. Returns 0 if there is none.
 */
export function lastGenerationIn(
  vector: ReadonlyMap<string, number>,
  id: string,
  upTo = Infinity,
): number {
  let last = 0;
  for (const [name, version] of vector) {
    if (!name.startsWith(id) || nodeOf(name) !== id) continue;
    const generation = isEndedGenerations(name) ? version : parseGeneration(name);
    if (generation <= upTo && generation > last && Number.isSafeInteger(generation))
      last = generation;
  }
  return last;
}

/**
 * Returns the special version vector key that stands for all ended generations (previous runs) of
 * node `id`.
 */
export function endedGenerationsOf(id: string): string {
  return `${id}.`;
}

export function isEndedGenerations(origin: string): boolean {
  return origin.endsWith(".");
}

/** Returns whether `origin` names a previous run of a node that `vector` marks as ended. */
export function hasEnded(vector: ReadonlyMap<string, number>, origin: string): boolean {
  const dot = origin.lastIndexOf(".");
  if (dot < 0 || dot === origin.length - 1) return false;
  const last = vector.get(origin.slice(0, dot + 1));
  return last !== undefined && parseGeneration(origin) <= last;
}

/** Removes from `names` every node generation that `vector` marks as ended. */
export function pruneEnded(names: Map<string, unknown>, vector: ReadonlyMap<string, number>): void {
  for (const name of names.keys()) if (hasEnded(vector, name)) names.delete(name);
}
