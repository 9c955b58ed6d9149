/** Tests the faults that a simulated disk injects. */
import { setImmediate } from "node:timers/promises";
import { expect, it } from "vitest";

import { SimulatedDisk } from "../../../workbench/cluster/simulated_disk.ts";
import { seededRandom } from "../../../lib/random.ts";

/** Creates a disk with a durable file "/a" that contains "..". */
async function setUp(seed = 0) {
  const disk = new SimulatedDisk({ random: seededRandom(String(seed)) });
  disk.restore(new Map([["/a", Buffer.from("..")]]));
  return { disk, file: await disk.fileSystem.open("/a") };
}

function listing(disk: SimulatedDisk): string {
  return Array.from(
    disk.copy(),
    ([path, bytes]) => `${path}=${Buffer.from(bytes).toString()}`,
  ).join();
}

async function outcomesOf(fault: "crash" | "kill"): Promise<string[]> {
  const outcomes = new Set<string>();
  for (let seed = 0; seed < 500; seed++) {
    const { disk, file } = await setUp(seed);
    await file.write(2, Buffer.from("12"));
    await file.write(4, Buffer.from("3"));
    disk.fileSystem.renameSync("/a", "/b");
    disk[fault]();
    outcomes.add(listing(disk));
  }
  return [...outcomes];
}

it("loses, tears and reorders unsynced changes deterministically in a crash", async () => {
  const outcomes = await outcomesOf("crash");
  expect(outcomes).toEqual(
    expect.arrayContaining(["/a=..123", "/b=..", "/b=..1", "/b=..\u0000\u00003"]),
  );
  expect(await outcomesOf("crash")).toEqual(outcomes);
});

it("keeps unsynced changes if only the process is killed", async () => {
  expect(await outcomesOf("kill")).toEqual(["/b=..123"]);
});

it("never completes the operations of a crashed process", async () => {
  const { disk, file } = await setUp();
  const { fileSystem } = disk;
  disk.beforeOperation(1, () => disk.crash());
  const operations = [file.write(0, Buffer.from("12")), fileSystem.remove("/a")];
  expect(await Promise.race([...operations, setImmediate("pending")])).toBe("pending");
  expect(listing(disk)).toBe("/a=..");
});

it("writes the bytes that fit before it reports a full disk", async () => {
  const { disk, file } = await setUp();
  disk.capacityBytes = 3;
  await expect(file.write(1, Buffer.from("123"))).rejects.toMatchObject({ code: "ENOSPC" });
  expect(listing(disk)).toBe("/a=.12");
});

it("flips a bit durably unless the disk is empty", async () => {
  const { disk } = await setUp();
  expect(disk.flipBit()).toBe("/a");
  disk.crash();
  expect(listing(disk)).not.toBe("/a=..");
  disk.wipe();
  expect(disk.flipBit()).toBeUndefined();
});
