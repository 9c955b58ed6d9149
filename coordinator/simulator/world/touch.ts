/**
 * Looks at the nodes of coming events: memory that is looked at for several of them together arrives
 * together, and of a hundred thousand nodes few are in the processor's cache.
 *
 * @module
 */
import { EVENT } from "./events.ts";
import type { InFlight } from "./in_flight.ts";
import type { Population } from "./population.ts";
import type { EventBatch } from "./timing_wheel.ts";

/** @returns A sum that must be kept, so that no compiler may leave the looking out. */
export function touch(
  { size, kinds, subjects }: EventBatch,
  inFlight: Pick<InFlight<unknown, unknown>, "to">,
  population: Pick<Population<unknown, unknown, unknown>, "glance" | "look">,
): number {
  let touched = 0;
  for (let i = 0; i < size; i++) {
    const kind = kinds[i]!;
    if (kind > EVENT.arrive) continue;
    touched += population.glance(kind === EVENT.arrive ? inFlight.to(subjects[i]!) : subjects[i]!);
  }
  for (let i = 0; i < size; i++) {
    const kind = kinds[i]!;
    if (kind > EVENT.arrive) continue;
    touched += population.look(kind === EVENT.arrive ? inFlight.to(subjects[i]!) : subjects[i]!);
  }
  return touched;
}
