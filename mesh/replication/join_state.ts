/**
 * Decides whether a starting node has joined the mesh, and if not, why it is waiting.
 *
 * A node has joined once it has received the existing data and mesh time. It gets them by pulling
 * from its seeds, which are the addresses in the `peers` option. The decision is easy once it has
 * pulled from a *source*: a peer that has itself joined and has data. Without a source, an empty
 * reply proves little, because that peer may have just started too. The node then pulls from the
 * other members as well, and gives late nodes time to appear.
 *
 * Two timers start with the node: the seed timeout (`seedTimeoutMs`, by default 5 s), and the grace
 * period, which is a tenth of it.
 *
 * @module
 */
import { JOINED_WITH_DATA, type Member, NO_DATA } from "../membership/member.ts";
import type { JoinStatus } from "./frame.ts";

/** A live member that leaves more pulls than this in a row unanswered is considered unreachable. */
const UNANSWERED_MAX = 10;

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
       * - `syncing`: a live peer has yet to supply its data and time.
       * - `data-unreachable`: the mesh has data, but the members that may hold it are unreachable.
       * - `no-peer`: this node has no live peer, and is not allowed to start a new mesh.
       * - `cold-start`: no existing mesh was found, and other nodes get a moment to appear.
       */
      readonly reason:
        | "refused"
        | "receiving"
        | "seed-pending"
        | "syncing"
        | "data-unreachable"
        | "no-peer"
        | "cold-start";
      /** The reason in words, with the peers involved. The wording may change between releases. */
      readonly message: string;
    };

/** How far the initial sync with one peer has come. */
export interface PeerProgress {
  /** Number of pulls sent to the peer. */
  pulls: number;
  /** Number of pulls since its last reply. */
  unanswered: number;
  /**
   * Whether the peer had `joined` or was still joining when it gave a conclusive reply. Absent until
   * then. Unless there is a source, the reply of a joining peer is conclusive only if that peer no
   * longer waits for its own seeds, and either knows the same members or the seed timeout is over.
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
  /** Whether this node has merged the reply of a source. */
  readonly hasSource: boolean;
  /** Whether a download or merge is in progress. An interrupted download does not count. */
  readonly isReceiving: boolean;
  /** Whether this node has no data, or has yet to complete an interrupted download. */
  readonly lacksData: boolean;
  /** A summary of the data with which this node started. Members with equal data have equal tags. */
  readonly dataTag: number;
  /** All known members, including those that have failed or left. */
  readonly members: readonly Pick<Member, "id" | "generation" | "status" | "dataTag">[];
  /** IDs of the other members that are alive or suspected. */
  readonly livePeers: readonly string[];
  readonly progress: ReadonlyMap<string, Readonly<PeerProgress>>;
  readonly seeds: {
    /**
     * Addresses of the seeds that have neither responded nor timed out, including names that do not
     * resolve. A seed is omitted if the transport knows that nothing listens there.
     */
    readonly pending: readonly string[];
    /** IDs of the seeds that are live peers. */
    readonly liveIds: readonly string[];
    readonly isInGracePeriod: boolean;
    /** Whether the seed timeout is over. */
    readonly hasTimedOut: boolean;
    /** Whether `peers` is empty or includes this node. */
    readonly isSelfSeed: boolean;
    /** Whether this node has been such a seed for the whole seed timeout. */
    readonly canStartAlone: boolean;
  };
}

/** Returns the first reason to wait, or `joined` if there is none. */
export function joinStateOf(facts: JoinFacts): JoinState {
  const { refusal, hasSource, seeds, livePeers, progress } = facts;

  // The seed that refused probably holds the data. If misconfigured nodes formed an empty mesh, they
  // would appear ready to replace it.
  if (refusal !== undefined) return waiting("refused", refusal);

  // The transfer counts even if its sender is no longer a live member.
  if (!hasSource && facts.isReceiving) return waiting("receiving", "receiving data from a peer");

  // Another seed may have data that the source lacks, but one dead seed must not delay every start
  // by the whole seed timeout.
  if (seeds.pending.length > 0 && (!hasSource || seeds.isInGracePeriod))
    return waiting("seed-pending", `waiting for a response from ${listOf(seeds.pending)}`);

  const reachable = peersToPull(facts).filter(
    (id) => (progress.get(id)?.unanswered ?? 0) <= UNANSWERED_MAX,
  );
  if (reachable.length > 0) return waiting("syncing", `syncing with ${listOf(reachable)}`);

  const holders = !hasSource && facts.lacksData ? unreachableHolders(facts) : [];
  if (holders.length > 0)
    return waiting("data-unreachable", `cannot reach ${listOf(holders)}, which may hold the data`);

  // Silence does not show that the mesh is empty. A node needs one conclusive reply, unless it is a
  // seed, has no live peer, and its seed timeout is over.
  if (!progress.values().some(({ syncedPhase }) => syncedPhase)) {
    if (livePeers.length > 0)
      return waiting("syncing", `no reply to sync requests from ${listOf(livePeers)}`);
    if (!seeds.isSelfSeed)
      return waiting(
        "no-peer",
        "no peer is reachable, and this node is not listed in its own `peers`, so it cannot start a new mesh",
      );
    if (!seeds.canStartAlone)
      return waiting("cold-start", "waiting for the seed timeout before starting a new mesh");
  }

  // When all nodes start together, one that has to read its journal appears after the empty ones. A
  // node in a large mesh waits longer, because it does not ask every member whether that member is
  // still waiting for a seed.
  const isEarly = isLargeMesh(facts) ? !seeds.hasTimedOut : seeds.isInGracePeriod;
  if (isEarly && !hasSource && !haveSeedsJoined(facts))
    return waiting("cold-start", "waiting for other starting nodes, which may have data on disk");

  return { state: "joined" };
}

/**
 * Returns the peers that this node still has to pull from, the least often tried first: the live
 * seeds and, without a source, all other live peers. Returns none once this node has synced with
 * every live seed and all of them have joined.
 */
export function peersToPull(facts: JoinFacts): string[] {
  if (haveSeedsJoined(facts)) return [];
  const { seeds, hasSource, livePeers, progress } = facts;
  const peers = [...new Set([...seeds.liveIds, ...(hasSource ? [] : livePeers)])];
  const pullsOf = (id: string): number => progress.get(id)?.pulls ?? 0;
  return (isLargeMesh(facts) ? selectByTag(facts, peers) : peers)
    .filter((id) => completedPhaseOf(facts, id) === undefined)
    .sort((a, b) => pullsOf(a) - pullsOf(b));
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
function unreachableHolders({ members, livePeers, progress }: JoinFacts): string[] {
  const wasInterrupted = progress.values().some((each) => each.interruptedGeneration !== undefined);
  const holders = members.filter(({ id, generation, status, dataTag = NO_DATA }) => {
    const { interruptedGeneration, syncedPhase } = progress.get(id) ?? {};
    if (status === "left" || syncedPhase !== undefined) return false;
    // This process began to send data.
    if (generation === interruptedGeneration) return true;
    if (status !== "dead") return false;
    // The sender of an interrupted download may have handed its data to any member and left.
    if (wasInterrupted) return true;
    // If all peers have failed, it is probably this node's own link that is down.
    return livePeers.length === 0 && dataTag !== NO_DATA;
  });
  return holders.map(({ id }) => id);
}

function isLargeMesh({ livePeers }: JoinFacts): boolean {
  return livePeers.length + 1 > SMALL_MESH_SIZE_MAX;
}

function haveSeedsJoined(facts: JoinFacts): boolean {
  const { liveIds } = facts.seeds;
  return liveIds.length > 0 && liveIds.every((id) => completedPhaseOf(facts, id) === "joined");
}

/** Returns a peer's `syncedPhase`, provided that it has also reported its clock. */
function completedPhaseOf(facts: JoinFacts, id: string): JoinStatus["phase"] | undefined {
  const { syncedPhase, hasReportedClock } = facts.progress.get(id) ?? {};
  // After a refusal, keep pulling from the peers to find out when one of them has joined.
  return hasReportedClock && facts.refusal === undefined ? syncedPhase : undefined;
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
