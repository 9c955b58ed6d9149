/**
 * Mesh benchmarks for initial sync, write throughput and startup time.
 *
 * @module
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { atMost, type BenchContext, type Row } from "./benchmark.ts";
import type { MeshContenderName } from "./mesh_contender.ts";
import { measureJoin, measureWrites } from "./mesh_measures.ts";
import { writePlainJavascript } from "./plain_javascript.ts";
import { interleave, ratio } from "./rounds.ts";
import { median, range } from "../tools/statistics.ts";

/** Cluster size before the new node joins. */
const EXISTING_NODES = 4;

const LARGE = { count: 10_000, valueBytes: 1000 };
const SMALL = { count: 100_000, valueBytes: 20 };

/** Total number of writes in the throughput benchmark, across all nodes. */
const WRITE_COUNT = 20_000;

export async function loadRows(context: BenchContext): Promise<Row[]> {
  const { quick, progress } = context;
  const rounds = quick ? 1 : 3;
  progress("initial sync");
  let nodesMs = 0;
  const joinSeconds = async (name: MeshContenderName): Promise<number> => {
    const { count, valueBytes } = LARGE;
    const measured = await measureJoin({ name, size: EXISTING_NODES + 1 }, count, valueBytes);
    if (name === "mesh") nodesMs = Math.max(nodesMs, measured.nodesMs);
    return measured.keysMs / 1000;
  };
  const seconds = await interleave(rounds, {
    ours: () => joinSeconds("mesh"),
    yjs: () => joinSeconds("yjs"),
  });
  return [
    {
      label: `initial sync of ${LARGE.count} keys of 1 kB`,
      ours: `${median(seconds.ours).toFixed(2)} s`,
      baseline: `${median(seconds.yjs).toFixed(2)} s Yjs`,
      value: median(seconds.ours),
      range: range(seconds.ours),
      unit: "s",
      target: atMost(2),
    },
    {
      label: "  membership convergence, max",
      ours: `${Math.round(nodesMs)} ms`,
      baseline: "",
      value: nodesMs,
      unit: "ms",
    },
    ...(await manyKeys(context)),
    ...(await manyWrites(context)),
    await measureStartup(context),
  ];
}

async function manyKeys({ progress }: BenchContext): Promise<Row[]> {
  const { count, valueBytes } = SMALL;
  const measure = (name: MeshContenderName) => {
    progress(`${count} keys, ${name}`);
    return measureJoin({ name, size: 2 }, count, valueBytes);
  };
  const [ours, full, yjs] = [
    await measure("mesh"),
    await measure("full_state"),
    await measure("yjs"),
  ];
  const bytes = ours.write.sentBytes / full.write.sentBytes;
  return [
    {
      label: `initial sync of ${count} small keys`,
      ours: `${(ours.keysMs / 1000).toFixed(2)} s`,
      baseline: `${(yjs.keysMs / 1000).toFixed(2)} s Yjs`,
      value: ours.keysMs / yjs.keysMs,
    },
    {
      label: "  memory after sync",
      ours: `${Math.round(ours.memoryMb)} MB`,
      baseline: `${Math.round(yjs.memoryMb)} MB Yjs`,
      value: ours.memoryMb / yjs.memoryMb,
    },
    {
      label: "  two more writes: sent",
      ours: `${ours.write.sentBytes} bytes`,
      baseline: `${full.write.sentBytes} bytes full state`,
      value: bytes,
    },
    {
      label: "  two more writes: CPU",
      ours: `${ours.write.cpuMs} ms`,
      baseline: `${full.write.cpuMs} ms full state`,
      value: ours.write.cpuMs / full.write.cpuMs,
    },
  ];
}

async function manyWrites({ quick, progress }: BenchContext): Promise<Row[]> {
  progress("writes at full speed");
  const count = WRITE_COUNT / (quick ? 10 : 1);
  const bytes = { mesh: 0, yjs: 0 };
  const perSecond = async (name: "mesh" | "yjs"): Promise<number> => {
    const { sentBytes, forMs } = await measureWrites({ name, size: EXISTING_NODES + 1 }, count, 0);
    bytes[name] = sentBytes / count;
    return (1000 * count) / forMs;
  };
  const rates = await interleave(quick ? 1 : 3, {
    ours: () => perSecond("mesh"),
    yjs: () => perSecond("yjs"),
  });
  return [
    {
      label: `${count} writes replicated across ${EXISTING_NODES + 1} nodes`,
      ours: `${(median(rates.ours) / 1000).toFixed(1)} k/s`,
      baseline: `${(median(rates.yjs) / 1000).toFixed(1)} k/s Yjs`,
      ...ratio(rates.ours, rates.yjs),
    },
    {
      label: "  total traffic per 100-byte write",
      ours: `${Math.round(bytes.mesh)} bytes`,
      baseline: `${Math.round(bytes.yjs)} bytes Yjs`,
      value: bytes.mesh / bytes.yjs,
    },
  ];
}

/** Measures the time to start a process, open a node and exit. */
async function measureStartup({ quick, progress }: BenchContext): Promise<Row> {
  progress("starts");
  const plain = writePlainJavascript();
  const { href } = pathToFileURL(join(plain.directory, "robots/mesh/mod.js"));
  const programs = {
    ours: `import { Mesh } from "${href}"; await Mesh.open({ id: "a" }); process.exit();`,
    socket: `import { createSocket } from "node:dgram"; createSocket("udp4").bind(0, () => process.exit());`,
  };
  try {
    const ms = await interleave(quick ? 3 : 11, {
      ours: () => processMs(programs.ours),
      socket: () => processMs(programs.socket),
    });
    return {
      label: "start a process, open a node and exit",
      ours: `${Math.round(median(ms.ours))} ms`,
      baseline: `${Math.round(median(ms.socket))} ms bare socket`,
      ...ratio(ms.ours, ms.socket),
    };
  } finally {
    plain.remove();
  }
}

async function processMs(code: string): Promise<number> {
  const startedMs = performance.now();
  await promisify(execFile)(process.execPath, ["--input-type=module", "--eval", code]);
  return performance.now() - startedMs;
}
