/**
 * Tests that the Gossip Glomers CI workflow stays consistent with the challenge definitions and CLI
 * options.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";

import { glomersCommand } from "../../../../cli/glomers/command.ts";
import { ROWS } from "../../../../workbench/maelstrom/challenges/rows.ts";

const ROOT = join(import.meta.dirname, "../../../..");

interface Step {
  readonly run?: string;
}

interface Job {
  readonly strategy: { readonly matrix: { readonly row: readonly string[] } };
  readonly steps: readonly Step[];
}

const { jobs } = parse(readFileSync(join(ROOT, ".github/workflows/glomers.yml"), "utf8")) as {
  readonly jobs: { readonly workbench: Job; readonly maelstrom: Job };
};

/** Returns the shell commands from every step of a job. */
const commandsOf = ({ steps }: Job): string => steps.map(({ run = "" }) => run).join("\n");

describe.each(Object.entries(jobs))("workflow job %s", (_name, job) => {
  it("runs every challenge", () => {
    expect(job.strategy.matrix.row).toEqual(ROWS.map(({ id }) => id));
  });

  it("the CI workflow calls 'hearsay glomers' with supported options only", () => {
    const known = glomersCommand().options.map(({ long }) => long);
    const calls = commandsOf(job)
      .split("\n")
      .filter((line) => line.includes("glomers"));
    expect(calls.length).toBeGreaterThan(0);
    const flags = calls.flatMap((line) => line.match(/ --[a-z][a-z-]+/g) ?? []);
    expect(flags.length).toBeGreaterThan(0);
    expect(flags.filter((flag) => !known.includes(flag.trim()))).toEqual([]);
    expect(calls.filter((line) => !line.includes('--only "${{ matrix.row }}"'))).toEqual([]);
  });
});
