/** Tests the table, failure details and JSON output of `hearsay glomers`. */
import { PassThrough } from "node:stream";
import { WriteStream } from "node:tty";
import { stripVTControlCharacters } from "node:util";
import { beforeEach, describe, expect, it, vi } from "vitest";

import type { SeededFlags } from "../../../cli/glomers/report.ts";
import { resumeCommand, rerunCommand, reportGlomers } from "../../../cli/glomers/report.ts";
import { rowsNamed } from "../../../workbench/maelstrom/challenges/rows.ts";
import type {
  SeedResult,
  ChallengeResult,
} from "../../../workbench/maelstrom/challenges/challenge_result.ts";
import { PARTITION_EVIDENCE } from "../../workbench/maelstrom/fixtures.ts";

const FLAGS: SeededFlags = {
  seeds: 1,
  seed: 7,
  delivery: "maelstrom",
  nemesis: [],
  loss: 0,
  duplicate: 0,
  store: "store",
};
const FIGURES = { msgsPerOp: 0.890_44, medianMs: 321.4, maxMs: 582, availability: 1 };
const ECHO_FIGURES = { msgsPerOp: 0, medianMs: 0.123_4, maxMs: 2, availability: 0.9995 };

const good = (seed: string, figures = FIGURES): SeedResult => ({
  seed,
  valid: true,
  evidence: {
    operations: { okCount: 1200, failCount: 3, indeterminateCount: 0, commonestError: null },
    errors: [],
    nodeMessageCount: 90,
    faults: figures === FIGURES ? [PARTITION_EVIDENCE] : [],
  },
  lacksOnlyFaults: false,
  targets: [],
  loggedErrors: [],
  problem: undefined,
  warning: undefined,
  figures,
  directory: undefined,
});
const bad = (seed: string): SeedResult => ({
  ...good(seed),
  valid: false,
  problem: { anomaly: "lost", what: `19 is missing\u001b[2J${"!".repeat(500)}` },
  directory: "store/broadcast/x",
});

function result(id: string, seeds: number, ...done: SeedResult[]): ChallengeResult {
  const [row] = rowsNamed([id]);
  return { row: row!, faults: "", missing: undefined, skipped: [], seeds, done };
}

function report(
  results: readonly ChallengeResult[],
  flags: SeededFlags = FLAGS,
  stream: PassThrough = new PassThrough(),
): string {
  reportGlomers(results, flags, stream);
  return String(stream.read());
}

/** Creates a stream that behaves like a color terminal. */
const terminal = (): PassThrough =>
  Object.assign(new PassThrough(), {
    isTTY: true,
    hasColors: (env: NodeJS.ProcessEnv) => WriteStream.prototype.hasColors(16, env),
  });

beforeEach(() => {
  for (const name of ["FORCE_COLOR", "NO_COLOR", "NODE_DISABLE_COLORS", "CI", "TF_BUILD"])
    vi.stubEnv(name, undefined);
  vi.stubEnv("TERM", "xterm-256color");
});

describe("results table", () => {
  it("prints one aligned line per challenge, and then its evidence", () => {
    const text = report([
      result("1", 1, good("7", ECHO_FIGURES)),
      { ...result("3d", 1, good("7")), faults: "partition, 10% loss" },
    ]);
    expect(text).toBe(
      [
        "2 tests in real time, seed 7",
        "test                          verdict  msgs/op  median ms  max ms  available",
        "1     echo                    valid          0       0.12       2     99.95%",
        "3d    broadcast, efficient I  valid     0.8904        321     582       100%",
        "Median and max are the time to answer a request; for broadcast (3a to 3e) and",
        "g-set, the time until a value is visible on every node.",
        "",
        "1: echo",
        "  operations       1,200 ok, 3 failed, 0 indeterminate",
        "3d: broadcast, efficient I",
        "  operations       1,200 ok, 3 failed, 0 indeterminate",
        "  faults           partition: fired once, dropped 17 of 90 messages, longest outage 10 s",
        "",
        "3d: note: the targets are not graded under additional faults",
        "2 of 2 tests passed",
        "",
      ].join("\n"),
    );
  });

  it("never shows a pass with a warning as plainly valid, and notes a skipped fault", () => {
    const warned = result("1", 1, { ...good("7"), warning: "strict mode finds violations (lost)" });
    const text = report([warned, { ...result("2", 1, good("7")), skipped: ["loss"] }]);
    expect(text).toMatch(/^2 tests .*; warnings for 1\n/);
    expect(text).toContain("1: warning: strict mode finds violations (lost)");
    expect(text).toContain("2 of 2 tests passed, 1 of them with warnings");
    expect(text).toContain("2: note: faults that do not apply were skipped (loss)");
    expect(text).not.toMatch(/^1 .*valid/m);
  });

  it("shows how many seeds passed when a challenge is run with several seeds", () => {
    const flags = { ...FLAGS, seeds: 2, virtual: true, compat: true };
    const text = report([result("1", 2, good("7"), bad("8"))], flags);
    expect(text).toMatch(/^1 test in virtual time, seeds 7 to 8, compat mode\n/);
    expect(text).toMatch(/^1 +echo +invalid +1\/2 /m);
    expect(text).toContain("Each metric is the worst value across the test's seeds.");
  });

  it("uses color only on a terminal and keeps the columns aligned", () => {
    const rows = [result("1", 1, good("7")), result("2", 1, bad("7")), result("3a", 1)];
    const plain = report(rows);
    const colored = report(rows, FLAGS, terminal());
    expect(plain).not.toContain("\u001b");
    expect(colored).toContain("\u001b[32mvalid\u001b[39m");
    expect(colored).toContain("\u001b[31minvalid\u001b[39m");
    expect(colored).toContain("\u001b[33mnot run\u001b[39m");
    expect(stripVTControlCharacters(colored)).toContain(plain.split("\n\n")[0]);
  });
});

describe("failure details", () => {
  it("prints the first failure as plain text, followed by a command to reproduce it", () => {
    const flags = { ...FLAGS, seeds: 3, virtual: true };
    const text = report([result("3c", 3, good("7"), bad("8"), bad("9"))], flags);
    const lines = text.split("\n\n")[2]!.split("\n");
    expect(lines[0]).toMatch(/^3c, seed 8: lost: 19 is missing!+…$/);
    expect(lines[0]!.length).toBeLessThan(230);
    expect(lines.slice(1)).toEqual([
      "  rerun: hearsay glomers --only 3c --seed 8 --virtual",
      "  report: store/broadcast/x/results.html",
      "0 of 1 test passed",
      "",
    ]);
  });

  it("reports the name of a program that is missing", () => {
    const text = report([{ ...result("3d", 1), missing: "broadcast-hub is not registered" }]);
    expect(text).toMatch(/^3d +broadcast, efficient I +missing +-/m);
    expect(text).toContain("\n3d: broadcast-hub is not registered\n0 of 1 test passed\n");
  });

  it("includes all relevant flags in the rerun command", () => {
    const flags = {
      ...FLAGS,
      seeds: 20,
      virtual: true,
      compat: true,
      nemesis: ["kill", "pause"] as const,
      nemesisIntervalMs: 2000,
      loss: 0.1,
      duplicate: 0.2,
    };
    expect(rerunCommand(flags, { id: "4" }, "9")).toBe(
      "hearsay glomers --only 4 --seed 9 --virtual --compat --nemesis kill,pause --nemesis-interval 2s --loss 0.1 --duplicate 0.2",
    );
    expect(rerunCommand({ ...FLAGS, delivery: "exact" }, { id: "3d" }, "9")).toBe(
      "hearsay glomers --only 3d --seed 9 --delivery exact",
    );
  });
});

describe("resumeCommand()", () => {
  it("returns a command that runs only the unfinished challenges", () => {
    const flags = { ...FLAGS, seeds: 2, virtual: true, compat: true };
    const rows = [result("1", 2, good("7"), good("8")), result("2", 2, good("7")), result("3a", 2)];
    expect(resumeCommand(rows, flags)).toBe(
      "hearsay glomers --only 2,3a --seed 7 --virtual --compat --seeds 2",
    );
    expect(resumeCommand(rows.slice(0, 1), flags)).toBe(undefined);
  });
});

describe("--json", () => {
  it("prints the results as one JSON object", () => {
    const flags = { ...FLAGS, seeds: 2, json: true };
    const rows = [result("1", 2, good("7"), bad("8")), { ...result("2", 2), missing: "gone" }];
    const parsed: unknown = JSON.parse(report(rows, flags));
    expect(parsed).toMatchObject({
      "valid?": false,
      time: "real",
      checkMode: "strict",
      seed: 7,
      seeds: 2,
      rows: [
        {
          id: "1",
          program: "echo",
          "valid?": false,
          missing: null,
          done: 2,
          passed: 1,
          figures: { "msgs-per-op": FIGURES.msgsPerOp, availability: 1 },
          failed: [{ seed: "8", "valid?": false, anomaly: "lost", directory: "store/broadcast/x" }],
        },
        { id: "2", "valid?": false, missing: "gone", figures: { "median-ms": null } },
      ],
    });
  });
});
