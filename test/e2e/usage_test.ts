/**
 * Tests that a failing CLI command prints a one-line error without a stack trace, exits with the
 * correct code, and leaves no files behind.
 */
import { chmod, readdir, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";

import { type Finished, tempDirectory, hearsay, onSharedRedis } from "../support/hearsay.ts";
import { freshRun, redisUrl, startRedis } from "../support/redis.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { REQUIRES_PERMISSIONS } from "../support/requirements.ts";
import { LONG } from "../support/runs.ts";

function expectOneLine({ stderr, stdout }: Finished, line: RegExp): void {
  expect(stdout).toBe("");
  expect(stderr.trim().split("\n"), stderr).toHaveLength(1);
  expect(stderr).toMatch(/^hearsay: /);
  expect(stderr).toMatch(line);
  expect(stderr).not.toMatch(/\n\s+at /);
}

describe("usage errors exit with code 2", () => {
  test.for<[string, string[], RegExp]>([
    ["an unknown command", ["dance"], /unknown command 'dance'/],
    ["an unknown flag", ["run", "--nope"], /unknown option '--nope'/],
    ["a loss rate above 1", ["run", "--loss", "1.5"], /--loss.*'1\.5'.*from 0 to 1/],
    ["a loss rate below 0", ["run", "--loss=-0.1"], /--loss.*from 0 to 1/],
    ["a non-numeric loss rate", ["run", "--loss", "much"], /--loss.*'much'/],
    ["an out-of-range port", ["watch", "localhost:99999"], /port must be from 1 to 65535/],
    [
      "watch without any runs",
      ["watch", "--runs-dir", "/no/such/dir"],
      /no runs found in \/no\/such\/dir/,
    ],
    ["zero robots", ["run", "--robots", "0"], /--robots.*integer from 1 to 10000000/],
    ["a fractional robot count", ["run", "--robots", "2.5"], /--robots.*'2\.5'/],
    ["an empty secret", ["run", "--secret", ""], /1 to \d+ bytes, got 0/],
    ["a missing file", ["run", "--secret-file", "/no/such/file"], /\/no\/such\/file.*no such file/],
    ["an empty file name", ["run", "--secret-file", ""], /the secret: the file name is empty/],
    ["a host name with a slash", ["run", "--host-name", "a/b"], /--host-name.*'a\/b'.*host name/],
    ["a directory as the secret file", ["run", "--secret-file", "/"], /is a directory/],
    ["a bad run name", ["run", "--run", "no spaces"], /--run.*'no spaces'.*run name/],
    ["a run name with a colon", ["run", "--run", "a:b"], /run name/],
    ["more copies than robots", ["run", "--copies", "4", "--robots", "3"], /--copies.*robots/],
    ["two secrets", ["run", "--secret", "a", "--secret-file", "b"], /cannot be used with/],
    ["an unknown exchange", ["run", "--exchange", "shove"], /push-pull, pull, push/],
    ["a bad Redis URL", ["run", "--redis", "http://x"], /invalid Redis URL/],
    ["a missing fault plan", ["run", "--faults", "/no/plan"], /fault plan \/no\/plan/],
    ["a missing run name", ["status"], /missing required argument 'run'/],
  ])("rejects %s", async ([, args, line]) => {
    const done = await hearsayInProcess(args, { cwd: tempDirectory() });
    expect(done.code).toBe(2);
    expectOneLine(done, line);
  });

  test("names the environment variable that has an invalid value", async () => {
    const done = await hearsayInProcess(["run"], {
      cwd: tempDirectory(),
      env: { HEARSAY_LOSS: "7" },
    });
    expect(done.code).toBe(2);
    expectOneLine(done, /'7' from env 'HEARSAY_LOSS'.*from 0 to 1/);
  });

  test(
    "parses 1 and 0 as booleans in environment variables and rejects invalid values",
    LONG,
    async () => {
      const quick = [
        "run",
        "--robots",
        "1",
        "--quiet-period",
        "0",
        "--redis",
        redisUrl(),
        "--runs-dir",
      ];
      const on = await hearsay([...quick, tempDirectory()], { env: { HEARSAY_JSON: "1" } });
      expect(JSON.parse(on.stdout)).toMatchObject({ robots: 1, claims: 1 });
      const off = await hearsay([...quick, tempDirectory()], { env: { HEARSAY_JSON: "0" } });
      expect(off.stdout).toMatch(/^run /);
      const refused = await hearsayInProcess([...quick, tempDirectory()], {
        env: { HEARSAY_JSON: "maybe" },
      });
      expect(refused.code).toBe(2);
      expectOneLine(refused, /HEARSAY_JSON.*1, true, 0 or false, got "maybe"/);
    },
  );

  test("identifies the invalid rule in a fault plan", async () => {
    const directory = tempDirectory();
    const plan = join(directory, "plan.json");
    await writeFile(plan, JSON.stringify({ rules: [{ kind: "loss", rate: 3 }] }));
    const done = await hearsayInProcess(["run", "--faults", plan], { cwd: directory });
    expect(done.code).toBe(2);
    expectOneLine(done, /rules\[0\]\.rate must be a number from 0 to 1, got 3/);
  });

  test("rejects an unreadable secret file", REQUIRES_PERMISSIONS, async () => {
    const file = join(tempDirectory(), "secret");
    await writeFile(file, "secret");
    await chmod(file, 0);
    const done = await hearsay(["run", "--secret-file", file]);
    expect(done.code).toBe(2);
    expectOneLine(done, /permission denied/);
  });

  test("rejects --out in an unreadable directory", REQUIRES_PERMISSIONS, async () => {
    const directory = tempDirectory();
    await chmod(directory, 0o300);
    const done = await hearsay(["run", "--out", join(directory, "out")]);
    await chmod(directory, 0o700);
    expect(done.code).toBe(2);
    expectOneLine(done, /permission denied/);
  });
});

describe("errors found after the arguments were parsed", () => {
  test("prints 'not found' instead of a Redis error for an unknown run", async () => {
    const done = await hearsayInProcess(["status", "nowhere"], { cwd: tempDirectory() });
    expectOneLine(done, /^hearsay: run nowhere not found in\b /);
    expect(done.code).toBe(2);
  });

  test("fails without creating files when Redis is unreachable", async () => {
    const directory = tempDirectory();
    const done = await hearsay(["run", "--redis", "redis://127.0.0.1:1"], { cwd: directory });
    expect(done.code).toBe(1);
    expectOneLine(done, /cannot reach Redis at redis:\/\/127\.0\.0\.1:1: connection refused/);
    expect(await readdir(directory)).toEqual([]);
  });

  test("reports a Redis authentication failure without printing the password", async () => {
    const { port } = await startRedis({ password: "right" });
    const url = `redis://:wrong-guess@127.0.0.1:${port}`;
    const done = await hearsayInProcess(["run", "--redis", url], { cwd: tempDirectory() });
    expect(done.code).toBe(1);
    expectOneLine(done, /password/);
    expect(done.stderr).not.toMatch(/wrong-guess/);
  });

  test("rejects a Redis server older than 6.2", async () => {
    // Imitate Redis 5: respond to INFO and reject every other command, including HELLO.
    const info = "redis_version:5.0.7\r\n";
    const server = createServer((socket) => {
      socket.on("error", () => {});
      socket.on("data", (data) => {
        for (const [, name] of data.toString().matchAll(/\*\d+\r\n\$\d+\r\n(\w+)\r\n/g)) {
          const reply = `$${info.length}\r\n${info}\r\n`;
          const unknown = `-ERR unknown command \`${name}\`, with args beginning with: \r\n`;
          socket.write(/^info$/i.test(name!) ? reply : unknown);
        }
      });
    });
    await new Promise<void>((resolve) => {
      server.listen(0, "127.0.0.1", resolve);
    });
    onTestFinished(() => void server.close());
    const { port } = server.address() as { port: number };
    const done = await hearsay(["run", "--redis", `redis://127.0.0.1:${port}`]);
    expect(done.code).toBe(1);
    expectOneLine(done, /5\.0\.7.*6\.2/);
  });

  test("fails when --out is not writable", async () => {
    const directory = tempDirectory();
    for (const [out, reason] of [
      [join(directory, "no/such/directory/x"), /the parent directory does not exist/],
      [directory, /is a directory/],
      ["/dev/null", /not a regular file/],
    ] as const) {
      const args = ["run", ...onSharedRedis(freshRun(), directory), "--out", out];
      const done = await hearsayInProcess(args);
      expect(done.code).toBe(2);
      expectOneLine(done, reason);
    }
    expect(await readdir(directory)).toEqual([]);
  });

  test("fails when the results directory cannot be created", async () => {
    const directory = tempDirectory();
    await writeFile(join(directory, "file"), "");
    const args = ["run", "--redis", redisUrl(), "--runs-dir", join(directory, "file/runs")];
    for (const more of [[], ["--json"], ["--kill-every", "20ms"]]) {
      const done = await hearsayInProcess([...args, ...more]);
      expect(done.code).toBe(2);
      expectOneLine(done, /cannot write .*a path component is not a directory/);
    }
  });

  test("fails when the run name is in use in Redis or on disk", async () => {
    const run = freshRun();
    const directory = tempDirectory();
    const quick = ["--robots", "1", "--quiet-period", "0"];
    const args = ["run", ...onSharedRedis(run, directory), ...quick];
    expect((await hearsay(args)).code).toBe(0);
    const diskConflict = await hearsayInProcess(args);
    expect(diskConflict.code).toBe(1);
    expectOneLine(diskConflict, /cannot start: the run name is in use .*choose another/);
    const elsewhere = tempDirectory();
    const redisConflict = await hearsayInProcess([
      "run",
      ...onSharedRedis(run, elsewhere),
      ...quick,
    ]);
    expect(redisConflict.code).toBe(1);
    expectOneLine(redisConflict, /run name is in use \(.* exists in Redis.*hearsay clean/);
    expect(await readdir(elsewhere)).toEqual([]);
  });

  test("`hearsay host` fails when the run does not exist", async () => {
    const done = await hearsayInProcess(["host", freshRun(), "--redis", redisUrl()]);
    expect(done.code).toBe(2);
    expectOneLine(done, /run \S+ not found/);
  });
});

test("--help shows examples and exits 0", async () => {
  for (const command of ["run", "host", "robot", "status", "inspect", "faults", "kill", "stop"]) {
    const done = await hearsayInProcess([command, "--help"]);
    expect(done.code, command).toBe(0);
    expect(done.stdout, command).toMatch(/Examples?:/);
  }
});
