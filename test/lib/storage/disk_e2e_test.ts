/** Tests that the memory and file disks preserve a node's records across restarts. */
import { mkdirSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, vi } from "vitest";

import { DEFAULT_PLAN } from "../../../workbench/maelstrom/plan.ts";
import { testInVirtualTime } from "../../../workbench/maelstrom/run/run_test.ts";
import { MemoryDisk } from "../../../lib/storage/disk.ts";
import { DISK_VARIABLE, FileDisk } from "../../../lib/storage/file_disk.ts";
import type { Node } from "../../../workbench/node/node.ts";
import type { Disk } from "../../../lib/storage/disk_contract.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { INIT, startInitializedNode, startNode } from "../../workbench/node/fixture.ts";

/** Creates empty storage and returns a function that opens it, as a restarted node would. */
type StorageFactory = () => () => Disk;

const inMemory: StorageFactory = () => {
  const disk = new MemoryDisk();
  return () => disk;
};
const inFiles: StorageFactory = () => {
  const directory = join(tempDirectory(), "n1", "disk");
  return () => new FileDisk(directory);
};

describe.each([
  ["memory", inMemory],
  ["files", inFiles],
])("Disk backed by %s", (_, createStorage) => {
  it("returns no records for a file that was never written", () => {
    const disk = createStorage()();
    expect([[...disk.records("a")], [...disk.texts("a")]]).toEqual([[], []]);
  });

  it("keeps records in order across restarts and rewrites", () => {
    const open = createStorage();
    const first = open();
    first.append("log", "1", "é\n\0", "");
    first.append("log");
    first.append("log", Uint8Array.of(0xff), "4");
    first.write("other", ["5"]);
    const second = open();
    expect(Array.from(second.records("log"), (record) => [...record])).toEqual([
      [49],
      [0xc3, 0xa9, 10, 0],
      [],
      [0xff],
      [52],
    ]);
    second.append("log", "6");
    expect([...open().texts("log")]).toEqual(["1", "é\n\0", "", "\ufffd", "4", "6"]);
    second.write("log", ["7", "8"]);
    second.append("log", "9");
    expect([[...open().texts("log")], [...open().texts("other")]]).toEqual([
      ["7", "8", "9"],
      ["5"],
    ]);
  });

  it.each(["", "..", "a/b", "A", ".a", "a.new", "a\n", "a".repeat(65)])(
    "rejects the invalid file name %j",
    (name) => {
      const disk = createStorage()();
      const message = 'file name must be 1 to 64 characters (a-z, 0-9, "_" or "-")';
      expect(() => [...disk.records(name)]).toThrow(message);
      expect(() => [...disk.texts(name)]).toThrow(message);
      expect(() => disk.write(name, [])).toThrow(message);
      expect(() => disk.append(name, "")).toThrow(message);
    },
  );
});

describe("FileDisk", () => {
  it("creates its directory with mode 0700 on the first write", () => {
    const directory = join(tempDirectory(), "disk");
    const disk = new FileDisk(directory);
    expect([...disk.texts("a")]).toEqual([]);
    expect(() => statSync(directory)).toThrow("ENOENT");
    disk.append("a", "1");
    expect(statSync(directory).mode & 0o777).toBe(0o700);
    expect(readdirSync(directory)).toEqual(["a"]);
  });

  it("throws if a file cannot be read", () => {
    const directory = tempDirectory();
    mkdirSync(join(directory, "a"));
    expect(() => [...new FileDisk(directory).records("a")]).toThrow("EISDIR");
  });
});

function recordStart(node: Node): void {
  node.disk.append("starts", node.id);
}

/** A node program that responds with the number of times it has started. */
const START_COUNTER = `export default (node) => {
  node.disk.append("starts", "one more");
  node.on("count", () => ({ type: "count_ok", generation: [...node.disk.texts("starts")].length }));
};`;

describe("node.disk", () => {
  it("node.disk is empty after a restart if no storage is configured", () => {
    for (let generation = 0; generation < 2; generation++) {
      expect([...startInitializedNode(recordStart).node.disk.texts("starts")]).toEqual(["n1"]);
    }
  });

  it("stores data in the HEARSAY_DISK directory when the node runs over stdio", async () => {
    const directory = join(tempDirectory(), "disk");
    vi.stubEnv(DISK_VARIABLE, directory);
    for (let generation = 1; generation <= 2; generation++) {
      const node = startNode(START_COUNTER);
      node.send(INIT);
      node.send({ type: "count", msg_id: 2 });
      node.child.stdin.end();
      expect(await node.closed).toBe(0);
      expect(node.bodies()[1]).toMatchObject({ type: "count_ok", generation });
    }
    vi.unstubAllEnvs();
    expect([...new FileDisk(directory).texts("starts")]).toEqual(["one more", "one more"]);
  });

  it("exits with a one-line error if the directory is not writable", async () => {
    const file = join(tempDirectory(), "file");
    writeFileSync(file, "");
    vi.stubEnv(DISK_VARIABLE, join(file, "disk"));
    const node = startNode(START_COUNTER);
    vi.unstubAllEnvs();
    node.send(INIT);
    expect(await node.closed).toBe(1);
    const lines = node.stderr().trimEnd().split("\n");
    expect(lines.at(-1)).toMatch(/cannot (read|write) .* \(HEARSAY_DISK must be/);
    expect(lines.filter((line) => line.startsWith("    at "))).toEqual([]);
  });

  it("data survives simulated crashes and is not shared between nodes or runs", async () => {
    const plan = {
      ...DEFAULT_PLAN,
      workload: "echo" as const,
      nodes: ["n0", "n1"],
      rate: 0,
      timeLimitMs: 5000,
      nemesis: { faults: ["kill" as const], intervalMs: 200 },
    };
    for (let run = 0; run < 2; run++) {
      const logged: string[] = [];
      await testInVirtualTime({
        plan,
        program(node) {
          node.disk.append("starts", node.id);
          node.log([...node.disk.texts("starts")].join());
        },
        log: (_, line) => logged.push(line),
      });
      expect(logged.slice(0, 2)).toEqual(["n0", "n1"]);
      expect(logged).toContain("n0,n0,n0");
      expect(logged.filter((line) => line.includes("n0") && line.includes("n1"))).toEqual([]);
    }
  });
});
