/**
 * Formats the tables of docs/results/theory.md.
 *
 * @module
 */
import {
  classicProbabilities,
  type SpreadPrediction,
  leadingRounds,
  spread,
  spreadLossy,
} from "./theory.ts";
import { EXCHANGES, type Exchange } from "../../robots/protocols/anti_entropy.ts";
import { markdownTable, replaceGeneratedSection } from "./markdown_parts.ts";
import {
  type Loss,
  LOSSES,
  NO_LOSS,
  singleRumorTrial,
  type Plan,
  WORD_COUNTS,
} from "./theory_plan.ts";
import { type TrialResults, type TrialResult, trialKey, type Timing } from "./theory_trials.ts";
import { lossyProbabilities } from "../../ui/recording/expected_spread.ts";

/** Maximum acceptable ratio of measured to predicted rounds. */
export const RATIO_MAX = 1.15;

const TABLE_ROBOT_COUNTS: readonly number[] = [1000, 10_000, 100_000];

/**
 * Predicts how many rounds and data-carrying messages are needed to spread a rumor, given the
 * exchange mode and message loss.
 */
export function predictSpread(
  robots: number,
  exchange: Exchange,
  { loss, lossOf }: Loss,
): SpreadPrediction {
  return lossOf === "updates"
    ? spread(robots, classicProbabilities(exchange, loss))
    : spreadLossy(robots, exchange, loss);
}

/** Predictions and measurements for one table row. */
export interface Comparison {
  readonly robots: number;
  readonly exchange: Exchange;
  readonly loss: Loss;
  readonly leading: number;
  readonly expected: SpreadPrediction;

  readonly synchronous: TrialResult;
  readonly asynchronous: TrialResult;
}

export function comparisons(plan: Plan, results: TrialResults): Comparison[] {
  const robotCounts = TABLE_ROBOT_COUNTS.filter((robots) => plan.seeds.has(robots));
  return robotCounts.flatMap((robots) =>
    LOSSES.flatMap((loss) =>
      EXCHANGES.map((exchange) => {
        const probabilities = loss.lossOf === "updates" ? classicProbabilities : lossyProbabilities;
        return {
          robots,
          exchange,
          loss,
          leading: leadingRounds(robots, probabilities(exchange, loss.loss)),
          expected: predictSpread(robots, exchange, loss),

          synchronous: results.get(
            trialKey(singleRumorTrial("synchronous", robots, exchange, loss)),
          )!,
          asynchronous: results.get(
            trialKey(singleRumorTrial("asynchronous", robots, exchange, loss)),
          )!,
        };
      }),
    ),
  );
}

/**
 * Returns `page` with its generated tables replaced.
 *
 * @throws Error if the page has no section markers.
 */
export function withTables(page: string, plan: Plan, results: TrialResults): string {
  return replaceGeneratedSection(page, "npm run docs:experiments", tablesOf(plan, results));
}

/** Returns the tables and a summary line as Markdown. */
export function tablesOf(plan: Plan, results: TrialResults): string {
  const rows = comparisons(plan, results);
  return [
    comparisonTable(rows),
    `Largest ratio of measured to predicted rounds: ${maxRatio(rows, "synchronous")} synchronous, ${maxRatio(rows, "asynchronous")} asynchronous. The target is at most ${RATIO_MAX}.`,

    wordsTable(plan, results),
  ].join("\n\n");
}

function comparisonTable(rows: readonly Comparison[]): string {
  return markdownTable(
    [
      "robots",
      "loss",
      "exchange",
      "rounds: leading terms",
      "predicted",
      "synchronous",
      "asynchronous",
      "payloads: predicted",
      "synchronous",
      "asynchronous",
    ],
    rows.map((row) => [
      ...labelCells(row),
      row.leading.toFixed(1),
      row.expected.rounds.toFixed(1),
      String(row.synchronous.rounds),
      row.asynchronous.rounds.toFixed(1),
      ...[row.expected, row.synchronous, row.asynchronous].map(({ payloads }) =>
        payloads.toFixed(2),
      ),
    ]),
  );
}

function labelCells({ robots, loss, exchange }: Comparison): string[] {
  return [robots.toLocaleString("en"), formatLoss(loss), exchange];
}

function ratioOf(row: Comparison, timing: Timing): number {
  return row[timing].rounds / row.expected.rounds;
}

function maxRatio(rows: readonly Comparison[], timing: Timing): string {
  return Math.max(...rows.map((row) => ratioOf(row, timing))).toFixed(2);
}

function wordsTable({ wordRobots }: Plan, results: TrialResults): string {
  const rows = WORD_COUNTS.map((words) => {
    const resultOf = (timing: Timing): TrialResult => {
      const trial = { ...singleRumorTrial(timing, wordRobots, "push-pull", NO_LOSS), words };
      return results.get(trialKey(trial))!;
    };
    const synchronous = resultOf("synchronous");
    const asynchronous = resultOf("asynchronous");
    return [
      String(words),
      String(synchronous.rounds),
      asynchronous.rounds.toFixed(1),
      synchronous.payloads.toFixed(2),
      asynchronous.payloads.toFixed(2),
    ];
  });
  return markdownTable(
    [
      `words, ${wordRobots.toLocaleString("en")} robots, push-pull, no loss`,
      "rounds: synchronous",
      "asynchronous",
      "payloads: synchronous",
      "asynchronous",
    ],
    rows,
  );
}

function formatLoss({ loss, lossOf }: Loss): string {
  if (loss === 0) return "none";
  return `${Math.round(loss * 100)}% of ${lossOf === "updates" ? "payloads" : "all messages"}`;
}
