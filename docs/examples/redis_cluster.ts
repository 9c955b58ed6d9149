/**
 * A model of the gossip with which the nodes of a Redis Cluster detect a crash. Each robot is a master.
 *
 * 1. A node pings each peer whose last pong is older than half the node timeout, and one random peer per second.
 * 2. Pings and pongs carry gossip about other nodes. A recent pong in that gossip saves a ping.
 * 3. If a ping stays unanswered for the node timeout, its sender flags the peer as PFAIL.
 * 4. Once a majority agrees, a node flags the peer as FAIL, and tells all others to do the same.
 *
 * Every constant of the nodes comes from Redis 8, and the comments name the corresponding functions
 * in its cluster_legacy.c. The cluster has already formed, and its network is reliable. There are no
 * replicas, failovers or recoveries. docs/lab/redis_cluster.md has commands and results.
 *
 * The observer returns these numbers. With several crashes, the times are means over the victims.
 *
 * - `pings_per_s`, `kb_per_s`: what one node sends, between the warm-up and the first crash.
 * - `pfail_s`: seconds from a crash until the first node suspects it.
 * - `fail_s`: seconds from a crash until all running nodes have flagged it as FAIL.
 *
 * @module
 */
import type { ObserverResult, Protocol, ProtocolRobot } from "hearsay/protocol";

const DEFAULTS = {
  /** Redis's setting `cluster-node-timeout`. */
  timeoutMs: 15_000,
  /** A limit of ten minutes. The observer ends the run as soon as it has its numbers. */
  rounds: 6000,
  observeEvery: 1,
};

/** Redis runs `clusterCron` ten times per second. Each tick of a robot is one such run. */
const CRON_MS = 100;
const CRONS_PER_RANDOM_PING = 10;
const RANDOM_PING_CANDIDATES = 5;

/** A message gossips about a tenth of the nodes, but at least three. */
const NODES_PER_ENTRY = 10;
const ENTRIES_MIN = 3;
const DRAWS_PER_ENTRY = 3;

/** A failure report counts for this many node timeouts (`CLUSTER_FAIL_REPORT_VALIDITY_MULT`). */
const FAILURE_REPORT_TIMEOUTS = 2;

/** The fixed part of `clusterMsg`, most of which is a bitmap of the 16,384 slots. */
const HEADER_BYTES = 2256;
/** The shard ID and the internal secret, which `writePingExt` adds to each ping and pong. */
const EXTENSION_BYTES = 48 + 48;
/** The sizes of `clusterMsgDataGossip` and `clusterMsgDataFail`. */
const ENTRY_BYTES = 104;
const FAIL_BYTES = 40;

/** The nodes start with made-up pong times, so nothing is measured for this many node timeouts. */
const WARM_UP_TIMEOUTS = 2;
/** Pings come in waves, so a rate needs at least one node timeout. Without a crash, it gets four. */
const TRAFFIC_TIMEOUTS_MIN = 1;
const TRAFFIC_TIMEOUTS = 4;

/** The shortest node timeout at which the predicted traffic has agreed with real clusters. */
const ACCURATE_TIMEOUT_MS_MIN = 3000;

/** One node's view of a node, which Redis keeps in a `clusterNode`. */
interface Peer {
  readonly id: number;
  flag: "ok" | "pfail" | "fail";
  /** The time of its latest pong, to this node or, according to gossip, to another. */
  pongMs: number;
  /** The time of the ping that it has not answered yet, if any. */
  pingMs: number | undefined;
}

/** What a message says about a third node. A tuple keeps large simulations fast. */
type Entry = [id: number, pongS: number, isFailing: boolean];

/** A ping or pong has gossip, and a FAIL message names the failed node. */
type Data = Entry[] | number;

interface Report {
  startedMs: number;
  pings: number;
  bytes: number;
  /** The peers that are flagged as PFAIL, and those that are flagged as FAIL. */
  suspects: number[];
  failed: number[];
}

type Reports = ReadonlyMap<number, Report>;

export default {
  parameters: DEFAULTS,

  validate({ timeoutMs }) {
    if (!Number.isInteger(timeoutMs) || timeoutMs < 1000) {
      throw new Error(`timeoutMs must be an integer of at least 1000, got ${timeoutMs}`);
    }
  },

  start(robot, { timeoutMs }) {
    if (robot.neighbors.length < robot.robotCount - 1) {
      throw new Error("Redis Cluster links every pair of nodes; use --topology complete");
    }
    const node = new ClusterNode(robot, timeoutMs);
    return {
      onTick: () => node.runCron(),
      onMessage: ({ from, name, data }) => node.receive(from, name, data),
      report: () => node.report(),
    };
  },

  observe(robotCount, { timeoutMs, rounds, observeEvery }) {
    const observeCluster = createObserver(robotCount, timeoutMs);
    return (reports, round, timeMs) => {
      if (timeMs !== round * CRON_MS) {
        throw new Error(`Redis's timer needs --gossip-interval ${CRON_MS}ms`);
      }
      const result = observeCluster(reports, timeMs);
      const isCutOff = round === rounds && !result.done;
      const notes = [
        isCutOff ? `${rounds} rounds are too few; raise the parameter rounds` : result.note,
        timeoutMs < ACCURATE_TIMEOUT_MS_MIN && "at so short a timeout, real Redis sends more",
        observeEvery > 1 && `with observeEvery, times can be off by ${observeEvery * CRON_MS} ms`,
      ];
      return { ...result, note: notes.filter(Boolean).join("; ") };
    };
  },
} satisfies Protocol<typeof DEFAULTS, Data, Report>;

class ClusterNode {
  readonly #robot: ProtocolRobot<Data>;
  readonly #timeoutMs: number;
  readonly #startedMs: number;
  /** All nodes in the order of their numbers. As in Redis, that includes this one. */
  readonly #peers: Peer[];
  readonly #suspects = new Set<Peer>();
  readonly #failed: number[] = [];
  /** For each accused peer, the time at which each other node last called it failing. */
  readonly #failureReports = new Map<Peer, Map<number, number>>();
  #cronCount: number;
  #pings = 0;
  #bytes = 0;

  constructor(robot: ProtocolRobot<Data>, timeoutMs: number) {
    this.#robot = robot;
    this.#timeoutMs = timeoutMs;
    this.#startedMs = robot.nowMs;
    // The cluster has been running, so each timer starts at a random point of its period.
    this.#cronCount = Math.floor(robot.random() * CRONS_PER_RANDOM_PING);
    this.#peers = Array.from({ length: robot.robotCount }, (_, index) => ({
      id: index + 1,
      flag: "ok",
      pongMs: robot.nowMs - (robot.random() * timeoutMs) / 2,
      pingMs: undefined,
    }));
  }

  /** Sends the pings that are due, and suspects the peers that do not answer (`clusterCron`). */
  runCron(): void {
    const { id, nowMs } = this.#robot;
    this.#cronCount += 1;
    if (this.#cronCount % CRONS_PER_RANDOM_PING === 0) this.#pingRandomPeer();
    for (const peer of this.#peers) {
      if (peer.id === id) continue;
      if (peer.pingMs === undefined) {
        if (nowMs - peer.pongMs > this.#timeoutMs / 2) this.#ping(peer);
      } else if (peer.flag === "ok" && nowMs - peer.pingMs > this.#timeoutMs) {
        peer.flag = "pfail";
        this.#suspects.add(peer);
      }
    }
  }

  /** Handles a ping, a pong or a FAIL message (`clusterProcessPacket`). */
  receive(from: number, name: string, data: Data): void {
    if (typeof data === "number") return this.#flagAsFailed(this.#peer(data));
    const sender = this.#peer(from);
    if (name === "ping") {
      this.#sendGossip(sender, "pong");
    } else {
      sender.pongMs = this.#robot.nowMs;
      sender.pingMs = undefined;
    }
    for (const entry of data) this.#mergeEntry(from, entry);
  }

  report(): Report {
    return {
      startedMs: this.#startedMs,
      pings: this.#pings,
      bytes: this.#bytes,
      suspects: [...this.#suspects].map(({ id }) => id),
      failed: this.#failed,
    };
  }

  /** Pings the peer with the oldest pong among a few random ones, even if it is not due. */
  #pingRandomPeer(): void {
    const [oldest] = Array.from({ length: RANDOM_PING_CANDIDATES }, () => this.#randomPeer())
      .filter(({ id, pingMs }) => id !== this.#robot.id && pingMs === undefined)
      .sort((a, b) => a.pongMs - b.pongMs);
    if (oldest) this.#ping(oldest);
  }

  #ping(peer: Peer): void {
    peer.pingMs = this.#robot.nowMs;
    this.#pings += 1;
    this.#sendGossip(peer, "ping");
  }

  /** Sends news of some random peers, and of every suspect (`clusterSendPing`). */
  #sendGossip(to: Peer, name: "ping" | "pong"): void {
    const { id, robotCount } = this.#robot;
    const share = Math.max(ENTRIES_MIN, Math.floor(robotCount / NODES_PER_ENTRY));
    const wanted = Math.min(share, robotCount - 2);
    const chosen = new Set<Peer>();
    for (let draws = 0; draws < wanted * DRAWS_PER_ENTRY && chosen.size < wanted; draws++) {
      const peer = this.#randomPeer();
      if (peer.id !== id && peer !== to && peer.flag !== "pfail") chosen.add(peer);
    }
    const entries = [...chosen, ...this.#suspects].map(toEntry);
    this.#send(to.id, name, entries, HEADER_BYTES + EXTENSION_BYTES + ENTRY_BYTES * entries.length);
  }

  /** Learns from one entry of a message (`clusterProcessGossipSection`). */
  #mergeEntry(from: number, [id, pongS, isFailing]: Entry): void {
    const peer = this.#peer(id);
    if (isFailing) {
      const reports = this.#failureReports.get(peer) ?? new Map<number, number>();
      this.#failureReports.set(peer, reports.set(from, this.#robot.nowMs));
      this.#failIfAgreed(peer);
    } else if (peer.pingMs === undefined && this.#countFailureReports(peer) === 0) {
      // Trusting the pong that another node received postpones this node's own ping.
      peer.pongMs = Math.max(peer.pongMs, pongS * 1000);
    }
  }

  /** Announces a failure if a majority, including this node, sees it (`markNodeAsFailingIfNeeded`). */
  #failIfAgreed(peer: Peer): void {
    if (peer.flag !== "pfail") return;
    if (!isMajority(this.#countFailureReports(peer) + 1, this.#robot.robotCount)) return;
    this.#flagAsFailed(peer);
    for (const to of this.#robot.neighbors) {
      this.#send(to, "fail", peer.id, HEADER_BYTES + FAIL_BYTES);
    }
  }

  /** Counts the reports that have not expired (`clusterNodeFailureReportsCount`). */
  #countFailureReports(peer: Peer): number {
    const reports = this.#failureReports.get(peer);
    if (reports === undefined) return 0;
    const oldestMs = this.#robot.nowMs - FAILURE_REPORT_TIMEOUTS * this.#timeoutMs;
    return [...reports.values()].filter((reportMs) => reportMs >= oldestMs).length;
  }

  #flagAsFailed(peer: Peer): void {
    if (peer.flag === "fail") return;
    peer.flag = "fail";
    this.#suspects.delete(peer);
    this.#failed.push(peer.id);
  }

  #send(to: number, name: string, data: Data, sizeBytes: number): void {
    this.#robot.send(to, name, { data, sizeBytes });
    // hearsay's own total includes the warm-up and the time after a crash, which a rate must omit.
    this.#bytes += sizeBytes;
  }

  #peer(id: number): Peer {
    return this.#peers[id - 1]!;
  }

  #randomPeer(): Peer {
    return this.#peers[Math.floor(this.#robot.random() * this.#peers.length)]!;
  }
}

/** Rounds the pong down to whole seconds, which is all that an entry holds (`clusterSetGossipEntry`). */
function toEntry({ id, pongMs, flag }: Peer): Entry {
  return [id, Math.floor(pongMs / 1000), flag !== "ok"];
}

function isMajority(count: number, nodeCount: number): boolean {
  return count > nodeCount / 2;
}

// The rest of this file is the observer, which measures the cluster and is no part of Redis.

const NO_NUMBERS = {
  pings_per_s: undefined,
  kb_per_s: undefined,
  pfail_s: undefined,
  fail_s: undefined,
};

/** Measures the traffic until a node crashes, and then the detection of the crash. */
function createObserver(nodeCount: number, timeoutMs: number) {
  const warmUpMs = WARM_UP_TIMEOUTS * timeoutMs;
  const measureTraffic = observeTraffic(warmUpMs, TRAFFIC_TIMEOUTS_MIN * timeoutMs);
  const measureDetection = observeDetection(nodeCount);
  const crashAt = `--crash-at ${(4 * timeoutMs) / 1000}s..${(5 * timeoutMs) / 1000}s`;
  const crashOne = `--crash ${Number((1 / nodeCount).toPrecision(2))} ${crashAt}`;
  let traffic: ReturnType<typeof measureTraffic>;
  let problem: string | undefined;
  return (reports: Reports, timeMs: number): ObserverResult => {
    const hasCrash = reports.size < nodeCount;
    problem ??= findUnmodeledFault(reports);
    if (hasCrash && !traffic) problem ??= `the crash came too early; use ${crashAt}`;
    if (problem) return { ...NO_NUMBERS, done: true, note: problem };
    if (hasCrash) return { ...traffic, ...measureDetection(reports, timeMs) };
    traffic = measureTraffic(reports, timeMs);
    return {
      ...NO_NUMBERS,
      ...traffic,
      done: timeMs >= warmUpMs + TRAFFIC_TIMEOUTS * timeoutMs,
      answer: traffic && `Each node sends ${traffic.kb_per_s.toFixed(1)} kB of gossip per second`,
      note: `no node has crashed; for detection times, use ${crashOne}`,
    };
  };
}

/** Redis would reconnect, retransmit or clear its flags here, so the numbers would be wrong. */
function findUnmodeledFault(reports: Reports): string | undefined {
  for (const { startedMs, suspects } of reports.values()) {
    if (startedMs > 0) return "a node restarted or started late, which is not modeled";
    if (suspects.some((id) => reports.has(id))) {
      return "a ping to a running node timed out, but only crashes are modeled";
    }
  }
  return undefined;
}

/** Measures the rates per node since the warm-up, once they cover `durationMsMin`. */
function observeTraffic(warmUpMs: number, durationMsMin: number) {
  let first: { timeMs: number; pings: number; bytes: number } | undefined;
  return (reports: Reports, timeMs: number) => {
    if (timeMs < warmUpMs) return undefined;
    const pings = mean([...reports.values()].map((report) => report.pings))!;
    const bytes = mean([...reports.values()].map((report) => report.bytes))!;
    first ??= { timeMs, pings, bytes };
    if (timeMs - first.timeMs < durationMsMin) return undefined;
    const durationS = (timeMs - first.timeMs) / 1000;
    return {
      pings_per_s: (pings - first.pings) / durationS,
      kb_per_s: (bytes - first.bytes) / 1000 / durationS,
    };
  };
}

/** Times the detection of the crashed nodes, which are those without a report. */
function observeDetection(nodeCount: number) {
  const crashes = new Map<number, { atMs: number; pfailS?: number; failS?: number }>();
  return (reports: Reports, timeMs: number): ObserverResult => {
    for (let id = 1; id <= nodeCount; id++) {
      if (!reports.has(id) && !crashes.has(id)) crashes.set(id, { atMs: timeMs });
    }
    const views = [...reports.values()];
    const flagged = new Set(views.flatMap(({ suspects, failed }) => [...suspects, ...failed]));
    for (const [id, crash] of crashes) {
      const elapsedS = (timeMs - crash.atMs) / 1000;
      if (flagged.has(id)) crash.pfailS ??= elapsedS;
      if (views.every(({ failed }) => failed.includes(id))) crash.failS ??= elapsedS;
    }
    const pfail_s = mean([...crashes.values()].map(({ pfailS }) => pfailS));
    const fail_s = mean([...crashes.values()].map(({ failS }) => failS));
    const done = fail_s !== undefined;
    const answer = done && `All running nodes flagged a crash as FAIL after ${fail_s.toFixed(1)} s`;
    if (isMajority(reports.size, nodeCount)) return { pfail_s, fail_s, done, answer };
    const note = "the running nodes are no majority, so they cannot agree on a failure";
    return { pfail_s, fail_s: undefined, done: pfail_s !== undefined, note };
  };
}

/** Returns `undefined` unless all values are known, because the early ones alone would mislead. */
function mean(values: (number | undefined)[]): number | undefined {
  if (values.includes(undefined)) return undefined;
  return values.reduce((sum: number, value) => sum + value!, 0) / values.length;
}
