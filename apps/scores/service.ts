/**
 * Connects the scoreboard to everything outside the mesh: HTTP clients and JSON peers.
 *
 * @module
 */
import { DEFAULT_CLUSTER, type Json, type Mesh } from "../../mesh/mod.ts";
import { Conflicts } from "./core/conflicts.ts";
import { playerText } from "./core/json_state.ts";
import { Scoreboard } from "./core/scoreboard.ts";
import { type ScoreRule, sharedScores } from "./core/shared_scores.ts";
import { urlOf } from "../../mesh/transport/http/http_transport.ts";
import { type ApiOptions, scoresApi } from "./api.ts";
import { ChangeFeed } from "./change_feed.ts";
import { NodeState } from "./node_state.ts";
import { scoresPage } from "./page.ts";
import { JsonPeer } from "./json_peer.ts";
import { type WriteGuardOptions, WriteGuard } from "./write_guard.ts";

export interface ScoresServiceOptions
  extends WriteGuardOptions, Omit<ApiOptions, "gossipDisabledReason"> {
  /** Addresses of other nodes, each as `host:port`. */
  readonly peers: readonly string[];
  /** Cluster name, which must be the same on every node. @default "hearsay" */
  readonly cluster?: string;
  /** Merge rule for concurrent writes. Must be the same on all nodes. @default "last" */
  readonly merge?: ScoreRule;
  /** Directory in which to persist scores. If omitted, scores are kept in memory. */
  readonly dir?: string;
  /** Cluster encryption keys. @default a key derived from `token`, or else the user's key */
  readonly keys?: readonly string[];
  /**
   * Receives one-line warnings about disk failures, name conflicts and configuration mismatches.
   */
  readonly warn?: (line: string) => void;
  /** Rewrites a message of the mesh for `/health`, for example to name flags instead of options. */
  readonly formatMessage?: (message: string) => string;
}

export class ScoresService {
  /** Handles an HTTP request. */
  readonly fetch: ReturnType<typeof scoresApi>["fetch"];
  readonly #jsonPeers: readonly JsonPeer[];
  readonly #state: NodeState;
  readonly #guard: WriteGuard;
  readonly #feed: ChangeFeed;

  /** @param address Advertised mesh address of this node, from which peers inherit a scheme and path. */
  constructor(mesh: Mesh, address: string, options: ScoresServiceOptions) {
    const { dir, merge = "last", peers } = options;
    const metadata = mesh.map<Json>("metadata");
    const board = new Scoreboard(sharedScores(mesh, merge), mesh.valueSet("protocols"), () =>
      mesh.nowMs(),
    );
    const textOf = (id: string): string => {
      const player = board.get(id);
      if (player === undefined) return JSON.stringify({ id, deleted: true });
      return playerText(player, board.rankOf(player) + 1, metadata.get(id));
    };
    const feed = new ChangeFeed(`${mesh.id}.${Math.trunc(mesh.nowMs()).toString(36)}`, textOf);
    board.onChange((id, player) => {
      feed.add(id);
      // Each node deletes the player's metadata when it learns of the deletion. This also removes
      // metadata that was written concurrently with the deletion.
      if (player === undefined) metadata.delete(id);
    });
    metadata.onChange(({ key }) => feed.add(key));
    const state = new NodeState(mesh, board, { ...options, merge });
    this.#state = state;
    this.#feed = feed;
    this.#guard = new WriteGuard(options);
    const seeds = peers.map((peer) => urlOf(peer, address)).filter((url) => url !== address);
    const dependencies = {
      board,
      merge,
      metadata,
      conflicts: new Conflicts(mesh),
      feed,
      guard: this.#guard,
      flush: dir === undefined ? undefined : () => state.flush(),
      state,
      page: () => scoresPage(mesh.id, merge),
      address: () => mesh.status().address,
    };
    const gossipDisabledReason = gossipDisabledReasonOf(options);
    this.fetch = scoresApi(dependencies, { ...options, gossipDisabledReason }).fetch;
    const isMember = (url: string): boolean =>
      mesh.peers.some((peer) => peer.address === url) ||
      mesh
        .status()
        .seeds.some(
          (seed) =>
            ["connected", "self"].includes(seed.state) && urlOf(seed.address, address) === url,
        );
    const jsonPeers = gossipDisabledReason === undefined ? seeds : [];
    this.#jsonPeers = jsonPeers.map((url) => new JsonPeer(url, board, isMember));
  }

  /** Fails the health check and ends the event streams, but still serves all other requests. */
  leave(): void {
    this.#state.leave();
    this.#feed.close();
  }

  /** Rejects further writes and stops JSON gossip. */
  close(): void {
    this.#state.leave();
    this.#guard.close();
    for (const peer of this.#jsonPeers) peer.close();
  }
}

/** Returns why the node neither sends nor accepts JSON gossip, or `undefined` if it does both. */
export function gossipDisabledReasonOf(options: ScoresServiceOptions): string | undefined {
  const { cluster = DEFAULT_CLUSTER, keys = [], merge } = options;
  if (merge === "sum") return "JSON gossip is not supported with --merge sum";
  if (keys.length > 0) return "gossip requires the cluster key";
  // The protocol has no cluster name, and a JSON peer passes scores on to any other cluster.
  return cluster === DEFAULT_CLUSTER ? undefined : "JSON gossip is not supported with --cluster";
}
