/**
 * Tests robot ID validation and message ID formatting.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { isNodeId, messageId, robotId } from "../../lib/ids.ts";

const LONGEST_NAME = "x".repeat(64);

test.each(["r1", "R_2.local", "web-1", "0", "_", ".", LONGEST_NAME])(
  "accepts the robot ID %s",
  (name) => {
    expect(isNodeId(name)).toBe(true);
    expect(robotId(name)).toBe(name);
  },
);

test.each(["", "-1", "r 1", "r1\n", "é", "r{1}", "r:1", `${LONGEST_NAME}x`])(
  "rejects the robot ID %j",
  (name) => {
    expect(isNodeId(name)).toBe(false);
    expect(() => robotId(name)).toThrow(
      `robot name must be 1 to 64 characters (letters, digits, "_", "." or "-") and must not start with "-", got ${JSON.stringify(name)}`,
    );
  },
);

test("message IDs can be parsed unambiguously", async () => {
  const anyName = fc.stringMatching(/^[A-Za-z0-9_.][A-Za-z0-9_.-]{0,7}$/);
  await fc.assert(
    fc.property(anyName, fc.nat(), fc.nat(), (name, generation, seq) => {
      const id = messageId({ from: robotId(name), generation, seq });
      const [, from, ...numbers] = /^(.*)-(\d+)-(\d+)$/.exec(id)!;
      expect([from, ...numbers]).toEqual([name, String(generation), String(seq)]);
    }),
  );
});
