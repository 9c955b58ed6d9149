/**
 * The sentence with which summaries start and reports are titled, for real and simulated robots.
 *
 * @module
 */
import { capitalize, formatThousands, pluralize } from "../lib/format.ts";
import {
  type DeliveryMeasurements,
  formatDelivered,
  formatLatency,
} from "../lib/gossip/deliveries.ts";
import { describeReading, type GossipMeasurements } from "../lib/gossip/measurements.ts";
import type { RunObservation } from "../lib/gossip/observation.ts";
import type { GossipResult, RunEnding } from "../lib/gossip/result.ts";

/** The parts of a result from which the answer is made. */
interface AnsweredRun extends Pick<
  GossipResult,
  "ending" | "measurements" | "deliveries" | "diedOut"
> {
  readonly observation?: Pick<RunObservation, "answer" | "curve"> | undefined;
}

/**
 * Says what a run has found, in the observer's words if it has any. A run that did not reach its
 * planned end says so first.
 *
 * @param robots Number of robots, including those that crash for good.
 */
export function describeAnswer(run: AnsweredRun, robots: number): string {
  const { ending, observation, measurements, deliveries, diedOut } = run;
  if (ending.kind === "failed") return `The run failed: ${ending.reason}`;
  if (observation?.answer !== undefined) {
    const missing = observation.curve.at(-1)?.missingReports ?? 0;
    const mark = missing > 0 ? ` (${pluralize(missing, "report")} missing)` : "";
    return qualify(ending, observation.answer + mark);
  }
  if (deliveries !== undefined)
    return qualify(
      ending,
      deliveries
        ? describeStreamAnswer(deliveries, countRobots(deliveries.survivors, robots))
        : NO_DELIVERIES,
    );
  if (!measurements || observation)
    return ending.kind === "won"
      ? `${ending.winner} reconstructed the secret`
      : capitalize(ending.reason);
  const winner = ending.kind === "won" ? `; ${ending.winner} won` : "";
  return qualify(ending, describeSpread(measurements, diedOut, robots) + winner);
}

/** Checks whether {@linkcode describeAnswer} says all there is to say about convergence. */
export function answersConvergence({
  observation,
  measurements,
  diedOut,
}: Omit<AnsweredRun, "ending">): boolean {
  return observation === undefined && Boolean(measurements?.all) !== Boolean(diedOut);
}

/** Says how much of a stream has arrived at `who`, and how fast. */
export function describeStreamAnswer(
  deliveries: Pick<DeliveryMeasurements, "delivered" | "isCutOff" | "p50Ms">,
  who: string,
): string {
  const { p50Ms } = deliveries;
  const latency = p50Ms === null ? "" : `, with a median latency of ${formatLatency(p50Ms)}`;
  return `${capitalize(who)} received ${formatDelivered(deliveries)} of the words${latency}`;
}

/** Returns a phrase such as `10 robots`, or `8 survivors` if some of the `robots` crash for good. */
export function countRobots(survivors: number, robots: number): string {
  return pluralize(survivors, survivors < robots ? "survivor" : "robot");
}

const NO_DELIVERIES = "The deliveries of the stream are unknown";

function describeSpread(
  measurements: GossipMeasurements,
  diedOut: GossipResult["diedOut"],
  robots: number,
): string {
  const { all, survivors, residue } = measurements;
  const everyone = countRobots(survivors, robots);
  const some = (count: number): string => `${formatThousands(count)} of ${everyone}`;
  const reached = Math.round(survivors * (1 - residue));
  if (diedOut && (diedOut.components || diedOut.robotsComplete < survivors)) {
    // Like the coverage, the answer counts every robot that has had the secret at any time.
    const forgot = reached - diedOut.robotsComplete;
    const who =
      forgot > 0
        ? `${some(reached)} had got the secret, but ${formatThousands(forgot)} lost it in a restart`
        : `${some(diedOut.robotsComplete)} ${diedOut.components ? "have" : "had"} the secret`;
    return diedOut.components
      ? `Crashes split the graph into ${diedOut.components} parts: ${who}`
      : `Gossip died out when ${who}`;
  }
  const subject = residue > 0 ? some(reached) : everyone;
  const start = `${residue === 0 && survivors > 1 ? "All " : ""}${subject} reconstructed the secret`;
  if (all) return `${start} ${describeReading(all, measurements)}`;
  return residue > 0 ? `${start} before the run ended` : `${start}, but not at the same time`;
}

/** Keeps the state in which a run was cut short from passing for its result. */
function qualify({ kind }: RunEnding, answer: string): string {
  if (kind === "timed-out") return `Timed out: ${answer}`;
  return kind === "stopped" ? `Stopped: ${answer}` : answer;
}
