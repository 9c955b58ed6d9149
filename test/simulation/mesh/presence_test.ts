/**
 * Tests the oracle's check of ephemeral values.
 */
import { expect, test } from "vitest";

import { checkPresence, type PresenceView } from "./presence.ts";
import { violated } from "./fixtures.ts";

const OWN = { origin: "a", value: "current" };
const REMOTE = { origin: "b", value: "remote" };

function check(siblings: PresenceView["siblings"]): string[] {
  const reader = { id: "a", ephemeral: new Map([["k", "current"]]) };
  return violated((fail) =>
    checkPresence({ key: "k", siblings, livePeers: ["b"] }, [reader], fail),
  );
}

test("accepts one value per live owner", () => {
  expect(check([REMOTE, OWN])).toEqual([]);
});

test.each([
  ["a value that another owner displaced", [REMOTE]],
  ["an outdated value", [{ ...OWN, value: "old" }]],
  ["a dead owner's value", [OWN, { ...REMOTE, origin: "c" }]],
  ["two values of one owner", [OWN, REMOTE, REMOTE]],
])("reports %s", (_name, siblings) => {
  expect(check(siblings)).toEqual(["ephemeral_keys"]);
});
