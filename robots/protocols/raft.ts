/**
 * Raft's leader election (Ongaro and Ousterhout 2014, "In Search of an Understandable Consensus
 * Algorithm", section 5.2).
 *
 * A follower that hears no heartbeat for a random timeout becomes a candidate in the next term, and
 * leads once a majority has voted for it. The observer kills the leader and measures the downtime.
 *
 * @module
 */
import type { Protocol } from "./types.ts";

export type RaftParameters = {
  /** The range of the election timeout in milliseconds. Heartbeats are sent every `min / 2`. */
  min: number;
  max: number;
  /** The time that a voter takes to write its vote before it replies. */
  diskMs: number;
  /** Whether r1 has the shortest log, r2 the next, and so on. Nobody votes for a shorter log. */
  unequalLogs: boolean;
  /** Whether a vote survives a restart. If not, a robot can vote twice in one term. */
  durableVotes: boolean;
  /** How often the observer kills the leader, and for how long. */
  kills: number;
  downMs: number;
  rounds: number;
};

export type RaftData = { term: number; log?: number };

type Role = "follower" | "candidate" | "leader";
type Promises = { term: number; vote?: number | undefined };
type Win = { term: number; atMs: number };

/** `won` is the robot's latest election, which the observer would miss if it led only between two rounds. */
export type RaftReport = Promises & { role: Role; won: Win | undefined };

const raft: Protocol<RaftParameters, RaftData, RaftReport> = {
  parameters: {
    min: 150,
    max: 300,
    diskMs: 0,
    unequalLogs: true,
    durableVotes: true,
    kills: 1,
    downMs: 30_000,
    rounds: 600,
  },
  validate({ min, max, diskMs, kills, downMs }) {
    if (!(min >= 1 && max >= min))
      throw new Error(`min must be from 1 to max, got min=${min} and max=${max}`);
    if (diskMs < 0) throw new Error(`diskMs must not be negative, got ${diskMs}`);
    if (!Number.isInteger(kills) || kills < 0)
      throw new Error(`kills must be a non-negative integer, got ${kills}`);
    if (downMs < 0 || downMs > 600_000)
      throw new Error(`downMs must be from 0 to 600,000, got ${downMs}`);
  },
  start(robot, { min, max, diskMs, unequalLogs, durableVotes }) {
    const log = unequalLogs ? robot.id : 0;
    let { term, vote } = (robot.restore() as Promises | undefined) ?? { term: 0 };
    let role: Role = "follower";
    let voters = new Set<number>();
    let won: Win | undefined;
    let cancel: (() => void) | undefined;

    function promise(newTerm: number, newVote?: number): void {
      term = newTerm;
      vote = newVote;
      robot.persist(durableVotes ? { term, vote } : { term });
    }
    function wait(): void {
      cancel?.();
      cancel = robot.after(min + robot.random() * (max - min), campaign);
    }
    function campaign(): void {
      promise(term + 1, robot.id);
      role = "candidate";
      voters = new Set();
      wait();
      for (const peer of robot.neighbors) robot.send(peer, "request", { data: { term, log } });
      count(robot.id);
    }
    function count(voter: number): void {
      if (voters.add(voter).size <= robot.robotCount / 2) return;
      role = "leader";
      won = { term, atMs: robot.nowMs };
      beat();
    }
    function beat(): void {
      cancel?.();
      cancel = robot.after(min / 2, beat);
      for (const peer of robot.neighbors) robot.send(peer, "heartbeat", { data: { term } });
    }

    wait();
    return {
      onMessage({ from, name, data }) {
        // In a stream, the words of a robot arrive without data.
        if (data === undefined || data.term < term) return;
        const isNewTerm = data.term > term;
        const isGranted =
          name === "request" && data.log! >= log && (isNewTerm || (vote ?? from) === from);
        if (isNewTerm || isGranted) promise(data.term, isGranted ? from : undefined);
        if (isGranted || name === "heartbeat" || (isNewTerm && role === "leader")) wait();
        if (isNewTerm || name === "heartbeat") role = "follower";
        if (name === "vote" && role === "candidate") count(from);
        if (!isGranted) return;
        const reply = (): void => robot.send(from, "vote", { data: { term: data.term } });
        if (diskMs > 0) robot.after(diskMs, reply);
        else reply();
      },
      report: () => ({ role, term, vote, won }),
      show: () => ({ value: role, links: vote === undefined ? [] : [vote] }),
    };
  },
  observe(robotCount, { min, kills, downMs }) {
    /** The winner of each term, and the time at which the observer has first seen it. */
    const winners = new Map<number, { id: number; seenMs: number }>();
    const downtimes: number[] = [];
    let firstMs: number | undefined;
    /** The latest order, until a later term has a leader. */
    let target: { term: number; index: number } | undefined;
    let orderCount = 0;
    let previousMs = 0;
    return (reports, _round, timeMs, context) => {
      let violation: string | undefined;
      let leader: { id: number; seenMs: number; term: number } | undefined;
      let successorMs = Infinity;
      for (const [id, { role, won }] of reports) {
        if (won === undefined) continue;
        const winner = winners.get(won.term) ?? { id, seenMs: timeMs };
        if (winner.id !== id) violation = `r${winner.id} and r${id} have both won term ${won.term}`;
        winners.set(won.term, winner);
        if (won.term > (target?.term ?? 0)) successorMs = Math.min(successorMs, won.atMs);
        if (role === "leader" && won.term > (leader?.term ?? 0))
          leader = { ...winner, term: won.term };
      }
      // A robot's clock gives the exact moment, but a fault may have put it outside this round.
      if (successorMs < Infinity) successorMs = Math.min(Math.max(successorMs, previousMs), timeMs);
      if (successorMs < Infinity) firstMs ??= successorMs;
      previousMs = timeMs;
      if (target && successorMs < Infinity) {
        // A leader that was replaced before its crash has caused no downtime.
        const crash = context?.faults.findLast(({ index }) => index === target!.index);
        if (crash && crash.atMs <= successorMs) downtimes.push(successorMs - crash.atMs);
        target = undefined;
      }
      const downtimeMs = median(downtimes);
      const values = { downtime_ms: downtimeMs, first_leader_ms: firstMs, violation };
      const survivors = robotCount - (context?.crashed.size ?? 0);
      if (survivors <= robotCount / 2)
        return { ...values, done: true, answer: "Too few robots are left to elect a leader" };
      if (firstMs !== undefined && downtimes.length < kills && survivors - 1 <= robotCount / 2)
        return {
          ...values,
          done: true,
          answer: "A leader was elected, but too few robots are left to replace it",
        };
      if (firstMs !== undefined && downtimes.length >= kills) {
        const answer =
          downtimeMs === undefined
            ? `The first leader was elected after ${Math.round(firstMs)} ms`
            : `A new leader was elected ${Math.round(downtimeMs)} ms after the crash${kills > 1 ? ` (median of ${kills})` : ""}`;
        return { ...values, done: true, answer };
      }
      const isSettled = leader && timeMs >= leader.seenMs + min && reports.size === survivors;
      if (target || !isSettled) return { ...values, done: false };
      // The crash falls anywhere between two heartbeats, and leaves a real run time to prepare it.
      const atMs = timeMs + min + ((context?.random() ?? 0) * min) / 2;
      target = { term: leader!.term, index: orderCount++ };
      const faults = [{ kind: "crash", robot: leader!.id, atMs, forMs: downMs } as const];
      return { ...values, done: false, faults };
    };
  },
};

function median(values: readonly number[]): number | undefined {
  if (values.length === 0) return undefined;
  const sorted = values.toSorted((a, b) => a - b);
  return (sorted[(values.length - 1) >> 1]! + sorted[values.length >> 1]!) / 2;
}

export default raft;
