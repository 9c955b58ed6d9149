/** Tests that only a run's owner can reach its private Redis server and read its files. */
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";

import { cliOf } from "../../redis/server/binary.ts";
import { probe } from "../../redis/server/probe.ts";
import { BLOCK_CLAIMS } from "../support/blocked_run.ts";
import { BOUNDED_MS, eventually } from "../support/eventually.ts";
import { hearsay, startHearsay, tempDirectory } from "../support/hearsay.ts";
import { redisBinary, redisUrl } from "../support/redis.ts";
import { hearsayInProcess } from "../cli/in_process.ts";

test("the private Redis requires a password that only the owner's commands have", async (context) => {
  if (cliOf(redisBinary()) === undefined) context.skip("requires redis-cli");
  const cwd = tempDirectory();
  const out = join(cwd, "out.txt");
  writeFileSync(out, "", { mode: 0o644 });
  const options = { cwd, env: { HEARSAY_REDIS_PASSWORD: "meant for another server" } };
  const args = "run --run demo --robots 1 --quiet-period 0 --json --out out.txt".split(" ");
  const run = startHearsay([...args, ...BLOCK_CLAIMS], options);
  await eventually(() => run.stderr().includes("r1 knows every word"));

  const port = /private .* on port (\d+)/.exec(run.stderr())![1];
  await expect(probe(`redis://127.0.0.1:${port}`, BOUNDED_MS)).rejects.toThrow(
    "a password is required",
  );
  const command = /inspect Redis with: (.*)/.exec(run.stderr())![1]!;
  const state = execFileSync("sh", ["-c", `${command} hget hearsay:{demo}:run state`]);
  expect(String(state)).toBe("running\n");
  const serverDirectory = dirname(command.replace(/^sh /, ""));
  expect(statSync(serverDirectory).mode & 0o077).toBe(0);
  const password = readFileSync(join(serverDirectory, "password"), "utf8");
  expect(password).toMatch(/^[0-9a-f]{48}$/);
  expect(String(execFileSync("ps", ["-eww", "-o", "args"]))).not.toContain(password);

  expect((await hearsay(["status", "demo"], options)).stdout).toContain(`with: ${command}\n`);
  const cleared = await hearsay(["faults", "demo", "clear"], options);
  expect(cleared.code, cleared.stderr).toBe(0);
  const { code, stdout, stderr } = await run.finished;
  expect(code, stderr).toBe(0);
  expect(stdout + stderr).not.toContain(password);
  const results = join(cwd, "runs/demo");
  for (const file of [out, ...readdirSync(results).map((name) => join(results, name))]) {
    expect(statSync(file).mode & 0o077, file).toBe(0);
    expect(readFileSync(file, "utf8"), file).not.toContain(password);
  }
});

test("a run with the user's secret ignores the local server, and a waiting host follows it", async () => {
  // Tests cannot use port 6379, so connections to it are redirected to the shared server.
  const redirect = `import { Socket } from "node:net";
    const { connect } = Socket.prototype;
    Socket.prototype.connect = function (...args) {
      const [options] = args.flat();
      if (options.port === 6379) options.port = ${new URL(redisUrl()).port};
      return connect.apply(this, args);
    };`;
  const NODE_OPTIONS = `--import data:text/javascript,${encodeURIComponent(redirect)}`;
  const options = { cwd: tempDirectory(), env: { NODE_OPTIONS, HEARSAY_REDIS_PRIVATE: "0" } };
  const host = startHearsay(["host", "own-secret", "--wait", "1m"], options);
  await eventually(() => /not found in .* at redis:..127.0.0.1:6379/.test(host.stderr()));
  const args = "run --run own-secret --secret word --robots 1 --hosted 0 --quiet-period 0 --json";
  const run = startHearsay(args.split(" "), options);
  await eventually(() => run.stderr().includes("other machines cannot reach a private Redis"));
  expect((await run.finished).code).toBe(0);

  const env = { HEARSAY_SECRET: "word" };
  expect(await hearsayInProcess(["host", "demo", "--coordinate"], { env })).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("with your own secret: pass --redis"),
  });
});
