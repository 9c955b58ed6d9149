/**
 * Prefetches node state for upcoming events. With 100,000 nodes, most memory accesses miss the CPU
 * cache. Reading many nodes in a tight loop lets the CPU fetch them in parallel.
 *
 * @module
 */
import { EVENT } from "./events.ts";
import type { InFlight } from "./in_flight.ts";
import type { Population } from "./population.ts";
import type { EventBatch } from "./timing_wheel.ts";

/**
 * Warms the CPU cache with the state of the nodes that are about to handle a batch of events.
 *
 * @returns A dummy value that the caller must store, so that the compiler cannot optimize the reads
 *   away.
 */
export function prefetch(
  { size, kinds, subjects }: EventBatch,
  inFlight: Pick<InFlight<unknown, unknown>, "to">,
  population: Pick<Population<unknown, unknown>, "prefetchEngine" | "prefetchReplica">,
): number {
  let sum = 0;
  for (let i = 0; i < size; i++) {
    const kind = kinds[i]!;
    if (kind > EVENT.arrive) continue;
    sum += population.prefetchEngine(
      kind === EVENT.arrive ? inFlight.to(subjects[i]!) : subjects[i]!,
    );
  }
  for (let i = 0; i < size; i++) {
    const kind = kinds[i]!;
    if (kind > EVENT.arrive) continue;
    sum += population.prefetchReplica(
      kind === EVENT.arrive ? inFlight.to(subjects[i]!) : subjects[i]!,
    );
  }
  return sum;
}
