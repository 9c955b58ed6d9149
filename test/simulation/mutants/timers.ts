/**
 * Mutants of timers and durable state. The observer of the `timers` setup detects them.
 *
 * @module
 */
import { inFile, type Mutant } from "./mutant.ts";

const setup = { setup: "timers" } as const;

export const TIMER_MUTANTS: readonly Mutant[] = [
  ...inFile(
    "lab/simulator/timers.ts",
    [
      {
        name: "timer-fires-at-any-wake",
        find: "earliest !== undefined && earliest.dueUs <= nowUs",
        replace: "earliest !== undefined",
        description: "a timer runs at the time of an earlier one that was canceled",
      },
      {
        name: "timer-fires-while-paused",
        find: "    if (!this.#processes.isActive(robot)) return undefined;\n",
        replace: "",
        description: "a paused robot runs its timers",
      },
      {
        name: "timer-cancels-another",
        find: "pending.splice(pending.lastIndexOf(entry), 1)",
        replace: "((timer.callback = () => {}), pending.shift())",
        description: "canceling a timer removes the latest one instead",
      },
      {
        name: "timer-ties-reversed",
        find: "pending[i]!.dueUs <= entry.dueUs",
        replace: "pending[i]!.dueUs < entry.dueUs",
        description: "simultaneous timers run in reverse order",
      },
      {
        name: "timer-lost-when-slow",
        find: "      insert(timers.pending, due);\n",
        replace: "",
        description: "a slow robot loses a timer instead of running it late",
      },
    ],
    setup,
  ),
  ...inFile(
    "lab/simulator/world.ts",
    [
      {
        name: "timer-lost-on-resume",
        find: "        this.#timers.wake(robot, nowUs);\n",
        replace: "",
        description: "timers that were due during a pause never run",
      },
      {
        name: "timer-survives-crash",
        find: "    this.#timers.discard(robot);\n",
        replace: "",
        description: "a crash does not cancel the robot's timers",
      },
      {
        name: "state-of-first-robot",
        find: "persisted.get(this.#acting)",
        replace: "persisted.get(0)",
        description: "every robot restores the state of r1",
      },
      {
        name: "state-lost-in-crash",
        find: "    this.#delivery.discard(robot);\n",
        replace:
          "    this.#delivery.discard(robot);\n    this.#options.population.persisted.delete(robot);\n",
        description: "an ordinary crash erases the durable state",
      },
    ],
    setup,
  ),
  ...inFile(
    "robots/protocols/runner.ts",
    [
      {
        name: "timer-repeats-random-numbers",
        find: "host.generation, timer.serial, TIMER_KEY",
        replace: "host.generation, host.lamport, TIMER_KEY",
        description: "timers in a row draw the same random numbers",
      },
      {
        name: "state-keeps-first-write",
        find: "effects.persist!(dataText(data) ??",
        replace: "effects.persist!(effects.restore!() ?? dataText(data) ??",
        description: "a write does not replace the earlier state",
      },
    ],
    setup,
  ),
];
