/**
 * A run as Redis shows it at one moment.
 *
 * @module
 */
import type { RobotId } from "../../robots/engine/ids.ts";
import { describeRule } from "../../robots/faults/describe.ts";
import { monotonicNowMs } from "../../robots/platform/clock.ts";
import { inboxSizes } from "../../coordinator/run/observe/backlogs.ts";
import { RunTally } from "../../coordinator/run/observe/run_tally.ts";
import { Leases } from "../../coordinator/run/host/leases.ts";
import { eventOf } from "../../robots/redis/event_stream.ts";
import { askRedisOffsetMs } from "../../robots/redis/redis_clock.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import {
  hasEnded,
  type RosterEntry,
  type RunConfig,
  type RunState,
} from "../../robots/redis/run_config.ts";
import { placeNames } from "../../robots/redis/robot_names.ts";
import type { Claim } from "../../robots/secret/winner_protocol.ts";
import { readWinner } from "../../robots/redis/winner_key.ts";
import type { OpenRun } from "./open_run.ts";
import { inOrder } from "../../coordinator/run/host/robot_order.ts";
import { everyEntry } from "../../robots/redis/scan_stream.ts";

/** One place of a run. `null` is what is not known, or not there. */
export interface RobotStatus {
  readonly robot: RobotId;
  readonly host: string | null;
  readonly pid: number | null;
  readonly generation: number;
  /** `waiting`: it has never run; `gone`: its lease is free, although it did not report its end. */
  readonly state: RosterEntry["state"] | "waiting" | "gone";
  readonly holder: string | null;
  readonly backlog: number;
  readonly known: number | null;
  readonly total: number | null;
  /** Whether it has a share of the deal; those that joined have none. */
  readonly dealt: boolean;
  readonly tickAgeMs: number | null;
}

export interface RunStatus {
  readonly run: string;
  readonly state: RunState;
  readonly startedAtMs: number;
  readonly config: RunConfig;
  readonly reason: string | null;
  readonly robots: readonly RobotStatus[];
  /** Places of a run under way that no process runs. */
  readonly unattended: readonly RobotId[];
  readonly winner: Claim | null;
  readonly file: string | null;
  readonly faults: readonly string[];
  readonly quarantined: number;
}

export async function takeSnapshot({ store, description }: OpenRun): Promise<RunStatus> {
  const { config, state, startedAtMs } = description;
  const { redis, keys } = store;
  const [robots, fields, winner, { plan }, quarantined] = await Promise.all([
    robotsOf(store, config.robots, hasEnded(state)),
    store.runFields(),
    readWinner(redis, keys),
    store.faults(),
    redis.xlen(keys.quarantine),
  ]);
  return {
    run: store.run,
    state,
    startedAtMs,
    config,
    reason: fields["reason"] ?? null,
    robots,
    unattended: hasEnded(state) ? [] : unattended(robots),
    winner: winner ?? null,
    file: fields["file"] ?? null,
    faults: plan?.rules.map(describeRule) ?? ["a plan that cannot be used"],
    quarantined,
  };
}

async function robotsOf(store: RunStore, places: number, ended: boolean): Promise<RobotStatus[]> {
  const { redis, keys } = store;
  const names = inOrder(await store.places());
  const [roster, shares, holders, backlogs, { tally, tickedAtMs }] = await Promise.all([
    store.roster(),
    redis.hkeys(keys.shares),
    new Leases(redis, keys).holders(names),
    inboxSizes(redis, keys, names),
    fold(store, placeNames(places)),
  ]);
  const nowMs = monotonicNowMs();
  return names.map((robot): RobotStatus => {
    const entry = roster.get(robot);
    const reported = tally.robots.get(robot);
    const tickAtMs = tickedAtMs.get(robot);
    return {
      robot,
      host: entry?.host ?? null,
      pid: entry?.pid ?? null,
      generation: entry?.generation ?? 0,
      state: stateOf(entry, holders.get(robot), ended),
      holder: holders.get(robot) ?? null,
      backlog: backlogs.get(robot) ?? 0,
      known: reported?.total ? reported.known : null,
      total: reported?.total ? reported.total : null,
      dealt: shares.includes(robot),
      tickAgeMs: tickAtMs === undefined ? null : Math.max(0, Math.round(nowMs - tickAtMs)),
    };
  });
}

/** The roster is outdated when a robot could not report its end. */
function stateOf(
  entry: RosterEntry | undefined,
  holder: string | undefined,
  ended: boolean,
): RobotStatus["state"] {
  if (entry?.state !== "running" || holder !== undefined) return entry?.state ?? "waiting";
  return ended ? "stopped" : "gone";
}

/** The state of the robots as reported so far. */
async function fold(
  { redis, keys }: RunStore,
  places: readonly string[],
): Promise<{ tally: RunTally; tickedAtMs: Map<string, number> }> {
  const tally = new RunTally(places);
  const tickedAtMs = new Map<string, number>();
  const offsetMs = await askRedisOffsetMs(redis);
  for await (const entry of everyEntry(redis, keys.events)) {
    const event = eventOf(entry, offsetMs);
    if (event === undefined) continue;
    tally.apply(event);
    if (event.kind === "ticked") tickedAtMs.set(event.robot, event.atMs ?? 0);
  }
  return { tally, tickedAtMs };
}

/** A robot that is about to be restarted has no lease, but a host that lives. */
function unattended(robots: readonly RobotStatus[]): RobotId[] {
  const holders = robots.flatMap(({ holder }) => holder ?? []);
  const isAwaited = ({ state, host }: RobotStatus): boolean =>
    state === "restarting" && holders.some((holder) => holder.startsWith(`${host}/`));
  return robots
    .filter((status) => status.holder === null && !isAwaited(status))
    .map(({ robot }) => robot);
}
