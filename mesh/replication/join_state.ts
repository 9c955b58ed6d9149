/**
 * Decides whether a starting node has joined the mesh, and if not, why it is waiting.
 *
 * A node has joined once it has received the existing data and mesh time. It gets them by pulling
 * from its seeds, which are the addresses in the `peers` option. The decision is easy once it has
 * pulled from a *source*: a peer that has itself joined and has data. Without a source, an empty
 * reply proves little, because that peer may have just started too. The node then pulls from the
 * other members as well, and gives late nodes time to appear.
 *
 * If no peer has joined, the nodes start a new mesh together, which is called a *cold start*. A
 * silent seed may hold the data, so a cold start needs an answer from every seed, or else the number
 * of nodes that the `bootstrapExpect` option asks for. A node that has the data of a mesh on disk
 * waits for these only until the seed timeout.
 *
 * Two timers start with the node: the seed timeout (`seedTimeoutMs`, by default 5 s), and the grace
 * period, which is a tenth of it.
 *
 * @module
 */
import { isLive, JOINED_WITH_DATA, type Member, NO_DATA } from "../membership/member.ts";
import type { JoinStatus } from "./frame.ts";

/** Number of members up to which pulling from each one is faster than the default seed timeout. */
const SMALL_MESH_SIZE_MAX = 16;

/** Number of peers that a node in a large mesh pulls from, whatever their tags are. */
const UNCONDITIONAL_PEER_COUNT = 3;

/** Number of peers that a message names, so that it stays readable in a large mesh. */
const NAMED_PEERS_MAX = 3;

/** Whether a node has joined the mesh, and if not, why `Mesh.joined()` is waiting. */
export type JoinState =
  | { readonly state: "joined" }
  | {
      readonly state: "waiting";
      /**
       * The first of these that applies:
       *
       * - `refused`: a seed has refused this node or one of its peers.
       * - `receiving`: a transfer of data is in progress.
       * - `seed-pending`: a seed has neither responded nor timed out.
       * - `seed-silent`: no peer has joined, and a seed that may hold the data has timed out.
       * - `too-few-nodes`: no peer has joined, and fewer nodes than `bootstrapExpect` are live.
       * - `peer-blocked`: no peer has joined, and a peer waits for one of the two reasons above.
       * - `syncing`: a live peer has yet to supply its data and time.
       * - `data-unreachable`: the mesh has data, but the members that may hold it are unreachable.
       * - `cold-start`: no existing mesh was found, and other nodes get a moment to appear.
       * - `announcing`: the data has arrived, but a live member has yet to confirm that it knows
       *   this node. This lasts at most 2 seconds.
       */
      readonly reason:
        | "refused"
        | "receiving"
        | "seed-pending"
        | "seed-silent"
        | "too-few-nodes"
        | "peer-blocked"
        | "syncing"
        | "data-unreachable"
        | "cold-start"
        | "announcing";
      /** The reason in words, and any remedy. The wording may change between releases. */
      readonly message: string;
    };

/** How far the initial sync with one peer has come. */
export interface PeerProgress {
  /** Number of pulls sent to the peer. */
  pulls: number;
  /** Whether the peer has confirmed that it lists this process as live. */
  listsThisNode?: boolean;
  /**
   * Whether the peer had `joined` or was still joining when it gave a conclusive reply. Absent until
   * then. Unless there is a source, the reply of a joining peer is conclusive only if that peer no
   * longer waits for its own seeds, and either knows the same members or the seed timeout is over.
   * With `bootstrapExpect`, every reply after the seed timeout is conclusive.
   */
  syncedPhase?: JoinStatus["phase"];
  /** Whether the peer has reported mesh time, without which reads and writes with a TTL are wrong. */
  hasReportedClock?: boolean;
  /** The peer's generation (one run of its process), if a download from it was interrupted. */
  interruptedGeneration?: number | undefined;
}

/** Everything on which the decision depends. */
export interface JoinFacts {
  /**
   * Describes a seed's refusal of this node or of a live peer, for example because of a different
   * key. It is `undefined` again once this node has synced with any peer that has joined.
   */
  readonly refusal: string | undefined;
  /** The option of the same name, or 1 after the seed timeout if this node has data on disk. */
  readonly bootstrapExpect: number | undefined;
  /** Whether this node has merged the reply of a source. */
  readonly hasSource: boolean;
  /** Whether a download or merge is in progress. An interrupted download does not count. */
  readonly isReceiving: boolean;
  /** Whether this node has no data, or has yet to complete an interrupted download. */
  readonly lacksData: boolean;
  /** A summary of the data with which this node started. Members with equal data have equal tags. */
  readonly dataTag: number;
  /** All known members, including those that have failed or left. */
  readonly members: readonly Pick<
    Member,
    "id" | "generation" | "status" | "address" | "dataTag" | "isBlocked" | "isLeaving"
  >[];
  /** IDs of the other members that are alive or suspected. */
  readonly livePeers: readonly string[];
  /** IDs of the live peers, except those that are known not to answer this node directly. */
  readonly reachablePeers: readonly string[];
  readonly progress: ReadonlyMap<string, Readonly<PeerProgress>>;
  readonly seeds: {
    /**
     * Addresses of the seeds that have neither responded nor timed out, including names that do not
     * resolve. A seed is omitted if the transport knows that nothing listens there.
     */
    readonly pending: readonly string[];
    /** Like `pending`, but with one address for each DNS record, and also after the timeout. */
    readonly unanswered: readonly string[];
    /** Whether the node has no seeds at all. */
    readonly isEmpty: boolean;
    /** IDs of the seeds that are live peers. */
    readonly liveIds: readonly string[];
    readonly isInGracePeriod: boolean;
    /** Whether the seed timeout is over. */
    readonly hasTimedOut: boolean;
    /** Whether this node found itself among its seeds less than a seed timeout ago. */
    readonly isNewlyListed: boolean;
  };
}

/** Returns the first reason to wait, or `joined` if there is none. */
export function joinStateOf(facts: JoinFacts): JoinState {
  const { refusal, hasSource, seeds, livePeers, progress } = facts;

  if (seeds.isEmpty && (facts.bootstrapExpect ?? 1) === 1) return { state: "joined" };

  // The seed that refused probably holds the data. If misconfigured nodes formed an empty mesh, they
  // would appear ready to replace it.
  if (refusal !== undefined) return waiting("refused", refusal);

  // The transfer counts even if its sender is no longer a live member.
  if (!hasSource && facts.isReceiving) return waiting("receiving", "receiving data from a peer");

  // Another seed may have data that the source lacks, but one dead seed must not delay every start
  // by the whole seed timeout.
  if (seeds.pending.length > 0 && (!hasSource || seeds.isInGracePeriod))
    return waiting("seed-pending", `waiting for a response from ${listOf(seeds.pending)}`);

  const obstacle = obstacleOf(facts);
  if (obstacle !== undefined) return obstacle;

  const unsynced = peersToPull(facts);
  if (unsynced.length > 0) return waiting("syncing", `syncing with ${listOf(unsynced)}`);

  const holders = !hasSource && facts.lacksData ? unreachableHolders(facts) : [];
  if (holders.length > 0)
    return waiting("data-unreachable", `cannot reach ${listOf(holders)}, which may hold the data`);

  if (!progress.values().some(({ syncedPhase }) => syncedPhase)) {
    if (livePeers.length > 0)
      return waiting("syncing", `no reply to sync requests from ${listOf(livePeers)}`);
    // DNS may not list the other nodes yet, and those that have this node as a seed may not have
    // noticed that it is back.
    if (seeds.isNewlyListed)
      return waiting("cold-start", "waiting for the seed timeout before starting a new mesh");
  }

  // When all nodes start together, one that has to read its journal appears after the empty ones. A
  // node in a large mesh waits longer, because it does not ask every member whether that member is
  // still waiting for a seed.
  const isEarly = isLargeMesh(facts) ? !seeds.hasTimedOut : seeds.isInGracePeriod;
  if (isEarly && !hasSource && !haveSeedsJoined(facts))
    return waiting("cold-start", "waiting for other starting nodes, which may have data on disk");

  return announcementStateOf(facts);
}

/** Returns the state of a node that has the data. */
export function announcementStateOf(facts: JoinFacts): JoinState {
  // A member that does not know this node leaves it out of `replicated()` and `publish()`.
  const unaware = unawarePeers(facts);
  if (unaware.length > 0)
    return waiting("announcing", `waiting for ${listOf(unaware)} to acknowledge this node`);

  return { state: "joined" };
}

/** Returns the reason why missing nodes rule out a cold start, if they do. */
export function obstacleOf(facts: JoinFacts): JoinState | undefined {
  return ownObstacleOf(facts) ?? peerObstacleOf(facts);
}

/** Returns the reason why this node's own seeds or settings rule out a cold start, if they do. */
export function ownObstacleOf(facts: JoinFacts): JoinState | undefined {
  const { bootstrapExpect, members, livePeers, progress, seeds } = facts;
  if (hasJoinedPeer(facts)) return undefined;
  // A visitor such as `hearsay mesh get` is about to leave, so it does not count.
  const liveCount =
    1 + members.filter(({ id, isLeaving }) => !isLeaving && livePeers.includes(id)).length;
  if (bootstrapExpect !== undefined) {
    if (liveCount >= bootstrapExpect) return undefined;
    return waiting(
      "too-few-nodes",
      `not starting a new mesh with ${liveCount} of ${bootstrapExpect} nodes; start the others, or lower \`bootstrapExpect\``,
    );
  }
  // A seed also counts if it is a live member behind a broken link, if it stopped after a conclusive
  // reply, or if it left and this node has data.
  const answered = members.filter(
    (each) =>
      isLive(each) ||
      progress.get(each.id)?.syncedPhase ||
      (each.status === "left" && !facts.lacksData),
  );
  const known = new Set(answered.map(({ id, address }) => address || id));
  const silent = seeds.unanswered.filter((address) => !known.has(address));
  if (silent.length === 0) return undefined;
  return waiting(
    "seed-silent",
    `not starting a new mesh, because ${listOf(silent)} may hold the data and did not answer; start the missing nodes, check DNS and the firewall, or set \`bootstrapExpect\` to ${liveCount} to start without them`,
  );
}

/** Returns whether the mesh is so large that contacting every member is expensive. */
export function isLargeMesh({ livePeers }: JoinFacts): boolean {
  return livePeers.length + 1 > SMALL_MESH_SIZE_MAX;
}

/** Returns the reachable peers that have not confirmed that they list this node. */
export function unawarePeers({ reachablePeers, progress }: JoinFacts): string[] {
  return reachablePeers.filter((id) => !progress.get(id)?.listsThisNode);
}

/** Returns whether this node has synced with a peer that has joined, so that a mesh exists. */
export function hasJoinedPeer({ progress }: Pick<JoinFacts, "progress">): boolean {
  return progress.values().some(({ syncedPhase }) => syncedPhase === "joined");
}

/**
 * Returns the peers that this node still has to pull from, the least often tried first: the
 * reachable seeds and, without a source, all other reachable peers. Returns none once this node has synced with
 * every live seed and all of them have joined.
 */
export function peersToPull(facts: JoinFacts): string[] {
  if (haveSeedsJoined(facts)) return [];
  const { seeds, hasSource, reachablePeers, progress } = facts;
  const reachable = new Set(reachablePeers);
  const peers = [...new Set([...seeds.liveIds, ...(hasSource ? [] : reachable)])].filter((id) =>
    reachable.has(id),
  );
  // While a cold start is ruled out, keep pulling to find out when one of the peers has joined.
  const isBlocked = (facts.refusal ?? obstacleOf(facts)) !== undefined;
  const pullsOf = (id: string): number => progress.get(id)?.pulls ?? 0;
  return (isLargeMesh(facts) ? selectByTag(facts, peers) : peers)
    .filter((id) => isBlocked || completedPhaseOf(facts, id) === undefined)
    .sort((a, b) => pullsOf(a) - pullsOf(b));
}

/** Returns a reason to wait if the silent seed of a peer may hold the data. */
function peerObstacleOf(facts: JoinFacts): JoinState | undefined {
  if (facts.bootstrapExpect !== undefined || hasJoinedPeer(facts)) return undefined;
  const blocked = facts.members.filter(
    ({ id, isBlocked }) => isBlocked && facts.livePeers.includes(id),
  );
  if (blocked.length === 0) return undefined;
  return waiting(
    "peer-blocked",
    `not starting a new mesh while ${listOf(blocked.map(({ id }) => id))} cannot; the log or \`status().join\` there says what to change`,
  );
}

/**
 * Returns the peers whose tags show data that this node lacks, and a few seeds or other peers. If
 * every node of a large mesh pulled from every other, a cold start would take quadratic work.
 */
function selectByTag(facts: JoinFacts, peers: readonly string[]): string[] {
  const tags = new Map(facts.members.map(({ id, dataTag }) => [id, dataTag]));
  const tagOf = (id: string): number => tags.get(id) ?? NO_DATA;
  const completed = facts.progress.keys().filter((id) => completedPhaseOf(facts, id));
  const received = new Set([NO_DATA, facts.dataTag, ...completed.map(tagOf)]);
  const sources = peers.filter((id) => tagOf(id) === JOINED_WITH_DATA);
  const restored = peers.filter((id) => !received.has(tagOf(id)));
  const { liveIds } = facts.seeds;
  const unconditional = (liveIds.length > 0 ? liveIds : peers).slice(0, UNCONDITIONAL_PEER_COUNT);
  return [...new Set([...sources, ...unconditional, ...restored])];
}

/**
 * Returns the members that may hold the mesh's data behind a link that is down. A failed member stops
 * counting when it is removed from the member list, by default after 10 minutes.
 */
function unreachableHolders({ members, livePeers, reachablePeers, progress }: JoinFacts): string[] {
  const wasInterrupted = progress.values().some((each) => each.interruptedGeneration !== undefined);
  const holders = members.filter(({ id, generation, status, dataTag = NO_DATA }) => {
    const { interruptedGeneration, syncedPhase } = progress.get(id) ?? {};
    if (status === "left" || syncedPhase !== undefined) return false;
    // This process began to send data.
    if (generation === interruptedGeneration) return true;
    // The data of a member behind a broken link arrives through the other members.
    if (status !== "dead")
      return dataTag !== NO_DATA && livePeers.includes(id) && !reachablePeers.includes(id);
    // The sender of an interrupted download may have handed its data to any member and left.
    if (wasInterrupted) return true;
    // If all peers have failed, it is probably this node's own link that is down.
    return livePeers.length === 0 && dataTag !== NO_DATA;
  });
  return holders.map(({ id }) => id);
}

function haveSeedsJoined(facts: JoinFacts): boolean {
  const { liveIds } = facts.seeds;
  // A seed without `peers` has joined as soon as it restarts, before it has fetched the data again.
  const hasData = facts.members.some((each) => each.dataTag === JOINED_WITH_DATA && isLive(each));
  if (hasData && !facts.hasSource) return false;
  return liveIds.length > 0 && liveIds.every((id) => completedPhaseOf(facts, id) === "joined");
}

/** Returns a peer's `syncedPhase`, provided that it has also reported its clock. */
function completedPhaseOf(facts: JoinFacts, id: string): JoinStatus["phase"] | undefined {
  const { syncedPhase, hasReportedClock } = facts.progress.get(id) ?? {};
  return hasReportedClock ? syncedPhase : undefined;
}

function waiting(
  reason: Extract<JoinState, { state: "waiting" }>["reason"],
  message: string,
): JoinState {
  return { state: "waiting", reason, message };
}

function listOf(names: readonly string[]): string {
  const named = names.slice(0, NAMED_PEERS_MAX).join(", ");
  return names.length > NAMED_PEERS_MAX
    ? `${named} and ${names.length - NAMED_PEERS_MAX} more`
    : named;
}
