/**
 * All that a node does for those who are no members of its mesh.
 *
 * @module
 */
import type { Mesh } from "../../robots/mesh/mesh.ts";
import type { Json } from "../../robots/mesh/values.ts";
import { Conflicts } from "./core/conflicts.ts";
import { playerText } from "./core/plain_state.ts";
import { Scoreboard } from "./core/scoreboard.ts";
import { type ScoreRule, sharedScores } from "./core/shared_scores.ts";
import { urlOf } from "../../robots/transport/http/post_medium.ts";
import { type ApiOptions, scoresApi } from "./api.ts";
import { ChangeFeed } from "./change_feed.ts";
import { joined } from "./joining.ts";
import { NodeState } from "./node_state.ts";
import { scoresPage } from "./page.ts";
import { PlainPeer } from "./plain_peer.ts";
import { type WriterLimits, Writers } from "./writers.ts";

export interface ClientsOptions extends WriterLimits, Omit<ApiOptions, "refusesStates"> {
  /** `host:port` of other nodes. */
  readonly peers: readonly string[];
  /** What becomes of concurrent writes: the same at all nodes. @default "last" */
  readonly merge?: ScoreRule;
  /** Where scores are kept for the next start. @default in memory */
  readonly dir?: string;
  /** Keys of the cluster: without one everybody can gossip. */
  readonly keys?: readonly string[];
  /** Hears in one line of what keeps this node from its work, and others from sharing it. */
  readonly warn?: (line: string) => void;
}

export class Clients {
  /** Answers a request. */
  readonly fetch: ReturnType<typeof scoresApi>["fetch"];
  readonly #plainPeers: readonly PlainPeer[];
  readonly #state: NodeState;
  readonly #writers: Writers;

  /** @param address Where other members find this one. */
  constructor(mesh: Mesh, address: string, options: ClientsOptions) {
    const { dir, keys = [], merge = "last", peers } = options;
    const metadata = mesh.map<Json>("metadata");
    const board = new Scoreboard(sharedScores(mesh, merge), () => mesh.nowMs());
    const textOf = (id: string): string => {
      const player = board.get(id);
      if (player === undefined) return JSON.stringify({ id, deleted: true });
      return playerText(player, board.rankOf(player) + 1, metadata.get(id));
    };
    const feed = new ChangeFeed(`${mesh.id}.${Date.now().toString(36)}`, textOf);
    board.onChange((id, player) => {
      feed.add(id);
      // Each node does so, because metadata may have been written where nobody knew of the deletion yet.
      if (player === undefined) metadata.delete(id);
    });
    metadata.onChange(({ key }) => feed.add(key));
    const state = new NodeState(mesh, board, options.warn);
    this.#state = state;
    this.#writers = new Writers(options);
    for (const peer of peers) state.unreached.add(urlOf(peer, address));
    state.unreached.delete(address);
    joined(mesh, state.unreached).then(
      () => state.joined(),
      () => {},
    );
    const parts = {
      board,
      metadata,
      conflicts: new Conflicts(mesh, board),
      feed,
      writers: this.#writers,
      flush: dir === undefined ? undefined : () => state.keep(),
      state,
      page: scoresPage(mesh.id, merge),
      address,
    };
    const why = merge === "sum" ? "scores are added up here" : "nodes need the cluster key here";
    const refusesStates = merge === "sum" || keys.length > 0 ? why : undefined;
    this.fetch = scoresApi(parts, { ...options, refusesStates }).fetch;
    const isMember = (url: string): boolean => mesh.peers.some((peer) => peer.address === url);
    const plain = refusesStates === undefined ? peers : [];
    this.#plainPeers = plain.map((peer) => new PlainPeer(urlOf(peer, address), board, isMember));
  }

  /** Takes no more writes, and tells others nothing more. */
  close(): void {
    this.#state.leave();
    this.#writers.close();
    for (const peer of this.#plainPeers) peer.close();
  }
}
