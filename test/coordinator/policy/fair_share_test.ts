/**
 * Tests that fairShares() balances robots across hosts within their capacities.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { fairShares, type HostLoad } from "../../../coordinator/policy/fair_share.ts";

const robots = fc.nat(500);
const hosts: fc.Arbitrary<HostLoad[]> = fc.uniqueArray(
  fc.record({ id: fc.string(), capacity: fc.nat(60) }),
  { selector: ({ id }) => id, maxLength: 12 },
);

function sum(numbers: Iterable<number>): number {
  let total = 0;
  for (const number of numbers) total += number;
  return total;
}

test("assigns as many robots as the hosts have capacity for", async () => {
  await fc.assert(
    fc.property(hosts, robots, (list, count) => {
      const shares = fairShares(list, count);
      expect(sum(shares.values())).toBe(Math.min(count, sum(list.map((host) => host.capacity))));
      for (const { id, capacity } of list) {
        expect(shares.get(id)).toBeGreaterThanOrEqual(0);
        expect(shares.get(id)).toBeLessThanOrEqual(capacity);
      }
      expect(shares.size).toBe(list.length);
    }),
  );
});

test("distributes robots evenly when no host is at capacity", async () => {
  await fc.assert(
    fc.property(hosts, robots, (list, count) => {
      fc.pre(list.length > 0);
      const unlimited = list.map(({ id }) => ({ id, capacity: 1000 }));
      const shares = [...fairShares(unlimited, count).values()];
      expect(Math.max(...shares) - Math.min(...shares)).toBeLessThanOrEqual(1);
    }),
  );
});

test("divides robots evenly among hosts, except for hosts that are at capacity", async () => {
  await fc.assert(
    fc.property(hosts, robots, (list, count) => {
      const shares = fairShares(list, count);
      const most = Math.max(0, ...shares.values());
      for (const { id, capacity } of list) {
        const share = shares.get(id)!;
        expect(share >= most - 1 || share === capacity).toBe(true);
      }
    }),
  );
});

test("returns the same result for any order of hosts", async () => {
  const orders = hosts.chain((list) =>
    fc.tuple(
      fc.constant(list),
      fc.shuffledSubarray(list, { minLength: list.length, maxLength: list.length }),
    ),
  );
  await fc.assert(
    fc.property(orders, robots, ([one, other], count) => {
      expect(new Map(fairShares(other, count))).toEqual(fairShares(one, count));
      expect([...fairShares(other, count)]).toEqual([...fairShares(one, count)]);
    }),
  );
});

test("does not mutate its input", () => {
  const list = [
    { id: "b", capacity: 1 },
    { id: "a", capacity: 5 },
  ];
  expect([...fairShares(list, 4)]).toEqual([
    ["a", 3],
    ["b", 1],
  ]);
  expect(list.map(({ id }) => id)).toEqual(["b", "a"]);
});

test("returns an empty map when there are no hosts", () => {
  expect(fairShares([], 7).size).toBe(0);
});

test.for([
  { provenCapacity: 0, otherCapacity: 6, expected: [0, 6] },
  { provenCapacity: 1, otherCapacity: 6, expected: [1, 5] },
  { provenCapacity: 0, otherCapacity: 4, expected: [2, 4] },
  { provenCapacity: 5, otherCapacity: 6, expected: [3, 3] },
])(
  "uses a host where starts fail only as a last resort: %j",
  ({ provenCapacity, otherCapacity, expected }) => {
    const loads = [
      { id: "a", capacity: 6, provenCapacity },
      { id: "b", capacity: otherCapacity },
    ];
    expect([...fairShares(loads, 6).values()]).toEqual(expected);
  },
);

test("keeps the shares even if robots crash on every host", () => {
  const loads = [
    { id: "a", capacity: 10, provenCapacity: 5 },
    { id: "b", capacity: 10, provenCapacity: 1 },
  ];
  expect([...fairShares(loads, 10).values()]).toEqual([5, 5]);
});

test("gives the remainder to the host that arrived first", () => {
  const loads = [
    { id: "a", arrival: 2, capacity: 9 },
    { id: "b", arrival: 1, capacity: 9 },
  ];
  expect(Object.fromEntries(fairShares(loads, 3))).toEqual({ a: 1, b: 2 });
});
