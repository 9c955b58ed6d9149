/**
 * Names of robots and messages.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { isRobotId, messageId, robotId } from "../../../robots/engine/ids.ts";

const SIXTY_FOUR = "x".repeat(64);

test.each(["r1", "R_2.local", "web-1", "0", "_", ".", SIXTY_FOUR])("%s names a robot", (name) => {
  expect(isRobotId(name)).toBe(true);
  expect(robotId(name)).toBe(name);
});

test.each(["", "-1", "r 1", "r1\n", "é", "r{1}", "r:1", `${SIXTY_FOUR}x`])(
  "%j names no robot",
  (name) => {
    expect(isRobotId(name)).toBe(false);
    expect(() => robotId(name)).toThrow(
      `cannot name a robot because its name must be 1 to 64 letters, digits, "_", "." or "-": got ${JSON.stringify(name)}`,
    );
  },
);

test("message ids are read back in one way only", () => {
  const anyName = fc.stringMatching(/^[A-Za-z0-9_.][A-Za-z0-9_.-]{0,7}$/);
  fc.assert(
    fc.property(anyName, fc.nat(), fc.nat(), (name, generation, seq) => {
      const id = messageId({ from: robotId(name), generation, seq });
      const [, from, ...numbers] = /^(.*)-(\d+)-(\d+)$/.exec(id)!;
      expect([from, ...numbers]).toEqual([name, String(generation), String(seq)]);
    }),
  );
});
