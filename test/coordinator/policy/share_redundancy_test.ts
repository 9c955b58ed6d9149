/**
 * Tests the conditions under which fault injection may delete a robot's share of the secret.
 *
 * @module
 */
import { expect, test } from "vitest";
import { isShareRedundant } from "../../../coordinator/policy/share_redundancy.ts";
import { encodeUpdate } from "../../../robots/secret/codec.ts";

const WORDS = 4;

function share(indexes: readonly number[]): Uint8Array {
  return encodeUpdate(indexes.map((index) => ({ index, value: Uint8Array.of(index) })));
}

function shares(assignments: Record<string, number[]>): Map<string, Uint8Array> {
  return new Map(Object.entries(assignments).map(([robot, indexes]) => [robot, share(indexes)]));
}

test("a robot's share is redundant when other robots hold every word in that share", () => {
  expect(isShareRedundant(shares({ r1: [0, 1], r2: [0, 2], r3: [1, 3] }), "r1", WORDS)).toBe(true);
});

test("a share with the only copy of a word is not redundant", () => {
  expect(isShareRedundant(shares({ r1: [0, 1], r2: [0, 2], r3: [2, 3] }), "r1", WORDS)).toBe(false);
  expect(isShareRedundant(shares({ r1: [3] }), "r1", WORDS)).toBe(false);
});

test("treats a missing or empty share of the secret as redundant", () => {
  expect(isShareRedundant(shares({ r2: [0, 1, 2, 3] }), "r1", WORDS)).toBe(true);
  expect(isShareRedundant(shares({ r1: [], r2: [0] }), "r1", WORDS)).toBe(true);
});
