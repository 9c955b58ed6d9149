/** Tests that CLI errors produce one line on stderr, the right exit code and no stack trace. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";

import { freshRun } from "../../support/redis.ts";
import { command, makeRun } from "../fixture.ts";

const COMMANDS_REQUIRING_RUN = ["robot", "status", "inspect", "faults", "stop", "export", "clean"];

function expectOneLine(stderr: string): void {
  expect(stderr).toMatch(/^hearsay: [^\n]+\n$/);
  expect(stderr).not.toMatch(/unexpected error|\bat .*:\d+:\d+/);
}

describe("usage errors exit with code 2", () => {
  const lines: [string[], RegExp][] = [
    ...[...COMMANDS_REQUIRING_RUN, "kill"].map((name): [string[], RegExp] => [
      [name],
      /missing required argument 'run'/,
    ]),
    ...COMMANDS_REQUIRING_RUN.map((name): [string[], RegExp] => [
      [name, "../x"],
      /A run name must be/,
    ]),
    ...COMMANDS_REQUIRING_RUN.map((name): [string[], RegExp] => [
      [name, "demo", "--wrong"],
      /unknown option '--wrong'/,
    ]),
    [["status", "demo", "more"], /too many arguments/],
    [["kill", "demo"], /missing required argument 'robot'/],
    [["kill", "demo", "r 1"], /A robot name must be/],
    [["inspect", "demo", "--robot", "a b"], /A robot name must be/],
    [["robot", "demo", "--host-name", "a/b"], /--host-name.*'a\/b'.*A host name must be/],
    [["host", "demo", "--host-name", ""], /A host name must be/],
    [["robot", "demo", "--wait", "soon"], /Expected a duration/],
    [["robot", "demo", "--log-level", "loud"], /Allowed choices are/],
    [["inspect", "demo", "--stream", "shares"], /Allowed choices are/],
    [["inspect", "demo", "--count", "-1"], /Expected an integer from 0/],
    [["faults", "demo", "explode"], /Allowed choices are/],
    [["faults", "demo", "set"], /expected a fault plan file or at least one fault flag/],
    [["faults", "demo", "set", "a.json", "b.json"], /at most one plan file/],
    [["faults", "demo", "set", "--loss", "1.5"], /a number from 0 to 1/],
    [["faults", "demo", "set", "--duplicate-count", "3"], /without --duplicate/],
    [["faults", "demo", "set", "/nowhere.json"], /\/nowhere.json: no such file/],
    [["faults", "demo", "set", "/"], /is a directory/],
    [["faults", "demo", "set", ""], /the fault plan: the file name is empty/],
    [["faults", "demo", "clear", "--loss", "0.1"], /--loss only applies to/],
    [["faults", "demo", "heal", "r1"], /unexpected argument r1/],
    [["faults", "demo", "partition"], /expected at least one group/],
    [["faults", "demo", "partition", "r1", "--one-way"], /needs two groups/],
    [["faults", "demo", "partition", "r1,r2", "r2"], /disjoint groups/],
    [["faults", "demo", "partition", "r1,,r2"], /must be a name/],
    [["faults", "demo", "show", "--one-way"], /--one-way only applies to/],
    [["faults", "demo", "show", "--add"], /--add only applies to/],
  ];

  test.for(lines)("rejects hearsay %s", async ([args, problem]) => {
    const { run } = await makeRun();
    const { code, stdout, stderr } = await command(
      ...args.map((arg) => (arg === "demo" ? run : arg)),
    );
    expect(stderr).toMatch(problem);
    expectOneLine(stderr);
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
  });

  test.for([
    ["{", /invalid JSON/],
    ["[]", /the plan must be an object with rules/],
    ['{"rules":[{"kind":"loss","rate":2}]}', /rules\[0\].rate must be a number from 0 to 1, got 2/],
  ] as const)("'faults set' rejects a plan file containing %s", async ([content, problem]) => {
    const { run } = await makeRun();
    const file = temporaryFile(content);
    const { code, stderr } = await command("faults", run, "set", file);
    expect(stderr).toMatch(problem);
    expectOneLine(stderr);
    expect(code).toBe(2);
  });
});

describe("errors from Redis", () => {
  test.for([...COMMANDS_REQUIRING_RUN, "kill"])(
    "hearsay %s fails when the run does not exist",
    async (name) => {
      const run = freshRun();
      const { code, stdout, stderr } = await command(name, run, ...(name === "kill" ? ["r1"] : []));
      expect(stderr).toMatch(
        new RegExp(`run ${run} not found in (Redis|Valkey) [\\d.]+ at redis://`),
      );
      expectOneLine(stderr);
      expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    },
  );

  test.for([...COMMANDS_REQUIRING_RUN, "kill"])(
    "hearsay %s fails when Redis is unreachable",
    async (name) => {
      const more = name === "kill" ? ["r1"] : [];
      const url = "redis://:hunter2@127.0.0.1:1";
      const { code, stderr } = await command(name, "demo", ...more, "--redis", url);
      expect(stderr).toMatch(/cannot reach Redis at redis:\/\/127.0.0.1:1/);
      expect(stderr).not.toContain("hunter2");
      expectOneLine(stderr);
      expect(code).toBe(1);
    },
  );
});

test.for([...COMMANDS_REQUIRING_RUN, "kill"])("hearsay %s --help shows examples", async (name) => {
  const { code, stdout } = await command(name, "--help");
  expect(stdout).toMatch(
    new RegExp(`Examples:\\n  hearsay .*\\b${name}\\b|Examples:\\n.*\\n  hearsay ${name}`),
  );
  expect(code).toBe(0);
});

function temporaryFile(content: string): string {
  const directory = mkdtempSync(join(tmpdir(), "hearsay-test-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const file = join(directory, "plan.json");
  writeFileSync(file, content);
  return file;
}
