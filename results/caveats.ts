/**
 * Every caveat that a run can have. To add one, add a row to {@linkcode CAVEATS}: all outputs and the
 * exit code follow from it. docs/verdicts.md lists the codes.
 *
 * @module
 */
import { describeIdleOrders } from "../lib/gossip/aimed_faults.ts";
import { formatDuration, formatList, formatThousands, pluralize } from "../lib/format.ts";
import { describeMissingReports } from "../lib/gossip/observation.ts";
import { describeCongestion } from "../lib/gossip/network.ts";
import type { Damage } from "../lib/gossip/result.ts";
import { convergenceRounds } from "../lib/gossip/spread_rounds.ts";
import { CONVERGENCE, PROTOCOL_ERROR } from "../lib/simulation/exceptions.ts";
import {
  hasWinner,
  hasWords,
  isAntiEntropy,
  lastObservedRound,
  underlyingBuiltIn,
} from "../robots/protocols/choice.ts";
import type { RunFacts } from "./facts.ts";
import { describeOverlap } from "./overlap.ts";
import { describeLoss } from "./run_result.ts";
import { describeRule } from "../lib/faults/describe.ts";
import { roundsOption, type Spelling } from "../robots/settings.ts";

type Finding = readonly [fact: string, advice?: string | false | undefined];
type Absent = false | null | undefined | "" | 0;

export interface CaveatRule {
  /**
   * The effect on the status. `damaged` is `inconclusive`, and also voids the measurements. Neither
   * affects a run whose purpose was to write the secret.
   */
  readonly level: "failed" | "damaged" | "inconclusive" | "warning" | "note";
  /** Whether several runs are checked together, and not one by one. */
  readonly isShared?: true;
  /** Whether each fact is about another subject, so that the caveats of several runs stay apart. */
  readonly isItemized?: true;
  /** Returns the fact and its advice, or several of them. A fact names no option. */
  find(run: RunFacts, option: Spelling): Finding | readonly Finding[] | Absent;
}

/** The caveats by their codes. Within a level, the one that explains the most comes first. */
export const CAVEATS = {
  error: {
    level: "failed",
    find: ({ crash, simulated }) => {
      const [first] = simulated?.violations ?? [];
      const fact = first?.checker === PROTOCOL_ERROR ? first.what : crash;
      return fact && [fact];
    },
  },
  "no-secret": {
    level: "failed",
    find: (run) => run.purpose === "secret" && describeEarlyEnd(run),
  },
  violation: {
    level: "failed",
    find: ({ simulated, real }) => {
      const [first] = simulated?.violations ?? [];
      if (first)
        return first.checker !== PROTOCOL_ERROR && first.checker !== CONVERGENCE && [first.what];
      if (real?.end.cause === "violation") return [real.end.reason];
      const { violationCount = 0, violations = [] } = real?.result ?? {};
      const last = violations.at(-1)?.what;
      return (
        violationCount && [
          `${pluralize(violationCount, "invariant violation")}, most recently: ${last}`,
        ]
      );
    },
  },
  "broken-promise": { level: "failed", find: findBrokenPromise },
  "result-error": { level: "failed", find: ({ real }) => real?.errors.map((fact) => [fact]) },
  "absent-robots": {
    level: "damaged",
    find: ({ real }, option) =>
      real?.absent.length && [
        describeAbsent(real.absent),
        `start a host for every robot first, or lower ${option.robots}`,
      ],
  },
  outage: damageRule("outage", "check the server's log and the network, and repeat the run"),
  death: damageRule("death", "check the log of the robot's host, and repeat the run"),
  stall: damageRule("stall", "repeat the run"),
  interference: damageRule("interference", "find the other client, and repeat the run"),
  "not-measured": {
    level: "damaged",
    find: (run) => {
      const { result, real, purpose } = run;
      if (purpose !== "secret" && real?.end.cause === "error") return describeEarlyEnd(run);
      const { deliveries, measurements, observation } = result ?? {};
      const parts = { deliveries, measurements, costs: observation?.totals };
      const [part] = Object.entries(parts).find(([, value]) => value === null) ?? [];
      const reason =
        real?.result.deliveriesNote ?? "events were dropped before they could be counted";
      const hasEnded = result?.ending.kind === "won" || result?.ending.kind === "measured";
      return part && hasEnded && [`the ${part} are unknown, because ${reason}`];
    },
  },
  unfinished: { level: "inconclusive", find: findUnfinished },
  "never-fired": {
    level: "inconclusive",
    isShared: true,
    isItemized: true,
    find: (run, option) =>
      // An outage may have swallowed the reports of a fault.
      !run.real?.damage.some(({ kind }) => kind === "outage") &&
      run.neverFired?.map((rule) => [
        `a requested fault never fired: ${rule}`,
        adviseOnIdleRule(run, rule, option),
      ]),
  },
  untested: {
    level: "inconclusive",
    isShared: true,
    find: ({ sweep }) => sweep?.untested && [sweep.untested],
  },
  "promise-untested": {
    level: "inconclusive",
    find: (run, option) => isPromiseDue(run) && findUncheckedPromise(run, option),
  },
  "unused-weights": {
    level: "note",
    isShared: true,
    find: ({ setup }, option) =>
      setup?.topology?.hasUnusedWeights && [
        "the edge list's weight column is unused",
        `to read it as milliseconds of latency, set ${option.latency} to edges`,
      ],
  },
  "promise-unchecked": {
    level: "note",
    find: (run, option) => !isPromiseDue(run) && findUncheckedPromise(run, option),
  },
  infeasible: {
    level: "warning",
    find: (run) => describeEarlyEnd(run) && run.real!.infeasibility && [run.real!.infeasibility],
  },
  warning: {
    level: "warning",
    isItemized: true,
    find: ({ real }) => real?.warnings.map((fact) => [fact]),
  },
  congestion: {
    level: "warning",
    find: ({ result }, option) => {
      const fact = describeCongestion(result?.uploads);
      return fact && [fact, `send fewer messages at once, or raise ${option.mbitPerSec}`];
    },
  },
  "short-warm-up": {
    level: "warning",
    isShared: true,
    find: ({ setup }, option) => {
      if (!setup?.stream || underlyingBuiltIn(setup.protocol) !== "gossipsub") return undefined;
      const joinMs = Number(setup.protocol.parameters["joinMs"]);
      return (
        setup.stream.warmUpMs < joinMs && [
          `the stream starts before gossipsub has its mesh, because robots subscribe for ${formatDuration(joinMs)} (joinMs)`,
          `lower joinMs, or raise ${option.warmUpMs}`,
        ]
      );
    },
  },
  overlap: {
    level: "warning",
    isShared: true,
    find: ({ setup }, option) => {
      const fact = setup && describeOverlap(setup);
      return fact && [fact, `raise ${option.gossipMs} above the round trip`];
    },
  },
  "unmeasured-words": {
    level: "warning",
    find: ({ setup, result }, option) =>
      result?.payloadMessages &&
      !hasWords(setup!) && [
        "the protocol sent words",
        `to measure their spread too, give it the property promisesConvergence, or add ${option.words} 1`,
      ],
  },
  "partial-totals": {
    level: "warning",
    find: ({ setup, real, crash }, option) =>
      real?.end.cause === "won" &&
      !(
        real.result.hasStopped ||
        real.result.diedOut ||
        setup!.protocol.promisesConvergence ||
        crash
      ) && [
        "a robot won before gossip was seen to stop, so the totals may be partial",
        `to count all of it, add ${option.waitForAll}`,
      ],
  },
  means: {
    level: "note",
    isShared: true,
    find: ({ sweep }) =>
      [
        ...(sweep?.runsLeftOut
          ? [`the means leave out ${pluralize(sweep.runsLeftOut, "run")} with a violation`]
          : []),
        ...(sweep?.remarks ?? []),
      ].map((fact): Finding => [fact]),
  },
  "observer-note": {
    level: "note",
    isItemized: true,
    find: ({ result }) =>
      result?.observation?.notes.map((note, i) => [note, i === 0 && result.observation!.advice]),
  },
  "missing-reports": {
    level: "note",
    find: ({ real }) => {
      const fact = describeMissingReports(real?.result.observation?.curve ?? []);
      return fact && [fact];
    },
  },
  "cut-off": {
    level: "note",
    find: ({ result, real }, option) => {
      const { isCutOff, hasEndedEarly, delivered = 1 } = result?.deliveries ?? {};
      if (!isCutOff) return undefined;
      const bounds = delivered < 1 ? "delivered is a lower bound" : "the costs are not final";
      // Nobody can tell whether a robot that is down would still send something.
      const down = real?.result.down ?? [];
      if (down.length > 0) return [`the run ended with ${formatList(down)} down, so ${bounds}`];
      return hasEndedEarly
        ? [`the run ended early, while gossip was still under way, so ${bounds}`]
        : [
            `gossip was still under way at the end, so ${bounds}`,
            `raise ${option.coolDownMs} (a protocol file with onTick also needs isIdle)`,
          ];
    },
  },
  "no-word-sent": {
    level: "note",
    find: ({ result }) =>
      result?.deliveries &&
      !result.deliveries.hasEndedEarly &&
      result.payloadMessages === 0 && [
        'no word was ever sent, although onMessage gets each new word in a message named "publish"',
        "send it on from there, or let the run last until the protocol does",
      ],
  },
  "undelivered-words": {
    level: "note",
    find: ({ result }) =>
      result?.deliveries?.undeliveredWords &&
      result.payloadMessages && [
        `${pluralize(result.deliveries.undeliveredWords, "word")} had no delivery`,
      ],
  },
  inexact: {
    level: "note",
    find: ({ real }) => {
      const { deliveries, measurements, deliveriesNote } = real?.result ?? {};
      return (deliveries ?? measurements) && deliveriesNote && [deliveriesNote];
    },
  },
  overload: {
    level: "note",
    find: ({ real, setup }, option) =>
      real?.result.overload && [
        real.result.overload,
        // A paused or slow robot has the same symptoms, apart from late timers, and no option would help.
        (real.hasLateTimers || !real.hasProcessFaults) &&
          real.damage.length === 0 &&
          (real.hasLateTimers
            ? "the results include this, so use longer timers, fewer robots or more machines"
            : setup!.stream
              ? `the latencies include this, so raise ${option.latency} and ${option.publishEveryMs}, or use fewer robots`
              : real.result.measurements?.hasTicks === false && !real.result.observation
                ? "the times include this, so use fewer robots or more machines"
                : `for comparable rounds, raise ${option.gossipMs}`),
      ],
  },
  churn: {
    level: "note",
    find: ({ result }, option) =>
      result?.measurements?.residue === 0 &&
      !result.measurements.all && [
        "every robot got the secret, but crashes left too few with it at once",
        `in an experiment, try a lower ${option.coverage}`,
      ],
  },
  "slow-restart": {
    level: "note",
    find: ({ real, purpose }) =>
      purpose !== "secret" &&
      real?.hasProcessFaults &&
      real.result.restarts && [
        "a real robot must load again after a crash, so it stays down longer than a simulated one",
      ],
  },
  "lost-attempt": {
    level: "note",
    find: ({ real }) =>
      real?.result.lostAttempts.map(({ cause, endedAtMs }, i) => [
        `attempt ${i + 1} ended at ${formatDuration(endedAtMs)}: ${describeLoss(cause)}`,
      ]),
  },
  "idle-faults": {
    level: "note",
    isItemized: true,
    isShared: true,
    find: ({ sweep }) =>
      sweep?.idleKinds?.length && [`these faults never fired: ${sweep.idleKinds.join(", ")}`],
  },
} as const satisfies Record<string, CaveatRule>;

/** Names the robots that were missing at time zero. */
export function describeAbsent(absent: readonly string[]): string {
  return `gossip started without ${formatList(absent)}, which no host had reported as loaded`;
}

function damageRule(kind: Damage["kind"], advice: string): CaveatRule {
  return {
    level: "damaged",
    find: ({ real }) =>
      real?.damage.filter((each) => each.kind === kind).map(({ what }) => [what, advice]),
  };
}

function adviseOnIdleRule(
  { setup, simulated, real, purpose }: RunFacts,
  text: string,
  option: Spelling,
): string {
  const { plan, protocol } = setup!;
  if (plan.rules.some((rule) => rule.kind === "crash-stop" && describeRule(rule) === text))
    return "the fraction is less than one robot, or the run ends before the crash";
  if (text === describeIdleOrders(["crash-amnesia"], {})[0] && hasWords(setup!))
    return "it spares a robot that holds the last copy of a word";
  if (!hasWinner(setup!)) return "make it earlier or more likely, or the run longer";
  const isExperiment = real ? purpose !== "secret" : simulated?.coverageMs !== undefined;
  if (isExperiment)
    return "make it earlier or more likely, as an experiment ends a run once it is measured";
  return real || protocol.promisesConvergence
    ? `if it needs more time, increase ${option.quietMs}`
    : `if gossip dies out first, make the run last with ${option.faultMs}`;
}

/** Says why a real run did not reach its planned end, unless a caveat of its own covers the cause. */
function describeEarlyEnd({ real, purpose }: RunFacts): Finding | undefined {
  if (real === undefined || real.end.cause === "won") return undefined;
  const { cause, reason } = real.end;
  if (cause === "measured" || cause === "violation" || cause === "protocol-error") return undefined;
  const isExpected =
    purpose === "secret" ? cause === "stopped" && real.expectsStop : cause === "died-out";
  return isExpected ? undefined : [reason];
}

/** Detects a measurement that a time limit or a command has ended before it had a result. */
function findUnfinished(run: RunFacts, option: Spelling): Finding | Absent {
  const { setup, result, simulated, real, purpose } = run;
  if (!setup || !result || purpose === "secret" || simulated?.violations.length) return undefined;
  const { protocol, stream, heal, faultsMs = 0 } = setup;
  const { ending, observation, uploads } = result;
  const last = observation?.curve.at(-1)?.round;
  if (ending.kind === "timed-out" && observation && (!real || last === lastObservedRound(setup))) {
    const more = roundsOption(protocol, 2 * lastObservedRound(setup));
    return [ending.reason, stream ? `raise ${option.coolDownMs}` : `allow more, as in ${more}`];
  }
  if (!simulated) return real?.end.cause !== "error" && describeEarlyEnd(run);
  if (!simulated.isStillActive) return undefined;
  const timeout = option.timeoutMs;
  const endFaults = `with ${option.faultMs}`;
  if (describeCongestion(uploads)) {
    // Declared sizes have already extended a default time limit as far as it can grow.
    const isExtended = result.messagesWithDeclaredSize && !setup.hasFixedLimit;
    return [
      "the run did not finish in time",
      `send less, or increase ${option.mbitPerSec}${isExtended ? "" : ` or ${timeout}`}`,
    ];
  }
  if (!isAntiEntropy(protocol) || heal !== false) {
    const active = "gossip was still active";
    const idle = "check that the robots become idle";
    if (heal === false)
      return [
        `${active} at the time limit of ${formatDuration(faultsMs)}`,
        `${setup.plan.rules.length > 0 ? `end any faults ${endFaults}` : idle}, or increase ${timeout}`,
      ];
    return protocol.promisesConvergence
      ? [
          `${active} after ${formatDuration(result.measurements!.end.timeMs)} of virtual time`,
          `reduce ${option.gossipMs}, or allow more time with ${option.deadlineMs}`,
        ]
      : [`${active} at the time limit`, `${idle}, or increase ${option.deadlineMs}`];
  }
  const undone = result.measurements?.all ? "a fault undid the convergence, and " : "";
  return [
    `${undone}the run did not converge${undone && " again"} within ${formatDuration(faultsMs)}`,
    `if the faults prevent it, end them ${endFaults}, and otherwise increase ${timeout}`,
  ];
}

/** Says which words a protocol that promises convergence has not delivered, if any. */
export function describeMissedWords({ setup, result }: RunFacts): string | undefined {
  if (!setup?.protocol.promisesConvergence || !result) return undefined;
  const { deliveries, measurements, diedOut } = result;
  if (deliveries && deliveries.count < deliveries.expected)
    return `only ${formatThousands(deliveries.count)} of ${formatThousands(deliveries.expected)} deliveries happened`;
  if (!measurements || diedOut?.components) return undefined;
  const { survivors, residue } = measurements;
  const lacking = diedOut ? survivors - diedOut.robotsComplete : Math.round(survivors * residue);
  return lacking > 0
    ? `${formatThousands(lacking)} of ${pluralize(survivors, "robot")} lacked words`
    : undefined;
}

/** A simulation has a checker for the promise. A real run has only its result to go by. */
function findBrokenPromise(run: RunFacts, option: Spelling): Finding | Absent {
  const [first] = run.simulated?.violations ?? [];
  if (first?.checker === CONVERGENCE)
    return [
      first.what,
      !first.origin && `if the protocol is only slow, increase ${option.deadlineMs}`,
    ];
  const missed = run.real && describeMissedWords(run);
  if (!missed) return undefined;
  const { setup, real, purpose } = run as Required<RunFacts>;
  const { diedOut, deliveries, measurements, faultHistory, restarts, down, messages, uploads } =
    real.result;
  const broken = `${setup.protocol.name} broke its promise to converge`;
  const diedOutFinding: Finding = [
    `${broken}: gossip died out, and ${missed}`,
    "trace it with hearsay sim",
  ];
  if (purpose === "secret")
    return real.end.cause === "won" && real.waitsForAll && diedOut && diedOutFinding;
  const disturbances = restarts + down.length + messages.rejected + real.absent.length;
  if (disturbances + real.damage.length > 0 || describeCongestion(uploads)) return undefined;
  if (diedOut) return diedOutFinding;
  const part = deliveries ?? measurements!;
  if (
    hasWinner(setup) ||
    faultHistory.length > 0 ||
    real.end.cause !== "measured" ||
    deliveries?.hasEndedEarly
  )
    return undefined;
  if (!part.isCutOff) return diedOutFinding;
  // A timer may still be holding the words back.
  if (real.result.payloadMessages === 0 && !real.hasTimers)
    return [`${broken}: it sent no word, and ${missed}`];
  return deadlineShare(run) > 1 && [`${broken} by the simulator's deadline: ${missed}`];
}

/**
 * Returns how much of the simulator's deadline a real run has given to its gossip. It is 0 if faults,
 * load, the graph or the network could explain why words are late.
 */
function deadlineShare({ setup, real }: RunFacts): number {
  const { robots, stream, gossipMs, topology, network } = setup!;
  if (!real || topology || network || real.result.overload || real.result.faultHistory.length > 0)
    return 0;
  const rounds = stream ? stream.coolDownMs / gossipMs : real.result.measurements!.end.rounds;
  return real.result.deliveries?.hasEndedEarly ? 0 : rounds / convergenceRounds(robots);
}

/**
 * Checks whether missed words keep a run from passing. A command presents them as its measurement, but
 * a passing test would hide them. A quarter of the deadline is several times what gossip needs.
 */
function isPromiseDue(run: RunFacts): boolean {
  return (
    run.purpose === "test" || (describeMissedWords(run) !== undefined && deadlineShare(run) >= 0.25)
  );
}

/** Detects a run without a winner that has missed words, and could not be held to its promise. */
function findUncheckedPromise(run: RunFacts, option: Spelling): Finding | Absent {
  const { setup, result, simulated } = run;
  const missed = describeMissedWords(run);
  if (!missed || hasWinner(setup!) || simulated?.violations.length) return undefined;
  const fact = `${missed}, and convergence cannot be checked`;
  if (setup!.heal === false)
    return [
      `${fact} while the faults last`,
      `end them with ${option.faultMs}${setup!.stream ? ", after the last word is published" : ""}`,
    ];
  if (describeCongestion(result!.uploads))
    return [
      `${fact} while the bandwidth is exceeded`,
      `send less, or increase ${option.mbitPerSec}`,
    ];
  return (
    !simulated &&
    !findBrokenPromise(run, option) && [
      `${fact}, because a real run does not wait for the deadline`,
      "check it with hearsay sim",
    ]
  );
}
