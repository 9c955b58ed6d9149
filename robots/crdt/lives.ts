/**
 * Lives of a node that returns without its memory: each writes under a name of its own, or it would use
 * numbers twice. So that version vectors do not grow with every restart, lives that have ended are
 * forgotten one by one: a single origin stands for all of them up to a number.
 *
 * ```text
 * life     id "." number in base 36, ascending: "a.0000000001k"
 * ended    id ".", with the number of a life as its version: "a." 56
 *          "up to this one all lives have ended, and everything of them was seen"
 * ```
 *
 * @module
 */

const RADIX = 36;
/** As many as the highest number has. */
const DIGITS = 11;

/** The name under which a life of a node writes; later ones are greater. The node's own may have dots, too. */
export function generationName({
  id,
  generation,
}: {
  readonly id: string;
  readonly generation: number;
}): string {
  return `${id}.${generation.toString(RADIX).padStart(DIGITS, "0")}`;
}

/** The node whose life this is. */
export function nodeOf(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf(".")));
}

/** The number of a life. */
export function numberOfGeneration(name: string): number {
  return Number.parseInt(name.slice(name.lastIndexOf(".") + 1), RADIX);
}

/** The number of the last life of a node up to `upTo` that `vector` names, or counts as ended; or 0. */
export function lastGenerationIn(
  vector: ReadonlyMap<string, number>,
  id: string,
  upTo = Infinity,
): number {
  let last = 0;
  for (const [name, version] of vector) {
    if (!name.startsWith(id) || nodeOf(name) !== id) continue;
    const generation = isEndedGenerations(name) ? version : numberOfGeneration(name);
    if (generation <= upTo && generation > last && Number.isSafeInteger(generation))
      last = generation;
  }
  return last;
}

/** The origin that stands for lives of `id` that have ended. */
export function endedGenerationsOf(id: string): string {
  return `${id}.`;
}

export function isEndedGenerations(origin: string): boolean {
  return origin.endsWith(".");
}

/** Whether `origin` is a life that has ended according to `vector`, and is not named there by itself. */
export function hasEnded(vector: ReadonlyMap<string, number>, origin: string): boolean {
  const dot = origin.lastIndexOf(".");
  if (dot < 0 || dot === origin.length - 1) return false;
  const last = vector.get(origin.slice(0, dot + 1));
  return last !== undefined && numberOfGeneration(origin) <= last;
}

/** Removes the origins that have ended according to `vector`. */
export function forgetEnded(
  names: Map<string, unknown>,
  vector: ReadonlyMap<string, number>,
): void {
  for (const name of names.keys()) if (hasEnded(vector, name)) names.delete(name);
}
