/** Tests that the real and the simulated file system follow the same contract. */
import { join } from "node:path";
import { describe, expect, it } from "vitest";

import { SimulatedDisk } from "../../../workbench/cluster/simulated_disk.ts";
import { seededRandom } from "../../../lib/random.ts";
import { NODE_FILE_SYSTEM } from "../../../lib/platform/file_system.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { REQUIRES_POSIX } from "../../support/requirements.ts";

describe.each([
  ["real", NODE_FILE_SYSTEM],
  ["simulated", new SimulatedDisk({ random: seededRandom("contract") }).fileSystem],
])("FileSystem (%s)", (_, fileSystem) => {
  async function createPaths() {
    const directory = join(tempDirectory(), "nested", "data");
    await fileSystem.makeDirectories(directory);
    return { directory, a: join(directory, "a"), b: join(directory, "b") };
  }

  it("overwrites, truncates and fills gaps with zeros", async () => {
    const file = await fileSystem.create((await createPaths()).a);
    await file.write(0, Uint8Array.of(1, 2, 3, 4));
    await file.write(1, Uint8Array.of(9));
    file.blocking.truncate(3);
    await file.write(4, Uint8Array.of(5));
    await file.sync();
    expect(file.size()).toBe(5);
    expect([...file.read(1, 100)]).toEqual([9, 3, 0, 5]);
    await file.close();
    await expect(file.sync()).rejects.toMatchObject({ code: "EBADF" });
  });

  // Windows cannot replace a file that is open.
  it("keeps handles attached to their files across a rename", REQUIRES_POSIX, async () => {
    const { directory, a, b } = await createPaths();
    const files = [await fileSystem.create(a), await fileSystem.create(b)];
    fileSystem.renameSync(a, b);
    await fileSystem.syncDirectory(directory);
    await files[0]!.write(0, Uint8Array.of(1));
    files.push(await fileSystem.open(b));
    expect(files.map((file) => file.size())).toEqual([1, 0, 1]);
    expect(files.map((file) => file.isRemoved())).toEqual([false, true, false]);
    for (const file of files) await file.close();
  });

  // Windows uses other codes.
  it("rejects invalid paths with system error codes", REQUIRES_POSIX, async () => {
    const { directory, a, b } = await createPaths();
    await (await fileSystem.create(a)).close();
    await expect(fileSystem.create(a)).rejects.toMatchObject({ code: "EEXIST" });
    await expect(fileSystem.create(join(a, "c"))).rejects.toMatchObject({ code: "ENOTDIR" });
    await expect(fileSystem.open(directory)).rejects.toMatchObject({ code: "EISDIR" });
    for (const path of [a, b]) await fileSystem.remove(path);
    await expect(fileSystem.open(a)).rejects.toMatchObject({ code: "ENOENT" });
  });

  it("grants a directory lock to one holder at a time", async () => {
    const { directory } = await createPaths();
    for (let round = 0; round < 2; round++) {
      using lock = await fileSystem.lockDirectory(directory);
      expect(lock).toBeDefined();
      expect(await fileSystem.lockDirectory(directory)).toBeUndefined();
    }
  });
});
