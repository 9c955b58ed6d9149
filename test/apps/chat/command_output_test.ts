/**
 * Tests that when several lines are pasted into the chat at once, the output of all of them stays
 * visible.
 */
import { expect, it } from "vitest";

import { CommandOutput } from "../../../apps/chat/command_output.ts";

it("shows the output of all pasted lines until the user types another line", () => {
  const output = new CommandOutput();
  output.add(["refused"], 5000);
  output.add([], 5010);
  output.add(["refused, too"], 5020);
  expect(output.lines).toEqual(["refused", "refused, too"]);
  output.add([], 7000);
  expect(output.lines).toEqual([]);
});
