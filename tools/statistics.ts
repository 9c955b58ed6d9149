/**
 * Summary statistics for benchmarks and measurements.
 *
 * @module
 */

/** Returns the `p`-quantile without interpolation, or NaN if there are no samples. */
export function quantile(samples: readonly number[], p: number): number {
  const sorted = [...samples].sort((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.floor(p * sorted.length))] ?? Number.NaN;
}

export function median(samples: readonly number[]): number {
  return quantile(samples, 0.5);
}

export function range(samples: readonly number[]): [number, number] {
  return [Math.min(...samples), Math.max(...samples)];
}

export function mean(samples: readonly number[]): number {
  return sum(samples) / samples.length;
}

/** Returns the sum of `samples`, or 0 if there are none. */
export function sum(samples: readonly number[]): number {
  return samples.reduce((total, sample) => total + sample, 0);
}
