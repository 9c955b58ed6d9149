/** Reproduces the publicly reported library bugs in the guide's table. */
import { readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { ROOT } from "../../../tools/entries.ts";
import { type CommandResult, ConsumerProject } from "../../support/consumer_project.ts";
import { REQUIRES_SIM_REDIS } from "../../support/requirements.ts";
import { LONG } from "../../support/runs.ts";

interface LibraryBug {
  readonly library: string;
  readonly version: string;
  /** A version without the bug. If there is none, the test must pass with `NO_FAULTS=1`. */
  readonly fixedVersion?: string;
  /** The Redis client to install, if the library does not include one. */
  readonly client?: string;
  readonly symptom: string;
  /** The report's path on GitHub. */
  readonly report: string;
  readonly seed: number;
  /** Matches the cause of the bug in the trace, followed by the failure. */
  readonly trace: RegExp;
}

const DIRECTORY = "test/workbench/programs/library_bugs";

const IOREDIS = "ioredis@5.11.1";

const BUGS: readonly LibraryBug[] = [
  {
    library: "bullmq",
    version: "6.1.2",
    fixedVersion: "6.9.0",
    client: IOREDIS,
    symptom: "a worker takes no more jobs after Redis was down for 10 s",
    report: "taskforcesh/bullmq/issues/4585",
    seed: 1,
    trace: /BZPOPMIN.*redis +crashes(?!.*BZPOPMIN).*a worker takes no more jobs/s,
  },
  {
    library: "bullmq",
    version: "1.34.2",
    fixedVersion: "1.40.1",
    symptom: "a worker takes no more jobs after a failover, despite `reconnectOnError`",
    report: "taskforcesh/bullmq/issues/648",
    seed: 2,
    trace: /UNBLOCKED(?!.*BRPOPLPUSH).*a worker takes no more jobs/s,
  },
  {
    library: "ioredis",
    version: "4.14.0",
    fixedVersion: "4.16.1",
    symptom: "a command gets the reply to another after a connection reset",
    report: "redis/ioredis/issues/800",
    seed: 9,
    trace: /MULTI.*connection reset.*a command gets the reply to another/s,
  },
  {
    library: "redis",
    version: "4.0.3",
    fixedVersion: "4.7.0",
    symptom: "a subscriber gets no more messages after a connection reset",
    report: "redis/node-redis/issues/2032",
    seed: 15,
    trace: /contains the reply to SUBSCRIBE.*a subscriber gets no more messages/s,
  },
  {
    library: "rate-limit-redis",
    version: "3.0.1",
    fixedVersion: "3.1.0",
    client: IOREDIS,
    symptom: "requests keep failing with `NOSCRIPT` after Redis restarts",
    report: "express-rate-limit/rate-limit-redis/issues/144",
    seed: 1,
    trace: /redis +crashes(?!.*SCRIPT LOAD).*ReplyError: NOSCRIPT/is,
  },
  {
    library: "groupmq",
    version: "1.1.0",
    client: IOREDIS,
    symptom: "adding a job keeps failing with `NOSCRIPT` after Redis restarts",
    report: "Openpanel-dev/groupmq/issues/16",
    seed: 1,
    trace: /redis +crashes(?!.*SCRIPT LOAD).*ReplyError: NOSCRIPT/is,
  },
];

function fileOf({ library, report }: LibraryBug): string {
  return `${library.replaceAll("-", "_")}_${basename(report)}.mjs`;
}

function rowOf(bug: LibraryBug): string {
  const cells = [
    `\`${bug.library}@${bug.version}\`${bug.client ? ` with \`${bug.client}\`` : ""}`,
    bug.symptom,
    `[#${basename(bug.report)}](https://github.com/${bug.report})`,
    `[${fileOf(bug)}](../../${DIRECTORY}/${fileOf(bug)})`,
    bug.seed,
    bug.fixedVersion ?? "`NO_FAULTS=1`",
  ];
  return `| ${cells.join(" | ")} |`;
}

/** Runs the bug's seed in a new project that has the given version of the library. */
async function runSeed(bug: LibraryBug, version: string, ...env: string[]): Promise<CommandResult> {
  const packages = [`${bug.library}@${version}`, ...(bug.client ? [bug.client] : [])];
  const project = await ConsumerProject.install("--ignore-scripts", ...packages);
  onTestFinished(() => project.remove());
  project.write("test.mjs", readFileSync(join(ROOT, DIRECTORY, fileOf(bug)), "utf8"));
  const args = ["sim", "test.mjs", "--seed", String(bug.seed), "--trace"];
  return project.run("env", ...env, "node", join(ROOT, "bin/hearsay.mjs"), ...args);
}

it("the guide's table lists the library bugs that are tested", () => {
  const guide = readFileSync(join(ROOT, "docs/workbench/programs.md"), "utf8");
  const [, table] = /^\| library \|.*\n.*\n((?:\|.*\n)+)/m.exec(guide)!;
  expect(table!.trimEnd()).toBe(BUGS.map(rowOf).join("\n"));
  expect(readdirSync(join(ROOT, DIRECTORY)).sort()).toEqual(BUGS.map(fileOf).sort());
});

it.for(BUGS)(
  "$library $version fails seed $seed as reported, and its control passes",
  { ...LONG, ...REQUIRES_SIM_REDIS },
  async (bug) => {
    const failure = await runSeed(bug, bug.version);
    expect(failure).toMatchObject({ code: 1, stdout: expect.stringMatching(bug.trace) });
    const control = await (bug.fixedVersion === undefined
      ? runSeed(bug, bug.version, "NO_FAULTS=1")
      : runSeed(bug, bug.fixedVersion));
    expect(control.code, control.stdout + control.stderr).toBe(0);
  },
);
