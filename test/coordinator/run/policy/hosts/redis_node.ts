/**
 * Redis as a node: it runs the commands of each connection once and in order.
 *
 * @module
 */
import type {
  SystemNode,
  SystemEnvironment,
} from "../../../../../coordinator/simulator/world/system/system.ts";
import { SimulatedRedis } from "./simulated_redis.ts";

type Method = Exclude<keyof SimulatedRedis, symbol>;

export interface Command {
  /** Who sends it: a name for each life of a host. */
  readonly host: string;
  /** Rises, also from one life of a host to the next. */
  readonly number: number;
  readonly method: Method;
  readonly args: readonly unknown[];
}

export interface Reply {
  readonly number: number;
  /** `null` for none. */
  readonly result: unknown;
}

export type HostMessage = Command | Reply;

export class RedisNode implements SystemNode<HostMessage, unknown> {
  /** When it heard of each host for the last time. */
  readonly heardMs = new Map<string, number>();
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
    // Not data of Redis: connections do not outlive it, so what is late never comes.
    disk.write(from, [String(number)]);
    this.heardMs.set(from, this.#world.nowMs());
    const run = this.#redis[method] as (host: string, ...args: readonly unknown[]) => unknown;
    const result = run.call(this.#redis, host, ...args) ?? null;
    this.#world.send(from, { number, result });
  }

  operate(): void {}
}
