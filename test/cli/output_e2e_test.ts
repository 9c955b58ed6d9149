/** Tests the errors, colors and startup that several commands have in common. */
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";

import { eventually } from "../support/eventually.ts";
import { hearsay, startHearsay, tempDirectory } from "../support/hearsay.ts";
import { hearsayInProcess } from "./in_process.ts";

const BROKEN = "export default () => {\n  // The next line is wrong.\n  let x = = 1;\n};\n";

const TEST = "test -w echo --no-store --module";

function directoryWith(files: Readonly<Record<string, string>>): string {
  const directory = join(tempDirectory(), "with space");
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
  }
  return directory;
}

const SYNTAX_ERRORS = [TEST, "node", "sim", "check - --model"].flatMap((command) =>
  ["mjs", "js", "ts"].flatMap((type) => [
    [command, `./lib/broken.${type}`, `broken.${type}:3`],
    [command, `./imports_${type}.mjs`, `lib/broken.${type}:3`],
  ]),
);

test.each(SYNTAX_ERRORS)(
  "hearsay %s %s locates the syntax error at %s",
  async (command, file, location) => {
    const files = ["mjs", "js", "ts"].flatMap((type) => [
      [`lib/broken.${type}`, BROKEN],
      [`imports_${type}.mjs`, `export { default } from "./lib/broken.${type}";`],
    ]);
    const cwd = directoryWith(Object.fromEntries(files) as Record<string, string>);
    const { code, stderr } = await hearsay([...command.split(" "), file], { cwd });
    expect(code).toBe(2);
    expect(stderr).toMatch(/^hearsay: .*SyntaxError.*\n$/);
    expect(stderr).toContain(`(${location})`);
  },
);

test.each([
  "check history.jsonl --model register",
  `${TEST} ${join(import.meta.dirname, "../../apps/glomers/echo.ts")} --time-limit 2s`,
  `${TEST} ${join(import.meta.dirname, "../../apps/glomers/echo.ts")} --time-limit 2s --seeds 2`,
  "glomers --only 1 --virtual --no-store",
  "sim --jobs 1 --robots 2",
])("hearsay %s shows a pass in green only with FORCE_COLOR", async (line) => {
  const events = ["write", "read"].flatMap((f) =>
    ["invoke", "ok"].map((type) => ({ process: 0, type, f, value: 1 })),
  );
  const cwd = directoryWith({
    "history.jsonl": events.map((each) => JSON.stringify(each)).join("\n"),
  });
  const seed = line.startsWith("check") ? [] : ["--seed", "1"];
  const run = async (NO_COLOR: string, FORCE_COLOR: string): Promise<string> =>
    (await hearsayInProcess([...line.split(" "), ...seed], { cwd, env: { NO_COLOR, FORCE_COLOR } }))
      .stdout;
  expect(await run("", "1")).toContain("\u001b[32m");
  expect(await run("1", "1")).not.toContain("\u001b");
});

test("hearsay watch store serves the test results", async () => {
  const cwd = directoryWith({ "store/echo/19700101T000000.000Z-1/results.json": "{}" });
  const watching = startHearsay(["watch", "store", "--bind", "0"], { cwd });
  await eventually(() => watching.stdout().includes("Serving store at "));
  expect((await fetch(/http:\S+/.exec(watching.stdout())![0])).status).toBe(200);
});

function finishedRun(run: string, startedAt: string): string {
  return JSON.stringify({ run, startedAt, redis: "redis://a", result: {} });
}

test("hearsay watch runs serves the report of the newest run and no other file", async () => {
  const cwd = directoryWith({
    "runs/a/run.json": finishedRun("a", "2026-02-01"),
    "runs/a/report.html": "newest",
    "runs/a/secret.txt": "secret",
    "runs/b/run.json": finishedRun("b", "2026-01-01"),
  });
  const watching = startHearsay(["watch", "runs", "--bind", "0"], { cwd });
  await eventually(() => watching.stdout().includes("Serving the report of a at "));
  const [url] = /http:\S+/.exec(watching.stdout())!;
  expect(await (await fetch(url)).text()).toBe("newest");
  expect((await fetch(`${url}a/secret.txt`)).status).toBe(404);

  symlinkSync("../a/secret.txt", join(cwd, "runs/b/report.html"));
  expect(await hearsayInProcess(["watch", "runs/b", "--bind", "0"], { cwd })).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("report.html is not a regular file"),
  });
});

test.each([
  ["watch .", "no results found in .;"],
  ["serve --store results", "no results found in results;"],
  ["watch store --control", "cannot use --control: the target is a directory of test results"],
  ["watch results --runs-dir x", "cannot use --runs-dir: the target is a directory"],
  ["watch results/ --redis redis://a", "cannot use --redis"],
  ["watch demo --cluster x", "cannot use --cluster: the target is a run"],
  ["watch localhost:1 --redis redis://a", "cannot use --redis: the target is a mesh"],
  ["watch store", "directory not found: store"],
  ["watch http://localhost:5001", "expected the UDP address of a mesh node, as HOST:PORT"],
  ["watch results/.keep", "cannot watch results/.keep: expected"],
  ["host demo --again", "unknown option '--again'"],
  ["run --repeat", "unknown option '--repeat'"],
  ["serve --bind 0 --port 0", "cannot be used with"],
  ["run --allowed-hosts a", "cannot use --allowed-hosts without a page"],
  ["test --expect ok-count>1s", "only a latency"],
])("hearsay %s is a usage error", async (line, problem) => {
  const cwd = directoryWith({ "results/.keep": "" });
  const { code, stderr } = await hearsayInProcess(line.split(" "), { cwd });
  expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringContaining(problem) });
});

test.each([
  [[], []],
  [["--help"], []],
  [["-h"], []],
  [["help"], []],
  [["--version"], []],
  [["help", "check"], ["check"]],
])("hearsay with the arguments %j loads only the commands %j", async (args, expected) => {
  const stdout = await withLoadedModules(args);
  expect(stdout).toContain("/cli/main.ts");
  const directories = stdout.match(/(?<=\/cli\/)(?!shared)\w+(?=\/\w+\.ts$)/gm);
  expect([...new Set(directories)]).toEqual(expected);
});

test.each(["sim", "experiment --seeds 1"])(
  "hearsay %s loads no validator, codec or simulator on its main thread",
  async (line) => {
    const stdout = await withLoadedModules(line.split(" "));
    expect(stdout).toContain("/lab/sweep/sim_thread.ts");
    expect(stdout.match(/\/zod\/|\/protobufjs\/|\/simulator\/simulate\.ts/)).toBeNull();
  },
);

/** Returns the output of a command, with a line for each module that its main thread loads. */
async function withLoadedModules(args: string[]): Promise<string> {
  const cwd = directoryWith({
    "trace.cjs": `if (require("node:worker_threads").isMainThread) require("node:module").registerHooks({
      load(url, context, next) { console.log(url); return next(url, context); },
    });`,
  });
  return (await hearsay(args, { cwd, env: { NODE_OPTIONS: "--require ./trace.cjs" } })).stdout;
}
