/**
 * Measures what it costs to hand every turn's writes to the operating system. The baseline is release
 * 0.2.0 from this clone's history, which kept them in memory for up to a second.
 *
 * Each measurement is a new process that writes 100-byte values under new keys as fast as it can, until
 * they are synced. A peer runs in the same process, so its work counts too.
 *
 * @module
 */
import { execFile } from "node:child_process";
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { ROOT } from "../../tools/entries.ts";
import { atLeast, type Benchmark, type Row } from "../benchmark.ts";
import { interleave } from "../rounds.ts";
import { compare } from "./rows.ts";

const BASELINE_COMMIT = "10c23ab5";
const BASELINE = join(ROOT, ".cache/bench_baseline");
const DATA = join(ROOT, ".cache/bench_data");

const run = promisify(execFile);

interface Workload {
  readonly count: number;
  readonly batchSize: number;
  readonly hasPeer: boolean;
  readonly dir?: string;
}

const WORKLOADS: Readonly<Record<string, Workload>> = {
  "`dir`, batches of 100": { count: 300_000, batchSize: 100, hasPeer: false, dir: DATA },
  "`dir`, one per turn": { count: 150_000, batchSize: 1, hasPeer: false, dir: DATA },
  "`dir` and a peer, batches of 100": { count: 150_000, batchSize: 100, hasPeer: true, dir: DATA },
  "`dir` and a peer, one per turn": { count: 100_000, batchSize: 1, hasPeer: true, dir: DATA },
  "a peer, batches of 100": { count: 150_000, batchSize: 100, hasPeer: true },
  "a peer, one per turn": { count: 100_000, batchSize: 1, hasPeer: true },
};

export const disk: Benchmark = {
  name: "mesh:disk",
  description: "writes with and without a directory vs. release 0.2.0",
  async run({ quick, progress }) {
    const skipReason = await extractBaseline().then(
      () => undefined,
      () => `needs git, tar and a clone that has commit ${BASELINE_COMMIT}`,
    );
    if (skipReason !== undefined)
      return { rows: [{ label: "writes", ours: "", baseline: "", value: NaN, skipReason }] };
    const rows: Row[] = [];
    for (const [name, full] of Object.entries(WORKLOADS)) {
      progress(name);
      const workload = quick ? { ...full, count: 1000 } : full;
      const { ours, before } = await interleave(
        quick ? 1 : 7,
        { ours: () => measure(ROOT, workload), before: () => measure(BASELINE, workload) },
        { skipWarmUp: true },
      );
      const target = workload.dir === undefined ? undefined : atLeast(0.9);
      rows.push(compare(`writes with ${name}`, "k/s", ours, ["hearsay 0.2.0", before], target));
    }
    return { rows };
  },
};

async function extractBaseline(): Promise<void> {
  mkdirSync(BASELINE, { recursive: true });
  const archive = join(BASELINE, "source.tar");
  const paths = ["package.json", "lib", "mesh", "proto"];
  await run("git", ["archive", "--output", archive, BASELINE_COMMIT, ...paths], { cwd: ROOT });
  await run("tar", ["-xf", archive], { cwd: BASELINE });
}

async function measure(root: string, workload: Workload): Promise<number> {
  const url = pathToFileURL(join(root, "mesh/mod.ts")).href;
  const program = join(import.meta.dirname, "disk_writer.mjs");
  rmSync(DATA, { recursive: true, force: true });
  const { stdout } = await run(process.execPath, [program, JSON.stringify({ url, ...workload })]);
  rmSync(DATA, { recursive: true, force: true });
  return Number(stdout);
}
