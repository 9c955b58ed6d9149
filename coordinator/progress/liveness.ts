/**
 * Detects robots that have disappeared together with their host. No process reports such a death,
 * so observers infer it from an expired lease and turn it into a `died` event.
 *
 * @module
 */
import type { HearsayEvent } from "../../lib/events.ts";
import type { RobotId } from "../../lib/ids.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { execEach } from "../../redis/pipeline.ts";
import { groupNames } from "../../robots/redis/robot_groups.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import type { RobotTally, RunTally } from "./run_tally.ts";

/**
 * How long a lease must stay free, and its robot silent. Leases also expire during a Redis outage,
 * but a live host renews them well within this time.
 */
const GRACE_MS = 1000;

/** Tracks the leases of a run's processes. Its cost depends on their number, not on the robots'. */
export class Liveness {
  readonly #store: RunStore;
  readonly #tally: RunTally;
  #freeSinceMs = new Map<RobotId, number>();
  /** The generation that was presumed dead, by process. */
  readonly #presumedDead = new Map<RobotId, number>();
  /** Number of leases that were held at the latest check. */
  heldCount = 0;

  constructor(store: RunStore, tally: RunTally) {
    this.#store = store;
    this.#tally = tally;
  }

  /** The robots or groups that no host has held for a while, including those that never started. */
  get unheld(): RobotId[] {
    const beforeMs = monotonicNowMs() - GRACE_MS;
    return [...this.#freeSinceMs].flatMap(([slot, sinceMs]) => (sinceMs <= beforeMs ? slot : []));
  }

  /** Restarts the grace period. Call it when Redis has been unavailable. */
  reset(): void {
    this.#freeSinceMs.clear();
  }

  /**
   * Reads the leases of an active run. Returns an event for each process that has disappeared, or
   * has turned out to be alive. The caller must apply the events to the tally.
   *
   * @throws Error if Redis is unavailable.
   */
  async check(): Promise<HearsayEvent[]> {
    const tally = this.#tally;
    const previous = this.#freeSinceMs;
    const slots = new Set([...groupNames(await this.#store.layout()), ...tally.robots.keys()]);
    const free = await withoutLease(this.#store, [...slots] as RobotId[]).catch(
      (error: unknown) => {
        this.reset();
        throw error;
      },
    );
    const atMs = monotonicNowMs();
    this.#freeSinceMs = new Map(
      stillNeeded(free, this.#store, tally).map((slot) => [slot, previous.get(slot) ?? atMs]),
    );
    this.heldCount = slots.size - free.length;

    const events: HearsayEvent[] = [];
    for (const [robot, generation] of this.#presumedDead) {
      if (tally.isDown(robot)) continue;
      this.#presumedDead.delete(robot);
      if (tally.robots.get(robot)?.generation !== generation) continue;
      events.push({ kind: "returned", robot, generation, atMs });
    }
    const deaths = deathsAmong(this.unheld, tally, isSilent);
    for (const { robot, generation } of deaths)
      this.#presumedDead.set(robot as RobotId, generation!);
    return [...events, ...deaths];
  }
}

/**
 * Reads the leases once, and returns a `died` event for each process in `tally` that has none.
 *
 * @param isSuspect Selects the processes to check. By default, those that have stopped reporting.
 */
export async function findVanished(
  store: RunStore,
  tally: RunTally,
  isSuspect: (robot: RobotTally, slot: RobotId) => boolean = isSilent,
): Promise<HearsayEvent[]> {
  const free = await withoutLease(store, [...tally.robots.keys()] as RobotId[]);
  return deathsAmong(stillNeeded(free, store, tally), tally, isSuspect);
}

/** Omits the processes that have crashed for good, even if no coordinator has announced that. */
function stillNeeded(slots: readonly RobotId[], store: RunStore, tally: RunTally): RobotId[] {
  return slots.filter(
    (slot) => !tally.hasCrashed(slot) && !tally.crashes.hasCrashed(slot, store.sinceStartMs),
  );
}

function deathsAmong(
  slots: readonly RobotId[],
  tally: RunTally,
  isSuspect: (robot: RobotTally, slot: RobotId) => boolean,
): HearsayEvent[] {
  const atMs = monotonicNowMs();
  return slots.flatMap((slot) => {
    const robot = tally.robots.get(slot);
    if (robot === undefined || tally.isDown(slot) || !isSuspect(robot, slot)) return [];
    return {
      kind: "died",
      robot: slot,
      generation: robot.generation,
      cause: "host-gone",
      reason: "its host is gone",
      atMs,
    };
  });
}

/** A robot that still reports is alive, even if its host is frozen. */
function isSilent({ reportedAtMs }: RobotTally): boolean {
  return monotonicNowMs() - reportedAtMs >= GRACE_MS;
}

/** Returns the slots whose lease no process holds. */
export async function withoutLease(
  { redis, keys }: RunStore,
  slots: RobotId[],
): Promise<RobotId[]> {
  const leases = slots.map((slot) => keys.lease(slot));
  const holders = await execEach(redis, leases, (pipeline, lease) => pipeline.get(lease));
  return slots.filter((_, i) => holders[i] === null);
}
