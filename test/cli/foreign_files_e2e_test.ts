/** Tests that files from other people and other systems do only what the user expects. */
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Readable } from "node:stream";
import { gzipSync } from "node:zlib";
import { describe, expect, onTestFinished, test } from "vitest";

import { SCENARIO_REPLAY } from "../../cli/sim/replay_format.ts";
import { resolveSettings } from "../../coordinator/settings/resolve.ts";
import { DEFAULT_SCENARIO } from "../../lab/simulator/scenario.ts";
import { replayText } from "../../lib/simulation/replay_file.ts";
import { DEFAULT_PLAN } from "../../workbench/maelstrom/plan.ts";
import { TEST_REPLAY } from "../../workbench/maelstrom/run/case_file.ts";
import { PROGRAM_SCENARIO } from "../../workbench/programs/program_report.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { type CommandResult, hearsayInProcess } from "./in_process.ts";

type Files = Readonly<Record<string, string | Buffer>>;

function directoryWith(files: Files): string {
  const directory = tempDirectory();
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), content);
  }
  return directory;
}

function run(line: string, cwd: string): Promise<CommandResult> {
  return hearsayInProcess(line.split(" "), { cwd });
}

const PROTOCOL =
  "export default { promisesConvergence: false, start: () => ({ onMessage() {} }) };";
const HISTORY =
  "{:process 0 :type :invoke :f :read :value nil}\r\n{:process 0 :type :ok :f :read :value 1}";
const NODE = "export default () => {};";

/** Returns a replay file of each kind, which names `file` and has `text` in its other strings. */
function replaysOf(file: string, text = "a") {
  const trace = "0123456789abcdef";
  const violation = { checker: text, atMs: 1, robot: 0, what: text };
  const common = { hearsay: text, node: text, violation, trace };
  const protocol = { name: file, parameters: {}, promisesConvergence: false };
  const robots = { ...DEFAULT_SCENARIO, robots: 2, words: 1, seed: text, protocol };
  const program = { ...PROGRAM_SCENARIO, seed: text, file };
  const plan = { ...DEFAULT_PLAN, seed: text, nodes: [text], timeLimitMs: 1000 };
  const script = { operations: [], faultEvents: [] };
  return {
    protocol: replayText(SCENARIO_REPLAY, { ...common, scenario: robots }),
    test: replayText(SCENARIO_REPLAY, { ...common, scenario: program }),
    module: replayText(TEST_REPLAY, { module: file, anomaly: text, plan, script, trace }),
  };
}

const REPLAYS = [
  { kind: "protocol", command: "sim --replay a.json", code: PROTOCOL },
  { kind: "test", command: "sim --replay a.json", code: NODE },
  { kind: "module", command: "test --no-store --replay a.json", code: NODE },
] as const;

describe.for(REPLAYS)("a replay of a $kind", ({ kind, command, code }) => {
  test.for([
    "output.log",
    ".a.mjs",
    ".hidden/a.mjs",
    "log.mjs",
    "dot.mjs",
    "dir/a.mjs",
    "/none/../output.log",
  ])("refuses to run %s", async (name) => {
    const cwd = directoryWith({ "output.log": code, ".a.mjs": code, ".hidden/a.mjs": code });
    symlinkSync("output.log", join(cwd, "log.mjs"));
    symlinkSync(".a.mjs", join(cwd, "dot.mjs"));
    symlinkSync(".hidden", join(cwd, "dir"));
    writeFileSync(join(cwd, "a.json"), replaysOf(name.replace(/^\//, `${cwd}/`))[kind]);
    expect(await run(command, cwd)).toEqual({
      code: 2,
      stdout: "",
      stderr: expect.stringMatching(/^.*not a visible JavaScript or TypeScript file; .*\n$/),
    });
  });

  test("refuses a hidden file although the replay file is linked into its directory", async () => {
    const cwd = directoryWith({ ".x/a.mjs": code, ".x/a.json": replaysOf("a.mjs")[kind] });
    symlinkSync(".x", join(cwd, "latest"));
    const { stderr } = await run(command.replace("a.json", "latest/a.json"), cwd);
    expect(stderr).toContain("not a visible JavaScript");
  });

  test("names the file before it runs, also in a project below a hidden directory", async () => {
    const files = {
      ".work/a.mjs": `throw new Error("has run");\n${code}`,
      ".work/a.json": replaysOf("a.mjs")[kind],
    };
    const { stderr } = await run(command, join(directoryWith(files), ".work"));
    expect(stderr).toMatch(/^hearsay: this replay runs the code in \S*a\.mjs\n[^]*has run/);
  });

  test.for(["", " --json"])("prints no control characters%s", async (flag) => {
    const cwd = directoryWith({ "a.mjs": code, "a.json": replaysOf("a.mjs", HOSTILE)[kind] });
    expectEscaped(await run(command + flag, cwd));
  });
});

/** Reverses and hides text, clears the screen, sets the clipboard and starts a line of its own. */
const HOSTILE = "\u202e\u001b[8m\u009b2J\u001b]52;c;eA\u0007\r\nforged";

function expectEscaped({ code, stdout, stderr }: CommandResult): void {
  expect(code, stderr).not.toBe(2);
  expect(stdout + stderr).not.toMatch(/(?!\n)\p{Cc}|\u202e|^forged/mu);
}

function historyOfRead(fields: object): string {
  return ["invoke", "ok"]
    .map((type) => JSON.stringify({ process: 0, type, f: "read", ...fields }))
    .join("\n");
}

test("a history can neither control the terminal nor add to a suggested option", async () => {
  const value = `${HOSTILE}'$(calc)&`;
  const cwd = directoryWith({
    a: historyOfRead({ value }),
    b: historyOfRead({ value: null, "x&calc": 1 }),
  });
  expectEscaped(await run("check a --model cas-register --json", cwd));
  const result = await run("check a b --model cas-register", cwd);
  expectEscaped(result);
  expect(result.stdout).toMatch(/--initial-value '"[\w\\]+"' /);
  expect(result.stderr).toContain("pass --ignore-fields with the name");
});

test("a journal and a fault plan cannot control the terminal", async () => {
  const cwd = directoryWith({ "plan.json": JSON.stringify({ seed: HOSTILE, rules: [] }) });
  const command =
    "experiment --protocol push-sum --robots 3 --seeds 1 --jobs 1 --faults plan.json --out a.csv";
  await run(command, cwd);
  const journal = join(cwd, "a.jsonl");
  const [header, row] = readFileSync(journal, "utf8").split("\n");
  const edited = row!.replaceAll('"spread"', JSON.stringify(HOSTILE));
  writeFileSync(journal, `${header}\n${edited}\n`);
  const result = await run(command, cwd);
  expect(result.stdout + result.stderr).toContain("forged");
  expectEscaped(result);
  expectEscaped(await run(`${command} --json`, cwd));
});

describe("resuming an experiment", () => {
  const command = "experiment --robots 3 --seeds 1 --jobs 1 --out a.csv";

  test.for([
    { repeatTimeoutMs: "5s; calc #" },
    { values: null },
    { names: ["constructor"], survivors: 9 },
  ])("repeats a run whose row has %j", async (fields) => {
    const cwd = tempDirectory();
    await run(command, cwd);
    const csv = readFileSync(join(cwd, "a.csv"), "utf8");
    const [header, row] = readFileSync(join(cwd, "a.jsonl"), "utf8").split("\n");
    const edited = JSON.stringify({ ...JSON.parse(row!), ...fields });
    writeFileSync(join(cwd, "a.jsonl"), `${header}\n${edited}\n`);
    expect((await run(command, cwd)).code).toBe(0);
    expect(readFileSync(join(cwd, "a.csv"), "utf8")).toBe(csv);
  });

  test.for(["a.csv", "a.html"])("does not write through the link %s", async (name) => {
    const cwd = directoryWith({ "a.jsonl": '{"format":"hearsay-experiment"}\n', other: "kept" });
    symlinkSync("other", join(cwd, name));
    expect((await run(command, cwd)).stderr).toContain(`${name}: it is a symbolic link`);
    expect(readFileSync(join(cwd, "other"), "utf8")).toBe("kept");
  });
});

const encode = (text: string): Buffer => Buffer.from(`\uFEFF${text}`);

describe("text with a byte order mark", () => {
  test("is read from every kind of input file, but a secret stays bytes", async () => {
    const cwd = directoryWith({
      "plan.json": encode('{"rules":[{"kind":"loss","rate":0.3}]}\r\n'),
      "edges.gz": gzipSync(encode("1 2\r\n2 3\r\n")),
      "matrix.csv": encode("from,a,b\r\na,1,2\r\nb,2,1\r\n"),
      "a.mjs": encode(PROTOCOL),
      "a.json": encode(replaysOf("a.mjs").protocol),
      "history.edn": encode(HISTORY),
      "nodes.txt": encode("a\r\na\r\n"),
      "runs/a/run.json": encode('{"run":"a","redis":"redis://a","result":{}}'),
    });
    const { stdout } = await run(
      "sim --faults plan.json --topology edges.gz --latency matrix.csv --jobs 1",
      cwd,
    );
    expect(stdout).toMatch(/3 robots[^]*2 regions/);
    expect((await run("sim --replay a.json", cwd)).code).toBe(0);
    expect((await run("check history.edn --model cas-register", cwd)).code).toBe(1);
    expect((await run("test --nodes-file nodes.txt", cwd)).stderr).toContain('got "a"');
    expect((await run("watch runs", cwd)).stderr).toContain("report.html not found");
    const secretFile = join(cwd, "nodes.txt");
    expect(resolveSettings({ secretFile }, "real").secret).toEqual(readFileSync(secretFile));
  });

  test("is read from a pipe that delivers one byte at a time", async () => {
    const input = Readable.from([...encode(HISTORY)].map((byte) => Buffer.of(byte)));
    const stdin = Object.getOwnPropertyDescriptor(process, "stdin")!;
    Object.defineProperty(process, "stdin", { get: () => input });
    onTestFinished(() => void Object.defineProperty(process, "stdin", stdin));
    expect((await run("check - --model cas-register", tempDirectory())).code).toBe(1);
  });
});
