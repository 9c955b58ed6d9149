/**
 * Builds the result rows of the mesh benchmarks.
 *
 * @module
 */
import { median } from "../../tools/statistics.ts";
import type { AbsoluteRow, Row, Target } from "../benchmark.ts";
import { figure } from "../report.ts";
import { ratio } from "../rounds.ts";
import type { Contender } from "./cluster.ts";
import { NO_NAMESPACES } from "./network.ts";

/** One measurement, or one per round. NaN stands for bytes that could not be counted. */
type Samples = number | readonly number[];

/** Compares the mesh with a baseline. */
export function compare(
  label: string,
  unit: string,
  mesh: Samples,
  [name, baseline]: readonly [name: string, samples: Samples],
  target?: Target,
): Row {
  const ours = [mesh].flat();
  const theirs = [baseline].flat();
  const { value, range } = ratio(ours, theirs);
  return {
    label,
    ours: `${figure(median(ours))} ${unit}`,
    baseline: `${figure(median(theirs))} ${unit} ${name}`,
    value,
    ...(ours.length > 1 && { range }),
    ...(target && { target }),
    ...(ours.some(Number.isNaN) && { skipReason: NO_NAMESPACES }),
  };
}

/** Compares the mesh with Yjs and Redis, and the encrypted mesh with the unencrypted one. */
export function compareAll(
  label: string,
  unit: string,
  of: (name: Contender) => Samples,
  targets: Partial<Record<"Yjs" | "Redis", Target | undefined>>,
): Record<"yjs" | "redis" | "encrypted", Row> {
  const mesh = of("mesh");
  return {
    yjs: compare(label, unit, mesh, ["Yjs", of("Yjs")], targets.Yjs),
    redis: compare(label, unit, mesh, ["Redis", of("Redis")], targets.Redis),
    encrypted: compare(`${label}, encrypted`, unit, of("encrypted mesh"), ["unencrypted", mesh]),
  };
}

/** Reports a result that has no baseline. */
export function absolute(label: string, unit: AbsoluteRow["unit"], value: number): Row {
  return { label, ours: `${figure(value)} ${unit}`, value, unit };
}
