/**
 * Replicates a data type of crdt/ with the engine, over the messages of a node or any transport,
 * until all nodes hold the same state. New entries are pushed to the others soon; and every period a
 * node greets a random one of them, so that entries that were lost or cut off are found and sent.
 *
 * **What it costs.** Without writes a cluster of n nodes sends n greetings a period and nothing
 * else: at 500 ms and five nodes 10 messages a second. They need no answer, because the states are
 * equal. New entries cost a message for each peer and batch: all writes within `pushMs` are
 * combined.
 *
 * @module
 */
import type { Entries } from "../crdt/entries.ts";
import type { RobotId } from "../engine/ids.ts";
import { randomBelow } from "../engine/random.ts";
import { Robot } from "../engine/robot.ts";
import { Roster } from "../engine/roster.ts";
import { SYNC_CODEC } from "../engine/state_replica.ts";
import type { Cancel, Environment } from "../engine/surroundings.ts";
import type { Node } from "../node/node.ts";
import type { StrategyName } from "../reconcile/strategy.ts";
import { Driver } from "../runtime/driver.ts";
import { EventBuffer } from "../runtime/events.ts";
import { DiskJournal } from "../storage/disk_journal.ts";
import type { Journal } from "../storage/journal.ts";
import type { Transport } from "../transport/transport.ts";
import { ClusterClock } from "./cluster_clock.ts";
import { GossipReplica } from "./gossip_replica.ts";
import { NodeTransport, RobotNames } from "./node_transport.ts";

/** Half a second after a partition has healed a cluster of five is whole again, mostly. */
export const PERIOD_MS_DEFAULT = 500;

/** Long enough to combine hundreds of writes a second, and not noticeable. */
export const PUSH_MS_DEFAULT = 20;

/** Lives are numbered by chance from 1 to this: the field is an unsigned 32-bit integer. */
const GENERATION_MAX = 2 ** 32 - 1;

/** Refused messages that are logged. */
const REFUSALS_LOGGED_MAX = 20;

export interface GossipOptions {
  /** Between two greetings of a node. @default 500 */
  readonly periodMs?: number;
  /** How long news wait for company. 0: not beyond the moment. @default 20 */
  readonly pushMs?: number;
  /**
   * How many random peers new entries are pushed to; they push them on if these are not all.
   * @default all
   */
  readonly fanout?: number;
  /** How differences are found. `auto` sees every one of them. @default "auto" */
  readonly strategy?: StrategyName;
  /**
   * Whether the state outlives a kill, on the disk of the node: what was merged at once, what is written
   * here when it is pushed. @default false
   */
  readonly isKept?: boolean;
}

/** What a replica gossips with. */
export interface GossipEnvironment extends Environment {
  readonly transport: Transport;
  /** Everybody, this robot too. */
  readonly robots: readonly RobotId[];
  /** Calls `action` again and again, first after one period. */
  readonly every: (periodMs: number, action: () => void) => Cancel;
  /** Where the state is kept. */
  readonly journal?: Journal;
  /** A line for people. */
  readonly log: (text: string) => void;
  /** Called later, once for many, when something of others has changed the state. */
  readonly changed?: () => void;
}

export interface Gossip {
  readonly replica: GossipReplica;
  /** The time for stamps, milliseconds. */
  now(): number;
  /**
   * Writes new entries to the disk and pushes them without waiting, for example before an
   * acknowledgement that must survive this node.
   */
  push(): void;
  /** Ends the gossip: no message is sent or handled any more, and the transport is closed. */
  stop(): Promise<void>;
}

/**
 * Keeps `state` the same at all nodes of `node`. It must have no other watcher, and each life of a node
 * must write under a name of its own (incarnation_name.ts), unless its writes need no name.
 *
 * @throws RangeError when the strategy cannot reconcile this type, or an option makes no sense.
 */
export function gossiping(node: Node, state: Entries, options: GossipOptions = {}): Gossip {
  const clock = new ClusterClock(() => node.now());
  const names = new RobotNames(node.ids);
  const environment = {
    transport: new NodeTransport(node, names, clock),
    robots: names.robots,
    nowMs: () => clock.now(),
    random: () => node.random(),
    after: node.after.bind(node),
    every: node.every.bind(node),
    log: node.log.bind(node),
    ...(options.isKept && { journal: new DiskJournal(node.disk, "entries") }),
  };
  return gossipOver(environment, state, options);
}

/** As {@linkcode gossiping}, over any transport. */
export function gossipOver(
  environment: GossipEnvironment,
  state: Entries,
  options: GossipOptions = {},
): Gossip {
  const { robots, random, after, every, journal, changed } = environment;
  const { periodMs = PERIOD_MS_DEFAULT, pushMs = PUSH_MS_DEFAULT } = options;
  const { strategy = "auto" } = options;
  atLeast("periodMs", periodMs, 1);
  atLeast("pushMs", pushMs, 0);
  atLeast("fanout", options.fanout ?? 1, 1);
  const peers = robots.length - 1;
  const fanout = Math.min(options.fanout ?? peers, peers);
  let pushing: Cancel | undefined;
  let changing: Cancel | undefined;
  const replica = new GossipReplica(state, {
    strategy,
    ...(journal && { journal }),
    forwards: () => fanout < peers,
    // Later, because the state is being changed.
    onNews: () => {
      if (peers > 0) pushing ??= after(pushMs, push);
    },
    ...(changed && {
      onMerged: () => {
        changing ??= after(0, () => {
          changing = undefined;
          changed();
        });
      },
    }),
  });
  const driver = driverFor(environment, replica, fanout);
  const push = (): void => {
    pushing?.();
    pushing = undefined;
    if (replica.pushNext()) driver.tick();
  };
  const greet = (): void => {
    replica.converseNext(randomBelow(random, fanout));
    driver.tick();
  };
  const cancels: Cancel[] = [];
  if (peers > 0) {
    // A life that begins may be one that forgot everything. The next are at different times everywhere.
    cancels.push(after(0, greet));
    cancels.push(after(random() * periodMs, () => void cancels.push(every(periodMs, greet))));
  }
  return {
    replica,
    now: environment.nowMs,
    push,
    stop() {
      pushing?.();
      changing?.();
      for (const cancel of cancels) cancel();
      return driver.stop();
    },
  };
}

function driverFor(
  { transport, robots, nowMs, random, log }: GossipEnvironment,
  replica: GossipReplica,
  fanout: number,
): Driver<undefined, Uint8Array> {
  const id = transport.self;
  const generation = 1 + randomBelow(random, GENERATION_MAX);
  const robot = new Robot({ id, generation, replica, fanout, quietMs: Infinity, nowMs: nowMs() });
  robot.setPeers(new Roster(robots));
  let refusals = 0;
  const driver = new Driver({
    robot,
    codec: SYNC_CODEC,
    transport,
    now: nowMs,
    random,
    events: new EventBuffer(id, generation, id),
    quarantine(evidence, reason, source) {
      refusals += 1;
      if (refusals > REFUSALS_LOGGED_MAX) return;
      log(`refused gossip of ${source}: ${reason} (${evidence.length} bytes)`);
    },
    done: () => {},
    panic: (violation) => log(`gossip has ended: ${violation.message}`),
    failed: (error) => log(`cannot send gossip: ${String(error)}`),
  });
  void driver.start();
  return driver;
}

function atLeast(name: string, value: number, least: number): void {
  if (value >= least) return;
  throw new RangeError(`cannot gossip because ${name} must be >= ${least}: got ${value}`);
}
