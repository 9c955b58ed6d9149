/**
 * Timing helpers for in-process benchmarks.
 *
 * @module
 */
import { median } from "../tools/statistics.ts";

/**
 * Times `action` with `clockMs` and returns operations per second. `count` is the number of
 * operations that `action` performs.
 */
export async function perSecond(
  count: number,
  clockMs: () => number,
  action: () => void | Promise<void>,
): Promise<number> {
  const startMs = clockMs();
  await action();
  return (1000 * count) / (clockMs() - startMs);
}

export function wallMs(): number {
  return performance.now();
}

export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

export function inThousands(samples: readonly number[]): string {
  const thousands = median(samples) / 1000;
  return `${thousands.toFixed(thousands < 10 ? 1 : 0)} k/s`;
}
