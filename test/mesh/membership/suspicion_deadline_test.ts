/** Tests when a suspect is declared dead. Every suspicion begins at 100 s. */
import { expect, test } from "vitest";

import {
  type ClusterHealth,
  deadlineOf,
  extendedDeadlineOf,
  type Suspicion,
} from "../../../mesh/membership/suspicion_deadline.ts";

const SINCE_MS = 100_000;
const CONFIRMED = { accusers: new Set("abcd") };

test.each<[string, number, Partial<Suspicion & ClusterHealth>]>([
  ["one accuser", 24_000, {}],
  ["two accusers", 14_000, { accusers: new Set("ab") }],
  ["three accusers", 8150, { accusers: new Set("abc") }],
  ["four accusers", 4000, CONFIRMED],
  ["no member that could confirm", 4000, { confirmerCount: 0 }],
  ["the only possible confirmation", 4000, { accusers: new Set("ab"), confirmerCount: 1 }],
  ["more accusers than are still alive", 4000, { ...CONFIRMED, confirmerCount: 1 }],
  ["the minimum timeout of 100 members", 8000, { ...CONFIRMED, minTimeoutMs: 8000 }],
  ["time that was promised", 9000, { ...CONFIRMED, graceEndMs: 109_000 }],
  ["a promise that ends before the timeout", 24_000, { graceEndMs: 109_000 }],
  ["current overload", 24_000, { ...CONFIRMED, overloadSeenAtMs: 102_000 }],
  ["overload 20 s earlier", 10_000, { ...CONFIRMED, overloadSeenAtMs: 80_000 }],
  ["overload 30 s earlier", 4000, { ...CONFIRMED, overloadSeenAtMs: 70_000 }],
  ["a delay of 2 s", 24_000, { extendedDeadlineMs: extendedDeadlineOf(SINCE_MS, 2000, 110_000) }],
  ["a delay of 5 s", 30_000, { extendedDeadlineMs: extendedDeadlineOf(SINCE_MS, 5000, 110_000) }],
  [
    "a pause of 300 s",
    330_000,
    { extendedDeadlineMs: extendedDeadlineOf(SINCE_MS, 300_000, 400_000) },
  ],
])("with %s, the suspect is dead after %i ms", (_, expectedMs, changes) => {
  const health = { minTimeoutMs: 4000, confirmerCount: 3, overloadSeenAtMs: -Infinity, ...changes };
  const suspicion = {
    sinceMs: SINCE_MS,
    graceEndMs: 0,
    accusers: new Set("a"),
    extendedDeadlineMs: 0,
    ...changes,
  };
  expect(Math.round(deadlineOf(suspicion, health)) - SINCE_MS).toBe(expectedMs);
});
