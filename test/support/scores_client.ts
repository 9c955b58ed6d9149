/**
 * A client of the HTTP API of a scores node.
 *
 * @module
 */
import { parseJson, stringifyJson } from "../../lib/json.ts";
import type { Conflict } from "../../apps/scores/core/conflicts.ts";
import type { ScoresService } from "../../apps/scores/service.ts";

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

interface Health {
  readonly status: string;
  readonly peers: readonly { readonly status: string }[];
}

type Send = (path: string, init: RequestInit) => Response | Promise<Response>;

export class ScoresClient {
  readonly #request: Send;

  constructor(request: Send) {
    this.#request = request;
  }

  /** Returns a client that calls the handlers of `service` without a socket. */
  static of(service: ScoresService): ScoresClient {
    return new ScoresClient((path, init) =>
      service.fetch(new Request(`http://localhost${path}`, init), { incoming: { headers: {} } }),
    );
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
    return this.#get("/leaderboard?limit=1000") as Promise<Leaderboard>;
  }

  async conflicts(): Promise<readonly Conflict[]> {
    return ((await this.#get("/conflicts")) as { conflicts: Conflict[] }).conflicts;
  }

  health(): Promise<Health> {
    return this.#get("/health") as Promise<Health>;
  }

  async isHealthy(): Promise<boolean> {
    return (await this.#send("GET", "/health")).ok;
  }

  async #get(path: string): Promise<unknown> {
    return parseJson(await (await this.#send("GET", path)).text());
  }

  async #send(method: string, path: string, body: string | null = null): Promise<Response> {
    return this.#request(path, { method, body });
  }
}
