/**
 * Mutants of quiescence detection, the Lamport clock, peer sampling, random number generation and
 * the peer list.
 *
 * @module
 */
import { inFile, type Mutant } from "./mutant.ts";

const RESET = "    if (nowMs < this.#lastUpdateMs) this.#lastUpdateMs = nowMs;\n";
const REACHED = "return nowMs - this.#lastUpdateMs >= this.#quietMs;";

export const ENGINE_PARTS: readonly Mutant[] = [
  ...inFile("robots/engine/quiescence.ts", [
    {
      name: "quiet-one-tick-more",
      find: REACHED,
      replace: "return nowMs - this.#lastUpdateMs > this.#quietMs;",
      description: "off by one: waits longer than the quiet period",
    },
    {
      name: "quiet-clock-set-back",
      find: RESET,
      replace: "",
      description: "a backward clock jump extends the quiet period",
    },
    {
      name: "quiet-by-distance",
      find: `${RESET}    ${REACHED}`,
      replace: "    return Math.abs(nowMs - this.#lastUpdateMs) >= this.#quietMs;",
      description: "a large backward clock jump counts as elapsed time",
    },
    {
      name: "quiet-when-set-back",
      find: RESET,
      replace: "    if (nowMs < this.#lastUpdateMs) return true;\n",
      description: "a backward clock jump ends the quiet period",
    },
    {
      name: "quiet-update-never-back",
      find: "recordUpdate(nowMs: number): void {\n    this.#lastUpdateMs = nowMs;",
      replace:
        "recordUpdate(nowMs: number): void {\n    this.#lastUpdateMs = Math.max(this.#lastUpdateMs, nowMs);",
      description: "an update after a backward clock jump keeps the pre-jump timestamp",
    },
    {
      name: "quiet-in-seconds",
      find: REACHED,
      replace: "return nowMs - this.#lastUpdateMs >= this.#quietMs / 1000;",
      description: "unit error: the quiet period is 1,000 times too short",
    },
    {
      name: "quiet-in-microseconds",
      find: REACHED,
      replace: "return (nowMs - this.#lastUpdateMs) / 1000 >= this.#quietMs;",
      description: "unit error: the quiet period is 1,000 times too long",
    },
    {
      name: "quiet-first-update-only",
      find: "recordUpdate(nowMs: number): void {\n    this.#lastUpdateMs = nowMs;",
      replace: "recordUpdate(nowMs: number): void {\n    this.#lastUpdateMs ||= nowMs;",
      description: "only the first update restarts the quiet period",
    },
  ]),
  ...inFile("robots/engine/lamport.ts", [
    {
      name: "lamport-never-increments",
      find: "? clock + 1 : LAMPORT_MAX",
      replace: "? clock : LAMPORT_MAX",
      description: "the Lamport clock never increments",
    },
    {
      name: "lamport-takes-lower",
      find: "tickLamport(clock > remote ? clock : remote)",
      replace: "tickLamport(clock < remote ? clock : remote)",
      description: "takes the minimum of two timestamps instead of the maximum",
    },
    {
      name: "lamport-ignores-remote",
      find: "tickLamport(clock > remote ? clock : remote)",
      replace: "tickLamport(clock)",
      description: "ignores received timestamps",
    },
    {
      name: "lamport-takes-remote",
      find: "tickLamport(clock > remote ? clock : remote)",
      replace: "tickLamport(remote)",
      description: "a delayed message moves the Lamport clock backward",
    },
    {
      name: "lamport-of-one-byte",
      find: "const LAMPORT_MAX = 0xffff_ffff;",
      replace: "const LAMPORT_MAX = 0xff;",
      description: "the Lamport clock saturates at 255",
    },
  ]),
  ...inFile("lib/peer_sampling.ts", [
    {
      name: "sample-one-more",
      find: "let bound = Math.max(1, count - fanout + 1);",
      replace: "let bound = Math.max(1, count - fanout);",
      description: "off by one: samples one peer too many",
    },
    {
      name: "sample-one-less",
      find: "bound <= count;",
      replace: "bound < count;",
      description: "off by one: samples one peer too few",
    },
    {
      name: "sample-twice",
      find: "chosen.includes(candidate) ? bound - 1 : candidate",
      replace: "candidate",
      description: "can sample the same peer twice",
    },
    {
      name: "sample-beyond",
      find: "chosen.includes(candidate) ? bound - 1 : candidate",
      replace: "chosen.includes(candidate) ? bound : candidate",
      description: "off by one: can sample an out-of-range peer",
    },
    {
      name: "sample-from-all",
      find: "randomBelow(random, bound)",
      replace: "randomBelow(random, count)",
      description: "always draws from the full range, which allows duplicates",
    },
    {
      name: "sample-fewer-than-fanout",
      find: "Math.max(1, count - fanout + 1)",
      replace: "count - fanout + 1",
      description: "draws from an empty range if the fanout exceeds the peer count",
    },
  ]),
  ...inFile("lib/random.ts", [
    {
      name: "random-rounds-up",
      find: "return Math.floor(random() * bound);",
      replace: "return Math.round(random() * bound);",
      description: "rounds instead of truncating, so it can return the exclusive bound",
    },
    {
      name: "random-shuffle-loses",
      find: "[items[i], items[j]] = [items[j]!, items[i]!];",
      replace: "items[i] = items[j]!;",
      description: "an incomplete swap loses a word during the shuffle",
    },
  ]),
  ...inFile("robots/engine/roster.ts", [
    {
      name: "roster-from-one",
      find: "return number - 1;",
      replace: "return number;",
      description: "off by one: positions start at 1",
    },
    {
      name: "roster-first-unknown",
      find: "return number - 1;",
      replace: "return number > 1 ? number - 1 : -1;",
      description: "off by one: the first robot is not indexed",
    },
    {
      name: "roster-one-smaller",
      find: "return this.#ids.length;",
      replace: "return this.#ids.length - 1;",
      description: "off by one: the last robot is never selected as a peer",
    },
    {
      name: "roster-next-one",
      find: "return this.#ids[position]!;",
      replace: "return this.#ids[(position + 1) % this.#ids.length]!;",
      description: "off by one: messages are addressed to the next robot",
    },
  ]),
];
