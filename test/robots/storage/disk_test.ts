/**
 * Goal: what a node has written is there in its next life, wherever it lives: whole values as a whole,
 * logs line by line, and of what was being written when it died nothing or all.
 */
import { mkdirSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, vi } from "vitest";

import { DEFAULT_PLAN } from "../../../coordinator/workbench/plan.ts";
import { testInVirtualTime } from "../../../coordinator/workbench/run/run_test.ts";
import { MemoryDisk } from "../../../robots/storage/disk.ts";
import { DISK_VARIABLE, FileDisk } from "../../../robots/storage/file_disk.ts";
import type { Node } from "../../../robots/node/node.ts";
import type { Disk } from "../../../robots/storage/disk_contract.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { INIT, readyNode, startNode } from "../node/fixture.ts";

/** A disk and how the next life finds it. */
type Generations = () => () => Disk;

const inMemory: Generations = () => {
  const disk = new MemoryDisk();
  return () => disk;
};
const inFiles: Generations = () => {
  const directory = join(tempDirectory(), "n1", "disk");
  return () => new FileDisk(directory);
};

describe.each([
  ["memory", inMemory],
  ["files", inFiles],
])("a disk in %s", (_, generations) => {
  it("has nothing that nobody has written", () => {
    const disk = generations()();
    expect([[...disk.records("a")], [...disk.texts("a")]]).toEqual([[], []]);
  });

  it("keeps records in order, over lives, and after a new beginning", () => {
    const live = generations();
    const first = live();
    first.append("log", "1", "é\n\0", "");
    first.append("log");
    first.append("log", Uint8Array.of(0xff), "4");
    first.write("other", ["5"]);
    const second = live();
    expect(Array.from(second.records("log"), (record) => [...record])).toEqual([
      [49],
      [0xc3, 0xa9, 10, 0],
      [],
      [0xff],
      [52],
    ]);
    second.append("log", "6");
    expect([...live().texts("log")]).toEqual(["1", "é\n\0", "", "\ufffd", "4", "6"]);
    second.write("log", ["7", "8"]);
    second.append("log", "9");
    expect([[...live().texts("log")], [...live().texts("other")]]).toEqual([
      ["7", "8", "9"],
      ["5"],
    ]);
  });

  it.each(["", "..", "a/b", "A", ".a", "a.new", "a\n", "a".repeat(65)])("refuses %j", (name) => {
    const disk = generations()();
    const message = "cannot use the disk because a name must be 1 to 64 of a-z, 0-9, _ and -";
    expect(() => [...disk.records(name)]).toThrow(message);
    expect(() => [...disk.texts(name)]).toThrow(message);
    expect(() => disk.write(name, [])).toThrow(message);
    expect(() => disk.append(name, "")).toThrow(message);
  });
});

describe("a disk in files", () => {
  it("makes its folder when it is needed, for nobody else", () => {
    const directory = join(tempDirectory(), "disk");
    const disk = new FileDisk(directory);
    expect([...disk.texts("a")]).toEqual([]);
    expect(() => statSync(directory)).toThrow("ENOENT");
    disk.append("a", "1");
    expect(statSync(directory).mode & 0o777).toBe(0o700);
    expect(readdirSync(directory)).toEqual(["a"]);
  });

  it("says so when it cannot read", () => {
    const directory = tempDirectory();
    mkdirSync(join(directory, "a"));
    expect(() => [...new FileDisk(directory).records("a")]).toThrow("EISDIR");
  });
});

function note(node: Node): void {
  node.disk.append("lives", node.id);
}

/** Answers with the number of its life. */
const GENERATIONS = `export default (node) => {
  node.disk.append("lives", "one more");
  node.on("ask", () => ({ type: "told", life: [...node.disk.texts("lives")].length }));
};`;

describe("node.disk", () => {
  it("ends with the node when it is given none", () => {
    for (let generation = 0; generation < 2; generation++) {
      expect([...readyNode(note).node.disk.texts("lives")]).toEqual(["n1"]);
    }
  });

  it("is the folder that the environment names, on stdin and stdout", async () => {
    const directory = join(tempDirectory(), "disk");
    vi.stubEnv(DISK_VARIABLE, directory);
    for (let generation = 1; generation <= 2; generation++) {
      const node = startNode(GENERATIONS);
      node.tell(INIT);
      node.tell({ type: "ask", msg_id: 2 });
      node.child.stdin.end();
      expect(await node.closed).toBe(0);
      expect(node.bodies()[1]).toMatchObject({ type: "told", generation });
    }
    vi.unstubAllEnvs();
    expect([...new FileDisk(directory).texts("lives")]).toEqual(["one more", "one more"]);
  });

  it("ends the node with one line when it cannot be written", async () => {
    const file = join(tempDirectory(), "file");
    writeFileSync(file, "");
    vi.stubEnv(DISK_VARIABLE, join(file, "disk"));
    const node = startNode(GENERATIONS);
    vi.unstubAllEnvs();
    node.tell(INIT);
    expect(await node.closed).toBe(1);
    const lines = node.stderr().trimEnd().split("\n");
    expect(lines.at(-1)).toMatch(
      /cannot (read|write) .* because the folder of HEARSAY_DISK must be/,
    );
    expect(lines.filter((line) => line.startsWith("    at "))).toEqual([]);
  });

  it("outlives kills in virtual time, each node has its own, and each run begins anew", async () => {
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
          node.disk.append("lives", node.id);
          node.log([...node.disk.texts("lives")].join());
        },
        log: (_, line) => logged.push(line),
      });
      expect(logged.slice(0, 2)).toEqual(["n0", "n1"]);
      expect(logged).toContain("n0,n0,n0");
      expect(logged.filter((line) => line.includes("n0") && line.includes("n1"))).toEqual([]);
    }
  });
});
