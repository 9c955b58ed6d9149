/**
 * Measures different configurations of the broadcast programs, and formats the table in
 * docs/workbench/glomers.md.
 *
 * @module
 */
import { planForChallenge } from "../../cli/glomers/plan.ts";
import { rowsNamed } from "../../workbench/maelstrom/challenges/rows.ts";
import { seedResult } from "../../workbench/maelstrom/challenges/challenge_result.ts";
import type { DeliveryMode, TestPlan, TopologyName } from "../../workbench/maelstrom/plan.ts";
import type { TestOutcome } from "../../workbench/maelstrom/record/record.ts";
import { testInVirtualTime } from "../../workbench/maelstrom/run/run_test.ts";
import { formatMetric, formatLatency } from "../../workbench/maelstrom/format.ts";
import { PROGRAMS } from "../../apps/glomers/programs.ts";
import { markdownTable, replaceGeneratedSection } from "./markdown_parts.ts";
import { median } from "../statistics.ts";

/** Each configuration is run with these seeds. The table reports the median result. */
const SEEDS = ["1", "2", "3", "4", "5"];

const NO_FAULTS = { nemesis: [], loss: 0, duplicate: 0 } as const;

export interface BroadcastConfig {
  readonly label: string;
  readonly program: string;
  readonly args: readonly string[];
  readonly topology?: TopologyName;
}

const flooding = (batchMs: number, topology: TopologyName): BroadcastConfig => ({
  label: `${batchMs === 0 ? "unbatched" : `batches of ${batchMs} ms`}, ${topology}`,
  program: "broadcast",
  args: ["--batch-interval", `${batchMs}ms`],
  topology,
});

const hub = (epochMs: number, ...args: readonly string[]): BroadcastConfig => ({
  label: ["hub", epochMs === 0 ? "no epochs" : `${epochMs} ms`, ...args].join(", "),
  program: "broadcast-hub",
  args: ["--epoch", `${epochMs}ms`, ...args.flatMap((arg) => arg.split(" "))],
});

export const BROADCAST_CONFIGS: readonly BroadcastConfig[] = [
  flooding(0, "grid"),
  flooding(0, "tree4"),
  flooding(100, "grid"),
  flooding(100, "tree4"),
  flooding(300, "tree4"),
  hub(0),
  hub(100),
  hub(350),
  hub(409, "--answer-delay 10ms"),
  hub(440, "--slack 25ms"),
  hub(500),
  hub(1400),
  hub(1600),
  hub(1700, "--slack 20ms"),
  hub(1750),
];

/** Time that a broadcast value takes to reach all nodes. */
interface PropagationLatency {
  readonly medianMs: number;
  readonly maxMs: number;
}

/** Measurements of one broadcast configuration. */
export interface BroadcastResult {
  readonly choice: BroadcastConfig;
  /** Messages per operation under Maelstrom's delivery model. */
  readonly messages: number;
  readonly maelstrom: PropagationLatency;
  readonly exact: PropagationLatency;
}

export async function measureBroadcast(choice: BroadcastConfig): Promise<BroadcastResult> {
  const measure = async (
    delivery: DeliveryMode,
  ): Promise<PropagationLatency & { messages: number }> => {
    const outcomes = await runAllSeeds(choice.program, {
      ...planOf("3d", delivery),
      args: choice.args,
      topology: choice.topology ?? "grid",
    });
    const results = outcomes.map((outcome) => seedResult(outcome, undefined).figures);
    return {
      messages: medianIfComplete(results.map(({ msgsPerOp }) => msgsPerOp)),
      medianMs: medianIfComplete(results.map(({ medianMs }) => medianMs)),
      maxMs: medianIfComplete(results.map(({ maxMs }) => maxMs)),
    };
  };
  const { messages, ...maelstrom } = await measure("maelstrom");
  const { messages: _, ...exact } = await measure("exact");
  return { choice, messages, maelstrom, exact };
}

export function broadcastCells({ choice, messages, maelstrom, exact }: BroadcastResult): string[] {
  const times = [maelstrom.medianMs, maelstrom.maxMs, exact.medianMs, exact.maxMs];
  return [choice.label, formatMetric(messages), ...times.map(formatLatency)];
}

function planOf(id: string, delivery: DeliveryMode): TestPlan {
  const [row] = rowsNamed([id]);
  return { ...planForChallenge(row!, "1", { ...NO_FAULTS, delivery }), expectations: [] };
}

/** Runs a program once per seed. @throws Error if a run fails its correctness checks. */
async function runAllSeeds(program: string, plan: TestPlan): Promise<TestOutcome[]> {
  const start = await PROGRAMS[program]!.load();
  const outcomes: TestOutcome[] = [];
  for (const seed of SEEDS) {
    // Run sequentially to limit memory use.
    const { outcome } = await testInVirtualTime({ plan: { ...plan, seed }, program: start });
    if (outcome.valid !== true)
      throw new Error(
        `${program} ${plan.args.join(" ")} failed its correctness checks with seed ${seed}`,
      );
    outcomes.push(outcome);
  }
  return outcomes;
}

/** Returns the median, or NaN if any value is missing. */
function medianIfComplete(values: readonly (number | undefined)[]): number {
  const known = values.filter((value) => value !== undefined);
  return known.length === values.length ? median(known) : Number.NaN;
}

const BROADCAST_HEAD = [
  "configuration",
  "messages per operation",
  "Maelstrom delivery: median, ms",
  "max, ms",
  "exact delivery: median, ms",
  "max, ms",
];

/** Returns `page` with its generated table replaced. */
export function withChoices(page: string, broadcasts: readonly BroadcastResult[]): string {
  const table = markdownTable(BROADCAST_HEAD, broadcasts.map(broadcastCells));
  return replaceGeneratedSection(page, "npm run docs:choices, broadcast", table);
}
