/**
 * Turns the tally of a run into the plain data of which results/ makes a verdict. Performs no I/O.
 *
 * @module
 */
import { idleOrdersOf } from "../../lib/gossip/aimed_faults.ts";
import {
  describeDieOut,
  describeOverload,
  type DieOut,
  type GossipMeasurements,
  uploadCountsOf,
} from "../../lib/gossip/measurements.ts";
import {
  describeDown,
  describeWaiting,
  formatMissing,
  formatRobotCount,
} from "../progress/progress_text.ts";
import type { RunTally } from "../progress/run_tally.ts";
import {
  END_STATES,
  type LostAttempt,
  type RunConfig,
  type RunEnd,
} from "../../robots/redis/run_config.ts";
import { groupSize } from "../../robots/redis/robot_groups.ts";
import type { RunDescription, RunStartup } from "../../robots/redis/run_store.ts";
import { formatDuration, formatThousands, pluralize } from "../../lib/format.ts";
import { formatProtocol, isAntiEntropy } from "../../robots/protocols/choice.ts";
import type { SpreadResult } from "../progress/stream_tally.ts";
import { formatTopology } from "../../lib/gossip/topology.ts";
import type { RunEnding, RunVerdict } from "../../lib/gossip/result.ts";
import { describeNetwork, meanLatencyMs } from "../../lib/gossip/network.ts";
import { describeLatePercentile } from "../../lib/gossip/waits.ts";
import { RECIPIENT_CRASHED } from "../../lib/events.ts";
import { describeFaults, type TimedFault } from "../../lib/faults/describe.ts";
import { type FaultPlan, NO_FAULTS } from "../../lib/faults/plan.ts";
import { describeAbsent } from "../../results/caveats.ts";
import type { RealRunFacts, RunSetup } from "../../results/facts.ts";
import type { RunResult, SecretFile } from "../../results/run_result.ts";
import { verdictOf } from "../../results/verdict.ts";
import type { WaveVerdict } from "../../robots/redis/idle_waves.ts";

/** The outcome of a run that the user has stopped. */
export const STOPPED: RunEnd = { cause: "stopped", reason: "stopped before the run had finished" };

const NOT_WRITTEN = "no robot wrote the file";

/** The outcome of bringing the winner's file to the coordinator. */
export interface CollectedResult {
  /** Path of the verified file on this machine. */
  readonly copy?: string | undefined;
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
}

/** The inputs from which the coordinator computes a result. */
export interface FinishedRun extends RunConfig {
  readonly run: string;
  /** The faults with which the attempt started. */
  readonly plan: FaultPlan;
  /** @default none */
  readonly faultHistory?: readonly TimedFault[];
  /** Descriptions of the faults that the user has asked for. @default none */
  readonly requested?: readonly string[];
  readonly tally: RunTally;
  readonly startedAtMs: number;
  readonly startup: RunStartup;
  readonly endedAtMs: number;
  readonly end: RunEnd;
  /** The coordinator's finding on whether gossip has stopped. @default none */
  readonly wave?: WaveVerdict | null | undefined;
  /** An error of the protocol, even if a robot was already writing the file. */
  readonly protocolError?: string | undefined;
  /** @default none */
  readonly lostAttempts?: readonly LostAttempt[] | undefined;
  /** Number of times fault injection deleted the winner key. @default 0 */
  readonly deletedClaims?: number;
  readonly collected?: CollectedResult | undefined;
  /** Whether the coordinator hosted the winner. @default false */
  readonly isWinnerHere?: boolean;
  /** Why the settings may not let the run finish. */
  readonly infeasibility?: string | undefined;
}

/** Returns the facts of a run, which include its result. */
export function factsOf(finished: FinishedRun): RealRunFacts {
  const { tally, end, startup, requested = [], collected } = finished;
  const result = resultOf(finished);
  const absent = startup.absent.filter((slot) => !tally.commanded.has(slot));
  // The absence is announced while the run is in progress, and then has a caveat of its own.
  const absence = describeAbsent(absent);
  const warnings = [...tally.warnings.keys()].filter((warning) => warning !== absence);
  return {
    setup: setupOf(finished, finished.plan),
    purpose: tally.hasWinner && !finished.isExperiment ? "secret" : undefined,
    result,
    neverFired: [
      ...requested.filter((rule) => !tally.fired.has(rule)),
      ...idleOrdersOf(result.observation?.faults),
    ],
    crash: end.cause === "protocol-error" ? end.reason : finished.protocolError,
    real: {
      result,
      end,
      // Only `--control` pauses a run, and its user ends the run on the page.
      expectsStop: finished.startsPaused === true,
      waitsForAll: finished.waitForAll === true,
      absent,
      damage: tally.damage,
      hasProcessFaults: tally.processFaults.size > 0,
      hasTimers: tally.hasTimers,
      hasLateTimers: tally.timers.describeLateness() !== undefined,
      sentToCrashed: tally.fired.get(RECIPIENT_CRASHED) ?? 0,
      errors: errorsOf(finished),
      warnings: [...warnings, ...(collected?.warnings ?? [])],
      infeasibility: finished.infeasibility,
    },
  };
}

export function setupOf(config: RunConfig, plan: FaultPlan): RunSetup {
  const { wordCount, bytes } = config.secret;
  return { ...config, plan, words: wordCount, wordBytes: bytes / wordCount };
}

/**
 * Returns the verdict that the coordinator has stored for a run that has ended. If it has died first,
 * or was of release 0.1.0, the events that Redis still has must do.
 */
export function storedVerdict(run: RunDescription, tally: RunTally): RunVerdict {
  const { config, startup = { durationMs: 0, absent: [] }, startedAtMs: endedAtMs } = run;
  const finished = {
    ...config,
    ...run,
    run: "",
    plan: NO_FAULTS,
    end: run.end!,
    tally,
    startup,
    endedAtMs,
  };
  if (run.verdict) return run.verdict;
  const facts = factsOf(finished);
  // The events of a win may be gone, and the outcome shows that its file was written.
  const errors = run.end!.cause === "won" && run.end!.win ? [] : facts.real.errors;
  return verdictOf({ ...facts, real: { ...facts.real, errors } });
}

function resultOf(finished: FinishedRun): RunResult {
  const { run, seed, robots, tally, wave, startedAtMs, endedAtMs, lostAttempts = [] } = finished;
  const observation = tally.observer?.result(startedAtMs, finished.gossipMs);
  const stream = tally.stream?.result(finished);
  const isFinal = Boolean(wave?.hasStopped || wave?.dieOut);
  const { components, ...spread }: Partial<SpreadResult> =
    tally.observedWords?.spread(finished) ?? {};
  const isSpreadOver = spread.hasStopped || (components && finished.protocol.promisesConvergence);
  const measurements = tally.hasWinner
    ? tally.measure(startedAtMs, finished.gossipMs, isFinal)
    : spread.measurements;
  const totals = (stream?.deliveries ?? observation)?.totals;
  const readings = totals ? { all: null, end: totals } : measurements;
  const violation = tally.observer?.latest?.violation;
  const declared = violation === undefined ? [] : [violation];
  return {
    run,
    seed,
    protocol: formatProtocol(finished.protocol),
    topology: formatTopology(finished.topology),
    network: describeNetwork(finished.network, robots).join(", "),
    faults: describeFaults(finished.plan, finished.killEveryMs),
    faultHistory: finished.faultHistory ?? [],
    robots,
    robotsStarted: tally.started,
    ...(tally.removed > 0 && { robotsRemoved: tally.removed }),
    robotsAbsentAtStart: finished.startup.absent.reduce((sum, slot) => sum + groupSize(slot), 0),
    robotsComplete: tally.complete,
    down: tally.down,
    hosts: tally.hosts,
    ending: endingOf(finished.end, tally),
    ...(tally.hasWinner && secretFileOf(finished)),
    startupMs: Math.round(finished.startup.durationMs),
    elapsedMs: Math.round(endedAtMs - startedAtMs),
    ...(measurements !== undefined && {
      convergedMs: measurements?.all?.timeMs ?? null,
      measurements,
    }),
    ...(observation && { observation }),
    ...stream,
    overload: readings ? explainOverload(readings, stream?.deliveries, finished) : null,
    diedOut: isSpreadOver ? coverageOf(finished, components) : (wave?.dieOut ?? null),
    hasStopped: wave?.hasStopped ?? false,
    ...spread,
    messages: { ...tally.messages },
    ...(!isAntiEntropy(finished.protocol) && {
      messagesByName: Object.fromEntries([...tally.messagesByName].sort(([, a], [, b]) => b - a)),
    }),
    payloadMessages: tally.payloadMessages,
    ...(tally.messagesWithDeclaredSize > 0 && {
      messagesWithDeclaredSize: tally.messagesWithDeclaredSize,
    }),
    ...(finished.network?.mbitPerSec && { uploads: uploadCountsOf(tally.samples()) }),
    ticks: tally.ticks,
    restarts: tally.restarts,
    violations: [...tally.violationReasons, ...declared].map((what) => ({ what })),
    violationCount: tally.violations + declared.length,
    quarantined: tally.quarantined,
    claims: tally.claims,
    attempts: lostAttempts.length + 1,
    lostAttempts,
  };
}

/** Returns what the survivors know at the end, or null if all of them have the secret. */
function coverageOf({ tally, secret }: FinishedRun, components?: number): DieOut | null {
  const { complete, knownWords, crashes } = tally;
  if (complete === crashes.survivors) return null;
  const knownFraction = knownWords / (crashes.survivors * secret.wordCount);
  return { robotsComplete: complete, knownFraction, ...(components && { components }) };
}

function secretFileOf({ tally: { written }, collected, isWinnerHere }: FinishedRun): SecretFile {
  const copy = collected?.copy ?? null;
  return {
    host: written?.host || null,
    file: isWinnerHere ? copy : written?.path || null,
    copy,
    bytes: written?.bytes ?? null,
    sha256: written?.sha256 || null,
  };
}

/** Converts the outcome that Redis stores, which distinguishes more causes, to a run's ending. */
export function endingOf(end: RunEnd, { written }: RunTally): RunEnding {
  if (end.cause !== "won") {
    const { cause, reason } = end;
    if (cause === "timeout") return { kind: "timed-out", reason };
    return { kind: cause === "died-out" ? cause : END_STATES[cause], reason };
  }
  // A user may have set the run's state by hand.
  const winner = (end.win ?? written)?.robot;
  return winner ? { kind: "won", winner } : { kind: "failed", reason: NOT_WRITTEN };
}

function explainOverload(
  measurements: Pick<GossipMeasurements, "all" | "end"> & { readonly hasTicks?: boolean },
  deliveries: RunResult["deliveries"],
  { gossipMs, stream, network, tally, protocolError }: FinishedRun,
): string | null {
  const hopMs = stream && network?.latency && meanLatencyMs(network.latency);
  const symptoms =
    describeOverload(measurements, gossipMs, hopMs) ??
    (deliveries ? describeLatePercentile(tally.stream!.waits, deliveries, hopMs) : undefined);
  const lateTimers = tally.timers.describeLateness();
  // A message storm or an endless loop would overload any machine.
  if (protocolError !== undefined) return null;
  if (symptoms === undefined)
    return lateTimers ? `the machine could not keep up with the protocol: ${lateTimers}` : null;
  const interval = `the interval of ${formatDuration(gossipMs)}`;
  const pace = stream ? "the stream" : measurements.hasTicks === false ? "the protocol" : interval;
  // A paused or slow robot has the same symptoms.
  const subject =
    tally.processFaults.size > 0
      ? "because of faults or load, the run"
      : "the machine or its link to Redis";
  return `${subject} could not keep up with ${pace}: ${symptoms}${lateTimers ? `; ${lateTimers}` : ""}`;
}

/** Explains a failure in which gossip died out. */
export function explainDieOut(
  dieOut: DieOut,
  { robots, protocol }: Pick<RunConfig, "robots" | "protocol">,
  survivors: number,
): string {
  const text = describeDieOut(dieOut, robots, survivors);
  return protocol.promisesConvergence && !dieOut.components
    ? `${protocol.name} broke its promise to converge: ${text}`
    : text;
}

/**
 * Explains why a run timed out. If a robot won but could not finish, the explanation includes the
 * reason that the robot reported.
 */
export function explainTimeout(tally: RunTally, timeoutMs: number): string {
  if (!tally.hasWinner) return explainMeasuredTimeout(tally, timeoutMs);
  const crashes = [...tally.crashErrors.values()].slice(-1).map(({ text }) => text);
  return [describeTimeout(tally, timeoutMs), ...crashes].join("; ");
}

/** Explains why a run without a winner timed out before its end. */
function explainMeasuredTimeout(tally: RunTally, timeoutMs: number): string {
  const { stream, observer } = tally;
  const round = observer?.latest?.row.round;
  const rounds =
    round === undefined
      ? "no round was observed"
      : `the last observed round was ${formatThousands(round)}`;
  const progress = [stream && "the stream had not ended", observer && rounds]
    .filter(Boolean)
    .join(", and ");
  const [startError] = tally.startErrors.values();
  const cause =
    startError ?? tally.obstacle?.reason ?? describeDown(tally) ?? describeWaiting(tally);
  return `timed out after ${formatDuration(timeoutMs)}: ${progress}${cause ? `; ${cause}` : ""}`;
}

function describeTimeout(tally: RunTally, timeoutMs: number): string {
  const prefix = `timed out after ${formatDuration(timeoutMs)}`;
  if (tally.winner !== undefined) {
    const reason = tally.processOf(tally.winner)?.hindrance?.reason || "did not finish";
    return `${prefix}: ${tally.winner} won but ${reason}`;
  }
  for (const [name, { hindrance }] of tally.robots) {
    if (hindrance) return `${prefix}: ${name} ${hindrance.reason}`;
  }
  const knew = `no winner within ${formatDuration(timeoutMs)}: ${formatRobotCount(tally.complete, tally)} knew every word`;
  const [startError] = tally.startErrors.values();
  if (startError !== undefined) return `${knew}; ${startError}`;
  // The run has ended, so the obstacle's remedy no longer applies.
  const cause = tally.obstacle?.reason ?? describeDown(tally);
  const restarts =
    tally.obstacle === undefined &&
    tally.restarts > 0 &&
    `robots lost their words in ${pluralize(tally.restarts, "restart")}`;
  const progress = [knew, restarts, cause].filter(Boolean).join("; ");
  if (tally.missing === 0) return progress;
  return `${progress}; ${formatMissing(tally)} never started (add robots with 'hearsay host' or 'hearsay robot', or lower --robots)`;
}

/** Lists what is wrong with the winner's claim and its file. */
function errorsOf(finished: FinishedRun): string[] {
  const { tally, secret, end, collected } = finished;
  const problems: string[] = [];
  if (tally.claims > 1 + (finished.deletedClaims ?? 0)) problems.push(describeClaims(tally));
  const { written } = tally;
  if (written === undefined) {
    if (end.cause === "won") problems.push(NOT_WRITTEN);
  } else if (written.sha256 !== secret.sha256) {
    problems.push(`${written.path} has sha256 ${written.sha256}, expected ${secret.sha256}`);
  }
  return [...problems, ...(collected?.problems ?? [])];
}

function describeClaims({ claims, writers }: RunTally): string {
  const problem = `${claims} robots claimed to be the winner`;
  if (writers.size < 2) return problem;
  const names = [...writers].sort().join(" and ");
  return `${problem}; double write: ${names} each wrote the file because the winner key was deleted`;
}
