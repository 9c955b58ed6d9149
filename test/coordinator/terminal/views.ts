/**
 * Builders for RunView test fixtures.
 *
 * @module
 */
import { GossipTimeline, type TimelineSample } from "../../../lib/gossip/measurements.ts";
import { RunTally } from "../../../coordinator/progress/run_tally.ts";
import { isRunName } from "../../../robots/redis/keys.ts";
import type { RunView } from "../../../coordinator/terminal/run_view.ts";
import { robotId } from "../../../lib/ids.ts";
import type { EventOf, HearsayEvent } from "../../../lib/events.ts";
import type { TerminalLine } from "../../../ui/terminal/line.ts";
import { RUN_CONFIG } from "../../support/run_config.ts";

/** Start time of the fixture runs, in milliseconds since the Unix epoch. */
export const STARTED_AT_MS = 1_000_000;

export interface ViewOptions {
  /**
   * Number of words each robot knows, starting with r1. `undefined` means the robot has not
   * reported.
   */
  readonly known: readonly (number | undefined)[];
  readonly total?: number;
  /** Additional events to apply. */
  readonly events?: readonly HearsayEvent[];
  readonly rules?: readonly string[];
  readonly backlogs?: Readonly<Record<string, number>>;
  readonly state?: RunView["state"];
  readonly run?: string;
  /** Host name of each robot, starting with r1. By default, every robot runs on the host "vm". */
  readonly hosts?: readonly string[];
}

/** Builds a view in which each robot has the given progress. */
export function viewOf(options: ViewOptions): RunView & { tally: RunTally } {
  const {
    known,
    total = 20,
    events = [],
    rules = [],
    backlogs = {},
    run = "demo",
    hosts,
  } = options;
  if (!isRunName(run)) throw new Error(`invalid run name: ${run}`);
  const tally = new RunTally(known.map((_, i) => `r${i + 1}`));
  known.forEach((words, i) => {
    if (words === undefined) return;
    tally.apply(merged(`r${i + 1}`, words, total, { host: hosts?.[i] ?? "vm" }));
    if (words === total) tally.apply(measured(`r${i + 1}`, { 0: { complete: 1 } }));
  });
  for (const rule of rules) tally.rules.set(rule, true);
  for (const event of events) tally.apply(event);
  return {
    config: {
      ...RUN_CONFIG,
      seed: "5eed",
      robots: known.length,
      secret: { wordCount: total, bytes: 100, sha256: "ab".repeat(32) },
    },
    run,
    tally,
    startedAtMs: STARTED_AT_MS,
    slots: known.map((_, i) => robotId(`r${i + 1}`)),
    backlogs: new Map(Object.entries(backlogs)),
    state: "state" in options ? options.state : "running",
  };
}

/** Builds a `merged` event that sets a robot's progress. */
export function merged(
  robot: string,
  known: number,
  total: number,
  fields: Partial<EventOf<"merged">> = {},
): EventOf<"merged"> {
  return {
    kind: "merged",
    robot,
    generation: 1,
    host: "vm",
    known,
    total,
    atMs: STARTED_AT_MS,
    ...fields,
  };
}

/** Lists the texts that have `style`, without their padding. */
export function styledTexts(lines: readonly TerminalLine[], style: string): string[] {
  return lines.flat().flatMap((span) => (span.style === style && span.text.trim()) || []);
}

/** Builds a process's first `measured` event from its work at each time. */
export function measured(
  robot: string,
  work: Record<number, Partial<TimelineSample>>,
  fields: Partial<EventOf<"measured">> = {},
): EventOf<"measured"> {
  const timeline = new GossipTimeline();
  for (const [atMs, counts] of Object.entries(work))
    Object.assign(timeline.at(Number(atMs)), counts);
  const { atMs } = timeline.samples.at(-1)!;
  return {
    kind: "measured",
    robot,
    generation: 1,
    batch: 1,
    atMs,
    samples: timeline.drain(atMs),
    ...fields,
  };
}

/** Returns the event that announces a fault plan. */
export function planned(sinceStartMs: number, rules: readonly object[]): HearsayEvent {
  const reason = JSON.stringify({ rules });
  return { kind: "planned", robot: "", reason, atMs: STARTED_AT_MS + sinceStartMs };
}
