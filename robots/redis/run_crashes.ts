/**
 * Applies a run's permanent crashes to its processes. Robots, hosts and observers all derive them
 * from the configuration, so no command is needed that a dead coordinator or host could miss.
 *
 * A robot process stops its own victims on time, and exits if it has no survivor. Hosts start no
 * such process again, and senders drop the messages to it. The coordinator only announces each
 * crash for the displays. Victims add nothing to the measurements, even before they crash.
 *
 * @module
 */
import { PermanentCrashes } from "../../lib/faults/permanent_crashes.ts";
import { NO_FAULTS } from "../../lib/faults/plan.ts";
import { parseRange } from "../../lib/robot_list.ts";
import { groupSize } from "./robot_groups.ts";
import type { RunConfig } from "./run_config.ts";

/** The part of a run's configuration that determines its permanent crashes. */
export type CrashSettings = Pick<RunConfig, "robots"> &
  Partial<Pick<RunConfig, "seed" | "sources" | "crashPlan">>;

interface GroupCrashes {
  readonly survivors: number;
  readonly endMs: number;
}

/** The permanent crashes of a run, by the name of a robot or group. */
export class RunCrashes extends PermanentCrashes {
  readonly #robots: number;
  readonly #groups = new Map<string, GroupCrashes>();

  constructor({ robots, seed = "", sources, crashPlan = NO_FAULTS }: CrashSettings) {
    super(crashPlan, { robots, seed, sources });
    this.#robots = robots;
  }

  /** Counts the survivors of a group. A single robot is a group of one. */
  survivorsIn(group: string): number {
    return this.#summarize(group).survivors;
  }

  /** Returns when a group's last robot crashes, since time zero, or infinity if one survives. */
  endMs(group: string): number {
    return this.#summarize(group).endMs;
  }

  /** Checks whether all robots of a group have crashed for good, so that it needs no process. */
  hasCrashed(group: string, sinceStartMs: number): boolean {
    return this.endMs(group) <= sinceStartMs;
  }

  #summarize(group: string): GroupCrashes {
    const range = this.schedule.length > 0 && parseRange(group);
    if (!range) return { survivors: groupSize(group), endMs: Infinity };
    const cached = this.#groups.get(group);
    if (cached !== undefined) return cached;
    const size = range.last - range.first + 1;
    const summary = { survivors: size, endMs: range.last > this.#robots ? Infinity : 0 };
    for (let robot = range.first - 1; robot < Math.min(range.last, this.#robots); robot++) {
      if (!this.survives(robot)) summary.survivors -= 1;
      summary.endMs = Math.max(summary.endMs, this.timeMs(robot));
    }
    if (size > 1) this.#groups.set(group, summary);
    return summary;
  }
}
