/**
 * SWIM failure detection with suspicion (Das, Gupta and Motivala 2002, "SWIM: Scalable
 * Weakly-consistent Infection-style Process Group Membership Protocol", sections 3 and 4).
 *
 * In every period, a robot pings its next neighbor, in a round-robin order that it draws again for
 * each pass. Without an answer, it asks helpers to ping that neighbor too. If that also fails, it
 * gossips a suspicion. A suspect that hears of this refutes it by raising its incarnation number.
 * Otherwise, the suspicion times out and becomes the verdict that the suspect is dead. The timeout
 * shrinks when other robots confirm the suspicion (Dadgar, Phillips and Currey 2018, "Lifeguard:
 * Local Health Awareness for More Accurate Failure Detection").
 *
 * The defaults are Serf's LAN settings. Unlike Serf, this file does not retry a ping over TCP,
 * exchange whole membership tables, or slow down an unhealthy robot.
 * Nobody joins or leaves on purpose.
 *
 * The observer returns these numbers, and ends the run when `detected` reaches 1. Times count from
 * the crash, are means over the robots that have crashed for good, and are rounded to observations.
 *
 * - `detected`: the fraction of the running robots that have declared a crashed one dead.
 * - `suspicion_s`: seconds until the first robot suspects a crashed one.
 * - `verdict_s`: seconds until all robots that are up have declared it dead.
 * - `missed_probes`: the fraction of probes without an answer, among the robots that are up.
 * - `false_suspicions`: the number of missed probes whose target was up.
 * - `false_verdicts`: the number of robots that were declared dead after being up for a whole suspicion.
 *
 * @module
 */
import type { Protocol, ProtocolRobot } from "./types.ts";

const DEFAULTS = {
  /** Time between a robot's probes, which the paper calls the protocol period. */
  probeMs: 1000,
  /** Time after which an unanswered ping is repeated through helpers. */
  timeoutMs: 500,
  helpers: 3,
  /** Updates travel on pings and acks, and also go to `fanout` neighbors at this interval. */
  spreadMs: 200,
  fanout: 3,
  /** A robot sends each update this many times for each digit of the number of robots. */
  retransmitMult: 4,
  /** A confirmed suspicion lasts this many periods, times log10 of the number of robots. */
  suspicionMult: 4,
  /** An unconfirmed suspicion lasts this many times as long. */
  unconfirmedMult: 6,
  /** Time between a robot's attempts to reach a dead neighbor, which repair a healed partition. */
  reconnectMs: 30_000,
  rounds: 600,
  observeEvery: 1,
};

/** About as many of Serf's updates fit in its packets of 1,400 bytes. */
const UPDATES_PER_MESSAGE_MAX = 32;

/** Within one incarnation, a higher status overrides a lower one. */
const ALIVE = 0;
const SUSPECT = 1;
const DEAD = 2;

/** The parameters of SWIM. */
export type SwimParameters = typeof DEFAULTS;

/** A statement by the robot `author` about the robot `id`. */
interface Update {
  id: number;
  status: number;
  incarnation: number;
  author: number;
}

interface Probe {
  origin: number;
  target: number;
  /** Distinguishes the answer to this probe from a late answer to an earlier one. */
  sentMs: number;
}

/** The data of a message: the probe that it belongs to, if any, and piggybacked updates. */
export interface SwimData {
  probe: Probe | undefined;
  updates: Update[];
}

/** A report omits the robots that were never in doubt, so it stays small in a large cluster. */
export interface SwimReport {
  startedMs: number;
  probeCount: number;
  /** The number of missed probes for each target. */
  misses: Record<number, number>;
  suspects: number[];
  dead: number[];
  /** The robots whose suspicion has ever timed out here, even if they refuted the verdict later. */
  expired: number[];
  /** For each of those, the time since the start of the latest suspicion that timed out. */
  expiredAgesMs: number[];
}

const swim: Protocol<SwimParameters, SwimData, SwimReport> = {
  parameters: DEFAULTS,

  validate(parameters) {
    // A protocol that wraps this one may have further parameters.
    for (const name of Object.keys(DEFAULTS) as (keyof SwimParameters)[]) {
      const value = parameters[name];
      const min = name === "helpers" || name === "fanout" ? 0 : 1;
      if (!Number.isInteger(value) || value < min) {
        throw new Error(`${name} must be an integer of at least ${min}, got ${value}`);
      }
    }
    const { timeoutMs, probeMs } = parameters;
    if (timeoutMs >= probeMs) {
      throw new Error(`timeoutMs must be less than probeMs (${probeMs}), got ${timeoutMs}`);
    }
  },

  start(robot, parameters) {
    const members = createMembership(robot, parameters);
    const nextTarget = roundRobin(robot, (id) => members.get(id).status !== DEAD);
    const isProbeDue = every(robot, parameters.probeMs);
    const isSpreadDue = every(robot, parameters.spreadMs);
    const isReconnectDue = every(robot, parameters.reconnectMs);
    const startedMs = robot.nowMs;
    const misses: SwimReport["misses"] = {};
    let probeCount = 0;
    let pending: Probe | undefined;
    let hasAskedHelpers = false;

    function send(to: number, name: string, probe?: Probe): void {
      robot.send(to, name, { data: { probe, updates: members.takeUpdates(to) } });
    }

    function startProbe(): void {
      const target = nextTarget();
      if (target === undefined) return;
      pending = { origin: robot.id, target, sentMs: robot.nowMs };
      hasAskedHelpers = false;
      send(target, "ping", pending);
    }

    function askHelpers(probe: Probe): void {
      const canHelp = ({ id, status }: Update) => status === ALIVE && id !== probe.target;
      for (const peer of members.sample(parameters.helpers, canHelp)) send(peer, "ping-req", probe);
      hasAskedHelpers = true;
    }

    function endProbe({ target }: Probe, outcome: "answered" | "missed"): void {
      pending = undefined;
      probeCount += 1;
      if (outcome === "answered") return;
      misses[target] = (misses[target] ?? 0) + 1;
      members.declare(target, SUSPECT);
    }

    return {
      onTick() {
        members.expireSuspicions();
        // The helpers get their turn even if a late tick has passed the end of the period.
        if (pending && !hasAskedHelpers) {
          if (robot.nowMs - pending.sentMs >= parameters.timeoutMs) askHelpers(pending);
        } else if (isProbeDue()) {
          if (pending) endProbe(pending, "missed");
          startProbe();
        }
        if (isSpreadDue() && members.hasUpdates()) {
          for (const peer of robot.randomNeighbors(parameters.fanout)) {
            if (members.hasUpdates()) send(peer, "gossip");
          }
        }
        if (isReconnectDue()) {
          for (const peer of robot.randomNeighbors(1)) {
            if (members.get(peer).status === DEAD) send(peer, "reconnect");
          }
        }
      },
      onMessage({ from, name, data: { probe, updates } }) {
        for (const update of updates) members.merge(update);
        if (probe === undefined) return;
        if (name === "ping") {
          send(from, "ack", probe);
        } else if (name === "ping-req") {
          // In a sparse topology, a helper may have no link to the target.
          const knowsAll = robot.neighbors.length === robot.robotCount - 1;
          if (knowsAll || robot.neighbors.includes(probe.target)) send(probe.target, "ping", probe);
        } else if (probe.origin !== robot.id) {
          send(probe.origin, "ack", probe);
        } else if (probe.sentMs === pending?.sentMs) {
          endProbe(probe, "answered");
        }
      },
      report() {
        const { suspects, dead, expired, expiredAgesMs } = members.report();
        return { startedMs, probeCount, misses, suspects, dead, expired, expiredAgesMs };
      },
      show() {
        const { suspects, dead } = members.report();
        if (suspects.length > 0) return { value: "suspects a peer", links: suspects };
        if (dead.length === 0) return { value: "trusts all peers" };
        return { value: `declared ${dead.length === 1 ? `r${dead[0]}` : "several peers"} dead` };
      },
    };
  },

  observe(robotCount, parameters) {
    const measureDetection = observeDetection(robotCount);
    const measureMistakes = observeMistakes(robotCount, parameters);
    const { spreadMs, timeoutMs, probeMs, rounds, observeEvery } = parameters;
    const intervalMsMax = Math.min(spreadMs, timeoutMs, probeMs - timeoutMs);
    return (reports, round, timeMs, context) => {
      const intervalMs = round === 0 ? 0 : timeMs / round;
      const isCrashed = (id: number) => context?.crashed.has(id) ?? !reports.has(id);
      const { outages, ...detection } = measureDetection(reports, timeMs, isCrashed);
      const mistakes = measureMistakes(reports, timeMs, intervalMs);
      const notes = [];
      const advice = [];
      // Only the last round may say `false`, because a run without a crash waits for nothing.
      let done: boolean | undefined;
      if (outages.size === 0) {
        notes.push("no robot has crashed for good, so there are no detection times");
        advice.push("to measure them, add --crash 0.1");
      } else if (detection.detected === 1) {
        done = true;
      } else if (round === rounds) {
        // Without the context, a robot that is down may only be restarting.
        if (context || !hasRestarts(reports)) done = false;
        notes.push("verdicts may need more rounds, or may never cross a sparse or split network");
      }
      if (intervalMs > intervalMsMax) {
        notes.push(`the timers fire late, because a round is longer than ${intervalMsMax} ms`);
        advice.push(`use a --gossip-interval of at most ${intervalMsMax}ms`);
      }
      if (observeEvery > 1) {
        notes.push(
          `with observeEvery, times can be off by ${(observeEvery * intervalMs) / 1000} s`,
        );
      }
      const answer =
        (done || round === rounds) &&
        describeVerdicts(reports, outages, timeMs) +
          describeMistakes(reports, mistakes.false_verdicts);
      const texts = { answer, note: notes.join("; "), advice: advice.join("; ") };
      return { ...detection, ...mistakes, done, ...texts };
    };
  },
};

export default swim;

/** Creates one robot's view of who is alive, with the updates that it still has to pass on. */
function createMembership(robot: ProtocolRobot<SwimData>, parameters: SwimParameters) {
  // A robot without an entry is alive in incarnation 0.
  const latest = new Map<number, Update>();
  const suspicions = new Map<number, { sinceMs: number; lastsMs: number; accusers: Set<number> }>();
  const outbox = new Map<number, { update: Update; sends: number }>();
  const expiredSinceMs = new Map<number, number>();

  // These formulas come from memberlist, the library that implements SWIM for Serf.
  const { retransmitMult, suspicionMult, unconfirmedMult, probeMs } = parameters;
  const sendsMax = retransmitMult * Math.ceil(Math.log10(robot.robotCount + 1));
  const confirmedMs = suspicionMult * Math.max(1, Math.log10(robot.robotCount)) * probeMs;
  const accusersMax = robot.robotCount < suspicionMult ? 1 : suspicionMult - 1;

  function get(id: number): Update {
    return latest.get(id) ?? { id, status: ALIVE, incarnation: 0, author: id };
  }

  /** Returns the time after which a suspicion with this many accusers becomes a verdict. */
  function suspicionMs(accusers: number): number {
    const doubt = accusersMax > 1 ? 1 - Math.log(accusers) / Math.log(accusersMax) : 0;
    return confirmedMs * (1 + doubt * (unconfirmedMult - 1));
  }

  function merge(update: Update): void {
    const { id, status, incarnation, author } = update;
    const known = get(id);
    const precedence = incarnation - known.incarnation || status - known.status;
    if (precedence < 0) return;
    if (precedence === 0) {
      // A repeated update is news only if it confirms a suspicion.
      const suspicion = suspicions.get(id);
      if (!suspicion) return;
      const { accusers } = suspicion;
      if (accusers.size >= accusersMax || accusers.has(author)) return;
      accusers.add(author);
      suspicion.lastsMs = suspicionMs(accusers.size);
    } else if (id === robot.id && status !== ALIVE) {
      merge({ id, status: ALIVE, incarnation: incarnation + 1, author: id });
      return;
    } else if (status === SUSPECT) {
      const accusers = new Set([author]);
      suspicions.set(id, { sinceMs: robot.nowMs, lastsMs: suspicionMs(1), accusers });
    } else {
      suspicions.delete(id);
    }
    latest.set(id, update);
    outbox.set(id, { update, sends: 0 });
  }

  function declare(id: number, status: number): void {
    merge({ ...get(id), status, author: robot.id });
  }

  return {
    get,
    merge,
    declare,
    expireSuspicions(): void {
      const { nowMs } = robot;
      for (const [id, { sinceMs, lastsMs }] of suspicions) {
        if (nowMs - sinceMs < lastsMs) continue;
        expiredSinceMs.set(id, sinceMs);
        declare(id, DEAD);
      }
    },
    /** Picks random neighbors. Besides those with an entry, `accepts` may reject only one. */
    sample(count: number, accepts: (member: Update) => boolean): number[] {
      const candidates = robot.randomNeighbors(count + latest.size + 1);
      return candidates.filter((id) => accepts(get(id))).slice(0, count);
    },
    hasUpdates: () => outbox.size > 0,
    /** Returns the updates for one message, preferring those that were sent least often. */
    takeUpdates(to: number): Update[] {
      const entries = [...outbox.values()].sort((a, b) => a.sends - b.sends);
      const updates: Update[] = [];
      for (const entry of entries.slice(0, UPDATES_PER_MESSAGE_MAX)) {
        updates.push(entry.update);
        entry.sends += 1;
        if (entry.sends === sendsMax) outbox.delete(entry.update.id);
      }
      // After a restart or a partition, the recipient may have missed an accusation against itself,
      // or this robot's refutation.
      for (const update of [latest.get(to), latest.get(robot.id)])
        if (update && !updates.includes(update)) updates.push(update);
      return updates;
    },
    report: () => ({
      suspects: [...suspicions.keys()],
      dead: [...latest.values()].filter(({ status }) => status === DEAD).map(({ id }) => id),
      expired: [...expiredSinceMs.keys()],
      expiredAgesMs: [...expiredSinceMs.values()].map((ms) => Math.round(robot.nowMs - ms)),
    }),
  };
}

/**
 * Returns a function that visits each accepted neighbor once per pass, or returns `undefined` if
 * there is none. A shuffled list would take memory for each pair of robots. Instead, a pass starts
 * at a random neighbor and advances by a random stride, which is coprime to the number of neighbors.
 */
function roundRobin(robot: ProtocolRobot<SwimData>, accepts: (id: number) => boolean) {
  const randomBelow = (limit: number) => Math.floor(robot.random() * limit);
  let count = 0;
  let index = 0;
  let stride = 1;
  let remaining = 0;

  function startPass(): void {
    count = remaining = robot.neighbors.length;
    index = randomBelow(count);
    do stride = 1 + randomBelow(count);
    while (greatestCommonDivisor(stride, count) > 1);
  }

  function continuePass(): number | undefined {
    while (remaining > 0) {
      remaining -= 1;
      index = (index + stride) % count;
      const id = robot.neighbors[index]!;
      if (accepts(id)) return id;
    }
    return undefined;
  }

  // The robots model a cluster that has been running, so each starts at a random point of a pass.
  startPass();
  remaining = randomBelow(count);
  return (): number | undefined => {
    const id = continuePass();
    if (id !== undefined) return id;
    startPass();
    return continuePass();
  };
}

function greatestCommonDivisor(a: number, b: number): number {
  return b === 0 ? a : greatestCommonDivisor(b, a % b);
}

/** Returns a function that is true once per period, starting at a random point of the first. */
function every(robot: ProtocolRobot<SwimData>, periodMs: number): () => boolean {
  let dueMs = robot.nowMs + robot.random() * periodMs;
  return () => {
    if (robot.nowMs < dueMs) return false;
    dueMs += periodMs;
    // A robot that was paused does not make up for the periods that it missed.
    if (dueMs <= robot.nowMs) dueMs = robot.nowMs + periodMs;
    return true;
  };
}

function hasRestarts(reports: ReadonlyMap<number, SwimReport>): boolean {
  return [...reports.values()].some(({ startedMs }) => startedMs > 0);
}

/** The time at which a robot went down, and the seconds that the others took to notice. */
interface Outage {
  sinceMs: number;
  suspicionS?: number;
  verdictS?: number;
}

/** Says how many of the running robots have declared all others dead, and how soon. */
function describeVerdicts(
  reports: ReadonlyMap<number, SwimReport>,
  outages: ReadonlyMap<number, Outage>,
  timeMs: number,
): string {
  if (outages.size === 0) return `No robot has crashed for good after ${timeMs / 1000} s`;
  const down = [...outages.keys()];
  const whom = down.length === 1 ? `r${down[0]}` : `the ${pluralize(down.length, "crashed robot")}`;
  const survivors = pluralize(reports.size, hasRestarts(reports) ? "running robot" : "survivor");
  const aware = [...reports.values()].filter(
    ({ dead }) => dead.filter((id) => outages.has(id)).length === down.length,
  );
  const lastMs = [...outages.values()].reduce((max, { sinceMs }) => Math.max(max, sinceMs), 0);
  const age = lastMs > 0 ? `, ${(timeMs - lastMs) / 1000} s after the last crash` : "";
  if (aware.length < reports.size)
    return `${aware.length.toLocaleString("en-US")} of ${survivors} had declared ${whom} dead when the run ended at ${timeMs / 1000} s${age}`;
  let slowestS = 0;
  for (const { verdictS } of outages.values()) slowestS = Math.max(slowestS, verdictS!);
  const time =
    lastMs > 0
      ? `within ${slowestS} s of ${down.length === 1 ? "its" : "each"} crash`
      : `after ${slowestS} s`;
  return `${reports.size > 1 ? "All " : ""}${survivors} declared ${whom} dead ${time}`;
}

/** Returns a clause about verdicts against robots that are up, or nothing if there are none. */
function describeMistakes(reports: ReadonlyMap<number, SwimReport>, falseVerdicts: number): string {
  if (falseVerdicts > 0)
    return `, but false verdicts hit ${pluralize(falseVerdicts, "healthy robot")}`;
  const accused = new Set<number>();
  for (const { dead } of reports.values())
    for (const id of dead) if (reports.has(id)) accused.add(id);
  return accused.size > 0
    ? `, but some still take ${pluralize(accused.size, "running robot")} for dead`
    : "";
}

function pluralize(count: number, noun: string): string {
  return `${count.toLocaleString("en-US")} ${noun}${count === 1 ? "" : "s"}`;
}

/** Measures how fast the robots that have crashed for good were detected. */
function observeDetection(robotCount: number) {
  const outages = new Map<number, Outage>();
  return (
    reports: ReadonlyMap<number, SwimReport>,
    timeMs: number,
    isCrashed: (id: number) => boolean,
  ) => {
    for (let id = 1; id <= robotCount; id++) {
      if (!isCrashed(id)) outages.delete(id);
      else if (!outages.has(id)) outages.set(id, { sinceMs: timeMs });
    }
    const suspected = new Set<number>();
    const verdicts = new Map<number, number>();
    for (const { suspects, dead } of reports.values()) {
      for (const id of suspects) suspected.add(id);
      for (const id of dead) verdicts.set(id, (verdicts.get(id) ?? 0) + 1);
    }
    for (const [id, outage] of outages) {
      const elapsedS = (timeMs - outage.sinceMs) / 1000;
      if (suspected.has(id) || verdicts.has(id)) outage.suspicionS ??= elapsedS;
      if (verdicts.get(id) === reports.size) outage.verdictS ??= elapsedS;
    }
    return {
      outages,
      detected: mean([...outages.keys()].map((id) => (verdicts.get(id) ?? 0) / reports.size)),
      suspicion_s: mean([...outages.values()].map(({ suspicionS }) => suspicionS)),
      verdict_s: mean([...outages.values()].map(({ verdictS }) => verdictS)),
    };
  };
}

/** Counts missed probes, and the accusations against robots that were up. */
function observeMistakes(robotCount: number, { probeMs }: SwimParameters) {
  const lastDownMs = new Map<number, number>();
  const previousReports = new Map<number, SwimReport>();
  const falselyDead = new Set<number>();
  let falseSuspicions = 0;
  let previousMs = 0;
  return (reports: ReadonlyMap<number, SwimReport>, timeMs: number, intervalMs: number) => {
    for (let id = 1; id <= robotCount; id++) {
      const report = reports.get(id);
      // A new start time reveals even an outage that fell between two observations.
      if (timeMs > 0 && report?.startedMs !== previousReports.get(id)?.startedMs) {
        previousReports.delete(id);
        // The robot's clock may be wrong.
        if (report) lastDownMs.set(id, Math.min(Math.max(report.startedMs, previousMs), timeMs));
      }
      if (!report) lastDownMs.set(id, timeMs);
    }
    // A probe that has failed since the previous observation was sent after this time.
    const earliestMs = previousMs - probeMs - 2 * intervalMs;
    let probeCount = 0;
    let missCount = 0;
    for (const [id, report] of reports) {
      probeCount += report.probeCount;
      for (const [key, count] of Object.entries(report.misses)) {
        const target = Number(key);
        const wasUp = (lastDownMs.get(target) ?? -Infinity) < earliestMs;
        if (wasUp) falseSuspicions += count - (previousReports.get(id)?.misses[target] ?? 0);
        missCount += count;
      }
      for (const [i, target] of report.expired.entries()) {
        const suspectedMs = timeMs - report.expiredAgesMs[i]!;
        if ((lastDownMs.get(target) ?? -Infinity) < suspectedMs) falselyDead.add(target);
      }
      previousReports.set(id, report);
    }
    previousMs = timeMs;
    return {
      missed_probes: probeCount > 0 ? missCount / probeCount : undefined,
      false_suspicions: falseSuspicions,
      false_verdicts: falselyDead.size,
    };
  };
}

/** Returns `undefined` unless all values are known, because the early ones alone would mislead. */
function mean(values: (number | undefined)[]): number | undefined {
  if (values.length === 0 || values.includes(undefined)) return undefined;
  return values.reduce((sum: number, value) => sum + value!, 0) / values.length;
}
