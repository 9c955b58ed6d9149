/**
 * Benchmarks the mesh against Yjs, Redis and Serf. `npm run bench -- mesh` runs all parts.
 *
 * @module
 */
import type { Benchmark } from "../benchmark.ts";
import { importTime } from "./import_time.ts";
import { keys } from "./keys.ts";
import { loss } from "./loss.ts";
import { membership } from "./membership.ts";
import { nodes } from "./nodes.ts";
import { transfer } from "./transfer.ts";
import { overload, writes } from "./writes.ts";

export const MESH_BENCHMARKS: readonly Benchmark[] = [
  writes,
  overload,
  nodes,
  keys,
  importTime,
  transfer,
  loss,
  membership,
];
