/**
 * The parent's handle to one node of a mesh benchmark.
 *
 * @module
 */
import { join } from "node:path";
import { Peer } from "../peer.ts";
import type { Network } from "./network.ts";
import type { NodeCommands } from "./node_main.ts";

export type Method = keyof NodeCommands;
export type ArgumentsOf<M extends Method> = Parameters<NodeCommands[M]>;
export type ResultOf<M extends Method> = Awaited<ReturnType<NodeCommands[M]>>;

/** Long enough to write a million keys on a busy machine. */
const CALL_TIMEOUT_MS = 120_000;

const ENVIRONMENT = {
  // Stripping the types again in each of 50 processes would take longer than the measurement.
  NODE_COMPILE_CACHE: join(import.meta.dirname, "../../.cache/compile"),
  NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} --expose-gc`,
};

export class NodeProcess {
  readonly id: string;
  /** The store's address, once it is open. */
  address: string | undefined;
  readonly #peer: Peer;

  constructor(id: string, network: Network) {
    this.id = id;
    this.#peer = new Peer("mesh/node_main.ts", {}, ENVIRONMENT, network.launcher);
  }

  /** Calls a method in the child process. Only one call may be pending at a time. */
  async call<M extends Method>(method: M, ...args: ArgumentsOf<M>): Promise<ResultOf<M>> {
    const request = { method, args };
    return (await this.#peer.request<{ result: ResultOf<M> }>(request, CALL_TIMEOUT_MS)).result;
  }

  kill(): Promise<void> {
    return this.#peer.end();
  }
}
