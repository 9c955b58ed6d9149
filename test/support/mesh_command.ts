/**
 * Drives `hearsay mesh --json` as a child process.
 *
 * @module
 */
import { createInterface } from "node:readline";
import { expect, vi } from "vitest";

import type { MeshPeer, MeshStatus } from "../../mesh/mod.ts";
import type { Json } from "../../mesh/base/values.ts";
import { startHearsay } from "./hearsay.ts";

/** A generous timeout, so that only a real failure exceeds it. */
const WAIT_OPTIONS = { timeout: 300_000, interval: 50 };

export type Entries = Readonly<Record<string, Json>>;

export class MeshCommand {
  readonly id: string;
  readonly #input: NodeJS.WritableStream;
  /** Resolvers for pending requests, oldest first. */
  readonly #pending: ((response: unknown) => void)[] = [];

  constructor(id: string, ...args: readonly string[]) {
    this.id = id;
    const { process } = startHearsay(["mesh", id, ...args, "--json"], { hasInput: true });
    this.#input = process.stdin!;
    createInterface({ input: process.stdout! }).on("line", (line) => {
      const response: unknown = JSON.parse(line);
      const isEvent = typeof response === "object" && response !== null && "kind" in response;
      if (!isEvent) this.#pending.shift()!(response);
    });
  }

  request(line: string): Promise<unknown> {
    this.#input.write(`${line}\n`);
    return new Promise((resolve) => this.#pending.push(resolve));
  }

  async list(): Promise<Entries> {
    return (await this.request("list")) as Entries;
  }

  /** Returns the IDs of the peers that have `status`. */
  async peers(status: MeshPeer["status"]): Promise<string[]> {
    const peers = (await this.request("peers")) as readonly MeshPeer[];
    return peers.filter((peer) => peer.status === status).map(({ id }) => id);
  }
}

/** Starts the nodes, using the first one as the seed peer, and waits until all are connected. */
export async function startMesh(
  ids: readonly string[],
  ...flags: readonly string[]
): Promise<readonly MeshCommand[]> {
  const first = new MeshCommand(ids[0]!, "0", ...flags);
  const { address } = (await first.request("status")) as MeshStatus;
  const seed = address.split(":");
  const others = ids.slice(1).map((id) => new MeshCommand(id, "0", ...seed, ...flags));
  const all = [first, ...others];
  await waitFor(async () => {
    for (const node of all) expect(await node.peers("alive")).toHaveLength(others.length);
  });
  return all;
}

/** Waits until all nodes have the same entries and returns them. */
export async function waitForConvergence(nodes: readonly MeshCommand[]): Promise<Entries> {
  return waitFor(async () => {
    const [first, ...others] = await Promise.all(nodes.map((node) => node.list()));
    for (const other of others) expect(other).toEqual(first);
    return first!;
  });
}

/** Retries `check` until it stops throwing. */
export function waitFor<T>(check: () => Promise<T>): Promise<T> {
  return vi.waitFor(check, WAIT_OPTIONS);
}
