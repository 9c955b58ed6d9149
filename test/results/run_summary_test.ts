/** Tests the summary printed at the end of a run. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { ASCII, UNICODE } from "../../ui/terminal/glyphs.ts";
import {
  closingLines,
  outcomeLines,
  printOutcome,
  type RunOutcome,
} from "../../results/run_summary.ts";
import type { RunResult } from "../../results/run_result.ts";
import { DEFAULT_PROTOCOL, formatProtocol } from "../../robots/protocols/choice.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { verdictOf } from "../../results/verdict.ts";
import { finishedFacts, withResult } from "../support/run_config.ts";

const DIRECTORY = join(process.cwd(), "runs", "demo");

const READING = {
  rounds: 12.3,
  timeMs: 1234,
  messagesPerRobot: 21.25,
  bytesPerRobot: 3761.4,
  redundantWordsPerRobot: 15,
  traffic: 1,
  missedRounds: 0,
  lagMs: 1,
};

const MEASUREMENTS = {
  p50: { ...READING, rounds: 5, timeMs: 500 },
  p90: { ...READING, rounds: 9, timeMs: 900 },
  p99: READING,
  all: READING,
  end: { ...READING, messagesPerRobot: 123.4 },
  survivors: 10,
  delivered: 1,
  residue: 0,
  isCutOff: false,
  hasTicks: true,
};

const RESULT: RunResult = {
  faults: [],
  faultHistory: [],
  protocol: formatProtocol(DEFAULT_PROTOCOL),
  topology: "complete",
  network: "the latency of Redis, unlimited bandwidth",
  diedOut: null,
  hasStopped: false,
  run: "demo",
  seed: "5eed",
  robots: 10,
  robotsStarted: 10,
  robotsComplete: 8,
  down: [],
  hosts: [{ name: "yonder", robots: 10 }],
  host: "yonder",
  ending: { kind: "won", winner: "r7" },
  file: join(DIRECTORY, "secret.txt"),
  copy: null,
  bytes: 1448,
  sha256: "ab".repeat(32),
  robotsAbsentAtStart: 0,
  startupMs: 2500,
  elapsedMs: 2345,
  convergedMs: 1234,
  measurements: MEASUREMENTS,
  overload: null,
  messages: {
    sent: 1234,
    delivered: 1000,
    lost: 234,
    unreachable: 0,
    duplicated: 1,
    delayed: 2,
    corrupted: 0,
    rejected: 0,
  },
  payloadMessages: 99,
  ticks: 100,
  restarts: 0,
  violations: [],
  violationCount: 0,
  quarantined: 0,
  claims: 1,
  attempts: 1,
  lostAttempts: [],
};

type Given = Partial<RunOutcome> & { result?: RunResult; problems?: readonly string[] };

function outcomeOf({ result = RESULT, problems = [], ...rest }: Given): RunOutcome {
  const won = withResult(
    finishedFacts({ robots: 10, startsPaused: problems.length === 0 }),
    result,
  );
  const facts = result.ending.kind === "won" ? withResult(won, {}, [...problems]) : won;
  return {
    facts,
    verdict: verdictOf(facts),
    hasRemoteRobots: false,
    directory: DIRECTORY,
    ...rest,
  };
}

function draw(
  outcome: Given,
  glyphs = UNICODE,
  env: NodeJS.ProcessEnv = { npm_lifecycle_event: "start" },
): string[] {
  const complete = outcomeOf(outcome);
  return [...outcomeLines(complete, glyphs), ...closingLines(complete, env)].map((line) =>
    line.map(({ text }) => text).join(""),
  );
}

test("formats the summary of a successful run", () => {
  expect(draw({})).toEqual([
    "",
    " ✓ All 10 robots reconstructed the secret after 12.30 rounds (1.23 s); r7 won",
    `   file       ${join("runs/demo/secret.txt")} (1,448 bytes)`,
    "   coverage   50% after 5.00 rounds, 90% after 9.00, 99% after 12.30",
    "   per robot  21.3 messages, 3,761 bytes, 15.0 redundant words to converge",
    "   faults     234 lost · 1 duplicated · 2 delayed",
    "   setup      10 robots · seed 5eed",
    `   report     ${join("runs/demo/report.html")}`,
    "   next       see how gossip works: npm run hearsay -- playground",
  ]);
});

test.for<[Partial<RunResult>, string]>([
  [{ robotsStarted: 12, robotsRemoved: 1 }, "   robots     12 started · 1 removed"],
  [{ robotsStarted: 9, robotsAbsentAtStart: 1 }, "9 started · 1 had not loaded at time zero"],
  [
    { faultHistory: [{ what: "drop 30% of messages", fromMs: 0, toMs: null }] },
    "10 robots · drop 30% of messages · seed 5eed",
  ],
  [
    { faultHistory: [{ what: "kill r1", fromMs: 1500, toMs: null }] },
    "   changes    kill r1 (from 1.5 s)\n   setup      10 robots · seed 5eed",
  ],
  [
    { faultHistory: Array.from({ length: 12 }, () => ({ what: "kill r1", fromMs: 0, toMs: 5 })) },
    "2 more in the report",
  ],
  [{ down: ["r2"], restarts: 3 }, "   robots     r2 down · 3 restarts"],
  [{ violationCount: 1, quarantined: 2 }, "   health     1 violation · 2 messages quarantined"],
  [{ protocol: "flood", topology: "ring" }, "   setup      10 robots · flood · ring · seed 5eed"],
  [
    { measurements: { ...MEASUREMENTS, all: { ...READING, rounds: 0.001 } } },
    "secret after 1.23 s;",
  ],
])("shows %j", ([fields, text]) => {
  expect(draw({ result: { ...RESULT, ...fields } }).join("\n")).toContain(text);
});

test.for<[string, number[], string]>([
  ["mars", [0, 9], "2 hosts · mars0 (its robots moved) · mars1 (9 robots)"],
  ["4368e3adcc5", [1, 1, 1], "3 hosts, 1 robot each"],
  ["pod-", [1, 1, 1, 1, 1, 1, 1, 1, 2], "9 hosts, 1 to 2 robots each"],
])("names only a few hosts, and no containers (%s)", ([prefix, loads, text]) => {
  const hosts = loads.map((robots, i) => ({ name: prefix + i, robots }));
  expect(draw({ result: { ...RESULT, hosts } })).toContain(`   hosts      ${text}`);
});

test("names the demonstration faults, and says if there were others", () => {
  expect(draw({ demonstrationFaults: "all" })).toContain(
    "   faults     234 lost · 1 duplicated · 2 delayed (demonstration faults)",
  );
  expect(draw({ demonstrationFaults: "some" })).toContain(
    "              2 delayed (including demonstration faults)",
  );
});

test("formats the summary of a failed run", () => {
  const nothing = {
    ending: { kind: "stopped", reason: "stopped" } as const,
    file: null,
    bytes: null,
    sha256: null,
    measurements: {
      ...MEASUREMENTS,
      p99: null,
      all: null,
      survivors: 10,
      delivered: 1,
      residue: 0.1,
    },
  };
  const lines = draw({ result: { ...RESULT, ...nothing }, problems: ["no winner"] });
  expect(lines).toContain(
    " ✗ Stopped: 9 of 10 robots reconstructed the secret before the run ended",
  );
  expect(lines).toContain("   file       none");
  expect(lines.at(-1)).toMatch(/^ {3}report /);
  expect(lines).toContain("   converged  not before the run ended");
  expect(lines.join("\n")).toMatch(
    /99% not reached\s+10% never got the secret \(.* of words delivered\)\n.*123.4 mess.* in the first [\d.]+ rounds/,
  );
});

test("outputs only ASCII characters when the ASCII glyph set is selected", () => {
  expect(draw({}, ASCII).join("\n")).toMatch(/^[\x20-\x7e\n]*$/);
});

test("prints an absolute path for a file outside the working directory", () => {
  const lines = draw({ result: { ...RESULT, file: "/elsewhere/copy" } });
  expect(lines).toContain("   file       /elsewhere/copy (1,448 bytes)");
});

test("prints the host and the full path of the file when robots ran on other hosts", () => {
  expect(draw({ hasRemoteRobots: true })).toContain(
    `   file       ${RESULT.file} on host yonder (1,448 bytes)`,
  );
});

test("in Compose, names the project from which to copy the results", () => {
  const outcome = { directory: "/data/demo", hasRemoteRobots: true };
  expect(draw(outcome, UNICODE, { HEARSAY_COMPOSE_PROJECT: "other" }).at(-1)).toBe(
    "   next       copy the results: docker compose -p other cp robot:/data/demo .",
  );
});

test("mentions a copy only if it is another file, and says if the run was stopped", () => {
  expect(draw({ result: { ...RESULT, copy: "/out" } })).toContain("   copy       /out");
  expect(draw({ result: { ...RESULT, copy: RESULT.file! } })).toEqual(draw({}));
  expect(draw({ result: { ...RESULT, ending: { kind: "stopped", reason: "" } } })).toContain(
    " ✓ Stopped: All 10 robots reconstructed the secret after 12.30 rounds (1.23 s)",
  );
});

test.for([
  [30, [], false],
  [40, [], true],
  [30, ["no winner"], true],
] as const)(
  "points to a log of level %i after the problems %j: %s",
  ([level, problems, isShown]) => {
    const directory = tempDirectory();
    writeFileSync(join(directory, "log.jsonl"), JSON.stringify({ level }));
    const stdout = vi.spyOn(process.stdout, "write").mockReturnValue(true);
    const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
    const outcome = outcomeOf({ directory, problems });
    printOutcome(outcome, true);
    expect(JSON.parse(String(stdout.mock.calls[0]![0]))).toEqual({ ...outcome.verdict, ...RESULT });
    expect(stderr.mock.calls.join().includes("the log is in")).toBe(isShown);
  },
);

test.for([false, true])("escapes text from another host (JSON: %s)", (json) => {
  const stdout = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  const result = {
    ...RESULT,
    ending: { kind: "won", winner: "\u009b2Jr1" } as const,
    sha256: "\u009b2J",
  };
  printOutcome(outcomeOf({ hasRemoteRobots: true, result, directory: tempDirectory() }), json);
  expect(stdout.mock.calls.join()).toContain("r1");
  expect(stdout.mock.calls.join()).not.toContain("\u009b");
});

test("does not list a report that could not be written", () => {
  expect(draw({ isReportMissing: true })).toContain("   report     none");
});
