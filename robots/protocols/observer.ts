/**
 * Runs a protocol's observer, checks what it returns, and decides when the run ends. The simulator
 * and the coordinator use the same class, and differ only in how they collect the reports.
 *
 * @module
 */
import { capitalize, formatThousands, pluralize, quote } from "../../lib/format.ts";
import type { AimedFault } from "../../lib/gossip/aimed_faults.ts";
import { describeStreamEnd, publishAtMs } from "../../lib/gossip/deliveries.ts";
import { cumulativeSteps, percentileOf, PERCENTILES } from "../../lib/gossip/distribution.ts";
import {
  CURVE_COLUMNS,
  type ObservedRound,
  type RunObservation,
} from "../../lib/gossip/observation.ts";
import type { RunEnding } from "../../lib/gossip/result.ts";
import { isObject } from "../../lib/json.ts";
import { KeyedRandom } from "../../lib/random.ts";
import { listSettings, settingColumn } from "../settings.ts";
import {
  describeProtocolException,
  evaluateProtocol,
  hasSpread,
  nextObservedRound,
  observedAtMs,
  type ProtocolChoice,
  type ProtocolModule,
  runningProtocol,
  type RunSchedule,
  wordCountOf,
} from "./choice.ts";
import { FaultOrders } from "./fault_orders.ts";
import type { ObserverContext, ProtocolObserver } from "./types.ts";
import { ProtocolError } from "./runner.ts";

/** The names of the other columns in the CSV files of a curve and of an experiment. */
export const RESERVED_NAMES: ReadonlySet<string> = new Set([
  ...CURVE_COLUMNS,
  ...listSettings().map(settingColumn),
  ..."mode status run_verdict cut_off overload survivors directory command".split(" "),
  ..."uploads_dropped uploads_backlog uploads_saturated declared_sizes".split(" "),
  ..."rounds messages_per_robot bytes_per_robot busiest_robot_messages busiest_robot_bytes".split(
    " ",
  ),
]);

/** The further columns of a run whose words exist at time zero, and those of a stream. */
export const SPREAD_NAMES: readonly string[] = [
  ..."residue delivered reached_all redundant_words_per_robot traffic".split(" "),
  ...[50, 90, 99, 100].flatMap((percent) => [`p${percent}_rounds`, `p${percent}_time_ms`]),
];
export const STREAM_NAMES: readonly string[] =
  "delivered p50_latency_ms p99_latency_ms duplicates_per_delivery bytes_per_delivery".split(" ");

/** An experiment has such a column for each parameter that it varies. */
const PARAMETER_COLUMN = /^(protocol|topology)_/;

/** These names need no quoting in a CSV file, a shell or a file name. */
const VALUE_NAME = /^[a-z]\w{0,31}$/i;

/** Each name gets a column and a chart, and a name that contains a counter would never stop adding them. */
const NAMES_MAX = 32;

/** The endings of the names into which an array is reduced. */
const ARRAY_SUFFIXES = [...Object.values(PERCENTILES).map((percent) => `_p${percent}`), "_max"];

/** Ten values for each of a million robots, which take about a second to sort. */
const ARRAY_LENGTH_MAX = 10_000_000;

/** An answer, a violation or a note is cut to this length, which is a few lines in a terminal. */
const TEXT_CHARACTERS_MAX = 300;

export interface ObserverRunnerOptions {
  readonly run: RunSchedule & { readonly robots: number; readonly seed: string };
  /** The file, unless the protocol is built in. */
  readonly module?: ProtocolModule | undefined;
  /** The time by which all planned faults have started, or 0. `done` counts only after it. */
  readonly lastFaultMs: number;
  /** The permanent crashes in chronological order, with zero-based robots. */
  readonly crashes: { readonly schedule: readonly { atMs: number; robots: readonly number[] }[] };
  /** Returns the time at which the oldest message in transit was sent. It is called only on demand. */
  readonly inTransitSinceMs: (timeMs: number) => number;
}

/** The problem of an observer whose call was interrupted. */
export const NO_RETURN = "it did not return; look for an endless loop";

/** Says in which round an observer has failed, and why. */
export function describeObserverFailure(
  { name }: ProtocolChoice,
  round: number,
  problem: string,
): string {
  return `the observer of ${name} failed in round ${round}: ${problem}`;
}

export class ObserverRunner {
  /** The faults that the latest round has ordered. Each needs a call of {@linkcode recordFault}. */
  orders: readonly AimedFault[] = [];
  readonly #options: ObserverRunnerOptions;
  readonly #faults: FaultOrders;
  readonly #draws: KeyedRandom;
  readonly #curve: ObservedRound[] = [];
  /** Maps each name to the type of its values so far. A single number makes it a number. */
  readonly #names = new Map<string, "none" | "boolean" | "number">();
  /** The sorted values of each array in the latest round. */
  readonly #arrays = new Map<string, Float64Array>();
  readonly #crashed = new Set<number>();
  /** Number of entries in the schedule of permanent crashes that have happened. */
  #crashCount = 0;
  #observer: ProtocolObserver | undefined;
  #nextRound: number | undefined = 0;
  #ending: RunEnding | undefined;
  #answer: string | undefined;
  #violation: string | undefined;
  #note: string | undefined;
  #advice: string | undefined;
  /** Whether the observer has ever returned `done: false`, and so waits for something. */
  #hasGoal = false;
  /** The event for which the run has last waited although the observer was done. */
  #awaited: string | undefined;

  /** Runs none of the protocol's code. Only {@linkcode observe} does. */
  constructor(options: ObserverRunnerOptions) {
    this.#options = options;
    this.#faults = new FaultOrders(options.run.robots);
    this.#draws = new KeyedRandom(`${options.run.seed}:observer`);
  }

  /** The round whose reports {@linkcode observe} expects, or `undefined` once the run has ended. */
  get nextRound(): number | undefined {
    return this.#nextRound;
  }

  /** The ending, once there is one: `measured`, `timed-out`, or `failed` after a violation. */
  get ending(): RunEnding | undefined {
    return this.#ending;
  }

  /** The violation that the observer has declared, in its own words. */
  get violation(): string | undefined {
    return this.#violation;
  }

  /** The observer's part of the result so far. */
  get observation(): Omit<RunObservation, "survivors" | "totals"> {
    const notes = this.#note === undefined ? [] : [this.#note];
    if (this.#awaited !== undefined)
      notes.push(`the observer was done before ${this.#awaited}, so the run went on`);
    const values = this.#curve.at(-1)?.values ?? {};
    const names = [...this.#names.keys()];
    const booleans = names.filter((name) => this.#names.get(name) === "boolean");
    return {
      names,
      booleans: booleans.length > 0 ? booleans : undefined,
      values,
      curve: this.#curve,
      // A real run publishes this object in every round, so only the last one has the arrays.
      ...(this.#ending &&
        this.#arrays.size > 0 && {
          arrays: Object.fromEntries(
            this.#arrays.entries().map(([name, sorted]) => [name, cumulativeSteps(sorted)]),
          ),
        }),
      answer: this.#answer,
      notes,
      advice: this.#advice,
      faults: this.#faults.records.length > 0 ? this.#faults.records : undefined,
    };
  }

  /** Records when an order was carried out, or with `undefined` that it was skipped. */
  recordFault(index: number, atMs: number | undefined): void {
    this.#faults.record(index, atMs);
  }

  /**
   * Observes {@linkcode nextRound}, and returns its row. Without any report, the row has no values.
   *
   * @param reports The report of each robot that is up, by ascending number. The observer may keep
   *   or change the map and its values, so the caller must not reuse them.
   * @param missingReports Number of robots whose report is absent or from another round.
   * @throws ProtocolError if the observer throws, or returns something invalid.
   */
  observe(reports: Map<number, unknown>, missingReports = 0): ObservedRound {
    const { run, module } = this.#options;
    const round = this.#nextRound!;
    const row = { round, timeMs: observedAtMs(run, round), robotsUp: reports.size, missingReports };
    try {
      const result = this.#call(reports, round, row.timeMs);
      const { done, answer, violation, note, faults, ...numbers } = result;
      this.orders = this.#faults.add(faults, row.timeMs);
      if (done !== undefined && typeof done !== "boolean")
        throw new Error(`done must be true or false, got ${quote(done)}`);
      this.#answer = textOf("answer", answer);
      this.#violation = textOf("violation", violation);
      this.#note = textOf("note", note);
      // Any other value with this name is a measurement.
      const advice = typeof numbers["advice"] === "string" ? numbers["advice"] : undefined;
      if (advice !== undefined) delete numbers["advice"];
      this.#advice = this.#note && textOf("advice", advice);
      this.#hasGoal ||= done === false;
      const ending = this.#endingOf(row, done === true);
      const isFinal = ending !== undefined && this.#violation === undefined;
      this.#curve.push({ ...row, values: this.#checkValues(numbers, isFinal) });
      this.#ending = ending;
    } catch (error) {
      const cause = describeProtocolException(error, module);
      throw new ProtocolError(describeObserverFailure(run.protocol, round, cause.text), { cause });
    }
    this.#nextRound = this.#ending ? undefined : nextObservedRound(run, round);
    return this.#curve.at(-1)!;
  }

  #call(reports: Map<number, unknown>, round: number, timeMs: number): Record<string, unknown> {
    if (reports.size === 0) {
      const note = `no robot was up in round ${formatThousands(round)}`;
      return { note, answer: capitalize(note) };
    }
    const observer = (this.#observer ??= this.#createObserver());
    const { crashes, inTransitSinceMs } = this.#options;
    while ((crashes.schedule[this.#crashCount]?.atMs ?? Infinity) <= timeMs)
      for (const robot of crashes.schedule[this.#crashCount++]!.robots)
        this.#crashed.add(robot + 1);
    this.#draws.select(round);
    const context = new RoundContext(
      this.#crashed,
      this.#faults.happenedBy(timeMs),
      this.#draws.next,
      () => inTransitSinceMs(timeMs),
    );
    const result: unknown = observer(reports, round, timeMs, context);
    if (isObject(result) && !(Symbol.iterator in result)) return result;
    const found = result instanceof Map ? "a Map" : quote(result);
    throw new Error(`it must return an object such as { error: 0.1 }, got ${found}`);
  }

  #createObserver(): ProtocolObserver {
    const { run, module } = this.#options;
    const choice = runningProtocol(run);
    const rule =
      "observe(robotCount, parameters) must return a function, as in observe: () => (reports) => ({ up: reports.size })";
    let observer: unknown;
    try {
      // The file is evaluated again, so that the observer shares no variable with a robot.
      observer = evaluateProtocol(choice, module).observe!(run.robots, { ...choice.parameters });
    } catch (error) {
      // This happens if `observe` takes the number of robots for the reports.
      if (error instanceof TypeError) error.message = `${rule}, but it threw: ${error.message}`;
      throw error;
    }
    if (typeof observer !== "function") throw new Error(`${rule}, got ${quote(observer)}`);
    return observer as ProtocolObserver;
  }

  #endingOf(row: Omit<ObservedRound, "values">, isDone: boolean): RunEnding | undefined {
    const { round, timeMs, missingReports } = row;
    const roundText = `round ${formatThousands(round)}`;
    if (this.#violation !== undefined) {
      const mark = missingReports > 0 ? ", in which reports were missing" : "";
      const reason = `the observer found a violation in ${roundText}${mark}: ${this.#violation}`;
      return { kind: "failed", reason };
    }
    const { run } = this.#options;
    const isLast = nextObservedRound(run, round) === undefined;
    const awaited = this.#eventAfter(timeMs);
    if (isDone && (isLast || (awaited === undefined && missingReports === 0)))
      return { kind: "measured", reason: `the observer was done in ${roundText}` };
    if (isDone) this.#awaited = awaited ?? this.#awaited;
    if (!isLast) return undefined;
    const rounds = pluralize(round, "round");
    if (!this.#hasGoal) {
      const reason = run.stream ? describeStreamEnd(run.stream) : `observed for ${rounds}`;
      return { kind: "measured", reason };
    }
    return { kind: "timed-out", reason: `the observer was not done after ${rounds}` };
  }

  /** Names a planned event that is still to come, and that an early success must not skip. */
  #eventAfter(timeMs: number): string | undefined {
    const { run, lastFaultMs } = this.#options;
    if (lastFaultMs > 0 && timeMs <= lastFaultMs) return "a planned fault";
    if (this.#faults.isPending) return "a fault that it had ordered";
    const lastWordMs = run.stream ? publishAtMs(run.stream, wordCountOf(run) - 1) : -Infinity;
    return timeMs <= lastWordMs ? "the last word was published" : undefined;
  }

  #checkValues(numbers: Record<string, unknown>, isFinal: boolean): ObservedRound["values"] {
    const values: Record<string, number> = {};
    for (const name of this.#arrays.keys()) this.#arrays.set(name, new Float64Array());
    for (const [name, value] of Object.entries(numbers)) {
      if (Array.isArray(value) || (ArrayBuffer.isView(value) && "length" in value)) {
        Object.assign(values, this.#reduceArray(name, value as ArrayLike<unknown>));
        continue;
      }
      if (this.#arrays.size > 0 && this.#checkBesideArrays(name, value)) continue;
      if (!this.#names.has(name)) this.#addName(name);
      if (value === undefined || value === null) continue;
      if (Number.isFinite(value) || typeof value === "boolean") {
        values[name] = Number(value);
        if (this.#names.get(name) !== "number")
          this.#names.set(name, typeof value === "boolean" ? "boolean" : "number");
        continue;
      }
      // A ratio is often 0 / 0 until something has happened. Any later, it is a mistake.
      if (typeof value === "number" && !isFinal && this.#names.get(name) === "none") continue;
      const advice = typeof value === "number" ? "; check for a division by zero" : "";
      throw new Error(
        `${name} must be a finite number, a boolean, an array of numbers, or undefined for no value, got ${quoteValue(value)}${advice}`,
      );
    }
    return values;
  }

  /** Returns the percentiles and the maximum of an array, without those that it is too short for. */
  #reduceArray(name: string, array: ArrayLike<unknown>): Record<string, number> {
    if (!this.#arrays.has(name)) this.#addArray(name);
    if (array.length > ARRAY_LENGTH_MAX)
      throw new Error(
        `${name} can have ${formatThousands(ARRAY_LENGTH_MAX)} elements, got ${formatThousands(array.length)}`,
      );
    const sorted = new Float64Array(array.length);
    for (let i = 0; i < sorted.length; i++) {
      const element = array[i];
      if (!Number.isFinite(element))
        throw new Error(`${name}[${i}] must be a finite number, got ${quoteValue(element)}`);
      sorted[i] = element as number;
    }
    this.#arrays.set(name, sorted.sort());
    const figures = [
      ...Object.values(PERCENTILES).map((percent) => percentileOf(sorted, percent)),
      sorted.at(-1),
    ];
    const values: Record<string, number> = {};
    for (const [i, figure] of figures.entries())
      if (typeof figure === "number") values[name + ARRAY_SUFFIXES[i]] = figure;
    return values;
  }

  #addArray(name: string): void {
    if (name in Object.prototype)
      throw new Error(`the name ${name} is a property of every object; choose another`);
    if ((this.#names.get(name) ?? "none") !== "none")
      throw new Error(`${name} is an array, but was a single value in an earlier round`);
    // It may have been undefined so far.
    this.#names.delete(name);
    for (const derived of ARRAY_SUFFIXES.map((suffix) => name + suffix)) {
      if (this.#names.has(derived)) throw new Error(describeCollision(derived, name));
      this.#addName(derived);
    }
  }

  /** Returns true for an array that has no value in this round. @throws Error if an array has the name. */
  #checkBesideArrays(name: string, value: unknown): boolean {
    const owner = name.slice(0, -"_max".length);
    if (this.#arrays.has(owner) && ARRAY_SUFFIXES.includes(name.slice(owner.length)))
      throw new Error(describeCollision(name, owner));
    if (!this.#arrays.has(name)) return false;
    if (value === undefined || value === null) return true;
    throw new Error(
      `${name} must be an array as in an earlier round, or undefined, got ${quoteValue(value)}`,
    );
  }

  #addName(name: string): void {
    if (!VALUE_NAME.test(name))
      throw new Error(
        `a name must be a letter and up to 31 more letters, digits or _, got ${quote(name)}`,
      );
    if (name in Object.prototype)
      throw new Error(`the name ${name} is a property of every object; choose another`);
    if (RESERVED_NAMES.has(name) || PARAMETER_COLUMN.test(name))
      throw new Error(`the name ${name} is reserved for a column of the results; choose another`);
    const { run } = this.#options;
    if (run.stream ? STREAM_NAMES.includes(name) : hasSpread(run) && SPREAD_NAMES.includes(name))
      throw new Error(`the name ${name} is taken by a measurement of the words; choose another`);
    if (this.#names.size === NAMES_MAX)
      throw new Error(`it returns more than ${NAMES_MAX} names, such as ${name}`);
    this.#names.set(name, "none");
  }
}

function describeCollision(name: string, array: string): string {
  return `the name ${name} is taken by a figure of the array ${array}; choose another`;
}

function quoteValue(value: unknown): string {
  return typeof value === "bigint" ? `${value}n` : quote(value);
}

/** Reads a text that may be absent or `false`, as in `count > 1 && "two leaders"`. */
function textOf(key: string, value: unknown): string | undefined {
  if (value === undefined || value === null || value === false) return undefined;
  if (typeof value !== "string")
    throw new Error(`${key} must be a string, or false if there is none, got ${quote(value)}`);
  const line = value
    .slice(0, TEXT_CHARACTERS_MAX)
    .replaceAll(/\p{Cc}+/gu, " ")
    .trim();
  return line && value.length > TEXT_CHARACTERS_MAX ? `${line}…` : line || undefined;
}

/** This is a class because an object literal with a getter slows down the garbage collector. */
class RoundContext implements ObserverContext {
  readonly crashed: ReadonlySet<number>;
  readonly faults: readonly AimedFault[];
  readonly random: () => number;
  readonly #inTransitSinceMs: () => number;

  constructor(
    crashed: ReadonlySet<number>,
    faults: readonly AimedFault[],
    random: () => number,
    inTransitSinceMs: () => number,
  ) {
    this.crashed = crashed;
    this.faults = faults;
    this.random = random;
    this.#inTransitSinceMs = inTransitSinceMs;
  }

  get inTransitSinceMs(): number {
    return this.#inTransitSinceMs();
  }
}
