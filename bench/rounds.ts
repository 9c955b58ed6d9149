/**
 * Interleaves measurements so that background load affects all of the compared implementations
 * equally.
 *
 * @module
 */
import { median, range } from "../tools/statistics.ts";

/** Takes one measurement of an implementation, in a unit chosen by the benchmark. */
export type Measure<Sample = number> = () => Sample | Promise<Sample>;

export type Rounds<Name extends string, Sample = number> = Readonly<
  Record<Name, readonly Sample[]>
>;

/**
 * Runs a warm-up round and then measures each implementation once per round, in a fixed order.
 *
 * @param count Number of rounds, excluding the warm-up.
 * @param options Measurements that start new processes gain nothing from a warm-up and can skip it.
 */
export async function interleave<Name extends string, Sample = number>(
  count: number,
  contenders: Readonly<Record<Name, Measure<Sample>>>,
  { skipWarmUp = false } = {},
): Promise<Rounds<Name, Sample>> {
  const names = Object.keys(contenders) as Name[];
  const samples = Object.fromEntries(names.map((name) => [name, [] as Sample[]])) as Record<
    Name,
    Sample[]
  >;
  for (let round = skipWarmUp ? 1 : 0; round <= count; round++) {
    for (const name of names) {
      const sample = await contenders[name]();
      if (round > 0) samples[name].push(sample);
    }
  }
  return samples;
}

/**
 * Returns the median and range of the ratio of `ours` to the baseline. The ratio is computed
 * separately for each round, which cancels out changes in machine speed.
 */
export function ratio(
  ours: readonly number[],
  baseline: readonly number[],
): { value: number; range: [number, number] } {
  const ratios = ours.map((sample, i) => sample / baseline[i]!);
  return { value: median(ratios), range: range(ratios) };
}
