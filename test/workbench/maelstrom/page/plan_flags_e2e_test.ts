/** Tests that the reproduction command can be pasted into a shell. */
import { execFileSync } from "node:child_process";
import { expect, onTestFinished, test, vi } from "vitest";

import { commandOf } from "../../../../workbench/maelstrom/page/plan_flags.ts";
import { shellCommand } from "../../../../lib/platform/shell_command.ts";
import { DEFAULT_PLAN } from "../../../../workbench/maelstrom/plan.ts";

test("quoted arguments round-trip through a shell", () => {
  const words = [
    "/a b/node.ts",
    "it's",
    '"$HOME" `x`',
    "",
    "./plain.ts",
    "*",
    "~",
    "~/a",
    "\\\\';\\",
  ];
  const output = execFileSync("sh", ["-c", `printf '%s\\n' ${shellCommand(words)}`], {
    encoding: "utf8",
  });
  expect(output.split("\n").slice(0, -1)).toEqual(words);
  expect(shellCommand("./plain.ts")).toBe("./plain.ts");
  // Within quotes, fish would take the backslash for an escape of the closing quote.
  expect(shellCommand("\\';")).toBe(String.raw`''\\''\'';'`);
  // Only zsh expands this one.
  expect(shellCommand("=node")).toBe("'=node'");
});

test("quotes a path that contains a space", () => {
  const command = commandOf(DEFAULT_PLAN, { module: "/a b/node.ts" });
  expect(command).toContain("--module '/a b/node.ts' ");
});

test("starts the command as the user started hearsay", () => {
  vi.stubEnv("npm_lifecycle_event", "npx");
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(commandOf(DEFAULT_PLAN)).toMatch(/^npx hearsay test /);
});

test("includes --delivery only when it differs from the default", () => {
  expect(commandOf({ ...DEFAULT_PLAN, delivery: "maelstrom" })).toContain(" --delivery maelstrom ");
  expect(commandOf(DEFAULT_PLAN)).not.toContain("--delivery");
});

test("writes the shell syntax in a fault plan as JSON escapes", () => {
  const faults = { seed: "\\\"'$(a)`b`&c|%d%!\u2019\u201d", rules: [] };
  const [, json = ""] = /--faults '(.*?)'/.exec(commandOf({ ...DEFAULT_PLAN, faults }))!;
  expect(json).toMatch(/^\{"seed":"(\w|\\u)+","rules":\[\]\}$/);
  expect(JSON.parse(json)).toEqual(faults);
});
