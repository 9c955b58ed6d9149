/** Tests that the robots and the lab need neither the other systems nor the development tools. */
import { execFile } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";

import { hearsay, onSharedRedis, tempDirectory } from "../support/hearsay.ts";
import { freshRun } from "../support/redis.ts";

const ROOT = join(import.meta.dirname, "../..");

test("the robots and the lab work without the other systems and the development dependencies", async () => {
  const cwd = lightClone();
  // Without this option, packages would resolve their imports in the real node_modules.
  const env = {
    PATH: process.env["PATH"],
    NODE_OPTIONS: "--preserve-symlinks",
    SSH_CONNECTION: "test",
  };
  const run = async (...args: string[]): Promise<string> =>
    (await promisify(execFile)(process.execPath, ["bin/hearsay.mjs", ...args], { cwd, env }))
      .stdout;

  const name = freshRun();
  await run("run", "--robots", "2", ...onSharedRedis(name, "runs"));
  expect(readFileSync(join(cwd, "runs", name, "report.html"), "utf8")).toContain("<script");
  await run("sim", "--report", "sim.html");
  await run("experiment", "--loss", "0,0.2", "--seeds", "2", "--jobs", "1", "--out", "loss.csv");
  expect(readFileSync(join(cwd, "loss.html"), "utf8")).toContain("<script");

  // In an SSH session, the command prints the path and exits.
  const page = /\S+playground\.html/.exec(await run("playground"))![0];
  expect(readFileSync(page, "utf8")).toContain('id="simulator"');

  const silent = "export default { promisesConvergence: true, start: () => ({ onMessage() {} }) };";
  writeFileSync(join(cwd, "silent.mjs"), silent);
  const failing = ["--protocol", "silent.mjs", "--no-shrink", "--save-failure", "failure.json"];
  await expect(run("sim", ...failing)).rejects.toMatchObject({ code: 1 });
  await expect(run("sim", "--replay", "failure.json")).rejects.toMatchObject({
    stdout: expect.stringContaining("trace matches the recording"),
  });

  const commands = "status faults kill inspect host robot stop export clean worker watch";
  const load = `const { createProgram } = await import("./cli/main.ts");
    for (const name of "${commands}".split(" ")) await createProgram([name]);
    await import("./lab/mod.ts");`;
  await promisify(execFile)(process.execPath, ["--eval", load], { cwd, env });
  await expect(run("help", "unknown")).rejects.toMatchObject({ code: 2 });
});

test.each([["sim"], ["experiment", "--seeds", "2", "--jobs", "1"]])(
  "%s loads neither ioredis nor pino",
  async (...args) => {
    const hook = `import { registerHooks } from "node:module";
      registerHooks({ resolve(specifier, context, next) {
        if (["ioredis", "pino"].includes(specifier)) throw new Error(context.parentURL + " loads " + specifier);
        return next(specifier, context);
      } });`;
    const env = { NODE_OPTIONS: `--import data:text/javascript,${encodeURIComponent(hook)}` };
    expect(await hearsay(args, { env, cwd: tempDirectory() })).toMatchObject({ code: 0 });
  },
);

/** Creates a clone without mesh/, workbench/, crdt/ and apps/, with the packages of `npm start`. */
function lightClone(): string {
  const clone = tempDirectory();
  const kept =
    "bin cli coordinator docs/examples lab lib proto redis results robots ui package.json";
  for (const path of kept.split(" "))
    cpSync(join(ROOT, path), join(clone, path), { recursive: true });
  const { packages } = JSON.parse(readFileSync(join(ROOT, "package-lock.json"), "utf8")) as {
    packages: Record<string, { dev?: boolean }>;
  };
  for (const [path, { dev }] of Object.entries(packages)) {
    const isTopLevel = path.lastIndexOf("node_modules/") === 0;
    if (dev || !isTopLevel || !existsSync(join(ROOT, path))) continue;
    mkdirSync(dirname(join(clone, path)), { recursive: true });
    symlinkSync(join(ROOT, path), join(clone, path), "junction");
  }
  return clone;
}
