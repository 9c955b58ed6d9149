/**
 * Runs the same network cases on the real loopback interface and in the simulation.
 *
 * @module
 */
import { lookup } from "node:dns/promises";
import { once } from "node:events";
import type { AddressInfo, Server } from "node:net";
import { expect, it } from "vitest";
import { simulate, type SimulationTest } from "../../../../workbench/programs/mod.ts";
import { REQUIRES_LINUX } from "../../../support/requirements.ts";
import { FIRST_SEED, runs } from "../../../support/runs.ts";

/** Where the two sides of a case run. They may share variables and promises, but not sockets. */
export interface Peers {
  /** The addresses of the two sides. */
  readonly serverIp: string;
  readonly clientIp: string;
  readonly server: <T>(main: () => T | Promise<T>) => Promise<T>;
  readonly client: <T>(main: () => T | Promise<T>) => Promise<T>;
}

/** More than the kernel's buffers hold, on Linux and in the simulation. */
export const FLOOD_BYTES = 64 * 1024 * 1024;

const LOOPBACK: Peers = {
  serverIp: "127.0.0.1",
  clientIp: "127.0.0.1",
  server: async (main) => main(),
  client: async (main) => main(),
};

/** Defines the tests of one case. A case that needs a single host passes `isLocal`. */
export function conforms(
  name: string,
  check: (peers: Peers) => Promise<void>,
  { isLocal = false } = {},
): void {
  // The simulation follows Linux, so other systems are no reference for it.
  it(`${name}: on the real loopback interface`, REQUIRES_LINUX, async () => {
    await expect(check(LOOPBACK)).resolves.toBeUndefined();
  });

  const test: SimulationTest = async (sim) => {
    await check(LOOPBACK);
    if (isLocal) return;
    const ipOf = (host: string): Promise<string> =>
      sim.client(host, async () => (await lookup(host)).address);
    await check({
      serverIp: await ipOf("server"),
      clientIp: await ipOf("client"),
      server: (main) => sim.client("server", main),
      client: (main) => sim.client("client", main),
    });
  };
  it(`${name}: in the simulation`, async () => {
    await expect(
      simulate({ seed: FIRST_SEED, seeds: runs(1, 50), out: false }, test),
    ).resolves.toBeDefined();
  });
}

/** Listens on a free port and returns it. */
export async function listen(server: Server, ip: string): Promise<number> {
  await once(server.listen(0, ip), "listening");
  return (server.address() as AddressInfo).port;
}

/** Resolves on the next event. Unlike `once`, it ignores `error` events. */
export function next<T = unknown>(emitter: NodeJS.EventEmitter, event: string): Promise<T> {
  return new Promise((resolve) => void emitter.once(event, resolve));
}
