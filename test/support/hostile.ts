/**
 * Datagram fuzzing and memory measurement for adversarial tests.
 *
 * @module
 */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { type Random, randomBelow } from "../../lib/random.ts";
import { flipBits, randomize, pad, truncate } from "../../lib/faults/corruption.ts";

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;
// V8 rejects code that was cached under other flags. If this one stayed set, every later module and
// thread of this worker would be compiled again, and would replace the entry that others can use.
setFlagsFromString("--no-expose-gc");

/**
 * Returns heap and buffer usage after garbage collection. To include an object in the measurement,
 * the caller must keep it alive by using it afterward.
 */
export function heapBytes(): number {
  // Collect several times, because buffers are freed in the background and may not be released
  // until the next collection starts.
  for (let times = 0; times < 3; times++) collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/** Returns a randomly corrupted, truncated, padded or unchanged datagram. */
export function mutateDatagram(datagram: Uint8Array, random: Random): Uint8Array {
  switch (randomBelow(random, 7)) {
    case 0:
      return flipBits(datagram, 1 + randomBelow(random, 8), random);
    case 1:
      return truncate(datagram, random);
    case 2:
      return pad(datagram, 1 + randomBelow(random, 64), random);
    case 3:
      return randomize(datagram, random);
    case 4: {
      // Preserve the header so that the receiver finds the session.
      const forged = randomize(datagram, random);
      forged.set(datagram.subarray(0, 5));
      return forged;
    }
    case 5:
      return Buffer.concat([datagram, new Uint8Array(60_000)]);
    default:
      return datagram;
  }
}
