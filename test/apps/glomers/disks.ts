/**
 * Disk fixtures for restart tests: persistent, volatile (as under Maelstrom) and failing.
 *
 * @module
 */
import { MemoryDisk } from "../../../lib/storage/disk.ts";
import type { NodeProgram } from "../../../workbench/node/node.ts";
import type { Disk } from "../../../lib/storage/disk_contract.ts";
import { type TestResult, testInVirtualTime } from "../../../workbench/maelstrom/run/run_test.ts";
import { DEFAULT_PLAN } from "../../../workbench/maelstrom/plan.ts";
import { nodes, type Plan } from "../../workbench/maelstrom/parts/trial.ts";
import { startInitializedNode } from "../../workbench/node/fixture.ts";

/** Wraps a node program so that each start uses the storage returned by `disk()`. */
function withDisk(program: NodeProgram, disk: () => Disk): NodeProgram {
  return (node) => program(Object.assign(node, { disk: disk() }));
}

/** Wraps a program so that it starts with an empty disk every time. */
export function withoutDisk(program: NodeProgram): NodeProgram {
  return withDisk(program, () => new MemoryDisk());
}

/** Runs a three-node test in strict mode without persistent disks. */
export function runDiskless(program: NodeProgram, plan: Plan): Promise<TestResult> {
  const full = { ...DEFAULT_PLAN, nodes: nodes(3), checkMode: "strict" as const, ...plan };
  return testInVirtualTime({ program: withoutDisk(program), plan: full });
}

/** Starts and initializes node n1 of a three-node cluster on the given disk. */
export function startOnDisk(program: NodeProgram, disk: Disk, randomValue = 0) {
  return startInitializedNode(
    withDisk(program, () => disk),
    { random: randomValue },
  );
}

/** A disk on which every write fails. */
export class FullDisk extends MemoryDisk {
  override append(): void {
    throw new Error("no space left on device");
  }

  override write(): void {
    throw new Error("no space left on device");
  }
}
