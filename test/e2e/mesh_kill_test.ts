/** Tests that acknowledged writes survive repeated kill -9 of all nodes. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

import { Mesh, type MeshOptions } from "../../mesh/mod.ts";
import { eventually } from "../support/eventually.ts";
import { freePorts } from "../support/free_ports.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { waitFor } from "../support/mesh_command.ts";
import { LONG, runs } from "../support/runs.ts";

const PROGRAM = join(import.meta.dirname, "../support/mesh_counter.ts");

/** Runs a node that writes an increasing counter, and tracks its writes across restarts. */
class Counter {
  readonly #options: MeshOptions;
  /** Number of writes attempted. */
  attempted = 0;
  /** The last counter value whose write was acknowledged. */
  acknowledged = 0;
  /** Number of acknowledged writes lost across restarts. */
  lost = 0;

  constructor(options: MeshOptions) {
    this.#options = options;
  }

  /** Repeatedly starts the node and kills it after a few writes. */
  async runAndKill(times: number): Promise<void> {
    for (let generation = 0; generation < times; generation++) {
      const lines = await this.#runOnce(1 + ((7 * generation) % 40));
      const [found, ...written] = lines.filter((line) => !line.endsWith("?")).map(Number);
      this.lost += Math.max(0, this.acknowledged - found!);
      this.acknowledged = written.at(-1)!;
      this.attempted += lines.length - written.length - 1;
    }
  }

  /**
   * Runs the node, kills it after at least the given number of writes, and returns its output
   * lines.
   */
  async #runOnce(writes: number): Promise<readonly string[]> {
    const args = [PROGRAM, JSON.stringify(this.#options)];
    const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
    onTestFinished(() => void child.kill("SIGKILL"));
    let printed = "";
    const lines = (): readonly string[] => printed.split("\n").slice(0, -1);
    child.stdout.on("data", (data: Buffer) => (printed += data.toString()));
    await eventually(() => lines().length > 2 * writes);
    child.kill("SIGKILL");
    await once(child, "close");
    return lines();
  }
}

test("persistent nodes lose no acknowledged writes when killed repeatedly", LONG, async () => {
  const ports = await freePorts(3);
  const directory = tempDirectory();
  const options = ["a", "b", "c"].map((id, i) => ({
    id,
    bind: ports[i]!,
    peers: ports.toSpliced(i, 1).map((port) => `127.0.0.1:${port}`),
    dir: join(directory, id),
  }));
  const counters = options.map((each) => new Counter(each));
  await Promise.all(counters.map((counter) => counter.runAndKill(runs(8, 67))));
  expect(counters.map(({ lost }) => lost)).toEqual([0, 0, 0]);

  const meshes = await Promise.all(options.map((each) => Mesh.open(each)));
  onTestFinished(async () => void (await Promise.all(meshes.map((mesh) => mesh.close()))));
  for (const [i, mesh] of meshes.entries())
    expect(mesh.get(mesh.id)).toBeGreaterThanOrEqual(counters[i]!.acknowledged);
  await waitFor(async () => {
    const states = meshes.map((mesh) => [[...mesh.entries()], mesh.counter("writes").value]);
    expect(states).toEqual([states[0], states[0], states[0]]);
    expect(meshes[0]!.status()).toMatchObject({ keyCount: 3, alive: 2 });
  });
  const written = meshes[0]!.counter("writes").value;
  expect(written).toBeGreaterThanOrEqual(sum(counters.map(({ acknowledged }) => acknowledged)));
  expect(written).toBeLessThanOrEqual(sum(counters.map(({ attempted }) => attempted)));
});

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
