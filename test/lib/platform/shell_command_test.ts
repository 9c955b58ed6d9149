/** Tests how commands are assembled, and that the product assembles none by hand. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import { expect, test } from "vitest";

import { createProgram } from "../../../cli/main.ts";
import { PACKAGE_ROOT } from "../../../lib/platform/paths.ts";
import { shellCommand } from "../../../lib/platform/shell_command.ts";
import { SOURCES } from "../../support/architecture.ts";

test("omits absent words and options, but not zero", () => {
  const options = { "--on": true, "--off": false, "--no": undefined, "-n": 0, "-l": ["a", "b"] };
  expect(shellCommand("x", false, [undefined, ["y", 0]], options)).toBe(
    "x y 0 --on -n 0 -l a -l b",
  );
});

// This finds the usual mistake. It cannot see a flag or a program that is itself in a variable.
test("no template puts a value after a command, or after an option that takes free text", async () => {
  const commands = withSubcommands(await createProgram());
  const flags = commands
    .flatMap(({ options }) => options)
    .filter((option) => /<[^>]*(file|directory|url|text|json|faults|address)/.test(option.flags))
    .map(({ long }) => long);
  const names = commands.map((command) => command.name());
  const starts = [
    String.raw`(?<!(Usage|Examples):.*)hearsay (${names.join("|")})\b`,
    String.raw`\b(npx|npm run|chmod|docker compose|kubectl|redis-cli|rm -\w+)(?= )`,
  ];
  const pattern = new RegExp(
    [
      String.raw`(${starts.join("|")})( [^\s\x60'",;]+)* \S*\$\{(?!shellCommand)`,
      String.raw`\$\{(ownCommand|ownProgram)\(\)\} `,
      // An error that begins with "cannot" repeats what the user gave, and suggests nothing.
      String.raw`(?<!cannot \w+ )(${flags.join("|")})[ =]["']?\$\{`,
    ].join("|"),
  );
  const found = globSync(`{${SOURCES.join()}}/**/*.ts`, { cwd: PACKAGE_ROOT }).flatMap((path) =>
    readFileSync(join(PACKAGE_ROOT, path), "utf8")
      .split("\n")
      .filter((line) => line.includes("${") && pattern.test(line))
      .map((line) => `${path}: ${line.trim()}`),
  );
  expect(found).toEqual([]);
});

function withSubcommands(command: Command): Command[] {
  return [command, ...command.commands.flatMap(withSubcommands)];
}
