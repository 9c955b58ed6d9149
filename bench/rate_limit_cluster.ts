/**
 * Three rate-limited Express processes that share one mesh, and an HTTP client for them.
 *
 * @module
 */
import { Peer } from "./peer.ts";
import { waitFor } from "./poll.ts";
import type { LimiterCommand, LimiterSettings, LimiterStatus } from "./rate_limit_peer.ts";

export const SERVERS = 3;

/** A window that starts in 1970 and ends in 2286, so that no run crosses a boundary. */
export const ENDLESS_WINDOW_MS = 1e13;

export class RateLimitCluster {
  readonly #peers: Peer[] = [];
  readonly #urls: string[] = [];

  /** Starts the servers and waits until they are all connected. */
  async start(settings: Omit<LimiterSettings, "peers">): Promise<void> {
    const peers: string[] = [];
    for (let server = 0; server < SERVERS; server++) {
      this.#peers.push(new Peer("rate_limit_peer.ts", { ...settings, peers }));
      const { url, meshAddress } = await this.execute(server, { kind: "status" });
      this.#urls.push(url);
      peers.push(meshAddress);
    }
    await waitFor("the mesh to form", async () =>
      (await this.executeOnAll({ kind: "status" })).every(
        ({ peerCount }) => peerCount === SERVERS - 1,
      ),
    );
  }

  execute(server: number, command: LimiterCommand): Promise<LimiterStatus> {
    return this.#peers[server]!.request(command);
  }

  executeOnAll(command: LimiterCommand): Promise<LimiterStatus[]> {
    return Promise.all(this.#peers.map((peer) => peer.request<LimiterStatus>(command)));
  }

  /** Sends one rate-limited request. */
  async hit(server: number, client: string, query = ""): Promise<Response> {
    const response = await fetch(`${this.#urls[server]}/limited/${client}${query}`);
    await response.arrayBuffer();
    return response;
  }

  /** Returns each server's count of a client's hits. */
  hitsOf(client: string): Promise<number[]> {
    return Promise.all(
      this.#urls.map(async (url) => Number(await (await fetch(`${url}/hits/${client}`)).text())),
    );
  }

  /** Sends requests round-robin until every server has refused one. Returns the number admitted. */
  async exhaust(client: string, concurrency: number): Promise<number> {
    const refusing = new Set<number>();
    let sent = 0;
    let admitted = 0;
    const sendRequests = async (): Promise<void> => {
      while (refusing.size < SERVERS) {
        const server = sent++ % SERVERS;
        if ((await this.hit(server, client)).ok) admitted += 1;
        else refusing.add(server);
      }
    };
    await Promise.all(Array.from({ length: concurrency }, sendRequests));
    return admitted;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#peers.map((peer) => peer.end()));
  }
}
