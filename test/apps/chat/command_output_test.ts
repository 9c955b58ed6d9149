/** Tests that a multiline paste keeps every command's output visible. */
import { expect, it } from "vitest";

import { CommandOutput } from "../../../apps/chat/command_output.ts";

it("accumulates output from pasted commands and clears it on the next input", () => {
  const output = new CommandOutput();
  output.add(["refused"], 5000);
  output.add([], 5010);
  output.add(["refused, too"], 5020);
  expect(output.lines).toEqual(["refused", "refused, too"]);
  output.add([], 7000);
  expect(output.lines).toEqual([]);
});
