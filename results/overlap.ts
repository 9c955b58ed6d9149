/**
 * Tells whether the exchanges of the built-in rumor overlap. Cyclon counts its overlaps itself, but
 * rumor has no observer that could report them.
 *
 * @module
 */
import { FaultInjector } from "../lib/faults/fault_injector.ts";
import type { RuleKind } from "../lib/faults/plan.ts";
import { formatDuration } from "../lib/format.ts";
import { bandwidthOf, linkLatency, transmissionMs } from "../lib/gossip/network.ts";
import { robotName } from "../lib/ids.ts";
import { randomBelow, seededRandom } from "../lib/random.ts";
import { encodedBytesOf } from "../robots/secret/flow_control.ts";
import { underlyingBuiltIn } from "../robots/protocols/choice.ts";
import type { RunSetup } from "./facts.ts";

/**
 * Each late reply adds a push, and the residue is e to the power of minus the pushes per robot. A
 * smaller fraction of late replies therefore lowers it by less than 3%.
 */
const LATE_FRACTION_MIN = 0.03;

/** This many round trips give the fraction of late ones to within about one percentage point. */
const SAMPLE_COUNT = 2000;

/** The rules that delay a message regardless of the other traffic. */
const DELAY_KINDS: readonly RuleKind[] = ["delay", "reorder", "exponential-delay", "pareto-delay"];

/**
 * Warns if rumor's robots push a word again before the reply to their last push has arrived. It
 * samples round trips between random robots, under the delays that apply when the first word appears.
 */
export function describeOverlap(run: RunSetup): string | undefined {
  const { protocol, robots, gossipMs, plan, stream, network, words, wordBytes = 0 } = run;
  if (underlyingBuiltIn(protocol) !== "rumor" || robots < 2) return undefined;
  // The seed is fixed, so that all runs of an experiment share one warning.
  const random = seededRandom("round trips");
  const rules = plan.rules.filter(({ kind }) => DELAY_KINDS.includes(kind));
  const injector = new FaultInjector({ rules }, "round trips");

  function delayMs(from: number, to: number): number {
    const startMs = stream?.warmUpMs ?? 0;
    const outcome = injector.decide(robotName(from), robotName(to), startMs, new Uint8Array());
    return outcome.kind === "deliver" ? outcome.copies[0]!.delayMs : 0;
  }

  const { latency = { minMs: 0, maxMs: 0 }, mbitPerSec } = network ?? {};
  // A wrapper need not have these parameters. The lowest values cannot cause a false warning.
  const { k = 1, fanout = 1 } = protocol.parameters as Partial<Record<"k" | "fanout", number>>;
  // A push carries all hot words, and each word stays hot for at least k rounds.
  const wordCount = stream ? Math.min(words, Math.ceil((k * gossipMs) / stream.everyMs)) : words;
  const pushBytes = encodedBytesOf({ wordCount, bytes: wordCount * wordBytes });
  let lateCount = 0;
  for (let sample = 0; sample < SAMPLE_COUNT; sample++) {
    const from = randomBelow(random, robots);
    const to = (from + 1 + randomBelow(random, robots - 1)) % robots;
    // Each sample has a network of its own, so that the few links of a small run do not decide for all seeds.
    const latencyMs =
      "sampleMs" in latency
        ? () => latency.sampleMs[sample % latency.sampleMs.length]!
        : linkLatency(latency, String(sample), robots);
    const uploadMs = transmissionMs(fanout * pushBytes, bandwidthOf(mbitPerSec, from, robots));
    const roundTripMs =
      latencyMs(from, to) + delayMs(from, to) + latencyMs(to, from) + delayMs(to, from);
    if (uploadMs + roundTripMs >= gossipMs) lateCount += 1;
  }
  if (lateCount < LATE_FRACTION_MIN * SAMPLE_COUNT) return undefined;
  return `exchanges overlap, because about ${Math.round((100 * lateCount) / SAMPLE_COUNT)}% of the round trips take ${formatDuration(gossipMs)} or longer, so rumor sends more and misses fewer robots than in its paper's model`;
}
