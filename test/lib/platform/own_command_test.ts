/** Tests that suggested commands match the way hearsay was invoked. */
import { expect, test } from "vitest";
import { ownProgram } from "../../../lib/platform/own_command.ts";

test.for([
  ["npx", "npx hearsay"],
  ["hearsay", "npm run hearsay --"],
  ["start", "npm run hearsay --"],
  ["test", "hearsay"],
  [undefined, "hearsay"],
] as const)("maps the npm lifecycle event %s to the command %s", ([script, expected]) => {
  expect(ownProgram({ npm_lifecycle_event: script }).join(" ")).toBe(expected);
});
