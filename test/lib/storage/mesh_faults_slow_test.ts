/** Tests that `Mesh` never silently loses flushed writes when its disk crashes or is corrupted. */
import { expect, it } from "vitest";

import type { SimulatedDisk } from "../../../workbench/cluster/simulated_disk.ts";
import { Mesh } from "../../../mesh/mod.ts";
import { NODE_PLATFORM, type Platform } from "../../../lib/platform/platform.ts";
import type { UdpSocket } from "../../../lib/platform/udp_socket.ts";
import { runs } from "../../support/runs.ts";
import { createDisk, DIRECTORY, type Store, testCorruption, testCrashes } from "./durability.ts";

const FLUSH_COUNT = 5;

/** Size of a value that triggers compaction when it is overwritten before every flush. */
const PADDING_BYTES = 30_000;

const ISOLATED_SOCKET: UdpSocket = {
  host: "127.0.0.1",
  port: 7000,
  isLoopback: true,
  listen() {},
  send() {},
  async close() {},
};

/** The only platform whose timers fire, because a crashed mesh is never closed. */
let current: Platform | undefined;

function open({ fileSystem }: SimulatedDisk): Promise<Mesh> {
  const platform: Platform = {
    ...NODE_PLATFORM,
    fileSystem,
    bindUdp: async () => ISOLATED_SOCKET,
    after: (delayMs, action) =>
      NODE_PLATFORM.after(delayMs, () => {
        if (current === platform) action();
      }),
  };
  current = platform;
  return Mesh.open({ id: "a", dir: DIRECTORY, tcp: false, platform });
}

function numbersOf(mesh: Mesh): number[] {
  return Array.from(mesh.map<number>("numbers").entries(), ([, value]) => value).sort(
    (a, b) => a - b,
  );
}

function meshStore(paddingBytes: number): Store {
  return {
    async write(disk, onFlush) {
      await using mesh = await open(disk);
      for (let i = 0; i < FLUSH_COUNT; i++) {
        const next = numbersOf(mesh).length;
        mesh.map<number>("numbers").set(String(next), next);
        mesh.set("padding", String(next).padEnd(paddingBytes));
        await mesh.flush();
        onFlush(next + 1);
      }
    },
    async read(disk) {
      await using mesh = await open(disk);
      return numbersOf(mesh);
    },
  };
}

it("compacts the journal during the workload of the crash tests", async () => {
  const disk = createDisk();
  await meshStore(PADDING_BYTES).write(disk, () => {});
  expect(disk.usedBytes).toBeLessThan(FLUSH_COUNT * PADDING_BYTES);
});

testCrashes(meshStore(PADDING_BYTES), runs(1, 20));
testCorruption(meshStore(0));
