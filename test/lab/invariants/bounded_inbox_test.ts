/**
 * Tests the `bounded_inbox` checker.
 *
 * @module
 */
import { expect, test } from "vitest";
import { BoundedInbox } from "../../../lab/invariants/bounded_inbox.ts";
import { violationMessages, truth } from "./fixtures.ts";

test("passes when an inbox is exactly at capacity and fails when it is over capacity", () => {
  const checker = new BoundedInbox(truth({ inboxMax: 4 }));
  checker.queued(1, 1, 5);
  checker.queued(1, 4, 6);
  expect(violationMessages(checker)).toEqual([]);
  checker.queued(1, 5, 7);
  checker.queued(2, 6, 8);
  expect(checker.violations).toEqual([
    {
      checker: "bounded_inbox",
      atMs: 7,
      robot: 1,
      what: "r2's inbox must hold at most 4 messages, got 5",
    },
  ]);
});
