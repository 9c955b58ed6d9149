/**
 * Implements `peers: ["workers"]`: keeps a node's seeds equal to the other running workers of its
 * application. The operating system reports which workers have exited, so a worker that finds no
 * other one can start a new mesh at once.
 *
 * @module
 */
import type { Environment } from "../../lib/environment.ts";
import { registryDirectories, WorkerRegistry } from "../../lib/platform/worker_registry.ts";
import type { Membership } from "../membership/membership.ts";
import { DEFAULT_CLUSTER } from "../transport/datagrams/handshake_options.ts";
import { parseAddress } from "../transport/udp/udp_address.ts";
import type { Seeds } from "./seeds.ts";

/**
 * How often a joining node lists the workers. It may wait this long for one that has exited, and
 * PM2 gives it three seconds to start.
 */
const JOINING_REFRESH_INTERVAL_MS = 100;

/** How often a node that has joined lists the workers, and restores its own entry if it is gone. */
const REFRESH_INTERVAL_MS = 1000;

export interface WorkerSeedsContext {
  readonly cluster: string | undefined;
  readonly dir: string | undefined;
  readonly seeds: Seeds;
  readonly membership: Membership;
  /** Starts a timer that is canceled when the node closes. */
  readonly after: Environment["after"];
  hasJoined(): boolean;
  /** Called with the first of consecutive failures to list the workers. */
  onError(error: Error): void;
}

export class WorkerSeeds {
  readonly #context: WorkerSeedsContext;
  readonly #registries: readonly WorkerRegistry[];
  #isFailing = false;
  #isClosed = false;

  /** @throws InvalidValueError if this process is not a node:cluster worker and has no `dir`. */
  constructor(context: WorkerSeedsContext) {
    const { cluster = DEFAULT_CLUSTER, dir, membership } = context;
    this.#context = context;
    const { port } = parseAddress(membership.self.address);
    this.#registries = registryDirectories(cluster, dir).map(
      (path) => new WorkerRegistry(path, port),
    );
  }

  /** Registers this worker and sets the first seeds. @throws Error if the registry is unusable. */
  async start(): Promise<void> {
    await this.#refresh();
    this.#schedule();
  }

  close(): void {
    this.#isClosed = true;
    for (const registry of this.#registries) registry.close();
  }

  async #refresh(): Promise<void> {
    const addresses = new Set<string>();
    // A registry tests a port by binding it, so a concurrent test would find that port in use.
    for (const registry of this.#registries) {
      for (const address of await registry.refresh()) addresses.add(address);
      if (this.#isClosed) return;
    }
    this.#isFailing = false;
    const { seeds, membership } = this.#context;
    seeds.replace([...addresses]);
    if (this.#context.hasJoined()) return;
    // A joining node waits for a failed member that may hold the data, but these cannot return.
    for (const { id, status, address } of membership.members)
      if (status === "dead" && !addresses.has(address)) membership.remove(id);
  }

  #schedule(): void {
    const delayMs = this.#context.hasJoined() ? REFRESH_INTERVAL_MS : JOINING_REFRESH_INTERVAL_MS;
    this.#context.after(delayMs, () => {
      void this.#refresh()
        .catch((error: Error) => {
          if (!this.#isFailing) this.#context.onError(error);
          this.#isFailing = true;
        })
        .then(() => this.#schedule());
    });
  }
}
