/**
 * A simulated Redis node that executes each connection's commands in order and at most once.
 *
 * @module
 */
import type {
  SystemNode,
  SystemEnvironment,
} from "../../../../lab/simulator/world/system/system.ts";
import { SimulatedRedis } from "./simulated_redis.ts";

type Method = Exclude<keyof SimulatedRedis, symbol>;

export interface Command {
  /** Name of the sending host. It changes each time the host restarts. */
  readonly host: string;
  /** Sequence number, which keeps increasing across host restarts. */
  readonly number: number;
  readonly method: Method;
  readonly args: readonly unknown[];
}

export interface Reply {
  readonly number: number;
  /** The command's result, or `null` if it has none. */
  readonly result: unknown;
}

export type HostMessage = Command | Reply;

export class RedisNode implements SystemNode<HostMessage, unknown> {
  /** Time at which the last command from each host arrived. */
  readonly lastCommandMs = new Map<string, number>();
  readonly #world: SystemEnvironment<HostMessage>;
  readonly #redis: SimulatedRedis;

  constructor(world: SystemEnvironment<HostMessage>) {
    this.#world = world;
    this.#redis = new SimulatedRedis(world.nowMs);
  }

  receive(message: HostMessage, from: string): void {
    if (!("method" in message)) return;
    const { host, number, method, args } = message;
    const { disk } = this.#world;
    const [last = "0"] = disk.texts(from);
    if (number <= Number(last)) return;
    // Persist the sequence number so that old commands are still ignored after a restart. A real
    // server would never receive them, because a restart closes its TCP connections.
    disk.write(from, [String(number)]);
    this.lastCommandMs.set(from, this.#world.nowMs());
    const run = this.#redis[method] as (host: string, ...args: readonly unknown[]) => unknown;
    const result = run.call(this.#redis, host, ...args) ?? null;
    this.#world.send(from, { number, result });
  }

  operate(): void {}
}
