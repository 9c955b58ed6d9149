/** Tests what differs on Windows. On other systems, the commands run with an imitation of it. */
import { readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";

import { Mesh } from "../../mesh/mod.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { BLOCK_CLAIMS } from "../support/blocked_run.ts";
import { eventually } from "../support/eventually.ts";
import { hearsay, onSharedRedis, startHearsay, tempDirectory } from "../support/hearsay.ts";
import { freshRun, openRedis, redisUrl } from "../support/redis.ts";
import { REQUIRES_POSIX } from "../support/requirements.ts";

const IS_WINDOWS = process.platform === "win32";
const IMITATION = new URL("../support/as_windows.mjs", import.meta.url).href;
const env: Record<string, string> = IS_WINDOWS ? {} : { NODE_OPTIONS: `--import ${IMITATION}` };

const PAUSES = JSON.stringify({ rules: [{ kind: "pause", everyMs: 200, forMs: 100 }] });
const REFUSAL = { code: 2, stderr: expect.stringMatching(/cannot inject pauses: .*Windows/) };
const ECHO = ["test", "-w", "echo", "--node-count", "1", "--time-limit", "1"];

/** An echo node that records its process ID and keeps running after its input ends. */
const STUBBORN_NODE = `
  require("fs").writeFileSync(__dirname + "/pid", String(process.pid));
  setTimeout(() => {}, 120_000);
  require("readline").createInterface({ input: process.stdin }).on("line", (line) => {
    const { src, dest, body: { type, msg_id, echo } } = JSON.parse(line);
    const body = { type: type + "_ok", in_reply_to: msg_id, echo };
    process.stdout.write(JSON.stringify({ src: dest, dest: src, body }) + "\\r\\n");
  });`;

test.each([
  ["test --nemesis", [...ECHO, "--bin", "node", "--nemesis", "pause"]],
  ["test --faults", [...ECHO, "--bin", "node", "--faults", PAUSES]],
  ["glomers", ["glomers", "--nemesis", "pause"]],
  ["run", ["run", "--faults", PAUSES]],
])("%s refuses to pause processes before it starts any work", async (_, args) => {
  const cwd = tempDirectory();
  expect(await hearsay(args, { cwd, env })).toMatchObject({ ...REFUSAL, stdout: "" });
  expect(readdirSync(cwd)).toEqual([]);
});

test("--bin finds node.exe on PATH, and the node ends with the test", async () => {
  const cwd = tempDirectory();
  const tools = tempDirectory();
  if (!IS_WINDOWS) symlinkSync(process.execPath, join(tools, "node.exe"));
  writeFileSync(join(cwd, "echo.cjs"), STUBBORN_NODE);
  const args = [...ECHO, "--bin", "node", "--", join(cwd, "echo.cjs")];
  const result = await hearsay(args, { cwd, env: IS_WINDOWS ? {} : { ...env, PATH: tools } });
  expect(result).toMatchObject({ code: 0 });
  expect(() => process.kill(Number(readFileSync(join(cwd, "pid"), "utf8")), 0)).toThrow("ESRCH");
});

test("store/latest links to the newest run", async () => {
  const cwd = tempDirectory();
  const args = [...ECHO, "--module", join(import.meta.dirname, "../../apps/glomers/echo.ts")];
  for (const seed of ["1", "2"]) {
    expect(await hearsay([...args, "--seed", seed], { cwd, env })).toMatchObject({ code: 0 });
    const plan = readFileSync(join(cwd, "store/latest/plan.json"), "utf8");
    expect(JSON.parse(plan)).toMatchObject({ seed });
  }
});

test("--bin refuses a script and says how to run it", async () => {
  const cwd = tempDirectory();
  writeFileSync(join(cwd, "echo.py"), "#!/usr/bin/env python3\n", { mode: 0o755 });
  expect(await hearsay([...ECHO, "--bin", "echo.py"], { cwd, env })).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("--bin INTERPRETER --"),
  });
});

test("check finds the stale read in a history with CRLF line endings", async () => {
  const file = join(tempDirectory(), "history.edn");
  const history = readFileSync(new URL("../../docs/examples/history.edn", import.meta.url), "utf8");
  writeFileSync(file, history.replaceAll("\n", "\r\n"));
  expect(await hearsayInProcess(["check", file, "--model", "cas-register"])).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/^INVALID/),
  });
});

test("the simulated disk accepts both separators and drive letters", async () => {
  const cwd = tempDirectory();
  writeFileSync(
    join(cwd, "test.mjs"),
    String.raw`
    import assert from "node:assert";
    import fs from "node:fs";
    export default async (sim) => {
      assert.equal(fs.mkdirSync("\\data\\a\\b", { recursive: true }), "\\data\\a");
      fs.writeFileSync("a\\b\\file", "text");
      assert.equal(fs.readFileSync(new URL("file:///data/a/b/file"), "utf8"), "text");
      assert.equal(fs.existsSync("c:\\node_modules\\missing"), false);
      assert.throws(() => fs.statSync("missing"), /ENOENT: no such file/);
      await sim.sleep(1);
    };`,
  );
  expect(await hearsay(["sim", "test.mjs", "--seeds", "1"], { cwd, env })).toMatchObject({
    code: 0,
  });
});

test("a mesh compacts its journal and recovers from it", async () => {
  const dir = tempDirectory();
  const mesh = await Mesh.open({ dir });
  for (let i = 0; i < 200; i++) {
    mesh.set("key", String(i).padEnd(20_000));
    await mesh.flush();
  }
  await eventually(() => statSync(join(dir, "journal")).size < 2_000_000);
  await mesh.close();
  const reopened = await Mesh.open({ dir });
  expect(reopened.get("key")).toBe("199".padEnd(20_000));
  await reopened.close();
});

function startRun(...faults: readonly string[]) {
  const run = freshRun();
  const cwd = tempDirectory();
  startHearsay(["run", ...onSharedRedis(run, cwd), "--robots", "2", "--hosted", "0", ...faults]);
  return {
    run,
    host: startHearsay(["host", run, "--wait", "5m", "--redis", redisUrl()], { cwd, env }),
  };
}

// These tests need a coordinator on another system.
describe("a Windows host", REQUIRES_POSIX, () => {
  test("refuses to join a run that pauses processes", async () => {
    expect(await startRun("--faults", PAUSES).host.finished).toMatchObject(REFUSAL);
  });

  test("keeps pauses from being added to its run", async () => {
    const { run } = startRun(...BLOCK_CLAIMS);
    const redis = await openRedis();
    await eventually(async () =>
      (await redis.hvals(`hearsay:{${run}}:roster`)).join().includes("running"),
    );
    const args = ["faults", run, "set", PAUSES, "--redis", redisUrl()];
    expect(await hearsayInProcess(args)).toMatchObject(REFUSAL);
  });
});
