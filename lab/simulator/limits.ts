/**
 * Simulation limits and resource estimates.
 *
 * @module
 */
import { DELIVERY_BYTES } from "../../lib/gossip/deliveries.ts";
import { DEFAULT_LATENCY, latencyRangeOf } from "../../lib/gossip/network.ts";
import { inFlightBytesMax } from "./protocol_activity.ts";
import { type RobotScenario, storedEdgesMax } from "./scenario.ts";
import { fixedLengthMs, hasWords, isAntiEntropy } from "../../robots/protocols/choice.ts";

/** Estimated bytes per simulated robot, excluding its words of the secret. */
const ROBOT_BYTES = 1200;

/**
 * Estimated bytes per word per robot: a reference to the word, plus one bit in each copy of the
 * bitset.
 */
const WORD_BYTES = 16;

/** Estimated bytes per robot for the closures and state of a protocol other than anti-entropy. */
const PROTOCOL_BYTES = 2500;

/** Estimated bytes per edge while a graph is being built. */
const EDGE_BYTES = 50;

/** Estimates the peak memory use of a simulation, in bytes. */
export function bytesNeeded(scenario: RobotScenario): number {
  const { robots, words, wordBytes = 0, protocol, stream } = scenario;
  // A robot that is done keeps its own copy of the secret, which matters only for large words.
  const copyBytes = stream ? WORD_BYTES + DELIVERY_BYTES : Math.max(WORD_BYTES, wordBytes);
  const robotBytes = robots * (ROBOT_BYTES + words * copyBytes);
  const graphBytes = EDGE_BYTES * storedEdgesMax(scenario);
  // Many observed robots share one engine, and only a storm would fill the room for messages.
  if (!hasWords(scenario))
    return Math.max(robots * PROTOCOL_BYTES, inFlightBytesMax(scenario)) + graphBytes;
  // The estimate for a robot includes anti-entropy's messages at the default latency.
  const { latency, mbitPerSec } = scenario.network ?? {};
  const isSlow = mbitPerSec !== undefined || latencyRangeOf(latency).maxMs > DEFAULT_LATENCY.maxMs;
  const protocolBytes = isAntiEntropy(protocol)
    ? isSlow
      ? inFlightBytesMax(scenario)
      : 0
    : robots * PROTOCOL_BYTES + inFlightBytesMax(scenario);
  return robotBytes + protocolBytes + graphBytes;
}

/** Returns the latest virtual time at which a scenario, or a stream's measurement, can end, in milliseconds. */
export function endMsMax(scenario: RobotScenario): number {
  const { faultsMs, gossipMs, convergenceRoundsMax, heal } = scenario;
  const lengthMs = fixedLengthMs(scenario);
  // The ticks of the round after the last are scheduled too.
  if (lengthMs !== undefined) return lengthMs + gossipMs;
  return heal === false ? faultsMs : faultsMs + gossipMs * convergenceRoundsMax;
}
