/**
 * Kafka on any number of nodes without a store (challenge 5c). Each node appends to a lane of its
 * own at once, whatever the state of the others, and sends it to them in batches (lane_log.ts,
 * lane_link.ts).
 *
 * ```text
 * --ack local     a send or commit is acknowledged when this node has it [the default]
 * --ack all       ... when all nodes have it, and on their disks
 * --period-ms N   between two messages to a peer; 0: no batches [50, with all 20]
 * --list all      list_committed_offsets asks all nodes [the default with --ack local]
 * --list local    ... answers what this node knows [the default with --ack all]
 * ```
 *
 * Reads must overlap with writes: the nodes that acknowledge a commit and the nodes that are asked
 * for it have one in common. So with `local` commits are cheap and listings ask, with `all` it is
 * the other way round (Gifford 1979, "Weighted Voting for Replicated Data").
 *
 * Guarantees under faults:
 * - A node is cut off, paused or dead: no node's polls show anything newer than the last contact
 *   with all. With `local` sends, polls and commits continue, and listings are refused
 *   (temporarily-unavailable). With `all` sends and commits wait, and listings continue.
 * - A node is killed: with `local` it loses what it had acknowledged and not sent, but the offsets
 *   are not used again. With `all` nothing is lost, even when all are killed, because each writes
 *   its entries to its disk before it acknowledges them: a batch at a time, so a slow fsync delays
 *   a batch and not each request. (Without a persistent disk nothing is lost as long as some node
 *   has all that the others have forgotten.) It takes part again when every other node has sent it
 *   what it has, and refuses requests until then.
 * - `--ack local --list local`: everything always continues, and a listing may lack what was just
 *   acknowledged at another node.
 *
 * @module
 */
import type { Node } from "../../../robots/node/node.ts";
import { LaneJournal } from "./lane_journal.ts";
import { LaneLog } from "./lane_log.ts";
import { LANES, LANES_PULL, LANES_STRANGER, LanePeer } from "./lane_peer.ts";
import type { Pull, Sealed } from "./lane_peer.ts";
import type { LogService } from "./requests.ts";
import { committedTooMuch, serveLogs } from "./requests.ts";
import { oneOf, optionsOf, wholeNumber } from "../../../robots/node/options.ts";

/** Batches that are further apart are no way to replicate. */
const PERIOD_MS_MAX = 5000;

/** The default, because 0 is a valid period. */
const UNCHOSEN = -1;

/** With `--ack local` no request waits for a batch; with `all` each send does. */
const PERIOD_MS = { local: 50, all: 20 } as const;

const OPTIONS = {
  ack: oneOf(["local", "all"], "who must have what is acknowledged"),
  list: oneOf(["as fits", "all", "local"], "who is asked for committed offsets"),
  "period-ms": wholeNumber(
    UNCHOSEN,
    0,
    PERIOD_MS_MAX,
    "between two messages to a peer, 50 with local, 20 with all",
  ),
};

/** For a listing that asks: two round trips at 100 ms a hop with a lost message in between. */
const LISTING_MS_MAX = 1500;

/** For a request to a node that has just been started: clients give up a second later. */
const JOINING_MS_MAX = 4000;

/** Sends and commits that wait for the other nodes; more are refused. */
const WAITING_MAX = 100_000;

/** A request that waits until `isDone`. */
interface Waiting {
  readonly isDone: () => boolean;
  readonly resolve: () => void;
}

export default (node: Node): void => {
  const { ack, list, "period-ms": chosenMs } = optionsOf(node.args, OPTIONS);
  const periodMs = chosenMs === UNCHOSEN ? PERIOD_MS[ack] : chosenMs;
  const asksAll = list === "as fits" ? ack === "local" : list === "all";
  const lanes = new LaneLog(node.ids.length, node.ids.indexOf(node.id), ack === "all");
  const journal = ack === "all" ? new LaneJournal(node.disk, lanes) : undefined;
  const save = (): void => journal?.save();
  /** In the order in which they will be done. */
  const writers: Waiting[] = [];
  const listers = new Set<Waiting>();

  const attend = (): void => {
    for (const peer of peers.values()) peer.attend();
  };
  /** Must be called after every change. */
  const changed = (): void => {
    // A single node never sends a batch, so its disk takes the place of the other nodes.
    if (links.length === 0) save();
    lanes.hold(heldByAll());
    let done = 0;
    while (writers[done]?.isDone() === true) writers[done++]!.resolve();
    writers.splice(0, done);
    for (const lister of listers) if (lister.isDone()) lister.resolve();
    attend();
  };
  const peers = new Map(
    node.peers.map((peer) => [peer, new LanePeer({ node, lanes, peer, periodMs, save, changed })]),
  );
  const joiners = [...peers.values()];
  const links = joiners.map(({ link }) => link);
  const heldByAll = (): number => Math.min(lanes.length, ...links.map(({ held }) => held));
  // A single node gets no message that would show what was on its disk.
  changed();

  const joinAll = async (): Promise<void> => {
    await Promise.all(joiners.map((peer) => peer.join()));
    lanes.complete(joiners.some(({ wasHere }) => wasHere));
    // Only now can it promise what peers may be waiting for.
    changed();
  };

  const unavailable = (why: string): Error => node.error("temporarily-unavailable", why);
  /** Resolves when all nodes have what this node has just appended, if that is required. */
  const acknowledged = (): Promise<void> | undefined => {
    changed();
    const { length } = lanes;
    if (ack === "local" || heldByAll() >= length) return undefined;
    return new Promise((resolve) => {
      writers.push({ isDone: () => heldByAll() >= length, resolve });
    });
  };
  const mustHaveRoom = (): void => {
    if (writers.length >= WAITING_MAX) throw unavailable("too many requests wait");
  };
  const allAnswered = (): Promise<void> => {
    const questions = links.map((link) => ({ link, number: link.ask() }));
    return new Promise((resolve, reject) => {
      const lister = {
        isDone: () => questions.every(({ link, number }) => link.answered >= number),
        resolve: () => {
          listers.delete(lister);
          cancel();
          resolve();
        },
      };
      const cancel = node.after(LISTING_MS_MAX, () => {
        listers.delete(lister);
        reject(unavailable("a node does not answer"));
      });
      listers.add(lister);
      changed();
    });
  };

  serveLogs(
    node,
    joined(node, joinAll(), {
      send(key, message) {
        mustHaveRoom();
        const offset = lanes.send(key, message);
        return acknowledged()?.then(() => offset) ?? offset;
      },
      poll: (offsets) => lanes.logs.poll(offsets),
      commit(offsets) {
        mustHaveRoom();
        for (const [key, offset] of offsets)
          if (!lanes.reaches(key, offset)) throw committedTooMuch(node);
        const news = [...offsets].filter(([key, offset]) => !lanes.isCommitted(key, offset));
        for (const [key, offset] of news) lanes.commit(key, offset);
        return news.length === 0 ? undefined : acknowledged();
      },
      committed(keys) {
        if (!asksAll || links.length === 0) return lanes.logs.committedOf(keys);
        const nowMs = node.now();
        if (links.some((link) => link.isSilent(nowMs))) throw unavailable("a node is not there");
        return allAnswered().then(() => lanes.logs.committedOf(keys));
      },
    }),
  );
  node.on<Sealed>(LANES, ({ src, body }) => {
    if (peers.get(src)?.receive(body) !== false) return;
    node.send(src, { type: LANES_STRANGER, session: body.from });
  });
  node.on<Pull>(LANES_PULL, ({ src, body }) => peers.get(src)?.answer(body));
  node.on<{ session: number }>(LANES_STRANGER, ({ src, body }) =>
    peers.get(src)?.refused(body.session),
  );
};

/** The same for requests that arrive before all peers have answered: they wait. */
function joined(node: Node, joining: Promise<void>, logs: LogService): LogService {
  let isReady = false;
  const waited = async (): Promise<void> => {
    const isJoined = joining.then(() => true);
    isReady ||= await Promise.race([isJoined, node.sleep(JOINING_MS_MAX).then(() => false)]);
    if (!isReady) throw node.error("temporarily-unavailable", "not all nodes were heard of");
  };
  const whenReady = <T>(action: () => T | Promise<T>): T | Promise<T> =>
    isReady ? action() : waited().then(action);
  return {
    send: (key, message) => whenReady(() => logs.send(key, message)),
    poll: (offsets) => whenReady(() => logs.poll(offsets)),
    commit: (offsets) => whenReady(() => logs.commit(offsets)),
    committed: (keys) => whenReady(() => logs.committed(keys)),
  };
}
