/**
 * The rows of a summary, which terminals and pages show for real runs, simulated runs and sweeps.
 *
 * @module
 */
import { formatThousands, percent, pluralize } from "../lib/format.ts";
import { countAimedFaults, describeAimedFaults } from "../lib/gossip/aimed_faults.ts";
import { describeDeliveries, describeStream } from "../lib/gossip/deliveries.ts";
import {
  describeBusiest,
  describeCosts,
  describeCoverage,
  describeDieOut,
  describeNonconvergence,
  describeObservedCosts,
  describeReading,
  formatRounds,
  type GossipMeasurements,
  type Reading,
} from "../lib/gossip/measurements.ts";
import {
  describeDeclaredSizes,
  describeNamedMessages,
  type GossipTotals,
  type GossipResult,
  type RunVerdict,
} from "../lib/gossip/result.ts";
import { answersConvergence, describeAnswer } from "./answer.ts";
import type { RunFacts } from "./facts.ts";
import type { GossipTally } from "./gossip_tally.ts";
import { isDamaged } from "./verdict.ts";

/** A label, and the phrases that belong to it. */
export type SummaryRow = readonly [label: string, phrases: readonly string[]];

/**
 * Returns the figures behind an answer. Rows that would only repeat it are omitted.
 *
 * @param sweep The tally of several runs, whose totals then take the place of a result.
 */
export function summaryRows(run: RunFacts, verdict: RunVerdict, sweep?: GossipTally): SummaryRow[] {
  const { setup, result, real, simulated } = run;
  const totals: (GossipTotals & Pick<GossipResult, "deliveries" | "observation">) | undefined =
    sweep?.totals ?? result;
  if (!setup || !totals) return [];
  const { measurements, deliveries, observation, hasStopped } = totals;
  const costs = !measurements && (deliveries ?? observation)?.totals;
  const gossip = { ...setup.protocol, hasStopped };
  // The other costs of a stream omit its warm-up.
  const period = (deliveries ? " in the whole run" : "") + (sweep ? " on average" : "");
  const inRuns = (reading: Reading): string => (sweep ? describeShare(reading, sweep) : "");
  // An inconclusive run leads with its cause, but may still have measured something.
  const isTentative = verdict.status === "inconclusive" && !isDamaged(verdict);
  const hasFinding =
    verdict.status === "passed" || isTentative || verdict.caveats[0]!.code === "no-secret";
  const isAnswered = hasFinding && !sweep && answersConvergence(totals);
  const sentToCrashed = real?.sentToCrashed;
  return rowsOf([
    ["found", isTentative && result && describeAnswer(result, setup.robots)],
    ...(deliveries ? describeDeliveries(deliveries) : []).map(([label, text]): [string, string] => {
      if (label === "latency" && real?.result.overload) return [label, `${text} (overloaded)`];
      return [label, sweep && label !== "delivered" ? `${text} (means)` : text];
    }),
    ["delivered", deliveries === null && "unknown"],
    ["stream", setup.stream && describeStream(setup.stream, setup.words)],
    ["converged", measurements === null && "unknown"],
    [
      "converged",
      measurements &&
        !isAnswered &&
        (sweep ? sweepConvergence(sweep) : describeConvergence(run, measurements)),
    ],
    [
      "converged",
      measurements?.all &&
        simulated &&
        simulated.rounds === undefined &&
        !totals.diedOut &&
        "the run ended with a robot that lacked words",
    ],
    ["coverage", measurements && describeCoverage(measurements, setup.robots, inRuns)],
    ["per robot", measurements && describeCosts(measurements, gossip)],
    [
      "busiest",
      measurements?.end.busiestRobotMessages &&
        describeCosts(measurements, gossip, describeBusiest),
    ],
    ["per robot", costs && describeObservedCosts(costs) + period],
    ["busiest", costs && costs.busiestRobotMessages && describeBusiest(costs) + period],
    [
      "messages",
      [
        describeNamedMessages(totals),
        sentToCrashed && `${formatThousands(sentToCrashed)} were sent to crashed robots`,
      ],
    ],
    [
      "ordered",
      describeAimedFaults(
        sweep?.aimedFaults ?? countAimedFaults(observation?.faults),
        observation?.faults,
      ),
    ],
    ["sizes", describeDeclaredSizes(totals)],
  ]);
}

type Phrase = string | false | 0 | null | undefined;

/** Drops the phrases that do not apply, and the rows that are then empty. */
export function rowsOf(
  rows: readonly (readonly [string, Phrase | readonly Phrase[]])[],
): SummaryRow[] {
  return rows
    .map(([label, phrases]): SummaryRow => [label, [phrases].flat().flatMap((each) => each || [])])
    .filter(([, phrases]) => phrases.length > 0);
}

/** Says when all robots had the secret, or why they did not. */
function describeConvergence(
  { setup, result, real }: RunFacts,
  measurements: GossipMeasurements,
): string {
  const { all, survivors, residue } = measurements;
  const { diedOut, ending, observation } = result!;
  const reading = all && describeReading(all, measurements);
  if (!diedOut)
    return (
      reading ??
      describeNonconvergence(measurements, real && !observation ? ending.kind : undefined)
    );
  const hasLostSecret = diedOut.robotsComplete < Math.round(survivors * (1 - residue));
  const start = `${reading ? `${reading}, but` : "no,"}${reading || hasLostSecret ? " after a restart," : ""}`;
  return `${start} ${describeDieOut(diedOut, setup!.robots, survivors)}`;
}

function sweepConvergence(sweep: GossipTally): Phrase[] {
  const { totals, rounds, runs, failures, unconverged, runsDiedOut, runsDisconnected } = sweep;
  const { measurements, diedOut, observation } = totals;
  const { all, hasTicks } = measurements!;
  const runsUndone = failures === 0 && (all?.runs ?? 0) - (runs - unconverged);
  return [
    !all && describeNonconvergence(measurements!),
    all &&
      (all.runs < runs || observation) &&
      `${describeReading(all, measurements!)}${describeShare(all, sweep)} on average`,
    // With fewer runs, the p99 would only repeat the maximum.
    rounds &&
      hasTicks &&
      `median ${formatRounds(rounds.median)} rounds, ${(all?.runs ?? 0) < 100 ? "" : `p99 ${formatRounds(rounds.p99)}, `}max ${formatRounds(rounds.max)}`,
    runsUndone &&
      runsUndone > 0 &&
      `in ${formatThousands(runsUndone)} of these runs, a robot later lost the secret in a crash`,
    all &&
      unconverged > runsDiedOut &&
      `${pluralize(unconverged, "run")} ended with a robot that lacked words`,
    runsDiedOut &&
      `gossip died out in ${formatThousands(runsDiedOut)} of ${pluralize(runs, "run")}${diedOut && failures === 0 ? `, with ${percent(diedOut.knownFraction)} of the words known then` : ""}`,
    runsDisconnected &&
      `in ${formatThousands(runsDisconnected)} of them, because crashes had split the graph`,
  ];
}

/** Says in how many runs a milestone was reached, unless that was all of them. */
function describeShare(
  reading: Reading & { readonly runs?: number },
  { runs }: GossipTally,
): string {
  return (reading.runs ?? runs) < runs ? ` in ${pluralize(reading.runs!, "run")}` : "";
}
