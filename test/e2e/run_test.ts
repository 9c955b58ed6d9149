/** Tests `hearsay run` end to end, with real processes, Redis and files. */
import { createHash, randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, test } from "vitest";

import { runKeys } from "../../robots/redis/keys.ts";
import { blockWinnerKey } from "../support/blocked_run.ts";
import { freshRun } from "../support/redis.ts";
import { eventually } from "../support/eventually.ts";
import {
  tempDirectory,
  hearsay,
  onSharedRedis,
  resultOf,
  startHearsay,
} from "../support/hearsay.ts";
import { winnerOf } from "../support/winner.ts";

const sha256 = (bytes: Uint8Array): string => createHash("sha256").update(bytes).digest("hex");

describe("hearsay run", () => {
  test("starts a private Redis server, reconstructs the secret and writes the results directory", async () => {
    const dir = tempDirectory();
    const done = await hearsay([
      "run",
      "--runs-dir",
      dir,
      "--run",
      "alone",
      "--robots",
      "3",
      "--quiet-period",
      "300ms",
    ]);
    expect(done.stderr).not.toMatch(/at .*\.ts/);
    expect(done.code, done.stderr).toBe(0);
    expect(done.stdout).toMatch(/winner/);
    const record = JSON.parse(await readFile(join(dir, "alone/run.json"), "utf8"));
    expect(record.result.claims).toBe(1);
    const secret = await readFile(join(dir, "alone/secret.txt"));
    expect(sha256(secret)).toBe(record.config.secret.sha256);
    const events = (await readFile(join(dir, "alone/events.jsonl"), "utf8")).trim().split("\n");
    const kinds = new Set(events.map((line) => JSON.parse(line).kind));
    for (const kind of ["sent", "received", "merged", "converged", "quiescent", "winner"]) {
      expect(kinds, kind).toContain(kind);
    }
  });

  test("reconstructs a text file byte for byte despite message loss and duplication", async () => {
    const run = freshRun();
    const dir = tempDirectory();
    const file = join(import.meta.dirname, "../../package-lock.json");
    const args = ["--secret-file", file, "--robots", "5", "--loss", "0.3", "--duplicate", "0.2"];
    const out = join(dir, "copy.json");
    const done = await hearsay([
      "run",
      ...onSharedRedis(run, dir),
      ...args,
      "--out",
      out,
      "--json",
    ]);
    const result = resultOf(done);
    expect(done.code, done.stderr).toBe(0);
    expect(result).toMatchObject({ run, robots: 5, claims: 1, violationCount: 0, file: out });
    expect(sha256(await readFile(out))).toBe(sha256(await readFile(file)));
    expect(result.messages.lost).toBeGreaterThan(0);
    expect(result.messages.duplicated).toBeGreaterThan(0);
    expect(result.messages.delayed).toBe(0);
    expect(result.payloadMessages).toBeGreaterThan(0);
    const { config } = JSON.parse(await readFile(join(dir, run, "run.json"), "utf8"));
    expect(config).toMatchObject({ out, hosted: 5 });
  });

  test("reconstructs 1 MiB of random bytes split into chunks", async () => {
    const run = freshRun();
    const dir = tempDirectory();
    const file = join(dir, "random.bin");
    const bytes = randomBytes(1024 * 1024);
    await writeFile(file, bytes);
    const args = ["--secret-file", file, "--chunk-bytes", "4096", "--robots", "3", "--json"];
    args.push("--exchange", "pull", "--show-secret");
    const done = await hearsay(["run", ...onSharedRedis(run, dir), ...args]);
    const result = resultOf(done);
    expect(done.code, done.stderr).toBe(0);
    expect(result.sha256).toBe(sha256(bytes));
    expect(result.bytes).toBe(bytes.length);
    const { config } = JSON.parse(await readFile(join(dir, run, "run.json"), "utf8"));
    expect(config.chunkBytes).toBe(4096);
    expect(config).not.toHaveProperty("killEveryMs");
  });

  test("reads options from environment variables and reports fault rules that never fired", async () => {
    const run = freshRun();
    const env = {
      HEARSAY_ROBOTS: "3",
      HEARSAY_QUIET_PERIOD: "100ms",
      HEARSAY_SECRET: "three words here",
      HEARSAY_TICKS: "timer",
      HEARSAY_GOSSIP_INTERVAL: "20ms",
    };
    const dir = tempDirectory();
    const faults = [
      "--faults",
      JSON.stringify({ rules: [{ kind: "loss", rate: 1, from: ["r99"] }] }),
    ];
    const done = await hearsay(["run", ...onSharedRedis(run, dir), ...faults, "--json"], { env });
    expect(done.code, done.stderr).toBe(0);
    expect(done.stderr).toMatch(/requested fault never fired: drop .* from r99/);
    expect(done.stderr).toContain("the fault plan names r99, but the run starts with r1 to r3");
    const { config } = JSON.parse(await readFile(join(dir, run, "run.json"), "utf8"));
    expect(config).toMatchObject({ ticks: "timer", gossipMs: 20 });
    expect(resultOf(done)).toMatchObject({ robots: 3, bytes: 16 });
  });

  test("prints the reason and exits with code 1 when the run times out", async () => {
    const run = freshRun();
    const dir = tempDirectory();
    const plan = join(dir, "plan.json");
    await writeFile(
      plan,
      JSON.stringify({ rules: [{ kind: "partition", groups: [["r1"], ["r2"]] }] }),
    );
    const args = ["--faults", plan, "--robots", "2", "--copies", "1", "--timeout", "2.5s"];
    const done = await hearsay(["run", ...onSharedRedis(run, dir), ...args, "--json"]);
    expect(done.code).toBe(1);
    expect(done.stderr).toMatch(/no winner within 2\.5 s/);
    expect(resultOf(done)).toMatchObject({
      ending: { kind: "timed-out" },
      file: null,
      convergedMs: null,
    });
  });

  test("reports the winner and the I/O error if the output file cannot be written", async () => {
    const run = freshRun();
    const dir = tempDirectory();
    const out = join(dir, "copy.txt");
    const args = ["--out", out, "--robots", "1", "--quiet-period", "0", "--timeout", "12s"];
    const unblock = await blockWinnerKey(run);
    const running = startHearsay(["run", ...onSharedRedis(run, dir), ...args, "--json"]);
    const record = join(dir, run, "run.json");
    await eventually(() => existsSync(record));
    // Make the path unwritable after the startup check has passed.
    await mkdir(out);
    await unblock();
    const done = await running.finished;
    const { file } = resultOf(done);
    const winner = winnerOf(resultOf(done));
    expect({ code: done.code, file }).toEqual({ code: 1, file: join(dir, run, "secret.txt") });
    const cause = `the coordinator cannot write ${out}: EISDIR`;
    expect(done.stderr.trim().split("\n").at(-1)).toContain(cause);
    expect(JSON.parse(await readFile(record, "utf8")).problems).toEqual([
      expect.stringContaining(cause),
    ]);
    const report = await readFile(join(dir, run, "report.html"), "utf8");
    expect(report).toContain(`${winner} won, but the run failed: ${cause}`);
  });

  test("reports an invalid value in the winner key", async () => {
    const run = freshRun();
    const dir = tempDirectory();
    const args = ["--robots", "1", "--quiet-period", "0", "--timeout", "12s", "--json"];
    const key = runKeys(run).winner;
    await blockWinnerKey(run);
    const done = await hearsay(["run", ...onSharedRedis(run, dir), ...args]);
    expect(winnerOf(resultOf(done))).toBeNull();
    const last = done.stderr.trim().split("\n").at(-1);
    expect(last).toMatch(/r\d cannot claim: /);
    expect(last).toMatch(new RegExp(`${key} .*"junk"`));
  });

  test("reports the interruption and exits on Ctrl-C", async () => {
    const run = freshRun();
    const args = ["--quiet-period", "1m", "--robots", "2", "--no-live"];
    const running = startHearsay(["run", ...onSharedRedis(run, tempDirectory()), ...args]);
    await eventually(() => /knows every word/.test(running.stdout()));
    running.process.kill("SIGINT");
    const done = await running.finished;
    expect(done.code).toBe(130);
    expect(done.stderr).toMatch(/interrupted by SIGINT/);
  });
});
