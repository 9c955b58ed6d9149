/**
 * A client that calls the HTTP handlers of a scores node in-process, without a socket.
 *
 * @module
 */
import { parseJson, stringifyJson } from "../../../lib/json.ts";
import type { Conflict } from "../core/conflicts.ts";
import type { ScoresService } from "../service.ts";

export interface LeaderboardEntry {
  readonly rank: number;
  readonly id: string;
  readonly score: number;
  /** Nanoseconds since the Unix epoch. */
  readonly timestamp: bigint;
}

export interface Leaderboard {
  readonly total: number;
  readonly players: readonly LeaderboardEntry[];
}

/** The part of a Node.js request that the write guard reads. */
const BINDINGS = { incoming: { headers: {} } };

export class ScoresClient {
  readonly #service: ScoresService;

  constructor(service: ScoresService) {
    this.#service = service;
  }

  submit(player: string, score: number): Promise<Response> {
    return this.#send("POST", `/update?playerId=${player}&score=${score}`);
  }

  /** Sends a score with its own timestamp, as a JSON peer does. */
  gossip(player: string, score: number, timestamp: bigint): Promise<Response> {
    return this.#send("POST", "/gossip", stringifyJson({ [player]: { score, timestamp } }));
  }

  delete(player: string): Promise<Response> {
    return this.#send("DELETE", `/players/${player}`);
  }

  leaderboard(): Promise<Leaderboard> {
    return this.#get("/leaderboard") as Promise<Leaderboard>;
  }

  async conflicts(): Promise<readonly Conflict[]> {
    return ((await this.#get("/conflicts")) as { conflicts: Conflict[] }).conflicts;
  }

  async isHealthy(): Promise<boolean> {
    return (await this.#send("GET", "/health")).ok;
  }

  async #get(path: string): Promise<unknown> {
    return parseJson(await (await this.#send("GET", path)).text());
  }

  async #send(method: string, path: string, body: string | null = null): Promise<Response> {
    return this.#service.fetch(new Request(`http://localhost${path}`, { method, body }), BINDINGS);
  }
}
