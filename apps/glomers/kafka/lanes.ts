/**
 * Multi-node Kafka without an external store (challenge 5c). Each node appends to its own lane
 * without coordination and replicates it in batches (see lane_log.ts and lane_link.ts).
 *
 * ```text
 * --ack local     acknowledge sends and commits immediately (default)
 * --ack all       acknowledge once every node has persisted them
 * --batch-interval DURATION  batching interval per peer; 0 disables it (default: 50ms, or 20ms with --ack all)
 * --list all      list_committed_offsets queries all nodes (default with --ack local)
 * --list local    list_committed_offsets uses local state (default with --ack all)
 * ```
 *
 * Read and write quorums must overlap (Gifford 1979, "Weighted Voting for Replicated Data"), so
 * either commits or listings have to contact all nodes.
 *
 * Behavior under faults:
 *
 * - While any node is unreachable, polls return no new records. With `--ack local`, sends, polls
 *   and commits continue, and listings fail with temporarily-unavailable. With `--ack all`, sends
 *   and commits block, and listings continue.
 * - With `--ack local`, a killed node loses acknowledged but unsent entries; their offsets are not
 *   reused. With `--ack all`, nothing is lost even if all nodes are killed, at the cost of one
 *   fsync per batch. Without a persistent disk, one node must retain a full copy. A restarted node
 *   serves no requests until it has recovered from every peer.
 * - With `--ack local --list local`, all operations stay available, but listings may be stale.
 *
 * @module
 */
import type { Node } from "../../../workbench/node/node.ts";
import { LaneJournal } from "./lane_journal.ts";
import { LaneLog } from "./lane_log.ts";
import { LANES, LANES_PULL, LANES_UNKNOWN_SESSION, LanePeer } from "./lane_peer.ts";
import type { Pull, SessionMessage } from "./lane_peer.ts";
import type { LogService } from "./requests.ts";
import { commitPastEndError, serveLogs } from "./requests.ts";
import { oneOf, parseOptions, durationOption } from "../../../workbench/node/options.ts";

/**
 * Upper bound on the batching interval. A longer interval would make replication too slow to be
 * useful.
 */
const PERIOD_MS_MAX = 5000;

/**
 * Sentinel value meaning that `--batch-interval` was not given. Zero cannot be used because it is a
 * valid period.
 */
const UNSET = -1;

/**
 * Default batching intervals. `--ack all` uses a shorter one because every send waits for the next
 * batch.
 */
const PERIOD_MS = { local: 50, all: 20 } as const;

const OPTIONS = {
  ack: oneOf(["local", "all"], "nodes that must have a write before it is acknowledged"),
  list: oneOf(["auto", "all", "local"], "nodes to query for committed offsets"),
  "batch-interval": durationOption(
    UNSET,
    0,
    PERIOD_MS_MAX,
    "batching interval per peer; if unset, 50 with --ack local or 20ms with --ack all",
  ),
};

/**
 * Timeout for querying all nodes. Allows for two round trips at 100 ms per hop and one
 * retransmission.
 */
const LIST_OFFSETS_TIMEOUT_MS = 1500;

/**
 * How long a request may wait for this node to recover. This is one second less than the client
 * timeout.
 */
const RECOVERY_TIMEOUT_MS = 4000;

/** Maximum number of sends and commits waiting for replication. */
const WAITING_MAX = 100_000;

/** A pending request that completes once `isDone` returns true. */
interface Waiting {
  readonly isDone: () => boolean;
  readonly resolve: () => void;
}

export default (node: Node): void => {
  const { ack, list, "batch-interval": chosenMs } = parseOptions(node.args, OPTIONS);
  const periodMs = chosenMs === UNSET ? PERIOD_MS[ack] : chosenMs;
  const queriesAll = list === "auto" ? ack === "local" : list === "all";
  const lanes = new LaneLog(node.ids.length, node.ids.indexOf(node.id), ack === "all");
  const journal = ack === "all" ? new LaneJournal(node.disk, lanes) : undefined;
  const save = (): void => journal?.save();
  /** Writes waiting for replication, in completion order. */
  const writers: Waiting[] = [];
  const listers = new Set<Waiting>();

  const flushPeers = (): void => {
    for (const peer of peers.values()) peer.flush();
  };
  /**
   * Must be called after every change to the logs so that waiting requests and replication can
   * proceed.
   */
  const onChange = (): void => {
    // Entries are normally saved just before they are sent to a peer. If there are no peers, save
    // them here.
    if (links.length === 0) save();
    lanes.markReplicated(replicatedCount());
    let done = 0;
    while (writers[done]?.isDone() === true) writers[done++]!.resolve();
    writers.splice(0, done);
    for (const lister of listers) if (lister.isDone()) lister.resolve();
    flushPeers();
  };
  const peers = new Map(
    node.peers.map((peer) => [peer, new LanePeer({ node, lanes, peer, periodMs, save, onChange })]),
  );
  const joiners = [...peers.values()];
  const links = joiners.map(({ link }) => link);
  const replicatedCount = (): number => Math.min(lanes.length, ...links.map(({ held }) => held));
  // Make the restored entries visible now. Normally a peer's message triggers this step, but a
  // single-node cluster has no peers.
  onChange();

  const joinAll = async (): Promise<void> => {
    await Promise.all(joiners.map((peer) => peer.join()));
    lanes.complete(joiners.some(({ wasKnown }) => wasKnown));
    // Recovery is complete, so send the watermark that peers may be waiting for.
    onChange();
  };

  const unavailable = (reason: string): Error => node.error("temporarily-unavailable", reason);
  /** With `--ack all`, waits until the latest local entry is replicated to all nodes. */
  const awaitReplication = (): Promise<void> | undefined => {
    onChange();
    const { length } = lanes;
    if (ack === "local" || replicatedCount() >= length) return undefined;
    return new Promise((resolve) => {
      writers.push({ isDone: () => replicatedCount() >= length, resolve });
    });
  };
  const checkCapacity = (): void => {
    if (writers.length >= WAITING_MAX) throw unavailable("too many pending requests");
  };
  const syncAll = (): Promise<void> => {
    const requests = links.map((link) => ({ link, number: link.requestSync() }));
    return new Promise((resolve, reject) => {
      const lister = {
        isDone: () => requests.every(({ link, number }) => link.syncCompleted >= number),
        resolve: () => {
          listers.delete(lister);
          cancel();
          resolve();
        },
      };
      const cancel = node.after(LIST_OFFSETS_TIMEOUT_MS, () => {
        listers.delete(lister);
        reject(unavailable("timed out waiting for a peer"));
      });
      listers.add(lister);
      onChange();
    });
  };

  serveLogs(
    node,
    afterRecovery(node, joinAll(), {
      send(key, message) {
        checkCapacity();
        const offset = lanes.send(key, message);
        return awaitReplication()?.then(() => offset) ?? offset;
      },
      poll: (offsets) => lanes.logs.poll(offsets),
      commit(offsets) {
        checkCapacity();
        for (const [key, offset] of offsets)
          if (!lanes.reaches(key, offset)) throw commitPastEndError(node);
        const advancing = [...offsets].filter(([key, offset]) => !lanes.isCommitted(key, offset));
        for (const [key, offset] of advancing) lanes.commit(key, offset);
        return advancing.length === 0 ? undefined : awaitReplication();
      },
      committed(keys) {
        if (!queriesAll || links.length === 0) return lanes.logs.committedOf(keys);
        const nowMs = node.now();
        if (links.some((link) => link.isUnresponsive(nowMs)))
          throw unavailable("a peer is unreachable");
        return syncAll().then(() => lanes.logs.committedOf(keys));
      },
    }),
  );
  node.on<SessionMessage>(LANES, ({ src, body }) => {
    if (peers.get(src)?.receive(body) !== false) return;
    node.send(src, { type: LANES_UNKNOWN_SESSION, session: body.from });
  });
  node.on<Pull>(LANES_PULL, ({ src, body }) => peers.get(src)?.handlePull(body));
  node.on<{ session: number }>(LANES_UNKNOWN_SESSION, ({ src, body }) =>
    peers.get(src)?.handleRejection(body.session),
  );
};

/** Wraps a log service so that requests wait until recovery completes. */
function afterRecovery(node: Node, joining: Promise<void>, logs: LogService): LogService {
  let isReady = false;
  const waitUntilReady = async (): Promise<void> => {
    const isJoined = joining.then(() => true);
    isReady ||= await Promise.race([isJoined, node.sleep(RECOVERY_TIMEOUT_MS).then(() => false)]);
    if (!isReady)
      throw node.error(
        "temporarily-unavailable",
        "recovery is incomplete: not all peers have responded",
      );
  };
  const whenReady = <T>(action: () => T | Promise<T>): T | Promise<T> =>
    isReady ? action() : waitUntilReady().then(action);
  return {
    send: (key, message) => whenReady(() => logs.send(key, message)),
    poll: (offsets) => whenReady(() => logs.poll(offsets)),
    commit: (offsets) => whenReady(() => logs.commit(offsets)),
    committed: (keys) => whenReady(() => logs.committed(keys)),
  };
}
