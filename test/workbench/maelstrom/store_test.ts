/** Tests creating and listing stored runs. */
import { mkdirSync, readFileSync, readlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";

import { fileName, listRuns, openStore } from "../../../workbench/maelstrom/store.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { REQUIRES_POSIX } from "../../support/requirements.ts";

const NOW = new Date("2026-11-20T20:13:03.123Z");
const ECHO = { workload: "echo", seed: "7" } as const;

describe("openStore", () => {
  // On Windows, the link is an absolute junction, which test/e2e/windows_test.ts covers.
  test(
    "creates a <workload>/<time>-<seed> directory and points the 'latest' link to it",
    REQUIRES_POSIX,
    async () => {
      const dir = tempDirectory();
      const run = await openStore(dir, ECHO, NOW);
      expect(run.path).toBe(join(dir, "echo", "20261120T201303.123Z-7"));
      await openStore(dir, { workload: "g-set", seed: "8" }, NOW);
      expect(readlinkSync(join(dir, "latest"))).toBe(join("g-set", "20261120T201303.123Z-8"));
    },
  );

  test("keeps a user's file named 'latest'", async () => {
    const dir = tempDirectory();
    writeFileSync(join(dir, "latest"), "my notes");
    await openStore(dir, ECHO, NOW);
    expect(readFileSync(join(dir, "latest"), "utf8")).toBe("my notes");
  });

  test("writes files from a string or a stream", async () => {
    const run = await openStore(tempDirectory(), ECHO, NOW);
    await run.write("results.json", "{}");
    const log = await run.stream("node-logs/n0.log");
    log.write("one\n");
    await new Promise<void>((resolve) => void log.end("two\n", resolve));
    expect(readFileSync(join(run.path, "results.json"), "utf8")).toBe("{}");
    expect(readFileSync(join(run.path, "node-logs/n0.log"), "utf8")).toBe("one\ntwo\n");
  });

  test("creates distinct directories for runs that start in the same millisecond", async () => {
    const dir = tempDirectory();
    const runs = await Promise.all([1, 2, 3].map(() => openStore(dir, ECHO, NOW)));
    expect(new Set(runs.map(({ path }) => path)).size).toBe(3);
  });

  test.each(["../x", "/etc/x", "a/b/c", "..", "", "a\\b", ".hidden"])(
    "rejects the unsafe or non-portable file name %j",
    async (name) => {
      const run = await openStore(tempDirectory(), ECHO, NOW);
      await expect(run.write(name, "")).rejects.toThrow(
        /file name must be a portable relative path/,
      );
    },
  );

  test("sanitizes a long or unsafe seed before using it in the directory name", async () => {
    const dir = tempDirectory();
    const run = await openStore(dir, { workload: "echo", seed: `../${"x".repeat(500)}` }, NOW);
    expect(run.path.startsWith(join(dir, "echo", "20261120T201303.123Z-_"))).toBe(true);
    expect(fileName("..")).toBe("_");
  });

  test("throws a one-line error when the store is not writable", async () => {
    const file = join(tempDirectory(), "file");
    writeFileSync(file, "");
    await expect(openStore(file, ECHO, NOW)).rejects.toThrow(
      /^cannot store results: .* is not writable \(E/,
    );
  });
});

describe("listRuns", () => {
  test("lists runs with their verdicts, newest first, and skips unrelated directories", async () => {
    const dir = tempDirectory();
    const older = await openStore(dir, ECHO, NOW);
    await older.write("results.json", '{"valid?":false,"net":{"servers":{"msgs-per-op":2.5}}}');
    await older.write("plan.json", '{"seed":"7","rate":5}');
    const newer = await openStore(dir, { workload: "kafka", seed: "1" }, new Date(+NOW + 1));
    await newer.write("results.json", "{half");
    mkdirSync(join(dir, "echo", "notes"));
    expect(await listRuns(dir)).toEqual([
      {
        name: "20261120T201303.124Z-1",
        workload: "kafka",
        verdict: "unfinished",
        plan: {},
        msgsPerOp: undefined,
      },
      {
        name: "20261120T201303.123Z-7",
        workload: "echo",
        verdict: false,
        plan: { seed: "7", rate: 5 },
        msgsPerOp: 2.5,
      },
    ]);
  });

  test("listRuns() throws if the results directory does not exist", async () => {
    await expect(listRuns(join(tempDirectory(), "none"))).rejects.toThrow(
      /is not a readable directory/,
    );
  });
});
