/**
 * Tests the estimate of whether robot processes fit a machine.
 *
 * @module
 */
import { expect, test } from "vitest";
import {
  chooseGroupSize,
  defaultHosted,
  defaultTimeouts,
  machineFit,
} from "../../../coordinator/policy/machine_fit.ts";
import { buildGraph } from "../../../lib/gossip/topology.ts";
import { DEFAULT_PROTOCOL } from "../../../robots/protocols/choice.ts";
import { antiEntropy } from "../../support/protocols.ts";

const MACHINE = { memoryBytes: 8e9, heapBytes: 4e9, cores: 2 };
const secret = { bytes: 500, wordCount: 80 };

test.each([
  [1, {}, 1],
  [100, {}, 1],
  [101, {}, 51],
  [101, { cores: 4 }, 1],
  [10, { memoryBytes: 5e8 }, 1],
  [11, { memoryBytes: 5e8 }, 6],
  [5000, {}, 2500],
  [5000, { cores: 50 }, 100],
  [5000, { cores: 50, memoryBytes: 5e8 }, 500],
  [29_999, {}, 15_000],
  [30_000, {}, 10_000],
  [100_000, {}, 10_000],
  [1_000_000, {}, 83_334],
  [1_000_001, {}, 83_334],
  [1_000_000, { cores: 32 }, 31_250],
  [1_000_000, { memoryBytes: 4e9 }, 100_000],
  [1_000_000, { heapBytes: 176e6 }, 50_000],
  [10_000_000, { memoryBytes: 64e9, cores: 1 }, 100_000],
])("%i local robots on the machine %o fit in groups of %i", (robots, resources, size) => {
  const machine = { ...MACHINE, ...resources };
  expect(chooseGroupSize({ robots, secret }, { hosted: robots }, machine)).toBe(size);
  expect(machineFit({ robots, robotsPerProcess: size, secret }, machine)).toEqual({ kind: "fits" });
});

test.each([
  [100, { hosted: 0 }, 1],
  [101, { hosted: 0 }, 9],
  [200, { hosted: 100 }, 1],
  [200, { hosted: 101 }, 17],
  [200, { hosted: 0, expectedHosts: 20 }, 1],
  [201, { hosted: 0, expectedHosts: 20 }, 11],
  [1_000_000, { hosted: 0 }, 25_000],
  [1_000_000, { hosted: 500_000 }, 25_000],
])("%i robots with the placement %o get groups of %i", (robots, placement, size) => {
  expect(chooseGroupSize({ robots, secret }, placement, MACHINE)).toBe(size);
});

test("the machine of a coordinator without robots does not affect the groups", () => {
  const tiny = { memoryBytes: 1e7, heapBytes: 1e7, cores: 1 };
  expect(chooseGroupSize({ robots: 1e6, secret }, { hosted: 0 }, tiny)).toBe(25_000);
  expect(machineFit({ robots: 0, robotsPerProcess: 25_000, secret }, tiny).kind).toBe("fits");
});

test.each([
  [1, 8e9, 10],
  [1, 256e6, 5],
  [10, 8e9, 100],
  [25_000, 8e9, 48],
  [25_000, 512e6, 3],
  [25_000, 1e8, 1],
])("with groups of %i, a host with %i bytes accepts %i processes", (size, memoryBytes, count) => {
  const run = { robots: 1e6, robotsPerProcess: size, secret };
  expect(defaultHosted(run, { ...MACHINE, memoryBytes })).toBe(count * size);
});

test.each([
  [{ robots: 200 }, {}, "slow", /overload .* --robots-per-process 100$/],
  [{ robots: 10_000 }, {}, "out-of-memory", /350.0 GB .* --robots-per-process 5000$/],
  [{ robots: 100, secret: { bytes: 6e7, wordCount: 1 } }, {}, "out-of-memory", /9.5 GB/],
  [{ robots: 3e6, robotsPerProcess: 1e5 }, {}, "out-of-memory", /11.6 GB .* lower --hosted/],
  [{ robots: 1e5, robotsPerProcess: 1e5 }, { memoryBytes: 3e8 }, "out-of-memory", /add memory/],
  [{ robots: 1e6, robotsPerProcess: 1e6 }, { heapBytes: 2e9 }, "out-of-memory", /heap .* 83334$/],
])("reports %o on the machine %o as %s, with a remedy", (load, resources, kind, problem) => {
  const fit = machineFit({ secret, ...load }, { ...MACHINE, ...resources });
  expect(fit).toEqual({ kind, problem: expect.stringMatching(problem) });
});

const defaultTimeoutMs = (settings: Parameters<typeof defaultTimeouts>[0]) =>
  defaultTimeouts(settings, 1).timeoutMs;

test("the default timeout is a minute unless the run is large or slow", () => {
  const run = { robots: 10, gossipMs: 100, quietMs: 1000, protocol: DEFAULT_PROTOCOL };
  expect(defaultTimeoutMs(run)).toBe(60_000);
  expect(defaultTimeoutMs({ ...run, robots: 100_000, robotsPerProcess: 10_000 })).toBe(532_000);
  expect(defaultTimeoutMs({ ...run, quietMs: 120_000 })).toBeGreaterThan(250_000);
});

test.each([
  { robots: 10, bytes: 500, minutes: 0 },
  { robots: 10, bytes: 1e6, minutes: 7 },
  { robots: 10, bytes: 60e6, minutes: 412 },
  { robots: 100, bytes: 60e6, minutes: 24 * 60 },
])("$robots robots get $minutes more minutes for $bytes bytes while they progress", (row) => {
  const run = { robots: row.robots, gossipMs: 100, quietMs: 1000, protocol: DEFAULT_PROTOCOL };
  const idleTimeoutMs = defaultTimeouts(run, 1).timeoutMs;
  const timeoutMs = idleTimeoutMs + row.minutes * 60_000;
  expect(defaultTimeouts(run, row.bytes)).toEqual({ timeoutMs, idleTimeoutMs });
});

test("the default timeouts allow for a long path, and for a hub that pushes to one leaf per round", () => {
  const run = {
    robots: 1000,
    robotsPerProcess: 500,
    gossipMs: 100,
    quietMs: 1000,
    protocol: DEFAULT_PROTOCOL,
  };
  const timeouts = (name: "line" | "star", exchange: "push" | "push-pull") =>
    defaultTimeouts(
      { ...run, protocol: antiEntropy({ exchange }) },
      1,
      buildGraph({ name, parameters: {} }, run.robots, "1"),
    );
  expect(timeouts("line", "push-pull").timeoutMs).toBeGreaterThan(2 * run.robots * run.gossipMs);
  expect(timeouts("star", "push").idleTimeoutMs).toBeGreaterThan(5 * run.robots * run.gossipMs);
  expect(timeouts("star", "push-pull").idleTimeoutMs).toBe(60_000);
});
